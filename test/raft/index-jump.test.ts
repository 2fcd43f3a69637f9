import { describe, expect, it } from 'vitest';
import type { ReplayItem } from '../../src/core/journal.ts';
import type { NodeId } from '../../src/entries/core.ts';
import type { StateMachine } from '../../src/entries/host.ts';
import { withSessions } from '../../src/entries/host/sessions.ts';
import { RaftNode, seedNewCluster } from '../../src/entries/raft.ts';
import { positionsOf, SessionReplica } from '../../src/entries/session-token.ts';
import { defineState, openReplicaOn, queue, type ReplicaNode } from '../../src/entries/state.ts';
import { MemoryJournal } from '../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../src/entries/transport/memory.ts';
import { ZabNode } from '../../src/entries/zab.ts';
import { indexAfterRestore } from '../../src/host/log/restored-index.ts';
import { encodeRecord } from '../../src/raft/leader-log/record-codec.ts';
import { loggingCalls } from '../replication/state/cluster.ts';
import { copyOf } from '../storage/copy.ts';
import { VirtualTime } from '../support/virtual-time.ts';

const membersOf = (ids: readonly NodeId[]) => Object.fromEntries(ids.map((id) => [id, null]));

async function seeded(backup: MemoryJournal, node: NodeId, ids: readonly NodeId[]): Promise<MemoryJournal> {
  const journal = new MemoryJournal();
  await seedNewCluster(backup, journal, { node, members: membersOf(ids) });
  return journal;
}

describe('the index after a restore', () => {
  const now = Date.UTC(2027, 0);

  it('equals the number of microseconds since the start of 2020', () => {
    expect(indexAfterRestore(50, now)).toBe(1000 * (now - Date.UTC(2020, 0)));
  });

  it.each([0, NaN, Date.UTC(2020, 1), Date.UTC(2163, 0)])(
    'still jumps forward when the clock has the implausible value %d',
    (wallMs) => {
      expect(indexAfterRestore(50, wallMs)).toBe(1e13);
      expect(indexAfterRestore(3e14, wallMs)).toBe(3e14 + 1e12);
    },
  );

  it('advances by 10^12 if the clock has not advanced since an earlier restore', () => {
    const last = indexAfterRestore(50, now);
    expect(indexAfterRestore(last, now)).toBe(last + 1e12);
  });
});

describe.each([
  ['Raft', 'updates', RaftNode],
  ['Raft', 'calls', RaftNode],
  ['Zab', 'updates', ZabNode],
] as const)('a restored state on %s that replicates %s', (_, format, Node) => {
  const numbered = defineState(
    { numbers: queue<number>() },
    { next: ({ numbers, context }) => (numbers.push(context.index), context.index) },
    { all: ({ numbers }) => [...numbers] },
  );
  const state = format === 'calls' ? loggingCalls(numbered) : numbered;

  it("keeps the backup's data, and resumes at an index above all lost writes and session tokens", async () => {
    const time = new VirtualTime();
    const { clock } = time;
    const network = new MemoryNetwork({ clock });
    const open = (id: NodeId, journal: MemoryJournal, members = [id]) => {
      const transport = network.transport(id);
      return time.settled(
        openReplicaOn({ transport, journal, clock, state }, (parts): Promise<ReplicaNode> =>
          Node.open({ ...parts, members: membersOf(members) }),
        ),
      );
    };
    const journal = new MemoryJournal();
    const old = await open('old', journal);
    const calls = (count: number) => time.settled(Promise.all(Array.from({ length: count }, () => old.state.next())));
    const kept = [...(await calls(1)), ...(await calls(20))];
    const backup = await copyOf(journal);
    const lost = await calls(20);
    const { token } = new SessionReplica({ ...positionsOf(old), clock });
    await time.settled(old.close());

    const ids = ['x', 'y', 'z'];
    const members = [];
    for (const id of ids) members.push(await open(id, await seeded(backup, id, ids), ids));
    const next = await time.settled(members[2]!.state.next());
    expect(next).toBeGreaterThan(1e6 * Math.max(...lost));
    await clock.run(2000);
    for (const member of members) {
      const reading = new SessionReplica({ ...positionsOf(member), clock }).run(token, () => member.local.all());
      expect((await time.settled(reading)).value).toEqual([...kept, next]);
      expect(member.status().problems).toEqual([]);
    }
    for (const member of members) await time.settled(member.close());
  });
});

