/** The state that the sessions, watches and recipes of a store share, and that its public interface does not show. */

import { INTERNALS } from '../../core/copies.ts';
import { type Report, Reporter } from '../../core/report.ts';
import { Outage } from '../../engines/client/outage.ts';
import type { StoreOptions } from './background.ts';
import type { StoreAccess } from './embedded/access.ts';
import type { StoreEngine } from './engine.ts';
import { LockHolders } from './recipes/holders.ts';
import type { LocalLockQueue } from './recipes/local-queue.ts';
import type { PermitWaiters } from './recipes/permit-waiters.ts';
import type { SharedSession } from './recipes/shared-session.ts';
import type { PositionAllocator } from './recipes/tasks/positions.ts';
import type { Round } from './recipes/try-rounds.ts';
import type { CoordinationStore } from './store.ts';

export class StoreInternals {
  readonly store: CoordinationStore;
  /** `undefined` for a store that `createStore` did not create. */
  readonly engine: StoreEngine | undefined;
  readonly reporter: Reporter;
  readonly log: StoreOptions['log'];
  readonly random: StoreOptions['random'];
  /**
   * The error reporters, by log message. All users of the store share them, so that an outage that affects a thousand
   * locks does not print a thousand warnings.
   */
  readonly reports = new Map<string, Report<never>>();
  readonly outage = new Outage();
  /** The low-level API, if the store is embedded. */
  access: StoreAccess | undefined;

  readonly holders = new LockHolders();
  /** Aborts when the store or its app begins to close. */
  readonly draining = new AbortController();
  /** Aborts when the tasks, jobs and other work have drained, and only the holders of locks remain. */
  readonly drained = new AbortController();
  /** Aborts when the store refuses calls. Everything that was opened on it must then end. */
  readonly closed = new AbortController();

  /** The live or opening sessions of the recipes, by TTL. */
  readonly sessions = new Map<number, Promise<SharedSession>>();
  /** The local queues, by lock prefix. A queue is removed once it has no calls. */
  readonly lockQueues = new Map<string, LocalLockQueue>();
  /** The round that new non-blocking calls join, by kind of lock. */
  readonly rounds = new Map<string, Round>();
  /** The waiters of semaphores, by kind of permit. An entry is removed with its last waiter. */
  readonly permitWaiters = new Map<string, PermitWaiters>();
  /**
   * The keys of failed waits at barriers, which may still be in the store. The next wait deletes them first, so that
   * this process is not counted twice.
   */
  readonly abandonedKeys = new Set<string>();
  /** The allocator that all task queues share. Created on first use. */
  positions: PositionAllocator | undefined;

  /** The internals of proxies of the store. A proxy may rewrite keys, so it must not share locks with its target. */
  readonly proxies = new WeakMap<CoordinationStore, StoreInternals>();

  /** Not enumerable, so that a logged or spread store does not show it. */
  static attach(store: CoordinationStore, options?: StoreOptions, engine?: StoreEngine): StoreInternals {
    const value = new StoreInternals(store, options, engine);
    Reflect.defineProperty(store, INTERNALS, { value, configurable: true });
    return value;
  }

  constructor(store: CoordinationStore, { onError, log, random }: StoreOptions = {}, engine?: StoreEngine) {
    this.store = store;
    this.engine = engine;
    this.reporter = new Reporter({ onError, log, clock: store.clock });
    this.log = log;
    this.random = random;
  }
}

/** Returns the internals of a store. A custom store gets them on first use. */
export function internalsOf(store: CoordinationStore): StoreInternals {
  const found = (store as { readonly [INTERNALS]?: StoreInternals })[INTERNALS] ?? StoreInternals.attach(store);
  return found.store === store ? found : found.proxies.getOrInsertComputed(store, () => new StoreInternals(store));
}
