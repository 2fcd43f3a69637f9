import { describe, expect, it, vi } from 'vitest';
import {
  Barrier,
  Election,
  lockAll,
  Mutex,
  ReadWriteLock,
  Semaphore,
  type CoordinationStore,
  type Grant,
} from '../../../../src/entries/coordination.ts';
import { Owners } from '../owners.ts';
import { keysOf } from '../store-cases.ts';

describe.each<[string, (store: CoordinationStore, name: string, ttlMs?: number) => Promise<Grant>]>([
  ['a mutex', (store, name, ttlMs = 3000) => new Mutex(store, name, { ttlMs }).lock()],
  ['a write lock', (store, name, ttlMs = 3000) => new ReadWriteLock(store, name, { ttlMs }).write.lock()],
  ['a permit', (store, name, ttlMs = 3000) => new Semaphore(store, name, 1, { ttlMs }).acquire()],
  ['a leadership', (store, name, ttlMs = 3000) => new Election(store, name, { ttlMs }).campaign()],
])('%s', (_, take) => {
  it('is not blocked by locks whose names start with its name', async () => {
    const owners = new Owners();
    for (const name of ['job/1', 'jobs', 'job']) (await owners.settled(take(owners.open(), name))).requireHeld();
  });

  it('keeps its own TTL when other locks in the process use different TTLs', async () => {
    const store = new Owners().open();
    const grants = await Promise.all([5000, 1000, 3000].map((ttlMs) => take(store, `${ttlMs}`, ttlMs)));
    expect(grants.map(({ validUntil }) => validUntil)).toEqual([4950, 990, 2970]);
  });

  it('is not granted with a queue entry that was deleted during the wait', async () => {
    const owners = new Owners();
    const store = owners.open();
    const first = await take(store, 'job');
    const waiting = take(owners.open(), 'job');
    await owners.run(100);
    for (const key of await keysOf(store)) if (key !== first.key) await store.delete(key);
    await first.release();
    const { key, token } = await owners.settled(waiting);
    expect((await store.get(key))?.revision).toBe(token);
  });

  it('still waits for the holder when the response to its first write is lost', async () => {
    const owners = new Owners();
    const first = await take(owners.open(), 'job');
    const granted = vi.fn();
    const waiting = take(owners.openLosingAnswer(), 'job').then(granted);
    await owners.run(500);
    expect(granted).not.toHaveBeenCalled();
    await first.release();
    await owners.settled(waiting);
  });
});

it('a writer waits for all readers, even if the oldest reader releases last', async () => {
  const owners = new Owners();
  const lock = (): ReadWriteLock => new ReadWriteLock(owners.open(), 'job');
  const readers = [await lock().read.lock(), await lock().read.lock(), await lock().read.lock()];
  const granted = vi.fn();
  const waiting = lock().write.lock().then(granted);
  for (const reader of readers.reverse()) {
    await owners.run(100);
    expect(granted).not.toHaveBeenCalled();
    await reader.release();
  }
  await owners.settled(waiting);
});

it('`lockAll` returns grants in the given order, and aborts its signal if any grant is lost', async () => {
  const owners = new Owners();
  const { store, cut } = owners.openCuttable();
  const held = await lockAll([new Mutex(store, 'c'), new Mutex(store, 'b', { ttlMs: 1000 }), new Mutex(store, 'a')]);
  expect(held.grants.map(({ key }) => key.split('/')[1])).toEqual(['c', 'b', 'a']);
  cut();
  await owners.run(1100);
  expect(held.signal.reason).toMatchObject({ code: 'session-lost' });
});

it('a barrier releases processes in arrival order, not key order', async () => {
  const owners = new Owners();
  const stores = Array.from({ length: 5 }, () => owners.open());
  for (const store of stores) await new Mutex(store, 'opens the session').run(() => {});
  const passed: number[] = [];
  for (const at of [4, 3, 2, 1, 0]) void new Barrier(stores[at]!, 'start', 3).wait().then(() => passed.push(at));
  await owners.run(200);
  expect(passed.sort()).toEqual([2, 3, 4]);
});

it.each([
  ['a signal', { signal: new AbortController().signal }],
  ['a timeout', { timeoutMs: 60_000 }],
])('a waiter with %s rejoins the queue as soon as its session is lost', async (_, options) => {
  const owners = new Owners();
  const other = owners.open();
  const first = await new Mutex(other, 'job').lock();
  const { store, pause, resume } = owners.openPausable();
  const waiting = new Mutex(store, 'job', { ttlMs: 1000 }).lock(options);
  await owners.run(50);
  pause();
  await owners.run(1100, 100);
  expect(await keysOf(other)).toHaveLength(1);
  resume();
  await owners.run(500);
  expect(await keysOf(other)).toHaveLength(2);
  await first.release();
  (await owners.settled(waiting)).requireHeld();
});
