import { AsyncResource } from 'node:async_hooks';
import { describe, expect, it, vi } from 'vitest';
import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import {
  Barrier,
  Election,
  memoryStore,
  Mutex,
  Semaphore,
  Settings,
  Tasks,
} from '../../../src/entries/coordination.ts';
import { openSchedule } from '../../../src/entries/jobs.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { createStore } from '../../../src/services/coordination/create-store.ts';
import { needsDrain } from '../../../src/services/coordination/drain.ts';
import { internalsOf } from '../../../src/services/coordination/internals.ts';
import { CountingClock } from '../../host/driver/counting-clock.ts';
import { World } from '../shards/world.ts';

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
  ['an election', (store) => consume(new Election(store, 'a').observe())],
  ['a watch inside a second lock', (store) => new Mutex(store, 'b').run(() => consume(store.watch('orders/')))],
])('a store closes after 750 ms if a leader follows %s', async (_, wait) => {
  const { clock, store, closed } = setup();
  const ended = vi.fn();
  new Election(store, 'a').run(() => wait(store).catch(ended)).catch(() => {});
  await clock.run(1000);
  void store.close().then(closed);
  await clock.run(749);
  expect(ended).not.toHaveBeenCalled();
  await clock.run(2);
  expect([ended.mock.calls, closed.mock.calls.length]).toMatchObject([[[{ code: 'closed' }]], 1]);
});

it('a closing store keeps the watches that are outside a lock, or that a leader opens to clean up', async () => {
  const { clock, store } = setup();
  const ended = vi.fn();
  const watch = () => consume(store.watch('orders/')).catch(ended);
  void watch();
  void new Election(store, 'a').run(
    ({ signal }) => new Promise((resolve) => signal.addEventListener('abort', () => resolve(watch()))),
  );
  await clock.run(1);
  void store.close();
  await clock.run(7000);
  expect(ended).not.toHaveBeenCalled();
});

/** Each row prepares another process, and returns a holder's wait and the other process's action that ends it. */
it.each<[string, (store: Store, other: Store) => Promise<[() => Promise<unknown>, () => Promise<unknown>]>]>([
  [
    'for a lock',
    (store, other) =>
      new Mutex(other, 'b').lock().then((held) => [() => new Mutex(store, 'b').lock(), () => held.release()]),
  ],
  [
    'for a permit',
    (store, other) =>
      new Semaphore(other, 'b', 1)
        .acquire()
        .then((held) => [() => new Semaphore(store, 'b', 1).acquire(), () => held.release()]),
  ],
  [
    'for an event of a watch',
    async (store, other) => [
      async () => {
        for await (const event of store.watch('reply')) if (event.type === 'put') break;
      },
      () => other.put('reply', ''),
    ],
  ],
  [
    'in `untilGone`',
    (store, other) => other.put('k', '').then(() => [() => store.untilGone('k'), () => other.delete('k')]),
  ],
  [
    'at a barrier',
    async (store, other) => [() => new Barrier(store, 'b', 2).wait(), () => new Barrier(other, 'b', 2).wait()],
  ],
])('a lock holder that waits %s when its store closes can finish', async (_, prepare) => {
  const { clock, store } = setup();
  const [[wait, release]] = await Promise.all([prepare(store, createStore(internalsOf(store).engine!)), clock.run(1)]);
  const inside = new Mutex(store, 'a').run(() => wait().then(() => 'finished'));
  await clock.run(1000);
  void store.close();
  await clock.run(3000);
  await Promise.all([release(), clock.run(1000)]);
  expect(await inside).toBe('finished');
});

