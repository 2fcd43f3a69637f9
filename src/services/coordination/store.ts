import type { Clock } from '../../core/clock.ts';
import type { ReportOptions } from '../../core/report.ts';
import type { CallOptions } from '../../host/requests/call-options.ts';
import type { Entry } from './entry.ts';
import type { Session, SessionOptions } from './session.ts';

/** The guarantees and features of an engine. */
export interface StoreCapabilities {
  /**
   * What ends the session of an unresponsive owner. `server`: the engine ends it some time after its TTL. `connection`:
   * the engine ends it when the connection closes, which can be long after a network failure.
   */
  readonly expiry: 'server' | 'connection';
  /**
   * Whether a session lives until its `validUntil` through failovers and restarts, as long as the servers keep their
   * data. `false`: a lock can have a second owner before the first one notices.
   *
   * @defaultValue `true`
   */
  readonly keepsTtl?: boolean;
  /** `push`: watches get each change. `poll`: they compare listings, so several changes of a key may arrive as one. */
  readonly watch: 'push' | 'poll';
  /**
   * Whether revisions are fencing tokens. `none`: revisions can go backwards after a failover of the engine, so a
   * resource cannot tell an old owner from the new one.
   */
  readonly fencing: 'native' | 'none';
  /** Whether a read sees every write that was acknowledged before it, to any client. */
  readonly linearizable: boolean;
  /** Whether writes can depend on a lock: see `guard` of {@link PutOptions}. */
  readonly guards: boolean;
  /** The longest key, in bytes of UTF-8. */
  readonly maxKeyBytes: number;
  /** The largest value, in bytes. */
  readonly maxValueBytes: number;
}

/** The default capabilities. Each engine overrides the fields in which it differs. */
export const DEFAULT_CAPS: StoreCapabilities = {
  expiry: 'server',
  keepsTtl: true,
  watch: 'poll',
  fencing: 'native',
  linearizable: true,
  guards: true,
  maxKeyBytes: 1024,
  maxValueBytes: 1024 * 1024,
};

/** A lock that must still be held when something is written, such as a `Grant`. */
export interface Guard {
  /** The key that stands for the lock. */
  readonly key: string;
  /** The revision that this key had when the lock was taken. */
  readonly token: bigint;
}

/** Options of writes. */
export interface WriteOptions extends CallOptions {
  /**
   * Writes only if the key has this revision; `0n`: only if there is no such key.
   *
   * @defaultValue none: the revision is not checked
   */
  readonly ifRevision?: bigint;
  /**
   * Writes only while this lock is held. On every engine, a write without `guard` ignores locks.
   *
   * @defaultValue none
   */
  readonly guard?: Guard;
}

/** Options of {@link CoordinationStore.put}. */
export interface PutOptions extends WriteOptions {
  /** The key is deleted when this session ends. @defaultValue none: the key stays until it is deleted */
  readonly session?: Session;
}

/** Options of {@link CoordinationStore.list}. */
export interface ListOptions extends CallOptions {
  /** How many entries to list at most: the first ones by key. @defaultValue all */
  readonly limit?: number;
}

/** Options of {@link CoordinationStore.enqueue}. */
export type EnqueueOptions = Pick<PutOptions, 'session' | 'signal'>;

/**
 * Options of {@link CoordinationStore.watch}. `onError` or `log` receives long outages of the engine. If neither is
 * set, they are reported like the store's own errors.
 */
export interface WatchOptions extends CallOptions, ReportOptions {}

/** A position in a queue. */
export interface Enqueued {
  /** The revision of the new key. */
  readonly revision: bigint;
  /** The predecessor in the queue; `null` for the first entry. */
  readonly previous: Entry | null;
}

/** The entries under a prefix, at one revision. */
export interface Listing {
  /** The entries, sorted by key. */
  readonly entries: readonly Entry[];
  /** The store's revision at that moment. */
  readonly revision: bigint;
}

