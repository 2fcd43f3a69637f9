import { expect, it, vi } from 'vitest';
import { lockAll, Mutex, Semaphore, type CoordinationStore } from '../../../../src/entries/coordination.ts';
import { Owners } from '../owners.ts';

type Take = (store: CoordinationStore) => Promise<{ release(): Promise<void> }>;

it.each<[string, Take]>([
  ['a permit', (store) => new Semaphore(store, 'b', 1).acquire()],
  ['`lockAll`', (store) => lockAll([new Mutex(store, 'b')], { timeoutMs: 5000 })],
])('while a store closes, a lock holder still acquires %s although an earlier waiter is rejected', async (_, take) => {
  const owners = new Owners();
  const store = owners.open();
  const held = await take(owners.open());
  void take(owners.open()).then((grant) => grant.release());
  await owners.run(10);
  const results = Promise.allSettled([take(store), new Mutex(store, 'a').run(() => take(store))]);
  await owners.run(10);
  void store.close();
  await owners.run(10);
  await held.release();
  expect(await owners.settled(results)).toMatchObject([{ reason: { code: 'closed' } }, { status: 'fulfilled' }]);
});

it('while a store closes, `lockAll` refuses a call that does not wait', async () => {
  const owners = new Owners();
  const store = owners.open();
  void new Mutex(store, 'a').run(() => new Promise<void>((resolve) => store.clock.after(100, resolve)));
  await owners.run(10);
  void store.close();
  await owners.run(10);
  const results = Promise.allSettled([lockAll([new Mutex(store, 'b')], { timeoutMs: 0 })]);
  await owners.run(100);
  expect(await results).toMatchObject([{ reason: { code: 'closed' } }]);
});

it('releasing a permit wakes only two of the processes that called `acquire` concurrently', async () => {
  const owners = new Owners();
  const stores = Array.from({ length: 20 }, () => owners.open());
  const held = await Promise.race(stores.map((store) => new Semaphore(store, 'a', 1).acquire()));
  await owners.run(10);
  const lists = stores.map((store) => vi.spyOn(store, 'list'));
  await held.release();
  await owners.run(10);
  expect(lists.filter(({ mock }) => mock.calls.length > 0)).toHaveLength(2);
});
