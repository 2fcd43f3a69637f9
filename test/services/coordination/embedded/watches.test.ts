import { describe, expect, it } from 'vitest';
import { storeStatus } from '../../../../src/entries/coordination/embedded.ts';
import { isTemporary } from '../../../../src/entries/core.ts';
import { accessOf } from '../../../../src/services/coordination/embedded/access.ts';
import { WatchRecorder } from '../../../../src/tools/testing/conformance/store-fixture.ts';
import { ids, StoreCluster } from './store-cluster.ts';

describe('a watch on an embedded store', () => {
  it('returns only new changes, even from a member that lags behind the watch', async () => {
    const cluster = await StoreCluster.start();
    const leader = cluster.members.get(cluster.leader!)!;
    const behind = ids.find((id) => id !== cluster.leader)!;
    cluster.cut(behind);
    await cluster.settled(leader.put('a', 'seen'));
    const after = Number(await cluster.settled(leader.put('b', 'seen')));
    const answer = accessOf(cluster.members.get(behind)!).watch({ from: '', after });
    cluster.cut(behind, false);
    await cluster.clock.run(2000);
    await cluster.settled(leader.put('c', 'new'));
    expect((await cluster.settled(answer)).changes!.map(([key]) => key)).toEqual(['c']);
  });

  it('resyncs when the store has lost its data', async () => {
    const cluster = await StoreCluster.start();
    const { store } = cluster.client();
    const follower = new WatchRecorder(store.watch(''));
    for (const key of ['a', 'b', 'c']) await cluster.settled(store.put(key, 'old'));
    await cluster.until(() => follower.state.size === 3);
    await cluster.replace();
    await cluster.settled(cluster.members.get('a')!.put('d', 'new'));
    await cluster.until(() => follower.state.has('d'));
    expect([...follower.state]).toEqual([['d', 'new']]);
  });

  it('is rejected by a follower, since a follower could be partitioned', async () => {
    const cluster = await StoreCluster.start();
    const { id, store } = cluster.client();
    const follower = ids.find((member) => member !== cluster.leader)!;
    for (const other of ids) if (other !== follower) cluster.network.disconnect(id, other);
    const codes = new Set<unknown>();
    for (let attempt = 0; attempt < ids.length; attempt++) {
      const answer = accessOf(store).watch({ from: '', after: 1000 });
      codes.add(
        await cluster.settled(answer).then(
          () => 'answered',
          ({ code }) => code as unknown,
        ),
      );
    }
    expect([...codes]).toEqual(['unreachable']); // the follower redirects to the leader, which is unreachable
  });

  it('resumes within a second after a long outage ends', async () => {
    const cluster = await StoreCluster.start();
    const { id, store } = cluster.client();
    const follower = new WatchRecorder(store.watch(''));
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

it('a watch still receives changes after another watch with the same prefix length completes', async () => {
  const cluster = await StoreCluster.start();
  const leader = cluster.members.get(cluster.leader!)!;
  const after = Number(await cluster.settled(leader.put('other', '')));
  const answers = [
    { from: 'a', to: 'b' },
    { from: 'b', to: 'c' },
  ].map((range) => accessOf(leader).watch({ ...range, after }));
  for (const key of ['a', 'b']) await cluster.settled(leader.put(key, ''));
  const told = await cluster.settled(Promise.all(answers));
  expect(told.map(({ changes }) => changes!.map(([key]) => key))).toEqual([['a'], ['b']]);
});

it('`storeStatus` queries the leader, and fails with a temporary error if it is unreachable', async () => {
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
