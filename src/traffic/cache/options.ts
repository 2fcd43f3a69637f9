import type { Clock } from '../../core/clock.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import type { LogOptions } from '../../core/report.ts';
import { systemRandom, systemClock } from '../../core/system.ts';
import type { EvictionPolicy, EvictionPolicyClass } from './entry.ts';
import { GuardedSieve } from './guarded-sieve.ts';

/** The second argument of a `load` function. */
export interface LoadContext {
  /**
   * A signal that aborts when all waiting callers have cancelled, or when the load takes longer than `loadTimeoutMs`.
   * If a load never reads this property, its result is cached even after all callers have cancelled.
   */
  readonly signal: AbortSignal;
}

/**
 * Loads the value of a key; return `undefined` if the key does not exist. `previous` is the expired value, if it is
 * still cached. Return it if the source reports no change.
 *
 * A returned `Error`, or a `Response` that is not `ok`, fails the load as if it had been thrown.
 */
// `previous` is a separate parameter, because putting `Value` in the context type would break type inference.
export type Loader<Key, Value> = (
  key: Key,
  context: LoadContext,
  previous: Value | undefined,
) => Value | undefined | PromiseLike<Value | undefined>;

/**
 * Why `onEvict` is called for a value:
 *
 * - `evict`: the cache was full.
 * - `set`: `set` or a load replaced the value.
 * - `expire`: the value had expired when it was evicted, replaced, or found by `get`.
 * - `delete`: `delete` or `clear` removed the value.
 * - `discard`: the value was never stored, for example because it exceeds `maxBytes`, or its key was deleted during
 *   the load. Callers that wait for that load get the value first.
 */
export type EvictionReason = 'evict' | 'set' | 'expire' | 'delete' | 'discard';

