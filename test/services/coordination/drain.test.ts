import { expect, it, vi } from 'vitest';
import { Election, memoryStore, Mutex, Semaphore, Settings, Tasks } from '../../../src/entries/coordination.js';
import { openSchedule } from '../../../src/entries/jobs.js';
import { VirtualClock } from '../../../src/entries/testing.js';
import { createStore, engineOf } from '../../../src/services/coordination/create-store.js';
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

async function consume(events: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of events);
}

it.each<[string, (store: Store) => Promise<unknown>]>([
  ['a watch', (store) => consume(store.watch('orders/'))],
  ['settings', (store) => consume(new Settings(store, 's', { initial: 1 }).watch())],
  ['`untilGone`', (store) => store.put('k', '').then(() => store.untilGone('k'))],
  ['a watch inside a second lock', (store) => new Mutex(store, 'b').run(() => consume(store.watch('orders/')))],
])('a store closes at once if a leader waits for %s', async (_, wait) => {
  const { clock, store, closed } = setup();
  const ended = vi.fn();
  new Election(store, 'a').run(() => wait(store).catch(ended)).catch(() => {});
  await clock.run(1000);
  void store.close().then(closed);
  await clock.run(1);
  expect([ended.mock.calls, closed.mock.calls.length]).toMatchObject([[[{ code: 'closed' }]], 1]);
});

it('a closing store keeps the watches that are outside a lock, or that a lock holder opens to clean up', async () => {
  const { clock, store } = setup();
  const ended = vi.fn();
  consume(store.watch('orders/')).catch(ended);
  await store.put('k', '');
  const cleanup = new Mutex(store, 'a').run(
    ({ signal }) => new Promise((resolve) => signal.addEventListener('abort', () => resolve(store.untilGone('k')))),
  );
  await clock.run(1);
  void store.close();
  await clock.run(2000);
  expect(ended).not.toHaveBeenCalled();
  await Promise.all([store.delete('k'), clock.run(1)]);
  await expect(cleanup).resolves.toBeUndefined();
});

it.each<[string, (store: Store) => Promise<{ release(): Promise<unknown> }>]>([
  ['a lock', (store) => new Mutex(store, 'b').lock()],
  ['a permit', (store) => new Semaphore(store, 'b', 1).acquire()],
])('a lock holder that waits for %s when its store closes still gets it', async (_, take) => {
  const { clock, store } = setup();
  const [other] = await Promise.all([take(createStore(engineOf(store)!)), clock.run(1)]);
  const inside = new Mutex(store, 'a').run(() => take(store));
  await clock.run(1000);
  void store.close();
  await clock.run(1000);
  await Promise.all([other.release(), clock.run(1000)]);
  expect(await inside).toHaveProperty('token');
});

it.each<[string, (store: Store, work: () => Promise<void>) => Promise<unknown> | unknown]>([
  [
    'task',
    (store, work) => {
      const tasks = new Tasks(store, 'a');
      tasks.work(work).catch(() => {});
      return tasks.add('t', 1);
    },
  ],
  ['schedule', (store, work) => openSchedule(store, 'a', { everyMs: 1000 }, work)],
])('a %s that closes its store does not wait for itself', async (_, start) => {
  const { clock, store, closed } = setup();
  void start(store, () => store.close().then(closed));
  await clock.run(1500);
  expect(closed).toHaveBeenCalled();
});
