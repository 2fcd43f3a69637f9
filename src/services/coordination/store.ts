import type { Clock } from '../../base/core/clock.js';
import type { ReportOptions } from '../../base/core/report.js';
import type { CallOptions } from '../../io/requests/call-options.js';
import type { Entry } from './entry.js';
import type { Session, SessionOptions } from './session.js';

/** What an engine promises, and what it cannot. */
export interface StoreCapabilities {
  /**
   * Who ends the session of an owner that is silent. `server`: the engine, some time after the session's TTL. `connection`: the engine,
   * when the connection ends, which can take long after a cut.
   */
  readonly expiry: 'server' | 'connection';
  /**
   * Whether a session lives until its `validUntil` through failovers and restarts, as long as the servers keep their data. `false`: a
   * lock can have a second owner before the first one notices.
   *
   * @defaultValue `true`
   */
  readonly keepsTtl?: boolean;
  /** `push`: watches get each change. `poll`: they compare listings, so several changes of a key may arrive as one. */
  readonly watch: 'push' | 'poll';
  /**
   * Whether revisions are fencing tokens. `none`: after a failover of the engine they may be lower than before, so that a resource cannot
   * tell an old owner from the new one.
   */
  readonly fencing: 'native' | 'none';
  /** Whether a read shows all that was acknowledged anywhere before. */
  readonly linearizable: boolean;
  /** Whether writes can depend on a lock: see `guard` of {@link PutOptions}. */
  readonly guards: boolean;
  /** The longest key, in bytes of UTF-8. */
  readonly maxKeyBytes: number;
  /** The largest value, in bytes. */
  readonly maxValueBytes: number;
}

/** What most engines promise. Each one says where it differs. */
export const USUAL_CAPS: StoreCapabilities = {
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
   * @defaultValue none: writes in any case
   */
  readonly ifRevision?: bigint;
  /**
   * Writes only while this lock is held. Other writes ignore locks, on every engine.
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

/** Options of {@link CoordinationStore.watch}. An outage that lasts is reported, by default as the store does. */
export interface WatchOptions extends CallOptions, ReportOptions {}

/** A place in a queue. */
export interface Enqueued {
  /** The revision of the new key. */
  readonly revision: bigint;
  /** The entry that was the last one before; `null` for the first place. */
  readonly previous: Entry | null;
}

/** What is stored under a prefix. */
export interface Listing {
  /** In the order of their keys. */
  readonly entries: readonly Entry[];
  /** The store's revision at that moment. */
  readonly revision: bigint;
}

/** What a watch tells. */
export type WatchEvent =
  /** All that is there: the first event, and again when the engine cannot tell what has changed since. */
  | ({ readonly type: 'resync' } & Listing)
  | { readonly type: 'put'; readonly entry: Entry }
  | { readonly type: 'delete'; readonly key: string; readonly revision: bigint };

/**
 * Keys and values that several processes share, on any engine: what locks, elections, registries and settings stand on.
 *
 * Each write of a store has a higher revision than those before, whatever the key. All calls reject with an error whose `outcome`
 * says whether a write may have happened. The codes that all engines have: `conflict` (another revision than `ifRevision`),
 * `not-held` (the lock of `guard` is lost), `session-lost`, `too-large`, `invalid-key`, `unavailable` and `timeout` (no
 * answer), `unauthorized`, `wrong-server` (what answers is not this engine), `closed`.
 */
export interface CoordinationStore extends AsyncDisposable {
  /** The name of the engine, such as `etcd`. */
  readonly engine: string;
  /** Which of the clusters with this engine it is, as soon as the engine has said so; most say nothing. */
  readonly cluster?: string | undefined;
  /**
   * `false` until the engine has answered for the first time. So long the address may be wrong, and locks fail instead of waiting for the
   * end of an outage.
   */
  readonly hasAnswered?: boolean;
  /** What the engine promises. */
  readonly caps: StoreCapabilities;
  /** Times sessions and pauses. */
  readonly clock: Clock;
  /** Opens a session: keys that are put with it are deleted when it ends, also when this process dies. */
  openSession(options?: SessionOptions): Promise<Session>;
  /** What is stored under a key; `null` for nothing. */
  get(key: string, options?: CallOptions): Promise<Entry | null>;
  /** Stores a value, and resolves with its revision. */
  put(key: string, value: string | Uint8Array, options?: PutOptions): Promise<bigint>;
  /** Deletes a key, and says whether it was there. */
  delete(key: string, options?: WriteOptions): Promise<boolean>;
  /** All entries whose keys begin with this text, or the first of them. */
  list(prefix: string, options?: ListOptions): Promise<Listing>;
  /** The entry under a prefix that was written last before this revision: who stands before in a queue. `null` for the first one. */
  previous(prefix: string, revision: bigint, options?: CallOptions): Promise<Entry | null>;
  /**
   * Takes the last place in a queue: creates the key `prefix + name`, and says what was written last before under the prefix. On most
   * engines that is one request. Rejects with `conflict` if the key exists.
   */
  enqueue(prefix: string, name: string, value: string | Uint8Array, options?: EnqueueOptions): Promise<Enqueued>;
  /**
   * Follows the keys that begin with a text: begins with `resync`, and goes on with each change, in order. Lasts until the signal
   * aborts or the store closes, and rejects then. When the engine does not answer it waits, and goes on. The process stays
   * alive while the next event is awaited.
   */
  watch(prefix: string, options?: WatchOptions): AsyncIterable<WatchEvent>;
  /**
   * Waits until a key is gone, or finds that it is not there. When the engine does not answer it goes on waiting. Costs less than to watch
   * the key: other keys may begin with it.
   */
  untilGone(key: string, options?: CallOptions): Promise<void>;
  /** Ends the sessions that were opened here, and all calls. Closing twice is harmless. */
  close(): Promise<void>;
}
