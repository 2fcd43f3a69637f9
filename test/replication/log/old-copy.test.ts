import { describe, expect, it } from 'vitest';
import type { JournalRecord } from '../../../src/entries/core.js';
import type { LogNodeOptions } from '../../../src/entries/host.js';
import { MultiPaxosNode } from '../../../src/entries/paxos.js';
import { RaftNode } from '../../../src/entries/raft.js';
import { MemoryJournal } from '../../../src/entries/storage/memory.js';
import { many, startLogCluster, write, type LogCluster } from './log-cluster.js';

type Options = LogNodeOptions<string> & { readonly electionTimeoutMs?: number; readonly trailingEntries?: number };
type Node = RaftNode<string> | MultiPaxosNode<string>;
type Cluster = LogCluster<Node, Options>;

const protocols: [string, (options: Options) => Promise<Node>][] = [
  ['Raft', (options) => RaftNode.open(options)],
  ['Multi-Paxos', (options) => MultiPaxosNode.open(options)],
];

/** Stops a member, and gives it a journal that has only these appends. */
async function revert(cluster: Cluster, id: string, copy: readonly (readonly JournalRecord[])[]): Promise<void> {
  await cluster.stop(id);
  cluster.wipe(id);
  const journal = new MemoryJournal({ store: cluster.store(id) });
  for (const records of copy) await journal.append(records);
}

async function rejoin(cluster: Cluster, leader: Node, id: string): Promise<void> {
  await cluster.stop(id);
  cluster.wipe(id);
  await cluster.settled(leader.changeMembers({ type: 'remove', member: id }));
  await cluster.start(id, { members: {} });
  await cluster.settled(leader.changeMembers({ type: 'add', member: { id, address: null }, as: 'voter' }));
}

describe.each(protocols)('%s', (_, open) => {
  async function start(ids = ['a', 'b', 'c']) {
    const errors: unknown[] = [];
    const cluster = await startLogCluster<Node, Options>(open, {
      ids,
      trailingEntries: 2,
      onError: (error) => errors.push(error),
    });
    const leader = await cluster.leader();
    await write(cluster, leader, ...many(3));
    await cluster.run(30);
    const [one, other] = cluster.others(leader.id) as [string, string];
    return { cluster, leader, errors, one, other, copy: [...cluster.get(one).journal.appended] };
  }

  it('reports a member on an old copy once, until it has rejoined', async () => {
    const { cluster, leader, errors, one, copy } = await start();
    await write(cluster, leader, ...many(10));
    await revert(cluster, one, copy);
    await cluster.start(one);
    await cluster.run(100);
    expect(errors).toMatchObject([{ code: 'journal-reverted' }]);
    expect(leader.node.status().problems).toMatchObject([{ member: one, reason: 'journal-reverted' }]);
    await rejoin(cluster, leader.node, one);
    await cluster.run(100);
    expect(leader.node.status().problems).toEqual([]);
    expect(errors).toHaveLength(1);
  });

  it.each([0, 2, 30])('ends a member whose commands the others have lost, and %i follow', async (count) => {
    const { cluster, leader, one, other, copy } = await start();
    await cluster.stop(other);
    await write(cluster, leader, ...many(10, 'lost'));
    cluster.isolate(leader.id);
    await revert(cluster, one, copy);
    await cluster.start(one);
    await cluster.start(other);
    cluster.isolate(leader.id);
    await write(cluster, await cluster.leader([leader.id]), ...many(count, 'new'));
    await cluster.run(300);
    cluster.rejoin(leader.id);
    await cluster.run(count === 0 ? 30 : 300);
    expect(await cluster.failure(leader.node.read())).toBeInstanceOf(Error);
    expect(leader.node.status().failed?.cause).toMatchObject({ code: 'journal-diverged' });
  });

  it('reports nothing of members that restart, take snapshots and are cut off', async () => {
    const { cluster, errors } = await start();
    for (let step = 0; step < 18; step++) {
      const id = 'abc'[step % 3]!;
      const leader = await cluster.leader();
      leader.node.propose(Uint8Array.of(65)).catch(() => {});
      await cluster.run(step % 4);
      if (step % 5 === 0) await cluster.settled(cluster.get(id).node.snapshot());
      if (step % 2 === 0) await cluster.stop(id);
      else cluster.isolate(id);
      await cluster.run(step * 15);
      if (step % 2 === 0) await cluster.start(id);
      else cluster.rejoin(id);
      await cluster.settled(cluster.get(id).node.ready());
    }
    expect(errors).toEqual([]);
  });
});
