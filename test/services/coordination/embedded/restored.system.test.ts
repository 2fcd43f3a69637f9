import { describe, expect, it, vi } from 'vitest';
import { IdBlocks, type CoordinationStore } from '../../../../src/entries/coordination.js';
import { StoreCluster } from './store-cluster.js';
import { backedUp, restoreCases } from './restored-fixtures.js';

describe('a store that is restored from a backup without a snapshot', () => restoreCases(false));

it.each([
  ['early', 50_000, 50_000],
  ['early', 7, 1001],
  ['new', 300, 300],
  ['new', 1e15, 1e15],
])('after a restore, the series %s with first: %d goes on at %d, and warns once', async (name, first, expected) => {
  const { cluster, backup } = await backedUp();
  await cluster.restore(backup);
  const { store } = cluster.client();
  const log = vi.fn();
  for (let block = 0; block < 3; block++) {
    expect(await cluster.settled(new IdBlocks(store, name, { first, log }).next())).toBe(expected + 1000 * block);
    await cluster.settled(store.put('other', ''));
  }
  expect(log).toHaveBeenCalledExactlyOnceWith('warn', expect.stringContaining('restored'), { code: 'went-back' });
});

it('a series that has jumped far beyond its first jumps again at the next restore', async () => {
  const { cluster, backup } = await backedUp();
  const take = (options = {}) => cluster.settled(new IdBlocks(cluster.client().store, 'early', options).take());
  await cluster.restore(backup);
  await take();
  const second = await cluster.backUp(cluster.leader!);
  const lost = await take({ first: 1000 });
  await cluster.restore(second);
  expect((await take({ first: 1000 })).first).toBeGreaterThan(lost.last);
});

it('a cluster stores each write that it confirms, though a client has outlived the data of its cluster', async () => {
  const cluster = await StoreCluster.start();
  const confirmed: string[] = [];
  const put = (store: CoordinationStore, key: string): Promise<unknown> =>
    cluster.settled(store.put(key, '').then(() => confirmed.push(key), String));
  const old = cluster.client().store;
  await cluster.clock.run(5000); // its session gets a number that members do not take for themselves
  await cluster.settled(old.put('lost', ''));
  await cluster.replace();
  await cluster.clock.run(5000);
  const clients = [old, ...Array.from({ length: 8 }, () => cluster.client().store)];
  for (const [i, store] of clients.entries()) if (store !== old) await put(store, `first/${i}`);
  for (const round of ['second', 'third'])
    for (const [i, store] of clients.entries()) await put(store, `${round}/${i}`);
  expect(await cluster.keysOf(cluster.leader!)).toEqual(confirmed.sort());
  expect(confirmed.filter((key) => key.startsWith('third/'))).toHaveLength(clients.length);
});
