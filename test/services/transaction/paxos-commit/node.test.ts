import { expect, it } from 'vitest';
import { paxosCommit } from '../../../../src/entries/transaction/commit.ts';
import { Cluster } from '../commit/cluster.ts';

const protocol = paxosCommit({ acceptors: ['a', 'b', 'c'], leaderTimeoutMs: 1000 });
const open = (cluster: Cluster, ...ids: readonly string[]) =>
  Promise.all(ids.map((id) => cluster.open(id, { protocol })));

it('a CommitNode configured with Paxos Commit commits on all participants', async () => {
  const cluster = new Cluster();
  const [a] = await open(cluster, 'a', 'b', 'c');
  expect(await cluster.within(100, a!.commit('t', ['a', 'b', 'c']))).toBe('committed');
  for (const id of ['a', 'b', 'c']) expect(cluster.ledgers[id]!.calls).toEqual(['prepare t', 'commit t']);
  expect(a!.status()).toMatchObject({ coordinating: 0, inDoubt: [] });
});

it('participants commit even if the coordinating node crashes', async () => {
  const cluster = new Cluster();
  const [a, b] = await open(cluster, 'a', 'b', 'c');
  const call = a!.commit('t', ['b', 'c']);
  call.catch(() => {}); // its outcome is unknown
  await cluster.clock.run(2.5); // the votes are in flight
  await cluster.crash(a!);
  expect(b!.status().inDoubt).toEqual(['t']);
  await cluster.clock.run(5000);
  for (const id of ['b', 'c']) expect([...cluster.ledgers[id]!.committed]).toEqual(['t']);
  expect(b!.status().inDoubt).toEqual([]);
});

it('a restarted node resumes an in-doubt transaction from its journal', async () => {
  const cluster = new Cluster();
  const [a, b] = await open(cluster, 'a', 'b', 'c');
  const call = a!.commit('t', ['b']);
  await cluster.clock.run(2.5);
  await cluster.crash(b!);
  const again = await cluster.open('b', { protocol });
  expect(again.status().inDoubt).toEqual(['t']);
  expect(await cluster.within(5000, call)).toBe('committed');
  expect(cluster.ledgers.b!.calls).toEqual(['prepare t', 'commit t']);
});

it.each([
  ['cba', []],
  ['abd', [expect.stringContaining('the option acceptors of a (a, b, c) differs from that of b')]],
])('a node warns only if the acceptors of a peer differ: %s', async (ids, expected) => {
  const cluster = new Cluster();
  const warnings: string[] = [];
  await cluster.open('a', { protocol, log: (_: string, message: string) => void warnings.push(message) });
  await cluster.open('b', { protocol: paxosCommit({ acceptors: [...ids] }), log: () => {} });
  await cluster.clock.run(10);
  expect(warnings).toEqual(expected);
});
