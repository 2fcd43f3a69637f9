import { expect, it } from 'vitest';
import {
  paxosCommit,
  threePhaseCommit,
  twoPhaseCommit,
  type CommitNode,
} from '../../../../src/entries/transaction/commit.ts';
import { openAll, type Cluster } from './cluster.ts';

const participants = ['a', 'b'];
const retry = { retry: true };
const NO_RECORD = { code: 'commit-unknown', outcome: 'unknown' };

/** Commits enough transactions to evict all earlier ones from the histories. */
async function commitMany(cluster: Cluster, node: CommitNode): Promise<void> {
  for (let round = 0; round < 21; round++) {
    const calls = Array.from({ length: 1000 }, (_, i) => node.commit(`other-${round}-${i}`, participants));
    await Promise.all([...calls, cluster.clock.run(1600)]);
  }
}

it.each([twoPhaseCommit(), threePhaseCommit(), paxosCommit({ acceptors: ['a', 'b', 'c'] })])(
  'a repeated call in $name has an unknown outcome once all nodes have forgotten the commit',
  async (protocol) => {
    const { cluster, c, d } = await openAll(protocol);
    await cluster.within(5000, c.commit('t', participants));
    await commitMany(cluster, c);
    await expect(cluster.within(100, c.commit('t', participants, retry))).rejects.toMatchObject(NO_RECORD);
    for (const node of [c, d])
      await expect(cluster.within(500, node.commit('t', participants))).rejects.toMatchObject(NO_RECORD);
    // The yes of one participant proves that a transaction is new.
    for (const id of participants) {
      cluster.ledgers[id]!.vote = 'no';
      expect(await cluster.within(100, c.commit(`refused-by-${id}`, participants))).toBe('aborted');
      cluster.ledgers[id]!.vote = 'yes';
    }
  },
  180_000,
);

it('no node reports an abort that an acceptor of Paxos Commit chose after all had forgotten the commit', async () => {
  const { cluster, a, b, c, d } = await openAll(paxosCommit({ acceptors: ['c', 'd', 'a'] }));
  // The acceptor `c` gets the vote of `a`, but not that of `b`, and is then cut off.
  cluster.network.disconnect('b', 'c');
  const answer = a.commit('t', participants);
  await cluster.clock.run(10);
  for (const id of 'ad') cluster.network.disconnect(id, 'c');
  expect(await cluster.within(5000, answer)).toBe('committed');
  await commitMany(cluster, a);
  for (const id of 'abd') cluster.network.connect(id, 'c');
  await cluster.clock.run(60_000);
  expect(await Promise.all([a, b, c, d].map((node) => node.outcome('t')))).toEqual(Array(4).fill('unknown'));
  for (const node of [a, c, d])
    await expect(cluster.within(100, node.commit('t', participants, retry))).rejects.toMatchObject(NO_RECORD);
}, 180_000);
