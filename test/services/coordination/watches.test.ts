import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { onAbort } from '../../../src/core/waiting/index.ts';
import { createStore, unavailableError, type WatchEvent } from '../../../src/entries/coordination.ts';
import { OwnWrites } from '../../../src/services/coordination/own-writes.ts';
import { WatchRecorder } from '../../../src/tools/testing/conformance/store-fixture.ts';
import { Owners } from './owners.ts';

function formatEvent(event: WatchEvent): string {
  if (event.type === 'put') return `put ${event.entry.key} ${event.entry.revision}`;
  return `${event.type === 'delete' ? `delete ${event.key}` : 'resync'} ${event.revision}`;
}

it('a watch neither misses nor repeats writes that race with its initial listing', async () => {
  const owners = new Owners();
  const writer = owners.open();
  const store = owners.open({
    async list(prefix) {
      for (const key of ['a', 'b']) await writer.put(key, '');
      const listing = await writer.list(prefix);
      for (const key of ['c', 'd']) await writer.put(key, '');
      return listing;
    },
  });
  const follower = new WatchRecorder(store.watch(''));
  await owners.run(100);
  expect(follower.events.map(formatEvent)).toEqual(['resync 2', 'put c 3', 'put d 4']);
});

it('a polling watch reports changes in revision order, and resyncs once when the cluster changes', async () => {
  const owners = new Owners();
  const { subscribe, ...client } = owners.client();
  let change = Promise.withResolvers<void>();
  const engine = { ...client, cluster: 'first', changed: () => (change = Promise.withResolvers<void>()).promise };
  const store = createStore(engine);
  const poll = (): Promise<void> => (change.resolve(), owners.run(100));
  for (const key of ['x', 'y', 'z']) await store.put(key, '');
  const follower = new WatchRecorder(store.watch(''));
  await poll();
  for (const key of ['x', 'z']) await store.delete(key);
  for (const key of ['b', 'c', 'a']) await store.put(key, '');
  await poll();
  engine.cluster = 'second';
  await poll();
  await poll();
  expect(follower.events.map(formatEvent)).toEqual([
    'resync 3',
    'put b 6',
    'put c 7',
    'put a 8',
    'delete x 8',
    'delete z 8',
    'resync 8',
  ]);
});

it('a slow watch consumer gets a resync instead of the changes it missed', async () => {
  const store = new Owners().open();
  const events = store.watch('')[Symbol.asyncIterator]();
  for (let times = 0; times < 2; times++) {
    expect((await events.next()).value).toMatchObject({ type: 'resync', revision: BigInt(times * 1025) });
    for (let count = 0; count < 1025; count++) await store.put('a', '');
  }
  expect((await events.next()).value).toMatchObject({ type: 'resync', revision: 2050n });
});

it('a polling watch lists again after each failure, since the engine may have lost data', async () => {
  const owners = new Owners();
  const { subscribe: _, ...engine } = owners.client();
  const store = createStore({ ...engine, changed: () => Promise.reject(unavailableError('memory', 'it restarts')) });
  const events = store.watch('')[Symbol.asyncIterator]();
  await events.next();
  for (const key of ['a', 'b']) {
    await store.put(key, '');
    expect((await owners.settled(events.next())).value).toMatchObject({ type: 'put', entry: { key } });
  }
});

describe('a watch on an engine whose next poll never comes', () => {
  async function start() {
    const owners = new Owners();
    const { subscribe: _, ...engine } = owners.client();
    const listings = { count: 0, delay: Promise.resolve() };
    const store = createStore({
      ...engine,
      isPolled: true,
      changed: (_prefix, _listing, signal) => new Promise((resolve) => onAbort(signal, () => resolve())),
      list: (prefix) => (listings.count++, engine.list(prefix).finally(() => listings.delay)),
    });
    const follower = new WatchRecorder(store.watch('a/'));
    const seen = (): Promise<string[]> => owners.run(10).then(() => follower.events.slice(1).map(formatEvent));
    await seen();
    return { store, listings, seen };
  }

  it("lists once for each of the store's own writes under its prefix", async () => {
    const { store, listings, seen } = await start();
    await store.put('a/1', '').then(seen);
    await store.enqueue('a/', '2', '').then(seen);
    await store.delete('a/1').then(seen);
    await store.delete('a/missing').then(seen);
    await store.put('b', '');
    expect(await seen()).toEqual(['put a/1 1', 'put a/2 2', 'delete a/1 3']);
    expect(listings.count).toBe(5); // also the first listing, and the one with which `enqueue` finds its predecessor
  });

  it('is told of no writes after it has ended', async () => {
    const { store } = await start();
    for await (const _ of store.watch('b/')) break;
    const add = vi.spyOn(OwnWrites.prototype, 'add');
    onTestFinished(() => add.mockRestore());
    await store.put('b/1', '');
    expect(add).toHaveBeenCalledTimes(1); // by the watch that is still open
  });

  it.each(['put', 'delete'] as const)('sees a %s that overtakes a listing', async (call) => {
    const { store, listings, seen } = await start();
    const response = Promise.withResolvers<void>();
    listings.delay = response.promise;
    await store.put('a/1', '').then(seen);
    await (call === 'put' ? store.put('a/1', '') : store.delete('a/1'));
    response.resolve();
    expect(await seen()).toEqual(['put a/1 1', `${call} a/1 2`]);
  });
});
