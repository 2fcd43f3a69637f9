import { expect, it } from 'vitest';
import { recordEvents, startCluster, write } from './node-cluster.ts';

it('three initial members elect no leader until all of them have been online', async () => {
  const cluster = await startCluster();
  await cluster.stop('c');
  await cluster.run(3000);
  expect(cluster.get('a').node.status()).toMatchObject({ admitted: false, role: 'follower', term: 1 });
  await cluster.start('c');
  await cluster.leader();
  for (const { node } of cluster.running.values()) expect(node.status().admitted).toBe(true);
});

it('with `newCluster`, a majority of the initial members can elect a leader', async () => {
  const cluster = await startCluster({ newCluster: true });
  await cluster.stop('c');
  expect((await cluster.leader()).node.status().term).toBeGreaterThan(1);
});

it('an initial member that starts late joins the running cluster', async () => {
  const cluster = await startCluster({ newCluster: true });
  await cluster.stop('c');
  const leader = await cluster.leader();
  await write(cluster, leader, 'one');
  const { notebook, node } = await cluster.start('c', { newCluster: false });
  await cluster.until('the entry', () => notebook.lines.length === 1);
  expect(node.status().admitted).toBe(true);
});

it('a member that lost its journal fails with an actionable error, and the rest continue', async () => {
  const cluster = await startCluster();
  const leader = await cluster.leader();
  await write(cluster, leader, 'one');
  const [gone] = cluster.others(leader.id);
  await cluster.stop(gone!);
  cluster.wipe(gone!);
  const events = recordEvents((await cluster.start(gone!)).node);
  await cluster.until('the failure', () => events.length > 0);
  expect(events).toMatchObject([['failed', { code: 'journal-lost' }]]);
  expect(String((events[0] as unknown[])[1])).toMatch(/has a new journal, but . remembers a different journal for it/);
  expect(String((events[0] as unknown[])[1])).toMatch(/Put the old journal back.*empty journal with the option rejoin/);
  await write(cluster, leader, 'two');
});

it('a lost journal is detected even if the member restarts with `newCluster`', async () => {
  const cluster = await startCluster();
  const leader = await cluster.leader();
  const [gone] = cluster.others(leader.id);
  await cluster.stop(gone!);
  cluster.wipe(gone!);
  const events = recordEvents((await cluster.start(gone!, { newCluster: true })).node);
  await cluster.until('the failure', () => events.some(([name]) => name === 'failed'));
});

it("members remember their peers' journal identities after a snapshot and a restart", async () => {
  const cluster = await startCluster();
  const leader = await cluster.leader();
  await write(cluster, leader, 'one');
  for (const { node } of cluster.running.values()) await cluster.settled(node.snapshot());
  for (const id of ['a', 'b', 'c']) await cluster.stop(id);
  cluster.wipe('a');
  await cluster.start('b');
  await cluster.start('c');
  const events = recordEvents((await cluster.start('a')).node);
  await cluster.until('the failure', () => events.some(([name]) => name === 'failed'));
});

it('`RaftNode` rejects a non-boolean `newCluster` with an error that names the option', async () => {
  await expect(startCluster({ newCluster: 'yes' as unknown as boolean })).rejects.toThrow(/newCluster/);
});
