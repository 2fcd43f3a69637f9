import { expect, it } from 'vitest';
import { StoreCluster } from './store-cluster.ts';

it.each([0, 1])(
  'the last member closes within two seconds without a quorum, with %i open sessions',
  async (sessions) => {
    const cluster = await StoreCluster.start();
    const last = cluster.leader!;
    const store = cluster.members.get(last)!;
    await cluster.settled(store.put('k', ''));
    for (let i = 0; i < sessions; i++) await cluster.settled(store.openSession());
    for (const [id, member] of cluster.members) if (id !== last) await cluster.settled(member.close());
    const stoppedAt = cluster.clock.now();
    await cluster.settled(store.close());
    expect(cluster.clock.now() - stoppedAt).toBeLessThanOrEqual(2000);
  },
);
