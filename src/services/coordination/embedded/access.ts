import type { Clock } from '../../../base/core/clock.js';
import { isTemporary } from '../../../base/core/error-meaning.js';
import { QuorateError } from '../../../base/core/errors.js';
import { pickOptions } from '../../../base/core/options.js';
import { systemRandom } from '../../../base/core/system.js';
import { unlessRefused } from '../../../io/client/errors.js';
import type { CallOptions } from '../../../io/requests/call-options.js';
import type { CallSettings } from '../../../replication/state/caller.js';
import type { WithNews, WithRoom } from '../../../replication/state/client.js';
import type { Calls } from '../../../replication/state/define.js';
import { keepNews, loggingOf, type StoreOptions } from '../background.js';
import { createStore, STORE_KEYS } from '../create-store.js';
import type { CoordinationStore } from '../store.js';
import { retryCall, signalOf } from '../waits.js';
import type { ClientUrls } from './client-urls.js';
import { EmbeddedEngine } from './engine.js';
import type { Row } from './rows.js';
import type { StoreStatus } from './service.js';
import type { storeState } from './state.js';
import type { WatchAnswer, WatchRequest } from './watch-hub.js';

/** The commands and queries of a store. */
export type StoreCalls = Calls<typeof storeState>;

/** The way of a member or of a client to an embedded store. */
export interface StoreAccess extends WithNews, WithRoom {
  readonly clock: Clock;
  with(settings: CallSettings): StoreCalls;
  watch(request: WatchRequest, signal?: AbortSignal): Promise<WatchAnswer>;
  /** What the changes of some revisions replaced: see `rowsBefore`. Only a member has it. */
  readonly rowsBefore?: (after: number, last: number) => readonly (Row | null)[] | null;
  /** Only a member has them. */
  readonly clientUrls?: ClientUrls;
  /** Grants a lease, and resolves with its id. */
  grant(ttlMs: number, signal?: AbortSignal): Promise<string>;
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

/**
 * Grants leases whose ids count up from a random number. The log would number them by their index, and so would a new cluster in its place:
 * an old owner would then renew the lease of another.
 */
export function granting(client: Pick<StoreAccess, 'with'>, random = systemRandom): StoreAccess['grant'] {
  let last: number | undefined;
  return async (ttlMs, signal) => {
    last ??= Math.floor((1 + random()) * 2 ** 48);
    for (;;) {
      const id = await unlessRefused('lease-exists', client.with({ signal }).grant(ttlMs, String(++last)));
      if (id !== null) return id;
    }
  };
}

const accesses = new WeakMap<CoordinationStore, StoreAccess>();

/** Makes the store of an access. */
export function createEmbeddedStore(access: StoreAccess, options: StoreOptions = {}): CoordinationStore {
  const store = createStore(new EmbeddedEngine(access), pickOptions(options, STORE_KEYS));
  accesses.set(store, access);
  keepNews(store, access.news);
  return store;
}

/** What an embedded store can do beyond the common interface. @throws QuorateError with code `not-supported` */
export function accessOf(store: CoordinationStore): StoreAccess {
  const access = accesses.get(store);
  if (access !== undefined) return access;
  const remedy = 'pass what openStore, connectStore, openStoreReplica or openStoreClient returned';
  throw new QuorateError(
    'not-supported',
    `this call needs an embedded store, but the engine is ${store.engine}; ${remedy}`,
  );
}

/** How long the search for the leader takes at most, in milliseconds: longer than an election. */
const STATUS_WITHIN_MS = 10_000;

/**
 * Returns the status of an embedded store, as its leader sees it.
 *
 * @throws QuorateError with code `not-supported` if the store is not an embedded store; the error of the last attempt
 * if no leader answers for 10 s
 */
export async function storeStatus(store: CoordinationStore, options?: CallOptions): Promise<StoreStatus> {
  const signal = signalOf('storeStatus', options, loggingOf(store));
  const access = accessOf(store);
  const deadline = store.clock.now() + STATUS_WITHIN_MS;
  const mayRetry = (error: unknown): boolean => isTemporary(error) && store.clock.now() <= deadline;
  return retryCall(store, signal, () => access.status(signal), mayRetry);
}