describe.each<[string, (store: Store, work: () => Promise<void>) => unknown]>([
  [
    'task',
    (store, work) => {
      const tasks = new Tasks(store, 'a');
      tasks.work(work).catch(() => {});
      return tasks.add('t', 1);
    },
  ],
  ['schedule', (store, work) => openSchedule(store, 'a', { everyMs: 1000 }, work)],
])('a %s that closes its own store', (_, start) => {
  it('can await the call', async () => {
    const { clock, store, closed } = setup();
    void start(store, () => store.close().then(closed));
    await clock.run(1800);
    expect(closed).toHaveBeenCalledOnce();
    await expect(store.get('k')).rejects.toMatchObject({ code: 'closed' });
  });

  it('can still use the store if it does not await the call', async () => {
    const { clock, store } = setup();
    const wrote = vi.fn();
    void start(store, async () => {
      void store.close();
      await new Promise<void>((resolve) => clock.after(3000, resolve));
      wrote(await store.put('result', 'done'));
    });
    await clock.run(5000);
    expect(wrote).toHaveBeenCalledOnce();
  });

  it('sees the call resolve only after other work has ended, if it returns at once', async () => {
    const { clock, store, closed } = setup();
    void new Mutex(store, 'b').run(() => new Promise<void>((resolve) => clock.after(5000, resolve)));
    void start(store, async () => void store.close().then(closed));
    await clock.run(4900);
    expect(closed).not.toHaveBeenCalled();
    await clock.run(200);
    expect(closed).toHaveBeenCalledOnce();
  });
});

const pause = (clock: VirtualClock, ms: number) => new Promise<void>((resolve) => clock.after(ms, resolve));

it.each<[string, (store: Store, other: Store, take: () => Promise<void>) => unknown]>([
  ['holds a lock of another store', (_, other, take) => new Mutex(other, 'b').run(take)],
  ['has outlived its lock', (store, _, take) => new Mutex(store, 'b').run(() => void take())],
])('a closing store refuses a lock to a caller that %s', async (_, start) => {
  const { clock, store } = setup();
  const refused = vi.fn();
  void new Mutex(store, 'a').run(() => pause(clock, 3000));
  void start(store, memoryStore({ clock }), async () => {
    await pause(clock, 1000);
    await new Mutex(store, 'c').lock().catch(refused);
  });
  await clock.run(100);
  void store.close();
  await clock.run(4000);
  expect(refused.mock.calls).toMatchObject([[{ code: 'closed' }]]);
});

it('a closing store grants a lock to a lock holder after another holder has ended', async () => {
  const { clock, store } = setup();
  void new Mutex(store, 'a').run(() => pause(clock, 500));
  const inside = new Mutex(store, 'b').run(() => pause(clock, 1000).then(() => new Mutex(store, 'c').lock()));
  await clock.run(100);
  void store.close();
  const [grant] = await Promise.all([inside, clock.run(2000)]);
  expect(grant).toHaveProperty('token');
});

it('a store closes at once if it is closed inside two of its locks', async () => {
  const { clock, store, closed } = setup();
  new Mutex(store, 'a').run(() => new Mutex(store, 'b').run(() => store.close().then(closed))).catch(() => {});
  await clock.run(100);
  expect(closed).toHaveBeenCalledOnce();
});

it('a lock holder that closes its store waits until the other holders have ended', async () => {
  const { clock, store, closed } = setup();
  void new Mutex(store, 'a').run(() => pause(clock, 3000));
  void new Mutex(store, 'b').run(() => pause(clock, 100).then(() => store.close().then(closed)));
  await clock.run(2900);
  expect(closed).not.toHaveBeenCalled();
  await clock.run(200);
  expect(closed).toHaveBeenCalledOnce();
});

it('a store closes after 750 ms if several leaders follow watches', async () => {
  const { clock, store, closed } = setup();
  for (const name of 'abc') new Election(store, name).run(() => consume(store.watch('orders/'))).catch(() => {});
  await clock.run(100);
  void store.close().then(closed);
  await clock.run(751);
  expect(closed).toHaveBeenCalledOnce();
});

it('a closed store leaves no timer if its lock holder has ended early', async () => {
  const [clock, closed] = [new VirtualClock(), vi.fn()];
  const timers = new CountingClock(clock);
  const store = memoryStore({ clock: timers });
  void new Mutex(store, 'a').run(() => pause(clock, 200));
  await clock.run(100);
  void store.close().then(closed);
  await clock.run(200);
  expect([closed.mock.calls.length, timers.armed]).toEqual([1, 0]);
});