describe('a restored log', () => {
  const plain: StateMachine<number> = {
    apply: (all) => all.map(({ index }) => index),
    snapshot: () => [],
    restore() {},
  };
  const jumping = { ...plain, restoredFromBackup() {} };

  async function restored(ids: readonly NodeId[], protocol: 'Raft' | 'Zab' = 'Raft') {
    const time = new VirtualTime();
    const { clock } = time;
    const network = new MemoryNetwork({ clock });
    const backup = new MemoryJournal();
    await backup.append([
      encodeRecord(protocol.toLowerCase(), { type: 'command', index: 1, term: 3, data: Uint8Array.of(1) }, protocol),
    ]);
    const journals = new Map<NodeId, MemoryJournal>();
    for (const id of ids) journals.set(id, await seeded(backup, id, ids));
    const open = async (id: NodeId, stateMachine: StateMachine<number>, options = {}) => {
      const transport = network.transport(id);
      const parts = { transport, journal: journals.get(id)!, clock, stateMachine, ...options };
      const opening: Promise<RaftNode<number> | ZabNode<number>> = (protocol === 'Zab' ? ZabNode : RaftNode).open(
        parts,
      );
      const node = await time.settled(opening.catch((error) => transport.close().then(() => Promise.reject(error))));
      return Object.assign(node, { end: () => node.close().then(() => transport.close()) });
    };
    return { time, network, journals, open };
  }

  it('continues at the next index if the state machine has no `restoredFromBackup`', async () => {
    const { time, open } = await restored(['x', 'y', 'z']);
    const nodes = [await open('x', plain), await open('y', plain), await open('z', plain)];
    await time.until(() => nodes[0]!.status().role === 'leader');
    expect(await time.settled(nodes[0]!.propose(Uint8Array.of(2)))).toBe(4);
    await nodes[0]!.end();
    await time.until(() => nodes.slice(1).some((node) => node.status().role === 'leader'));
  });

  it.each([
    ['Raft', { preVote: true }],
    ['Raft', { preVote: false }],
    ['Zab', {}],
  ] as const)('elects no %s leader while the first member is unreachable, with %o', async (protocol, options) => {
    const { time, network, open } = await restored(['x', 'y', 'z'], protocol);
    const nodes = [];
    for (const id of ['x', 'y', 'z']) nodes.push(await open(id, jumping, options));
    await time.clock.run(500); // lets the members introduce themselves
    for (const id of ['y', 'z']) network.disconnect('x', id);
    await time.clock.run(20_000);
    expect(nodes.map((node) => node.status().leader)).toEqual([null, null, null]);
    for (const id of ['y', 'z']) network.connect('x', id);
    const all = nodes;
    await time.until(() => all.every((node) => node.status().appliedIndex > 1e14));
  });

  it('does not advance `appliedIndex` again on a second start', async () => {
    const { time, open } = await restored(['x', 'y']);
    const first = await open('x', jumping);
    const { appliedIndex } = first.status();
    await first.end();
    await time.clock.run(1000);
    expect((await open('x', jumping)).status().appliedIndex).toBe(appliedIndex);
  });

  it('advances `appliedIndex` on the next start if the first start failed to write a snapshot', async () => {
    const { open } = await restored(['x']);
    const snapshot = (): never => {
      throw new Error('no room');
    };
    await expect(open('x', { ...jumping, snapshot })).rejects.toThrow('no room');
    expect((await open('x', jumping)).status().appliedIndex).toBeGreaterThan(1e14);
  });

  it('leaves `appliedIndex` at 0 if the journal contains a vote cast after the restore', async () => {
    const { journals, open } = await restored(['x', 'y']);
    await journals.get('x')!.append([encodeRecord('raft', { type: 'hardState', term: 5, votedFor: 'x' })]);
    expect((await open('x', jumping)).status().appliedIndex).toBe(0);
  });

  it.each([
    { type: 'hardState', term: 5, votedFor: null },
    { type: 'noop', index: 3, term: 4, data: null },
  ] as const)('leaves `appliedIndex` at 0 if a $type record was written after the restore', async (record) => {
    const { journals, open } = await restored(['x', 'y']);
    await journals.get('x')!.append([encodeRecord('raft', record)]);
    await using node = await open('x', jumping);
    expect(node.status().appliedIndex).toBe(0);
  });

  it("keeps its peers' journal identities after the index jump", async () => {
    const { journals, open } = await restored(['x', 'y']);
    const journal = journals.get('x')!;
    const record = encodeRecord('raft', { type: 'introduced', member: 'y', identity: 'first of y' });
    await journal.append([record]);
    await (await open('x', jumping)).end();
    const items: ReplayItem[] = [];
    for await (const item of journal.replay()) items.push(item);
    expect(items[0]?.type).toBe('checkpoint');
    expect(items).toContainEqual({ type: 'record', record });
  });

  it('fails to open instead of skipping a command for which `apply` throws', async () => {
    const { open } = await restored(['x']);
    const apply = (): never => {
      throw new Error('unknown command');
    };
    await expect(open('x', { ...jumping, apply })).rejects.toThrow('unknown command');
  });

  it('withSessions() exposes `restoredFromBackup` only if the wrapped state machine has it', () => {
    expect(withSessions(plain)).not.toHaveProperty('restoredFromBackup');
    expect(withSessions(jumping)).toHaveProperty('restoredFromBackup');
  });
});