/** Options of {@link Cache}. */
export interface CacheOptions<Key, Value> extends LogOptions {
  /**
   * The maximum number of entries, up to 8,388,608.
   *
   * @defaultValue 10,000, which is a few megabytes of small values; 8,388,608 if `maxBytes` is set
   */
  readonly maxEntries?: number;
  /**
   * The maximum total size of all values in bytes, as measured by `sizeOf`. A value above this size is not cached.
   * Unless `maxEntries` is set, it also limits the keys that were not found: to one per 256 bytes, but at least 1,000.
   *
   * @defaultValue no limit
   */
  readonly maxBytes?: number;
  /**
   * Returns the size of a value in bytes. Required with `maxBytes`. A size of 0 counts as 1, as does a cached "not
   * found".
   *
   * @defaultValue none: each value has size 1
   */
  readonly sizeOf?: (value: Value, key: Key) => number;
  /**
   * The eviction policy: `Sieve`, `Lru`, `WTinyLfu`, or a custom class.
   *
   * The default tracks what an LRU cache would hold, and evicts as LRU does whenever SIEVE falls behind. In 200,000
   * requests to a moving window of 800 keys, with a capacity of 1,000, its hit rate is 89.1 %. That of `Lru` is 89.2 %,
   * of `Sieve` 62.1 %, and of `WTinyLfu` 35.0 %.
   *
   * @defaultValue SIEVE with a fallback to LRU: it has more hits than LRU if some keys stay popular, and at most about
   * 3 % more misses if each miss is followed by a load or a `set`. A key that is set without a miss stays at least as
   * long as in LRU. The policy remembers up to 1,024 missed keys, and a third as many evicted keys as there are entries
   */
  readonly policy?: EvictionPolicyClass;
  /**
   * Called once for each value that leaves the cache, or that was given to the cache but not stored. Use it to release
   * a resource, such as a file handle. It is not called for a "not found", or if a value replaces itself.
   *
   * It runs after the change is complete, so it may use the cache. If it throws or rejects, the error goes to
   * `onError`. An expired value leaves when `get` finds it past its stale periods, or when it is replaced or evicted.
   * If a load removes a value, or has it as `previous`, the call waits until the load's callers have their result.
   *
   * @defaultValue none
   */
  readonly onEvict?: (value: Value, key: Key, reason: EvictionReason) => unknown;
  /**
   * How long a value is fresh, in milliseconds: a number, or a function of value and key. A negative result says that
   * the value has expired already.
   *
   * @defaultValue `Infinity`: a value stays fresh until it is deleted or evicted
   */
  readonly ttlMs?: number | ((value: Value, key: Key) => number);
  /**
   * How long the cache remembers that a key has no value, in milliseconds.
   *
   * @defaultValue 5000, or `ttlMs` if that is a lower number. So a newly created key is found soon, and a missing key
   * causes only one load every 5 s
   */
  readonly notFoundTtlMs?: number;
  /** Loads a value that `fetch` does not find in the cache. @defaultValue none: `fetch` throws */
  readonly load?: Loader<Key, Value>;
  /**
   * Called before each load. If it returns `false`, the key counts as not found and is not loaded. Use it with a
   * `BloomFilter` of all existing keys.
   *
   * @defaultValue none: no load is skipped
   */
  readonly mayExist?: (key: Key) => boolean;
  /**
   * For this many milliseconds after a value expires, `fetch` returns it at once and reloads it in the background.
   * That includes a "not found".
   *
   * @defaultValue 0: `fetch` waits for the new value
   */
  readonly staleWhileRevalidateMs?: number;
  /**
   * For this many milliseconds after a value expires, `fetch` returns it if the load fails, or if the caller's signal
   * times out first, as that of `AbortSignal.timeout` does.
   *
   * @defaultValue 0: `fetch` throws the error of the load
   */
  readonly staleIfErrorMs?: number;
  /**
   * Lets `fetch` refresh a value shortly before it expires. Each call decides at random whether to start the refresh
   * (the XFetch algorithm). The longer the last load took, the earlier the refresh tends to start. This option scales
   * that lead time: the authors of XFetch advise 1, and 2 doubles it.
   *
   * @defaultValue 0: no early refresh
   */
  readonly earlyRefresh?: number;
  /**
   * How long a load may take, in milliseconds.
   *
   * @defaultValue 30,000, so that a load that hangs does not block its key forever
   */
  readonly loadTimeoutMs?: number;
  /**
   * How many loads may be in progress; more are refused with code `overloaded`. Set it to protect the source.
   *
   * @defaultValue no limit
   */
  readonly maxLoads?: number;
  /**
   * Called when a load fails and callers get an expired value instead. Also called when `ttlMs` or `sizeOf` fails for a
   * loaded value; callers then get the value, but it is not cached. Also called when `onEvict` fails.
   *
   * @defaultValue none: the errors go to `log`
   */
  readonly onError?: (error: unknown, key: Key) => void;
  /** The time source. @defaultValue `systemClock` */
  readonly clock?: Clock;
  /** Returns random numbers in [0, 1), for early refreshes and `WTinyLfu`. @defaultValue `systemRandom` */
  readonly random?: () => number;
}

/** The names of the options that `Cache` and `FleetCache` share, for detecting unknown ones. */
export const CACHE_KEYS = `maxEntries maxBytes sizeOf policy ttlMs notFoundTtlMs load mayExist staleWhileRevalidateMs
  staleIfErrorMs earlyRefresh loadTimeoutMs maxLoads onError log clock random`;

/** Options of one `set`. */
export interface SetOptions {
  /** How long this value is fresh, in milliseconds. @defaultValue the cache's `ttlMs` */
  readonly ttlMs?: number | undefined;
}

/** Options of one `fetch`. */
export interface FetchOptions {
  /** A signal that cancels this call. The load continues if other callers are waiting for it. */
  readonly signal?: AbortSignal | undefined;
}

