import { describe, expect, it } from 'vitest';
import { MultiPaxosNode, PaxosNode, RegisterNode } from 'quorate/paxos';
import { choose, flexible, type FlexibleSystem } from 'quorate/quorum';
import { RaftNode } from 'quorate/raft';
import { MemoryJournal } from 'quorate/storage/memory';
import { VirtualClock } from 'quorate/testing';
import { MemoryNetwork } from 'quorate/transport/memory';
import { ZabNode } from 'quorate/zab';

type Parts = Pick<Parameters<typeof PaxosNode.open>[0], 'transport' | 'journal' | 'members' | 'clock' | 'log'>;
type Open = (parts: Parts) => Promise<{ close(): Promise<void> }>;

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
 * Returns a function that runs a, b and c with the given member lists and returns their warnings. Runs share journals.
 */
function cluster(open: Open, runMs = 300): (...lists: string[]) => Promise<string[]> {
  const journals = [0, 1, 2].map(() => new MemoryJournal());
  return async (...lists) => {
    const clock = new VirtualClock();
    const network = new MemoryNetwork({ clock });
    const lines: string[] = [];
    const log = (_level: string, line: string): void => void lines.push(line);
    const opening = lists.map((list, at) => {
      const members = Object.fromEntries(Array.from(list, (id) => [id, null]));
      return open({ transport: network.transport('abc'[at]!), journal: journals[at]!, members, clock, log });
    });
    const nodes = await Promise.all(opening);
    await clock.run(runMs);
    for (const node of nodes) await node.close();
    return lines.filter((line) => line.includes('differs from'));
  };
}

describe.each(Object.entries({ ...fixed, ...logs }))('members of %s', (_, open) => {
  it('warn once about a peer that starts with a different member list', async () => {
    const lines = await cluster(open)('abc', 'abc', 'abcd');
    expect(lines.filter((line) => line.includes('of a (a, b, c) differs from that of c'))).toHaveLength(1);
  });

  it('ignore the order of the member list, including across restarts', async () => {
    const run = cluster(open);
    expect([await run('abc', 'bca', 'cab'), await run('cba', 'abc', 'abc')]).toEqual([[], []]);
  });
});

it.each(Object.entries(fixed))(
  'a member of %s warns when it restarts with a different member list',
  async (_, open) => {
    const run = cluster(open);
    await run('abc', 'abc', 'abc');
    expect(await run('a')).toEqual([expect.stringContaining('of a (a) differs from that of an earlier start')]);
  },
);

const withQuorums: Record<string, (parts: Parts, quorums: FlexibleSystem) => ReturnType<Open>> = {
  Paxos: (parts, quorums) => PaxosNode.open({ ...parts, quorums }),
  registers: (parts, quorums) => RegisterNode.open({ ...parts, changes: {}, quorums }),
  'Multi-Paxos': (parts, quorums) => MultiPaxosNode.open({ ...parts, stateMachine, quorums: () => quorums }),
};

it.each(Object.entries(withQuorums))(
  'a member of %s warns once when it restarts with different quorums',
  async (name, open) => {
    let phase2 = choose(2, 'c', 'b', 'a'); // the default, written in another way
    const usual = { ...fixed, ...logs }[name]!;
    const run = cluster(
      (parts) => (parts.transport.id === 'c' ? open(parts, flexible({ phase2 })) : usual(parts)),
      10_000,
    );
    expect(await run('abc', 'abc', 'abc')).toEqual([]);
    phase2 = choose(1, 'a', 'b', 'c');
    const lines = await run('abc', 'abc', 'abc');
    expect(lines.filter((line) => line.includes('the option quorums of c differs'))).toHaveLength(1);
  },
);

it.each(['Paxos', 'registers'])('new members of %s warn about a peer with different quorums', async (name) => {
  const quorumsOf = (id: string) => flexible({ phase2: choose(id === 'c' ? 1 : 2, 'a', 'b', 'c') });
  const run = cluster((parts) => withQuorums[name]!(parts, quorumsOf(parts.transport.id)));
  expect(await run('abc', 'abc', 'abc')).toContainEqual(expect.stringContaining('quorums of a differs from that of c'));
});
