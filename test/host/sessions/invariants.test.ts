import { expect, it, vi } from 'vitest';
import { RaftNode } from '../../../src/entries/raft.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { LogTime } from '../../../src/host/sessions/log-time.ts';
import { encodeSessionCommand } from '../../../src/host/sessions/session-command.ts';
import { withSessions } from '../../../src/host/sessions/with-sessions.ts';

it('a node fails if a command moves the log time of its sessions back', async () => {
  const stateMachine = withSessions({ apply: (commands) => commands.map(() => null) });
  const transport = new MemoryNetwork().transport('a');
  await using node = await RaftNode.open({ transport, journal: new MemoryJournal(), members: ['a'], stateMachine });
  const failed = vi.fn();
  node.on('failed', failed);
  await node.ready();
  const opened = await node.propose(encodeSessionCommand({ type: 'open', stampMs: 1000, id: 'client' }));
  if (opened.type !== 'opened') expect.unreachable();
  using _ = vi.spyOn(LogTime.prototype, 'observe').mockImplementation(function (this: LogTime) {
    this.nowMs--;
  });
  const keepAlive = encodeSessionCommand({ type: 'keepAlive', stampMs: 2000, session: opened.session, lowest: 1 });
  await expect(node.propose(keepAlive)).rejects.toMatchObject({ code: 'node-failed' });
  expect(failed.mock.calls).toMatchObject([[{ code: 'state-machine', cause: { code: 'invariant-broken' } }]]);
});
