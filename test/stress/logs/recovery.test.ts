import { describe, expect, it } from 'vitest';
import { LogCluster } from './cluster.ts';
import { outageCases } from './flow-cases.ts';
import { NODES } from './subjects.ts';

describe.each(NODES.filter(([title]) => title !== 'primary-backup'))('%s', (_, subject) => outageCases(subject));

it('a stopping leader transfers leadership immediately, even if a proposal forwarded to the old leader is pending', async () => {
  await using cluster = await LogCluster.open('Raft', { options: { forwardProposals: true } });
  const [first] = cluster.byRole;
  await cluster.crash(first);
  void Promise.allSettled([...cluster.members.values()].map(({ node }) => node.propose(Uint8Array.of(1))));
  await cluster.until(() => cluster.leader !== undefined);
  await cluster.start(first);
  const second = cluster.leader!;
  const stopped = second.stop();
  expect(await cluster.until(() => (cluster.leader ?? second) !== second)).toBeLessThan(300);
  await cluster.settle(stopped);
});

it('a Multi-Paxos member abandons its download once a new leader has sent it the entries', async () => {
  const errors: unknown[] = [];
  const options = { trailingEntries: 1, onError: (error: unknown) => errors.push(error) };
  await using cluster = await LogCluster.open('Multi-Paxos', { mbitPerSecond: 5, snapshotMb: 10, options });
  const [[first, behind, second], load] = [cluster.byRole, { bytes: 1, everyMs: 100 }];
  await cluster.crash(behind);
  await cluster.run(load, 3000);
  await cluster.settle(cluster.leader!.snapshot());
  await cluster.start(behind);
  await cluster.clock.run(1000);
  await cluster.crash(first);
  await cluster.clock.run(1000);
  await cluster.start(first);
  await cluster.until(() => cluster.leader?.status().id === second);
  expect(await cluster.converged()).toBeLessThan(3000);
  await cluster.crash(behind);
  await cluster.start(behind);
  await cluster.converged(3000);
  expect(errors).toEqual([]);
});