it('a store forgets a lock holder that has ended', async () => {
  const { store } = setup();
  await new Mutex(store, 'a').run(() => {});
  expect(needsDrain(store)).toBe(false);
  await store.close();
});

it('a store forgets the finished watches of a leader that is still running', async () => {
  const { clock, store } = setup();
  const list = vi.spyOn(internalsOf(store).engine!, 'list');
  void new Election(store, 'a').run(async () => {
    for await (const _ of store.watch('finished/')) break;
    await consume(store.watch('open/')).catch(() => {});
  });
  await clock.run(100);
  void store.close();
  await clock.run(1000);
  const wasAborted = (prefix: string) => list.mock.calls.find(([listed]) => listed === prefix)![1]!.aborted;
  expect([wasAborted('finished/'), wasAborted('open/')]).toEqual([false, true]);
});

it('`observe` rejects if its signal aborts while there is a leader', async () => {
  const { clock, store } = setup();
  const [controller, ended] = [new AbortController(), vi.fn()];
  const election = new Election(store, 'a');
  void election.run(() => pause(clock, 1000));
  await clock.run(100);
  consume(election.observe({ signal: controller.signal })).catch(ended);
  await clock.run(100);
  controller.abort('stop');
  await clock.run(100);
  expect(ended).toHaveBeenCalledWith('stop');
});

describe('a leader', () => {
  const later = (clock: VirtualClock, ms: number) => new Promise<void>((resolve) => clock.after(ms, resolve));

  it.each<[string, (store: Store) => Promise<unknown>]>([
    ['directly', (store) => store.close()],
    ['in a promise chain', (store) => store.get('k').then(() => store.close())],
    ['beside other work', (store) => Promise.all([store.get('k'), store.get('k').then(() => store.close())])],
    ['inside a lock', (store) => new Mutex(store, 'b').run(() => store.close())],
    ['inside a permit', (store) => new Semaphore(store, 'b', 1).run(() => store.close(), { timeoutMs: 50 })],
  ])('can await the closing of its store %s', async (_, close) => {
    const { clock, store, closed } = setup();
    void new Election(store, 'a').run(async () => {
      await later(clock, 10);
      await close(store);
      closed();
    });
    await clock.run(20);
    expect(closed).toHaveBeenCalled();
  });

  it('that closes its store waits for another leader', async () => {
    const { clock, store, closed } = setup();
    void new Election(store, 'a').run(() => later(clock, 3000));
    void new Election(store, 'b').run(() => later(clock, 10).then(async () => closed(await store.close())));
    await clock.run(2900);
    expect(closed).not.toHaveBeenCalled();
    await clock.run(200);
    expect(closed).toHaveBeenCalled();
  });

  it('can take a lock in a timer while its store closes, and the store waits for that lock', async () => {
    const { clock, store, closed } = setup();
    const flush = vi.fn(() => later(clock, 2000));
    void new Election(store, 'a').run(() => {
      // The platform's timers keep the async context, but those of a virtual clock do not.
      const lock = AsyncResource.bind(() => void new Mutex(store, 'b').run(flush));
      clock.after(1000, lock);
      return later(clock, 1500);
    });
    await clock.run(1);
    void store.close().then(closed);
    await clock.run(2900);
    expect([flush.mock.calls.length, closed.mock.calls.length]).toEqual([1, 0]);
    await clock.run(200);
    expect(closed).toHaveBeenCalled();
  });

  it('that waits in `untilGone` when its store closes can finish', async () => {
    const { clock, store } = setup();
    const [held] = await Promise.all([
      new Semaphore(createStore(internalsOf(store).engine!), 'b', 1).acquire(),
      clock.run(1),
    ]);
    const finished = vi.fn();
    void new Election(store, 'a').run(() => store.untilGone(held.key).then(finished));
    await clock.run(1000);
    void store.close();
    await clock.run(3000);
    await Promise.all([held.release(), clock.run(1000)]);
    expect(finished).toHaveBeenCalled();
  });

  it('that waits for a lock when its store closes can finish', async () => {
    const { clock, store } = setup();
    const [held] = await Promise.all([new Mutex(createStore(internalsOf(store).engine!), 'b').lock(), clock.run(1)]);
    const finished = vi.fn();
    void new Election(store, 'a').run(() => new Mutex(store, 'b').run(finished));
    await clock.run(1000);
    void store.close();
    await clock.run(3000);
    await Promise.all([held.release(), clock.run(1000)]);
    expect(finished).toHaveBeenCalled();
  });

  it('that is slow to stop does not let a loop around a lock hold up the closing', async () => {
    const { clock, store, closed } = setup();
    void new Election(store, 'a').run(() => later(clock, 500));
    const loop = async (): Promise<void> => {
      for (;;) await new Mutex(store, 'b').run(({ signal }) => sleepInBackground(clock, Infinity, signal));
    };
    const ended = loop().catch((error: unknown) => error);
    await clock.run(10);
    void store.close().then(closed);
    await clock.run(600);
    expect(closed).toHaveBeenCalled();
    expect(await ended).toMatchObject({ code: 'closed' });
  });

  it('that stops does not abort a lock which another holder took while the store closes', async () => {
    const { clock, store, closed } = setup();
    void new Election(store, 'a').run(() => later(clock, 500));
    void new Mutex(store, 'b').run(async () => {
      await later(clock, 100);
      await new Mutex(store, 'c').run(({ signal }) => later(clock, 1000).then(() => closed(signal.aborted)));
    });
    await clock.run(10);
    void store.close();
    await clock.run(1200);
    expect(closed).toHaveBeenCalledWith(false);
  });

  it('that closes its store is not reported as still running', async () => {
    const [clock, onError] = [new VirtualClock(), vi.fn()];
    const store = memoryStore({ clock, onError });
    await Promise.all([new Election(store, 'a').run(() => store.close()), clock.run(20)]);
    expect(onError).not.toHaveBeenCalled();
  });
});

