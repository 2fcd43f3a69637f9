import { expect, it, vi } from 'vitest';
import { memoryStore, Mutex } from '../../../src/entries/coordination.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryEngine } from '../../../src/services/coordination/memory-engine.ts';

/** Counts the prefix comparisons of one contended lock, beside locks that each have a holder and a waiter. */
async function comparisonsBeside(others: number): Promise<number> {
  await using store = memoryStore();
  for (let name = 0; name < others; name++) {
    await new Mutex(store, `other-${name}`).lock();
    new Mutex(store, `other-${name}`, { owner: 'waiter' }).lock().catch(() => {});
  }
  await new Promise(setImmediate);
  const mutex = new Mutex(store, 'own');
  const startsWith = vi.spyOn(String.prototype, 'startsWith');
  await Promise.all([mutex.run(() => {}), mutex.run(() => {})]);
  const count = startsWith.mock.calls.length;
  startsWith.mockRestore();
  return count;
}

it('a lock in memory does not scan the keys and watches of other locks', async () => {
  expect(await comparisonsBeside(500)).toBeLessThan(100);
});

it('the end of a session spares a key that was written again without it', async () => {
  await using store = memoryStore();
  const session = await store.openSession();
  for (const key of 'ab') await store.put(key, '', { session });
  await store.put('a', '');
  await session.close();
  expect((await store.list('')).entries).toMatchObject([{ key: 'a' }]);
});

it('a subscription receives the changes of a key that equals its prefix', async () => {
  const [engine, push] = [new MemoryEngine(new VirtualClock()), vi.fn()];
  await engine.subscribe('a', push);
  await engine.put('a', '', {});
  expect(push).toHaveBeenCalledOnce();
});

it('ending a subscription twice spares a later subscription to the same prefix', async () => {
  const [engine, push] = [new MemoryEngine(new VirtualClock()), vi.fn()];
  const unsubscribe = await engine.subscribe('a/', () => {});
  unsubscribe();
  await engine.subscribe('a/', push);
  unsubscribe();
  await engine.put('a/b', '', {});
  expect(push).toHaveBeenCalledOnce();
});
