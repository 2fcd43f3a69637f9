import { describe, expect, it } from 'vitest';
import { storeStatus } from '../../../../src/entries/coordination/embedded.js';
import { isTemporary } from '../../../../src/entries/core.js';
import { Follower } from '../../../../src/tools/testing/conformance/store-bench.js';
import { StoreCluster } from './store-cluster.js';

describe('a watch on an embedded store', () => {
  it('goes on within a second of the end of an outage, however long that was', async () => {
    const cluster = await StoreCluster.start();
    const { id, store } = cluster.client();
    const follower = new Follower(store.watch(''));
    await cluster.settled(store.put('k', 'before'));
    await cluster.until(() => follower.state.has('k'));
    cluster.cut(id);
    await cluster.clock.run(14_000);
    await cluster.settled(cluster.members.get(cluster.leader!)!.put('l', 'meanwhile'));
    cluster.cut(id, false);
    const backAt = cluster.clock.now();
    await cluster.until(() => follower.state.has('l'));
    expect(cluster.clock.now() - backAt).toBeLessThanOrEqual(1010);
  });
});

it('the status of a store comes from its leader, and is given up without one', async () => {
  const cluster = await StoreCluster.start();
  const { id, store } = cluster.client();
  await cluster.settled(store.put('a', '1'));
  expect(await cluster.settled(storeStatus(store))).toMatchObject({
    leader: cluster.leader,
    keys: 1,
    members: { length: 3 },
  });
  cluster.cut(id);
  expect(isTemporary(await cluster.rejection(storeStatus(store)))).toBe(true);
});
