/** The interface that a backend (etcd, Consul, Redis and others) implements to become a coordination store. */
import type { Clock } from '../../core/clock.ts';
import type { Entry } from './entry.ts';
import type { Enqueued, Guard, Listing, StoreCapabilities } from './store.ts';
import type { ChangesAfter, StoreChange } from './watches.ts';

/**
 * The conditions under which a write is applied.
 *
 * @group Inner
 */
export interface WriteConditions {
  /** Writes only if the key has this revision; `0n`: only if there is no such key. */
  readonly ifRevision?: bigint | undefined;
  /** Writes only while this lock is held. The store passes it only to engines whose `caps.guards` is `true`. */
  readonly guard?: Guard | undefined;
}

/**
 * Conditions of a `put`.
 *
 * @group Inner
 */
export interface PutConditions extends WriteConditions {
  /** The id of a session. The key is deleted when that session ends. Without a session the key stays. */
  readonly session?: string | undefined;
}

/**
 * A session as a store engine implements it.
 *
 * @group Inner
 */
export interface EngineSession {
  readonly id: string;
  /** The TTL that the engine granted, in milliseconds. It counts from the opening and from each renewal. */
  readonly ttlMs: number;
  /** Renews the session. Resolves with `false` if the engine has ended it. Rejects if there was no answer. */
  renew(signal: AbortSignal): Promise<boolean>;
  /**
   * Returns the send time, by the engine's `clock`, of the latest renewal that has certainly taken effect. For engines
   * that apply a renewal only some time after answering it.
   *
   * @defaultValue none: the store uses the send time of the last renewal that was answered
   */
  countedAt?(): number;
  /** Ends the session, and deletes its keys. */
  end(): Promise<void>;
}

/**
 * The backend from which `createStore` builds a store. An engine receives only validated arguments. Each call resolves
 * once, or rejects with an error code of `CoordinationStore`. Test an engine with the conformance kit `storeCases` from
 * `quorate/testing`.
 *
 * @group Inner
 */
export interface StoreEngine {
  /** The engine's name for messages, such as `etcd`. */
  readonly name: string;
  /** Identifies the cluster, once the engine has reported its identity. @defaultValue unknown */
  readonly cluster?: string | undefined;
  /**
   * See `hasAnswered` of `CoordinationStore`.
   *
   * @defaultValue `true`: the engine connected before the store was created
   */
  readonly hasAnswered?: boolean;
  /**
   * Whether the data lives only in this process. If so, watches do not keep the process alive.
   *
   * @defaultValue `false`
   */
  readonly isInProcess?: boolean;
  readonly caps: StoreCapabilities;
  /** The polling interval, if only polling shows a change to watches. @internal */
  readonly watchDelayMs?: number | undefined;
  /**
   * Whether `changed` may wait for a poll, and resolves when its signal aborts. The store then ends that wait after its
   * own writes. @internal
   */
  readonly isPolled?: boolean | undefined;
  readonly clock: Clock;
  /** The shortest TTL that the engine grants, in milliseconds. @defaultValue 1000 */
  readonly minTtlMs?: number;
  /** Opens a session that lives for `ttlMs` milliseconds after each renewal. */
  openSession(ttlMs: number, signal?: AbortSignal): Promise<EngineSession>;
  /** Reads the entry of a key. Resolves with `null` if the key does not exist. */
  get(key: string, signal?: AbortSignal): Promise<Entry | null>;
  /** Stores a value, and resolves with its revision. */
  put(key: string, value: string | Uint8Array, conditions: PutConditions, signal?: AbortSignal): Promise<bigint>;
  /** Deletes a key. Resolves with `false` if the key did not exist, whatever `ifRevision` is. */
  delete(key: string, conditions: WriteConditions, signal?: AbortSignal): Promise<boolean>;
  /**
   * Lists all entries under a prefix, sorted by key.
   *
   * @param limit - how many of the first entries are needed; the store drops any extra ones
   */
  list(prefix: string, signal?: AbortSignal, limit?: number): Promise<Listing>;
  /**
   * Returns the approximate number of keys that begin with a prefix, without reading their values. The prefix ends with
   * `/`, and no key has a further `/` after the prefix.
   *
   * @defaultValue none: `Tasks` then lists the keys to count them
   */
  count?(prefix: string, signal?: AbortSignal): Promise<number>;
  /** Lists the keys that belong to a session. @defaultValue none: `quorate kv copy` refuses to copy from this engine */
  sessionKeys?(): Promise<readonly string[]>;
  /**
   * For `quorate kv copy`. Gives later writes revisions above `floor`. @defaultValue none: revisions stay as they are
   */
  raiseRevision?(floor: bigint): Promise<void>;
  /**
   * See `previous` of `CoordinationStore`.
   *
   * @defaultValue none: the store then lists all keys under the prefix to find the entry
   */
  previous?(prefix: string, revision: bigint, signal?: AbortSignal): Promise<Entry | null>;
  /**
   * See `enqueue` of `CoordinationStore`. Implement it if the engine can do it in one request: that makes locks faster.
   *
   * @defaultValue none: the store then calls `put`, followed by `previous`
   */
  enqueue?(
    prefix: string,
    name: string,
    value: string | Uint8Array,
    session: string | undefined,
    signal?: AbortSignal,
  ): Promise<Enqueued>;
  /**
   * Reports each change under a prefix, in order. Resolves once no change can be missed. An engine whose `caps.watch`
   * is `push` implements this method or `changesAfter`.
   *
   * @param gap - call it when changes may have been missed; the store then subscribes again
   * @param options - `signal` cancels the attempt to subscribe; call `report` for an outage from which the engine
   * recovers by itself
   * @returns a function that ends the subscription
   */
  subscribe?(
    prefix: string,
    push: (change: StoreChange) => void,
    gap: () => void,
    options?: { readonly signal: AbortSignal; readonly report: (error: unknown) => void },
  ): Promise<() => void>;
  /**
   * Waits for changes under a prefix after a revision. An alternative to `subscribe` for engines that keep a history.
   * May resolve with no changes after a while.
   */
  changesAfter?(prefix: string, revision: bigint, signal?: AbortSignal): Promise<ChangesAfter>;
  /**
   * Waits until a key under a prefix may have changed since a listing. An engine whose `caps.watch` is `poll`
   * implements this method.
   */
  changed?(prefix: string, listing: Listing, signal: AbortSignal): Promise<void>;
  /**
   * Waits until a key is gone. For engines where this is cheaper than watching the key as a prefix.
   *
   * @defaultValue none: the store then watches the key as a prefix
   */
  untilGone?(key: string, signal: AbortSignal): Promise<void>;
  /** Ends the connection, and rejects pending calls with code `closed`. Called once. */
  close(): Promise<void>;
}
