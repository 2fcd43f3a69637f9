import { expect, it } from 'vitest';
import { withSessions } from '../../src/entries/host/sessions.ts';
import { RaftNode } from '../../src/entries/raft.ts';
import { MemoryJournal } from '../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../src/entries/transport/memory.ts';

/** Programs by a part of the warning that they cause. */
const programs: Record<string, (log: (level: string, message: string) => void) => Promise<void>> = {
  async 'not a command of a session'(log) {
    const parts = { transport: new MemoryNetwork().transport('a'), journal: new MemoryJournal(), members: { a: null } };
    await using node = await RaftNode.open({ ...parts, stateMachine: withSessions({ apply: (all) => all }), log });
    await node.propose(Uint8Array.of(1, 2, 3));
  },
};

it.each(Object.entries(programs))(
  'the warning about "%s" is sent to each instance\'s own `log` function',
  async (text, run) => {
    const logs: string[][] = [[], []];
    for (const lines of logs) await run((_, message) => void lines.push(message));
    expect(logs).toEqual(logs.map(() => [expect.stringContaining(text)]));
  },
);
