import { getEventListeners } from 'node:events';
import { describe, expect, it, vi } from 'vitest';
import {
  lockAll,
  Mutex,
  ReadWriteLock,
  Semaphore,
  unavailableError,
  type CoordinationStore,
  type Grant,
  type LockOptions,
  type OwnerOptions,
} from '../../../../src/entries/coordination.ts';
import { Owners } from '../owners.ts';
import { SimulatedProcess } from '../simulated-process.ts';

type Take = (store: CoordinationStore, options?: LockOptions, owner?: OwnerOptions) => Promise<Grant>;

describe.each<[string, Take]>([
  ['a mutex', (store, options, owner) => new Mutex(store, 'job', owner).lock(options)],
  ['a semaphore', (store, options, owner) => new Semaphore(store, 'job', 1, owner).acquire(options)],
  ['`lockAll`', async (store, options, owner) => (await lockAll([new Mutex(store, 'job', owner)], options)).grants[0]!],
])('%s', (_, take) => {
  it('needs only two reads and no write to refuse a burst of calls with `timeoutMs: 0`', async () => {
    const owners = new Owners();
    await take(owners.open());
    const engine = owners.client();
    const [put, list] = [vi.fn(), vi.fn((prefix: string) => engine.list(prefix))];
    const store = owners.open({ put, list });
    await Promise.allSettled(Array.from({ length: 20 }, () => take(store, { timeoutMs: 0 })));
    expect([list.mock.calls.length, put.mock.calls.length]).toEqual([2, 0]);
  });

  it('is granted without waiting when the writes of earlier calls fail', async () => {
    const owners = new Owners();
    const engine = owners.client();
    let puts = 0;
    const store = owners.open({
      put: (...args) => (puts++ < 2 ? Promise.reject(new Error('no')) : engine.put(...args)),
    });
    const results = await Promise.allSettled([1, 2, 3].map(() => take(store, { timeoutMs: 0 })));
    expect(results.map(({ status }) => status)).toEqual(['rejected', 'rejected', 'fulfilled']);
  });

  it('rejects every concurrent call with `timeoutMs: 0` when their shared read fails', async () => {
    const cause = unavailableError('memory', 'it is down');
    const store = new Owners().open({ list: () => Promise.reject(cause) });
    const results = await Promise.allSettled([1, 2, 3].map(() => take(store, { timeoutMs: 0 })));
    for (const result of results) expect(result).toMatchObject({ reason: { cause } });
  });

  it.each([
    ['a', true],
    ['b', false],
  ])(
    'a waiting call takes over the queue entry of a timed-out call only if both have the same owner (owner %s: %s)',
    async (owner, isPassed) => {
      const owners = new Owners();
      const store = owners.open();
      const held = await take(owners.open());
      take(store, { timeoutMs: 20 }, { owner: 'a' }).catch(() => {});
      const next = take(store, { timeoutMs: 500 }, { owner });
      await owners.run(10);
      const keys = (await store.list('')).entries.filter(({ text }) => text === 'a').map(({ key }) => key);
      await owners.run(30);
      await held.release();
      expect(keys.includes((await owners.settled(next)).key)).toBe(isPassed);
    },
  );

  it('notifies a holder that loses a queue entry which it took over from a timed-out call', async () => {
    const owners = new Owners();
    const [store, onError] = [owners.open(), vi.fn()];
    const held = await take(owners.open());
    take(store, { timeoutMs: 20 }, { ttlMs: 1000 }).catch(() => {});
    const next = take(store, { timeoutMs: 500 }, { ttlMs: 1000, onError });
    await owners.run(40);
    await held.release();
    await store.delete((await owners.settled(next)).key);
    await owners.run(3000, 250);
    expect(onError).toHaveBeenCalledOnce();
  });
});

it('a read lock admits all concurrent calls of `tryLock`', async () => {
  const { read } = new ReadWriteLock(new Owners().open(), 'job');
  expect(await Promise.all([1, 2, 3, 4].map(() => read.tryLock()))).not.toContain(null);
});

it('a semaphore grants no more than its limit when processes call `tryAcquire` concurrently', async () => {
  const owners = new Owners();
  const permits = await Promise.all([1, 2, 3].map(() => new Semaphore(owners.open(), 'job', 2).tryAcquire()));
  expect(permits.filter((permit) => permit !== null)).toHaveLength(2);
});

describe('`tryLock`', () => {
  it.each(['list', 'put'] as const)('is granted while the `%s` of an earlier call hangs', async (method) => {
    const owners = new Owners();
    const request = vi.fn(owners.client()[method]).mockReturnValueOnce(new Promise<never>(() => {}));
    const mutex = new Mutex(owners.open({ [method]: request }), 'job');
    const onAnswer = vi.fn();
    void mutex.tryLock();
    void mutex.tryLock().then(onAnswer);
    await owners.run(200);
    expect(onAnswer).toHaveBeenCalledWith(expect.anything());
  });

  it('fails a burst of calls together when writes fail slowly', async () => {
    const owners = new Owners();
    const put = (): Promise<never> => new Promise((_, fail) => owners.clock.after(50, () => fail(new Error('no'))));
    const [mutex, onError] = [new Mutex(owners.open({ put }), 'job'), vi.fn()];
    for (let i = 0; i < 20; i++) mutex.tryLock().catch(onError);
    await owners.run(200);
    expect(onError).toHaveBeenCalledTimes(20);
  });
});

type Step = (store: CoordinationStore, options?: LockOptions) => Promise<unknown>;
const lockForReading: Step = (store) => new ReadWriteLock(store, 'job').read.lock();

