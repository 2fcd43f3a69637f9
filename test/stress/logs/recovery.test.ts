import { describe, expect, it } from 'vitest';
import { LogCluster, PROTOCOLS } from './cluster.js';

describe.each(PROTOCOLS.filter((protocol) => protocol !== 'primary-backup'))('%s', (protocol) => {
  it.each([100, 100_000])(
    'resends a lost command of %i bytes promptly, even after an outage delayed an earlier response',
    async (bytes) => {
      await using cluster = await LogCluster.open(protocol, { roundTripMs: 20 });
      const [[leader, follower, other], { cuts }] = [cluster.byRole, cluster.network];
      const load = { bytes, everyMs: 100 };
      await cluster.run(load, 300);
      cuts.add(`${follower}>${leader}`);
      await cluster.run(load, 100);
      await cluster.clock.run(10_000);
      cuts.clear();
      await cluster.clock.run(1000);
      await cluster.crash(other);
      cuts.add(`${leader}>${follower}`);
      cluster.clock.after(5, () => cuts.clear());
      const { errors, slowestMs } = await cluster.run(load, 100);
      expect(errors).toEqual([]);
      expect(slowestMs).toBeLessThan(500);
    },
  );
});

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
