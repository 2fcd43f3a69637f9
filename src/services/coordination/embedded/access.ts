import type { Clock } from '../../../core/clock.ts';
import { isTemporary } from '../../../core/error-meaning.ts';
import { QuorateError } from '../../../core/errors.ts';
import { systemRandom } from '../../../core/system.ts';
import { nullOnError } from '../../../engines/client/errors.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import type { CallSettings } from '../../../replication/state/caller.ts';
import type { WithRouteSignal, WithPayloadLimit } from '../../../replication/state/client.ts';
import type { Calls } from '../../../replication/state/define.ts';
import { warnerFor, type StoreOptions } from '../background.ts';
import { EngineStore } from '../create-store.ts';
import { internalsOf } from '../internals.ts';
import type { CoordinationStore } from '../store.ts';
import { retryCall, signalOf } from '../waits.ts';
import type { ClientUrls } from './client-urls.ts';
import { EmbeddedEngine } from './engine.ts';
import type { Row } from './rows.ts';
import type { StoreStatus } from './service.ts';
import type { storeState } from './state.ts';
import type { WatchAnswer, WatchRequest } from './watch-hub.ts';

/** The commands and queries of a store. */
export type StoreCalls = Calls<typeof storeState>;

/** The low-level API through which a member or a client reaches an embedded store. */
export interface StoreAccess extends WithRouteSignal, WithPayloadLimit {
  readonly clock: Clock;
  with(settings: CallSettings): StoreCalls;
  watch(request: WatchRequest, signal?: AbortSignal): Promise<WatchAnswer>;
  /**
   * Returns the previous rows of the keys that changed in a range of revisions. Available on members, but not on
   * clients.
   */
  readonly rowsBefore?: (after: number, lastId: number) => readonly (Row | null)[] | null;
  /** The members' etcd client URLs. Available only on members. */
  readonly clientUrls?: ClientUrls;
  /** Grants a lease, and resolves with its id. */
  grant(ttlMs: number, signal?: AbortSignal): Promise<string>;
  /** Renews leases. Resolves with the TTL of each in milliseconds, or 0 if the lease no longer exists. */
  renew(ids: readonly string[], signal: AbortSignal): Promise<readonly number[]>;
  /** Returns each lease's remaining time in milliseconds, or a negative number if the lease no longer exists. */
  remainingMs(ids: readonly string[]): Promise<readonly number[]>;
  /** Revokes a lease, unless the request times out. */
  revoke(id: string): Promise<unknown>;
  /** Returns the store's status, as its leader sees it. */
  status(signal?: AbortSignal): Promise<StoreStatus>;
  close(): Promise<void>;
}

/**
 * Returns a function that grants leases with ids counting up from a random number. Ids based on the log index would
 * repeat in a replacement cluster, where an old holder could then renew someone else's lease.
 */
export function createLeaseGranter(client: Pick<StoreAccess, 'with'>, random = systemRandom): StoreAccess['grant'] {
  let lastId: number | undefined;
  return async (ttlMs, signal) => {
    lastId ??= Math.floor((1 + random()) * 2 ** 48);
    for (;;) {
      const id = await nullOnError('lease-exists', client.with({ signal }).grant(ttlMs, String(++lastId)));
      if (id !== null) return id;
    }
  };
}

/** Wraps a `StoreAccess` in a `CoordinationStore`. */
export function createEmbeddedStore(access: StoreAccess, options: StoreOptions = {}): CoordinationStore {
  const store = new EngineStore(new EmbeddedEngine(access), options);
  internalsOf(store).access = access;
  return store;
}

/** Returns the low-level API of an embedded store. @throws QuorateError with code `not-supported` */
export function accessOf(store: CoordinationStore): StoreAccess {
  const { access } = internalsOf(store);
  if (access !== undefined) return access;
  const remedy = 'pass what openStore, connectStore, openStoreReplica or openStoreClient returned';
  throw new QuorateError(
    'not-supported',
    `this call needs an embedded store, but the engine is ${store.engine}; ${remedy}`,
  );
}

/** How long to search for the leader, in milliseconds. It is longer than an election. */
const STATUS_TIMEOUT_MS = 10_000;

/**
 * Returns the status of an embedded store, as its leader sees it.
 *
 * @throws QuorateError with code `not-supported` if the store is not an embedded store; the error of the last attempt
 * if no leader answers for 10 s
 */
export async function storeStatus(store: CoordinationStore, options?: CallOptions): Promise<StoreStatus> {
  const signal = signalOf('storeStatus', options, warnerFor(store));
  const access = accessOf(store);
  const deadline = store.clock.now() + STATUS_TIMEOUT_MS;
  const mayRetry = (error: unknown): boolean => isTemporary(error) && store.clock.now() <= deadline;
  return retryCall(store, signal, () => access.status(signal), mayRetry);
}
