import { QuorateError, type Clock } from '../../core/index.js';
import type { CallOptions } from '../../host/index.js';
import type { CallSettings, Calls } from '../../state/index.js';
import { createStore } from '../create-store.js';
import { pauseAfter } from '../retry.js';
import type { CoordinationStore } from '../store.js';
import { EmbeddedEngine } from './engine.js';
import type { GrantLease } from './grant.js';
import type { StoreStatus } from './service.js';
import type { storeState } from './state.js';
import type { WatchAnswer, WatchRequest } from './watch-hub.js';

/** The way of a member or of a client to an embedded store. */
export interface StoreAccess {
  readonly clock: Clock;
  with(settings: CallSettings): Calls<typeof storeState>;
  watch(request: WatchRequest, signal?: AbortSignal): Promise<WatchAnswer>;
  readonly grant: GrantLease;
  /** Renews leases. Resolves with the TTL of each in milliseconds; 0 for one that is gone. */
  renew(ids: readonly string[], signal: AbortSignal): Promise<readonly number[]>;
  /** How long each lease has left, in milliseconds; below 0 for one that is gone. */
  left(ids: readonly string[]): Promise<readonly number[]>;
  /** Ends a lease, unless the store does not answer in time. */
  revoke(id: string): Promise<unknown>;
  /** How the store is, as its leader sees it. */
  status(signal?: AbortSignal): Promise<StoreStatus>;
  close(): Promise<void>;
}

const accesses = new WeakMap<CoordinationStore, StoreAccess>();

/** Makes the store of an access. */
export function createEmbeddedStore(access: StoreAccess): CoordinationStore {
  const store = createStore(new EmbeddedEngine(access));
  accesses.set(store, access);
  return store;
}

/** What an embedded store can do beyond the common interface. @throws QuorateError with code `not-supported` */
export function accessOf(store: CoordinationStore): StoreAccess {
  const access = accesses.get(store);
  if (access !== undefined) return access;
  const remedy = 'pass what openStore, connectStore, openStoreReplica or openStoreClient returned';
  throw new QuorateError(
    'not-supported',
    `this works with an embedded store alone, and the store is ${store.engine}; ${remedy}`,
  );
}

/** How long the search for the leader takes at most, in milliseconds: longer than an election. */
const STATUS_WITHIN_MS = 10_000;

/**
 * How an embedded store is, as its leader sees it.
 *
 * @throws QuorateError with code `not-supported` for another store; the last error when no leader answers for 10 s
 */
export async function storeStatus(store: CoordinationStore, { signal }: CallOptions = {}): Promise<StoreStatus> {
  const access = accessOf(store);
  const deadline = store.clock.now() + STATUS_WITHIN_MS;
  for (let failures = 0; ; failures++) {
    try {
      return await access.status(signal);
    } catch (error) {
      if (store.clock.now() > deadline) throw error;
      await pauseAfter(error, failures, store.clock, signal);
    }
  }
}