/** The size and counters of a cache. */
export interface CacheStatus {
  /** The number of entries, including expired ones. */
  readonly entries: number;
  /** The total size of the entries, as measured by `sizeOf`. */
  readonly bytes: number;
  /** Calls of `get` and `fetch` that found something, expired values included. */
  readonly hits: number;
  /** Hits that returned an expired value while a new one was loading. */
  readonly staleHits: number;
  /** Calls of `get` and `fetch` that found no usable value. */
  readonly misses: number;
  /** Misses that returned an expired value instead of an error, within `staleIfErrorMs`. */
  readonly staleOnError: number;
  /** Entries evicted because the cache was full. */
  readonly evictions: number;
  /** Loads that are in progress. */
  readonly loading: number;
  /** Loads that were begun. */
  readonly loads: number;
  /** Loads that failed or took too long. */
  readonly failedLoads: number;
}

/**
 * The upper limit of `maxEntries`. It is half the maximum size of a `Map`, because a `Map` with constant inserts and
 * deletes needs twice the capacity.
 */
const MAX_ENTRIES = 2 ** 23;
/** The memory that a "not found" takes: its entry, and a short key. */
const NOT_FOUND_BYTES = 256;
const DURATION = { min: 0, max: Infinity, integer: false };

/** The validated cache options, with defaults applied. */
export type CacheSettings<K, V> = Required<
  Omit<CacheOptions<K, V>, 'load' | 'mayExist' | 'onError' | 'onEvict' | 'log' | 'sizeOf' | 'policy'>
> & {
  /** The maximum number of "not found" entries. Each counts as one byte, so `maxBytes` would allow far too many. */
  readonly maxNotFound: number;
  readonly createPolicy: () => EvictionPolicy;
};

/** Validates the cache options, and applies the defaults. @throws InvalidOptionError */
export function resolveOptions<Key, Value>(options: CacheOptions<Key, Value>): CacheSettings<Key, Value> {
  const { maxBytes, sizeOf, ttlMs = Infinity, policy: Policy } = options;
  checkOptionKeys('Cache', options, `${CACHE_KEYS} onEvict`);
  const { random = systemRandom, loadTimeoutMs = 30_000, maxLoads = Infinity } = options;
  const allowed = 'a function that returns the bytes of a value, since maxBytes is set';
  if (maxBytes !== undefined && sizeOf === undefined) throw new InvalidOptionError('sizeOf', sizeOf, allowed);
  const { maxEntries = maxBytes === undefined ? 10_000 : MAX_ENTRIES } = options;
  const { notFoundTtlMs = typeof ttlMs === 'number' ? Math.min(ttlMs, 5000) : 5000 } = options;
  const duration = (name: 'staleWhileRevalidateMs' | 'staleIfErrorMs' | 'earlyRefresh'): number =>
    checkNumber(name, options[name] ?? 0, DURATION);
  const limits = {
    maxEntries: checkNumber('maxEntries', maxEntries, { min: 1, max: MAX_ENTRIES }),
    maxBytes: maxBytes === undefined ? Infinity : checkNumber('maxBytes', maxBytes, { min: 1 }),
  };
  return {
    ...limits,
    maxNotFound: options.maxEntries === undefined ? Math.max(1000, limits.maxBytes / NOT_FOUND_BYTES) : Infinity,
    ttlMs: typeof ttlMs === 'function' ? ttlMs : checkNumber('ttlMs', ttlMs, DURATION),
    notFoundTtlMs: checkNumber('notFoundTtlMs', notFoundTtlMs, DURATION),
    staleWhileRevalidateMs: duration('staleWhileRevalidateMs'),
    staleIfErrorMs: duration('staleIfErrorMs'),
    earlyRefresh: duration('earlyRefresh'),
    loadTimeoutMs: checkNumber('loadTimeoutMs', loadTimeoutMs, { min: 1, integer: false }),
    maxLoads: maxLoads === Infinity ? maxLoads : checkNumber('maxLoads', maxLoads, { min: 1 }),
    clock: options.clock ?? systemClock,
    createPolicy: () => (Policy === undefined ? new GuardedSieve(limits) : new Policy(random)),
    random,
  };
}
