import { describe, expect, it } from 'vitest';
import { MultiPaxosNode, PaxosNode, RegisterNode } from 'quorate/paxos';
import { choose, flexible, type FlexibleSystem } from 'quorate/quorum';
import { RaftNode } from 'quorate/raft';
import { MemoryJournal } from 'quorate/storage/memory';
import { VirtualClock } from 'quorate/testing';
import { MemoryNetwork } from 'quorate/transport/memory';
import { ZabNode } from 'quorate/zab';

type Parts = Pick<Parameters<typeof PaxosNode.open>[0], 'transport' | 'journal' | 'members' | 'clock' | 'onError'>;
type Open = (parts: Parts) => Promise<{ status(): { readonly admitted: boolean }; close(): Promise<void> }>;

const stateMachine = { apply: (commands: readonly unknown[]) => commands };
const fixed: Record<string, Open> = {
  Paxos: (parts) => PaxosNode.open(parts),
  registers: (parts) => RegisterNode.open({ ...parts, changes: {} }),
  'registers with checkpoints': (parts) => RegisterNode.open({ ...parts, changes: {}, checkpointEveryBytes: 1 }),
};
const logs: Record<string, Open> = {
  Raft: (parts) => RaftNode.open({ ...parts, stateMachine }),
  Zab: (parts) => ZabNode.open({ ...parts, stateMachine }),
  'Multi-Paxos': (parts) => MultiPaxosNode.open({ ...parts, stateMachine }),
};

/**
 * Returns a function that runs a, b and c with the given member lists and returns their errors. Runs share journals.
 */
function cluster(open: Open, runMs = 300): (...lists: string[]) => Promise<string[]> {
  const journals = [0, 1, 2].map(() => new MemoryJournal());
  return async (...lists) => {
    const clock = new VirtualClock();
    const network = new MemoryNetwork({ clock });
    const lines: string[] = [];
    const onError = (error: unknown): void => void lines.push(String(error));
    const opening = lists.map((list, at) => {
      const members = Object.fromEntries(Array.from(list, (id) => [id, null]));
      return open({ transport: network.transport('abc'[at]!), journal: journals[at]!, members, clock, onError });
    });
    const nodes = await Promise.all(opening.map((node) => node.catch(onError)));
    await clock.run(runMs);
    if (lines.length > 0 && nodes.every((node) => node?.status().admitted)) lines.push('all take part');
    for (const node of nodes) await node?.close();
    return lines;
  };
}

describe.each(Object.entries({ ...fixed, ...logs }))('members of %s', (_, open) => {
  it('report once a peer that starts with a different member list', async () => {
    const lines = await cluster(open)('abc', 'abc', 'abcd');
    expect(lines.filter((line) => line.includes('of a (a, b, c) differs from that of c'))).toHaveLength(1);
    expect(lines).not.toContain('all take part');
  });

  it('ignore the order of the member list, including across restarts', async () => {
    const run = cluster(open);
    expect([await run('abc', 'bca', 'cab'), await run('cba', 'abc', 'abc')]).toEqual([[], []]);
  });
});

it.each(Object.entries(fixed))('a member of %s refuses to restart with a different member list', async (_, open) => {
  const run = cluster(open);
  await run('abc', 'abc', 'abc');
  expect(await run('a')).toEqual([expect.stringContaining('of a (a) differs from the value with which its journal')]);
});

const withQuorums: Record<string, (parts: Parts, quorums: FlexibleSystem) => ReturnType<Open>> = {
  Paxos: (parts, quorums) => PaxosNode.open({ ...parts, quorums }),
  registers: (parts, quorums) => RegisterNode.open({ ...parts, changes: {}, quorums }),
  'Multi-Paxos': (parts, quorums) => MultiPaxosNode.open({ ...parts, stateMachine, quorums: () => quorums }),
};

it.each(Object.entries(withQuorums))('a member of %s refuses to restart with different quorums', async (name, open) => {
  let phase2 = choose(2, 'c', 'b', 'a'); // the default, written in another way
  const usual = { ...fixed, ...logs }[name]!;
  const run = cluster(
    (parts) => (parts.transport.id === 'c' ? open(parts, flexible({ phase2 })) : usual(parts)),
    10_000,
  );
  expect(await run('abc', 'abc', 'abc')).toEqual([]);
  phase2 = choose(1, 'a', 'b', 'c');
  const lines = await run('abc', 'abc', 'abc');
  expect(lines).toEqual([expect.stringContaining('the option quorums of c differs from the value')]);
});

it.each(Object.keys(withQuorums))('new members of %s report a peer with different quorums', async (name) => {
  const quorumsOf = (id: string) => flexible({ phase2: choose(id === 'c' ? 1 : 2, 'a', 'b', 'c') });
  const run = cluster((parts) => withQuorums[name]!(parts, quorumsOf(parts.transport.id)));
  const lines = await run('abc', 'abc', 'abc');
  expect(lines).toContainEqual(expect.stringContaining('quorums of a differs from that of c'));
  expect(lines).not.toContain('all take part');
});

it.each(Object.entries(fixed))(
  'a member of %s that has never taken part restarts with a corrected list',
  async (_, open) => {
    const run = cluster(open);
    await run('abx');
    expect([await run('abc', 'abc', 'abc'), await run('abc', 'abc', 'abc')]).toEqual([[], []]);
  },
);

it('a member of Multi-Paxos refuses different quorums after a checkpoint', async () => {
  const [journal, members] = [new MemoryJournal(), { a: null, b: null }];
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock });
  const transport = network.transport('a');
  const options = { clock, members, stateMachine: { ...stateMachine, snapshot: () => [], restore() {} } };
  const node = await MultiPaxosNode.open({ ...options, transport, journal });
  await using _b = await MultiPaxosNode.open({
    ...options,
    transport: network.transport('b'),
    journal: new MemoryJournal(),
  });
  await clock.run(10_000);
  await Promise.all([node.snapshot(), clock.run(100)]);
  await node.close();
  const quorums = () => flexible({ phase2: choose(1, 'a', 'b') });
  await expect(MultiPaxosNode.open({ ...options, transport, journal, quorums })).rejects.toMatchObject({
    code: 'journal-mismatch',
  });
});