it.each<[string, Step, Step, Step]>([
  [
    'a write lock',
    lockForReading,
    (store, options) => new ReadWriteLock(store, 'job').write.lock(options),
    lockForReading,
  ],
  [
    '`lockAll`',
    (store) => new Mutex(store, 'b').lock(),
    (store, options) => lockAll([new Mutex(store, 'a'), new Mutex(store, 'b')], options),
    (store) => new Mutex(store, 'a').lock(),
  ],
])('repeated %s calls that time out do not starve a waiter queued behind them', async (_, hold, attempt, wait) => {
  const owners = new Owners();
  const [store, onGrant] = [owners.open(), vi.fn()];
  await hold(owners.open());
  for (let i = 0; i < 8; i++) {
    attempt(store, { timeoutMs: 50 }).catch(() => {});
    await owners.run(20);
    if (i === 0) void wait(owners.open()).then(onGrant);
  }
  expect(onGrant).toHaveBeenCalled();
});

it('a writer without a timeout stays ahead of later readers after many calls have timed out', async () => {
  const owners = new Owners();
  const { read, write } = new ReadWriteLock(owners.open(), 'job');
  const held = await write.lock();
  const order: string[] = [];
  for (const [i, lock] of [write, read, write, read].entries()) lock.lock({ timeoutMs: 20 * (i + 1) }).catch(() => {});
  await owners.run(10);
  const calls = [write.run(() => order.push('write')), read.run(() => order.push('read'), { timeoutMs: 500 })];
  await owners.run(100);
  await held.release();
  await owners.settled(Promise.all(calls));
  expect(order).toEqual(['write', 'read']);
});

it('a later reader does not overtake a waiting writer when an earlier reader times out', async () => {
  const owners = new Owners();
  const { read, write } = new ReadWriteLock(owners.open(), 'job');
  const held = await write.lock();
  const order: boolean[] = [];
  read.lock({ timeoutMs: 20 }).catch(() => {});
  const calls = [write, read].map((lock) => lock.run(({ isShared }) => order.push(isShared), { timeoutMs: 500 }));
  await owners.run(40);
  await held.release();
  await owners.settled(Promise.all(calls));
  expect(order).toEqual([false, true]);
});

it('`tryLock` is granted when a call that shares its read is aborted', async () => {
  const owners = new Owners();
  const [engine, leaving] = [owners.client(), new AbortController()];
  let reads = 0;
  const store = owners.open({
    async list(prefix, signal) {
      if (++reads === 1) throw new Error('no');
      leaving.abort();
      signal?.throwIfAborted();
      return engine.list(prefix);
    },
  });
  const calls = [{}, { signal: leaving.signal }, {}].map((options) => new Mutex(store, 'job').tryLock(options));
  expect((await Promise.allSettled(calls))[2]).toMatchObject({ value: { isShared: false } });
});

it('`tryLock` leaves no listener on its signal', async () => {
  const { signal } = new AbortController();
  await new Mutex(new Owners().open(), 'job').tryLock({ signal });
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

it('`lockAll` returns grants in the requested order after a call with another order has timed out', async () => {
  const owners = new Owners();
  const store = owners.open();
  const [a, b] = [new Mutex(store, 'a'), new Mutex(store, 'b')];
  const held = await b.lock();
  lockAll([a, b], { timeoutMs: 20 }).catch(() => {});
  const next = lockAll([b, a], { timeoutMs: 500 });
  await owners.run(40);
  await held.release();
  expect((await owners.settled(next)).grants[0]!.key).toContain(b.prefix);
});

describe('a semaphore', () => {
  it('releases a permit that it took for a call that has timed out', async () => {
    const owners = new Owners();
    const store = owners.open();
    const semaphore = new Semaphore(store, 'job', 2);
    const held = [await semaphore.acquire(), await semaphore.acquire()];
    semaphore.acquire({ timeoutMs: 20 }).catch(() => {});
    void semaphore.run(() => {});
    await owners.run(40);
    await Promise.all(held.map((permit) => permit.release()));
    await owners.run(40);
    expect((await store.list('')).entries).toEqual([]);
  });

  it('keeps its last free permit for a process that is already waiting', async () => {
    const owners = new Owners();
    const store = owners.open();
    await store.put('semaphores/job/line/other.', '');
    const acquiring = new Semaphore(store, 'job', 1).acquire({ timeoutMs: 20 }).catch(() => null);
    await owners.run(40);
    expect(await acquiring).toBeNull();
  });

  it('lets processes take turns when one has many waiters', async () => {
    const owners = new Owners();
    const [busy, other] = [new Semaphore(owners.open(), 'job', 1), new Semaphore(owners.open(), 'job', 1)];
    const held = await other.acquire();
    const order: number[] = [];
    const calls = [1, 2, 3].map((call) => busy.run(() => order.push(call)));
    await owners.run(10);
    calls.push(other.run(() => order.push(0)));
    await owners.run(10);
    await held.release();
    await owners.settled(Promise.all(calls));
    expect(order).toEqual([1, 0, 2, 3]);
  });

  it('grants no permit whose session expired while the process was paused', async () => {
    const owners = new Owners();
    const [engine, process] = [owners.client(), new SimulatedProcess(owners.clock)];
    const list: typeof engine.list = async (prefix) => {
      const listing = await engine.list(prefix);
      if (listing.entries.length > 0 && ++reads === 2) {
        process.pause();
        owners.clock.advance(20_000);
      }
      return listing;
    };
    let reads = 0;
    const permit = await new Semaphore(owners.open({ clock: process, list }), 'job', 1).acquire();
    expect(() => permit.requireHeld()).not.toThrow();
  });
});
