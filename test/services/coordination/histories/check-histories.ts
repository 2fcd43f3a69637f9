import { expect } from 'vitest';
import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import { Mutex, ReadWriteLock, Semaphore } from '../../../../src/entries/coordination.ts';
import { runHistory, type LockFactory } from './document-history.ts';
import { TTL_MS, World } from './world.ts';

const NO_VIOLATIONS = { lostUpdates: [], tornReads: [], twoOwners: [], refusedOwners: [], stuck: [] };

async function checkLock(seeds: readonly number[], makeLock: LockFactory): Promise<void> {
  for (const seed of seeds) {
    expect({ seed, ...(await runHistory(seed, makeLock)) }).toEqual({ seed, ...NO_VIOLATIONS });
  }
}

/** Checks histories in which processes write to a document under a mutex. */
export function checkMutex(seeds: readonly number[]): Promise<void> {
  return checkLock(seeds, (store, ttlMs) => new Mutex(store, 'document', { ttlMs }));
}

/** Checks histories in which processes read a document twice, or write to it, under a read-write lock. */
export function checkReadWriteLock(seeds: readonly number[]): Promise<void> {
  return checkLock(seeds, (store, ttlMs) => {
    const { read, write } = new ReadWriteLock(store, 'document', { ttlMs });
    return { lock: () => write.lock(), lockToRead: () => read.lock() };
  });
}

/** Checks histories in which processes share a semaphore with two permits. */
export async function checkSemaphore(seeds: readonly number[]): Promise<void> {
  let maxHeld = 0;
  for (const seed of seeds) {
    const { held, stuck } = await sharePermits(seed);
    expect({ seed, stuck, isTooMany: held > 2 }).toEqual({ seed, stuck: [], isTooMany: false });
    maxHeld = Math.max(maxHeld, held);
  }
  expect(maxHeld).toBe(2);
}

/** Resolves with the peak number of permits held at once, and the processes that never finished. */
async function sharePermits(seed: number): Promise<{ readonly held: number; readonly stuck: readonly string[] }> {
  const world = new World(seed);
  const permits = new Set<Parameters<World['isHeld']>[0]>();
  let held = 0;
  for (const name of ['a', 'b', 'c', 'd']) {
    world.start(name, 2, async ({ store, clock }) => {
      const permit = await new Semaphore(store, 'permits', 2, { ttlMs: TTL_MS }).acquire();
      permits.add(permit);
      held = Math.max(held, [...permits].filter((one) => world.isHeld(one)).length);
      await sleepInBackground(clock, world.random() * 300);
      await permit.release();
    });
  }
  return { stuck: await world.run(), held };
}