describe('`requireHeld` throws the reason of the signal', () => {
  it.each([true, false])('of a lost lock (signal read before: %s)', async (wasRead) => {
    const clock = new VirtualClock();
    const store = memoryStore({ clock, onError() {} });
    const grant = await new Mutex(store, 'a').lock();
    if (wasRead) expect(grant.signal.aborted).toBe(false);
    await internalsOf(store).engine!.close();
    await clock.run(60_000);
    const thrown = await (async () => grant.requireHeld())().catch((error: unknown) => error);
    expect(thrown).toBe(grant.signal.reason);
    expect(thrown).toMatchObject({ code: 'session-lost', ...(!wasRead && { outcome: 'failed' }) });
  });

  it('of a deleted key, even after its unused session has ended', async () => {
    const clock = new VirtualClock();
    const store = memoryStore({ clock, onError() {} });
    const grant = await new Mutex(store, 'a').lock();
    await store.delete(grant.key);
    await clock.run(300_000);
    const thrown = await (async () => grant.requireHeld())().catch((error: unknown) => error);
    expect(thrown).toMatchObject({ code: 'session-lost' });
    expect(thrown).toBe(grant.signal.reason);
  });

  it.each([Mutex, Election])('of a closing store (%o)', async (Recipe) => {
    const { clock, store } = setup();
    const isReason = vi.fn();
    void new Recipe(store, 'a').run(async (grant) => {
      const { signal } = grant;
      try {
        for (;;) await pause(clock, 100).then(() => grant.requireHeld());
      } catch (error) {
        isReason(error === signal.reason);
      }
    });
    await clock.run(50);
    void store.close();
    await clock.run(100);
    expect(isReason.mock.calls).toEqual([[true]]);
  });
});
