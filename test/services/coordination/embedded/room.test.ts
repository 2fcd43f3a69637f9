import { expect, test } from 'vitest';
import { Mutex } from '../../../../src/entries/coordination.js';
import { storeStatus, transact } from '../../../../src/entries/coordination/embedded.js';
import { accessOf } from '../../../../src/services/coordination/embedded/access.js';
import { defaultMaxBytes } from '../../../../src/services/coordination/node/heap.js';
import { ids, StoreCluster } from './store-cluster.js';
import { FULL } from './room-fixtures.js';

const MIB = 1024 ** 2;

/** A value with which a key of one letter takes so many bytes. */
const taking = (bytes: number): string => 'x'.repeat(bytes - 101);

test('a store takes bytes up to its limit, and not one more', async () => {
  const cluster = await StoreCluster.start(1, () => ({ maxBytes: 1000 }));
  const { store } = cluster.client();
  await cluster.settled(store.put('a', taking(600)));
  await expect(cluster.settled(store.put('b', taking(401)))).rejects.toMatchObject(FULL);
  await cluster.settled(store.put('b', taking(400)));
  expect(await cluster.settled(storeStatus(store))).toMatchObject({ bytes: 1000, maxBytes: 1000 });
  for (const member of cluster.members.values()) {
    expect(member.contents().maxBytes).toBe(1000);
    await expect(cluster.settled(member.put('c', ''))).rejects.toMatchObject(FULL);
    await expect(cluster.settled(member.enqueue('q/', 'c', ''))).rejects.toMatchObject(FULL);
    await expect(cluster.settled(transact(member, { then: [{ put: 'c', value: '' }] }))).rejects.toMatchObject(FULL);
  }
});

test('writes that come together do not pass the limit together', async () => {
  const cluster = await StoreCluster.start(1, () => ({ maxBytes: 1000 }));
  const writes = [...'abcdefghijklmnopqrst'].map((key) => cluster.client().store.put(key, taking(200)));
  const results = await cluster.settled(Promise.allSettled(writes));
  expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(5);
  for (const result of results) if (result.status === 'rejected') expect(result.reason).toMatchObject(FULL);
});

test('a full store replaces and deletes values, renews sessions and releases locks', async () => {
  const cluster = await StoreCluster.start(1, () => ({ maxBytes: 1000 }));
  const { store } = cluster.client();
  const grant = await cluster.settled(new Mutex(store, 'job', { ttlMs: 3000 }).lock());
  const left = 1000 - (await cluster.settled(storeStatus(store))).bytes;
  await cluster.settled(store.put('a', taking(left)));
  const together = [store.put('b', ''), store.put('a', taking(left))];
  const results = await cluster.settled(Promise.allSettled(together));
  expect(results.map(({ status }) => status)).toEqual(['rejected', 'fulfilled']);
  await cluster.settled(transact(store, { then: [{ delete: 'a' }, { put: 'b', value: taking(left) }] }));
  await cluster.clock.run(10_000);
  expect(grant.signal.aborted).toBe(false);
  await cluster.settled(grant.release());
  await cluster.settled(store.delete('b'));
  expect(await cluster.settled(storeStatus(store))).toMatchObject({ bytes: 0 });
});

test('members with different limits have the same data', async () => {
  const cluster = await StoreCluster.start();
  for (const id of ids.filter((id) => id !== cluster.leader)) {
    cluster.optionsOf = () => ({ maxBytes: 200 });
    await cluster.restart(id);
  }
  await cluster.settled(cluster.client().store.put('a', taking(500)));
  await cluster.clock.run(1000);
  for (const id of ids) expect(await cluster.keysOf(id)).toEqual(['a']);
});

test('former values take a quarter of the limit, on all members', async () => {
  const cluster = await StoreCluster.start(1, () => ({ maxBytes: 4 * MIB }));
  const { store } = cluster.client();
  for (let round = 0; round < 20; round++) await cluster.settled(store.put('a', taking(100_000)));
  await cluster.clock.run(1000);
  for (const member of cluster.members.values()) {
    const { revision, compacted } = await accessOf(member).with({ reads: 'local' }).head();
    expect(revision - compacted).toBeGreaterThanOrEqual(5);
    expect(revision - compacted).toBeLessThanOrEqual(10);
  }
});

test.each([0, 1.5, 2048 * MIB + 1])('maxBytes %d is refused', async (maxBytes) => {
  await expect(StoreCluster.start(1, () => ({ maxBytes }))).rejects.toMatchObject({ code: 'invalid-option' });
});

test.each([
  [4144, '', undefined, 984],
  [88, '--max-old-space-size=40', undefined, 6],
  [232, '--max-old-space-size=4000 --max_old_space_size=40', undefined, 6],
  [112, '', 64, 12],
  [259, '', undefined, 44],
  [64, '--max-old-space-size=16', undefined, 1],
  [16_432, '--max-old-space-size=16384', undefined, 2048],
])('a heap of %d MiB with "%s" and a worker limit of %s holds %d MiB', (limit, flags, workerMb, expected) => {
  expect(defaultMaxBytes({ limitBytes: limit * MIB, flags, workerMb })).toBe(expected * MIB);
});