/** An event of a watch. */
export type WatchEvent =
  /** All entries under the prefix. It is the first event, and comes again if changes may have been missed. */
  | ({ readonly type: 'resync' } & Listing)
  | { readonly type: 'put'; readonly entry: Entry }
  | { readonly type: 'delete'; readonly key: string; readonly revision: bigint };

/**
 * A key-value store that several processes share, on any engine. Locks, elections, registries and settings are built on
 * it.
 *
 * Each write of a store has a higher revision than those before, whatever the key. All calls reject with an error whose
 * `outcome` says whether a write may have happened. Codes common to all engines: `conflict` (the key's revision differs
 * from `ifRevision`), `not-held` (the lock of `guard` is lost), `session-lost`, `too-large`, `invalid-key`,
 * `unavailable` and `timeout` (no answer), `unauthorized`, `wrong-server` (the server is of another kind than the
 * engine expects), `closed`.
 */
export interface CoordinationStore extends AsyncDisposable {
  /** The name of the engine, such as `etcd`. */
  readonly engine: string;
  /** Identifies the cluster, once the engine has reported its identity. Most engines report none. */
  readonly cluster?: string | undefined;
  /**
   * `false` until the engine has answered for the first time. Until then the address may be wrong, so locks fail
   * instead of waiting for an outage to end.
   */
  readonly hasAnswered?: boolean;
  /** The polling interval, if only polling shows a change to watches. @internal */
  readonly watchDelayMs?: number | undefined;
  /** The guarantees and features of the store's engine. */
  readonly caps: StoreCapabilities;
  /** The clock for sessions and backoff. */
  readonly clock: Clock;
  /** Opens a session: keys that are put with it are deleted when it ends, including when this process dies. */
  openSession(options?: SessionOptions): Promise<Session>;
  /** Reads the entry of a key. Resolves with `null` if the key does not exist. */
  get(key: string, options?: CallOptions): Promise<Entry | null>;
  /** Stores a value, and resolves with its revision. */
  put(key: string, value: string | Uint8Array, options?: PutOptions): Promise<bigint>;
  /** Deletes a key, and returns whether the key existed. */
  delete(key: string, options?: WriteOptions): Promise<boolean>;
  /** Lists the entries under a prefix: all of them, or the first `limit`. */
  list(prefix: string, options?: ListOptions): Promise<Listing>;
  /**
   * Returns the entry under a prefix that was written last before `revision`: the predecessor in a queue. Returns
   * `null` if there is no such entry.
   */
  previous(prefix: string, revision: bigint, options?: CallOptions): Promise<Entry | null>;
  /**
   * Joins the end of a queue: creates the key `prefix + name`, and returns its revision and its predecessor under the
   * prefix. On most engines that is one request. Rejects with `conflict` if the key exists.
   */
  enqueue(prefix: string, name: string, value: string | Uint8Array, options?: EnqueueOptions): Promise<Enqueued>;
  /**
   * Watches the keys under a prefix. Yields a `resync` event first, then each change in order. Waits through outages of
   * the engine. Rejects when the signal aborts or the store closes. The process stays alive while the next event is
   * awaited.
   */
  watch(prefix: string, options?: WatchOptions): AsyncIterable<WatchEvent>;
  /**
   * Resolves once a key does not exist. Waits through outages of the engine. Cheaper than `watch`, which also follows
   * all keys that have this key as a prefix.
   */
  untilGone(key: string, options?: CallOptions): Promise<void>;
  /**
   * Drains running work, as an app does: tasks, schedules and shards stop, and functions in `run` of a lock or an
   * election get their signal and up to 9 s. The watches that they have open at that time end 750 ms later. Then ends
   * the sessions that were opened through this object, and all its pending calls, which reject with `closed`. A
   * function that is still running after the 9 s is reported. Closing twice is harmless.
   *
   * The store also waits for a task or a schedule that calls `close`. If that handler still runs after 750 ms, its own
   * call resolves early, so that it can return.
   */
  close(): Promise<void>;
}
