import { expect, it, vi } from 'vitest';
import { Election, memoryStore, Mutex, Semaphore } from '../../../src/entries/coordination.js';
import { openSchedule } from '../../../src/entries/jobs.js';
import { VirtualClock } from '../../../src/entries/testing.js';
import { World } from '../shards/world.js';

type Store = ReturnType<typeof memoryStore>;

function setup() {
  const clock = new VirtualClock();
  return { clock, store: memoryStore({ clock }), closed: vi.fn() };
}

it.each<[string, (store: Store, work: () => Promise<void>) => unknown]>([
  ['a leader', (store, work) => new Election(store, 'a').run(work)],
  ['a lock holder', (store, work) => new Mutex(store, 'a').run(work)],
  ['a permit holder', (store, work) => new Semaphore(store, 'a', 2).run(work)],
  ['a schedule', (store, work) => openSchedule(store, 'a', { everyMs: 1000 }, work)],
])('a store stays usable for %s, and closes when its work has ended', async (_, start) => {
  const { clock, store, closed } = setup();
  const wrote = vi.fn();
  void start(store, async () => {
    await new Promise<void>((resolve) => clock.after(3000, resolve));
    wrote(await store.put('result', 'done'));
  });
  await clock.run(1500);
  void store.close().then(closed);
  await clock.run(1000);
  expect(closed).not.toHaveBeenCalled();
  await clock.run(2000);
  expect([wrote.mock.calls.length, closed.mock.calls.length]).toEqual([1, 1]);
});

it('a store closes after 9 s if a lock holder never ends', async () => {
  const { clock, store, closed } = setup();
  void new Mutex(store, 'a').run(() => new Promise(() => {}));
  await clock.run(1);
  void store.close().then(closed);
  await clock.run(9001);
  expect(closed).toHaveBeenCalled();
});

it('a lock holder can close its own store', async () => {
  const { store } = setup();
  await new Mutex(store, 'a').run(() => store.close());
  await expect(store.get('a')).rejects.toMatchObject({ code: 'closed' });
});

it('a store keeps its engine open until shards that close at the same time have ended their session', async () => {
  const world = new World();
  const events: string[] = [];
  const end = () =>
    new Promise<void>((resolve) => world.clock.after(50, resolve)).then(() => void events.push('ended'));
  const store = world.open({
    openSession: async (ttlMs) => ({ ...(await world.client().openSession(ttlMs)), end }),
    close: async () => void events.push('closed'),
  });
  const shards = await world.join('a', {}, store);
  await world.untilOwns(shards, 4);
  await Promise.all([shards.close(), store.close(), world.run(100)]);
  expect(events).toEqual(['ended', 'closed']);
});

it.each<[string, (store: Store) => Promise<unknown>]>([
  ['lock', (store) => new Mutex(store, 'b').lock()],
  ['tryLock', (store) => new Mutex(store, 'b').tryLock()],
  ['acquire', (store) => new Semaphore(store, 'b', 1).acquire()],
  ['tryAcquire', (store) => new Semaphore(store, 'b', 1).tryAcquire()],
])('while a store closes, `%s` succeeds only inside a callback that already holds a lock', async (_, take) => {
  const { clock, store } = setup();
  const inside = new Mutex(store, 'a').run(() =>
    new Promise<void>((resolve) => clock.after(1000, resolve)).then(() => take(store)),
  );
  await clock.run(1);
  void store.close();
  await clock.run(1);
  await expect(take(store)).rejects.toMatchObject({ code: 'closed' });
  await clock.run(2000);
  expect(await inside).toHaveProperty('token');
});
