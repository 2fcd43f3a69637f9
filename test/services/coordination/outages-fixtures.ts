import {
  Barrier,
  Election,
  lockAll,
  Mutex,
  ReadWriteLock,
  Semaphore,
  type CoordinationStore,
  type LockOptions,
} from '../../../src/entries/coordination.ts';

export type Wait = (store: CoordinationStore, options?: LockOptions) => Promise<unknown>;

export const shortTtl = { ttlMs: 1000 };

export const waits = Object.entries<Wait>({
  'a mutex': (store, options) => new Mutex(store, 'a', shortTtl).lock(options),
  'a reader': (store, options) => new ReadWriteLock(store, 'a', shortTtl).read.lock(options),
  'several locks': (store, options) =>
    lockAll([new Mutex(store, 'a', shortTtl), new Mutex(store, 'b', shortTtl)], options),
  'a permit': (store, options) => new Semaphore(store, 'a', 1, shortTtl).acquire(options),
  'a campaign': (store, options) => new Election(store, 'a', shortTtl).campaign(options),
  'a barrier': (store, options) => new Barrier(store, 'a', 1, shortTtl).wait(options),
});
