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
])('a node reports a peer only if its acceptors differ: %s', async (ids, expected) => {
  const cluster = new Cluster();
  const errors: string[] = [];
  await cluster.open('a', { protocol, onError: (error: unknown) => void errors.push(String(error)) });
  await cluster.open('b', { protocol: paxosCommit({ acceptors: [...ids] }), onError: () => {} });
  await cluster.clock.run(10);
  expect(errors).toEqual(expected);
});

it('a node refuses other acceptors until its open transactions have ended', async () => {
  const cluster = new Cluster();
  const changed = { protocol: paxosCommit({ acceptors: ['b'] }), onError: () => {} };
  const [a, b, c] = await open(cluster, 'a', 'b', 'c');
  const call = a!.commit('t', ['b']);
  await cluster.clock.run(2.5);
  await cluster.crash(b!);
  await expect(cluster.open('b', changed)).rejects.toMatchObject({ code: 'journal-mismatch' });
  await cluster.crash(b!); // closes the transport
  const again = await cluster.open('b', { protocol });
  await cluster.within(5000, call);
  await cluster.clock.run(5000);
  for (const node of [a!, again, c!]) await cluster.crash(node);
  await cluster.open('b', changed);
});
