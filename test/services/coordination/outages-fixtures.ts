import {
  Barrier,
  Election,
  lockAll,
  Mutex,
  ReadWriteLock,
  Semaphore,
  type CoordinationStore,
  type LockOptions,
} from '../../../src/entries/coordination.js';

export type Wait = (store: CoordinationStore, options?: LockOptions) => Promise<unknown>;

export const short = { ttlMs: 1000 };

export const waits = Object.entries<Wait>({
  'a mutex': (store, options) => new Mutex(store, 'a', short).lock(options),
  'a reader': (store, options) => new ReadWriteLock(store, 'a', short).read.lock(options),
  'several locks': (store, options) => lockAll([new Mutex(store, 'a', short), new Mutex(store, 'b', short)], options),
  'a permit': (store, options) => new Semaphore(store, 'a', 1, short).acquire(options),
  'a campaign': (store, options) => new Election(store, 'a', short).campaign(options),
  'a barrier': (store, options) => new Barrier(store, 'a', 1, short).wait(options),
});
