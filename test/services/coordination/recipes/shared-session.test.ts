import { expect, it, vi } from 'vitest';
import { sleep } from '../../../../src/core/waiting/index.ts';
import { Mutex, Semaphore, type CoordinationStore } from '../../../../src/entries/coordination.ts';
import { awaitSession } from '../../../../src/services/coordination/recipes/shared-session.ts';
import { Owners } from '../owners.ts';

it.each([
  ['before', 500, 1],
  ['after', 1500, 2],
])('`awaitSession` returns a live session if the store answers %s the TTL has passed', async (_, delayMs, opened) => {
  const owners = new Owners();
  const client = owners.client();
  const openSession = vi
    .fn((ttlMs: number) => client.openSession(ttlMs))
    .mockImplementationOnce((ttlMs) => client.openSession(ttlMs).finally(() => sleep(owners.clock, delayMs)));
  const session = await owners.settled(awaitSession(owners.open({ openSession }), 1000));
  expect(() => session.inStore.requireValid()).not.toThrow();
  expect(openSession).toHaveBeenCalledTimes(opened);
});

const mutexOf = (store: CoordinationStore) => new Mutex(store, 'a', { ttlMs: 1000 });

it.each<[string, (store: CoordinationStore) => Promise<unknown>]>([
  ['tryLock', (store) => mutexOf(store).tryLock()],
  ['timeoutMs: 0', (store) => mutexOf(store).lock({ timeoutMs: 0 })],
  ['tryAcquire', (store) => new Semaphore(store, 'a', 1, { ttlMs: 1000 }).tryAcquire()],
])('`%s` takes a free lock after a pause that has outlasted the session', async (_, take) => {
  const owners = new Owners();
  const { store, pause } = owners.openPausable();
  await owners.settled(mutexOf(store).run(() => {}));
  pause();
  await owners.run(1500);
  expect(await owners.settled(take(store))).toHaveProperty('token');
});

it('a store stops renewing an unused session, reports nothing, and opens another for the next lock', async () => {
  const [onError, request] = [vi.fn(), vi.fn((call: () => Promise<never>) => call())];
  const owners = new Owners({ onError });
  const mutex = mutexOf(owners.openIntercepted(request as never));
  await owners.settled(mutex.run(() => {}));
  await owners.run(6000, 100);
  request.mockClear();
  await owners.run(6000, 100);
  expect([request.mock.calls, onError.mock.calls]).toEqual([[], []]);
  expect(await owners.settled(mutex.tryLock())).toHaveProperty('token');
});

it('a session stays open while it holds a lock, waits for one, or is used now and then', async () => {
  const owners = new Owners();
  const client = owners.client();
  const openSession = vi.fn((ttlMs: number) => client.openSession(ttlMs));
  const [holder, waiter, visitor] = [1, 2, 3].map(() => mutexOf(owners.open({ openSession })));
  const held = await owners.settled(holder!.lock());
  const waiting = waiter!.lock();
  for (let round = 0; round < 4; round++) await Promise.all([visitor!.tryLock(), owners.run(3000, 100)]);
  held.requireHeld();
  await owners.settled(Promise.all([held.release(), waiting]));
  expect(openSession).toHaveBeenCalledTimes(3);
});

it('a session stays open during a call that holds no key yet', async () => {
  const owners = new Owners();
  const session = await owners.settled(awaitSession(owners.open(), 1000));
  await Promise.all([session.use(undefined, (signal) => sleep(owners.clock, 8000, signal)), owners.run(8100, 100)]);
  expect(session.signal.aborted).toBe(false);
});
