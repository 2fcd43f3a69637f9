import type { Clock } from '../../base/core/clock.js';
import { InvalidOptionError } from '../../base/core/errors.js';
import { checkFunction, checkNumber, checkOptionKeys, checkOptions } from '../../base/core/options.js';
import type { LogOptions } from '../../base/core/report.js';
import { checkClock, systemRandom } from '../../base/core/system.js';
import type { EvictionPolicyClass } from './entry.js';
import { Sieve } from './sieve.js';

/** What a loader is told besides the key. */
export interface LoadContext {
  /** Aborts when the last caller has left, or the load took longer than `loadTimeoutMs`. */
  readonly signal: AbortSignal;
}

/**
 * Loads the value of a key; `undefined` says that there is none. `previous` is the expired value, if it is still there: return it when the
 * source says that it has not changed.
 */
// Its own parameter, since a context with the type of the value would keep the compiler from inferring that type.
export type Loader<Key, Value> = (
  key: Key,
  context: LoadContext,
  previous: Value | undefined,
) => Value | undefined | PromiseLike<Value | undefined>;

/** Options of {@link Cache}. */
export interface CacheOptions<Key, Value> extends LogOptions {
  /**
   * How many entries it has at most, up to 8,388,608.
   *
   * @defaultValue 10,000, a few megabytes of small values; with `maxBytes` 8,388,608
   */
  readonly maxEntries?: number;
  /** How many bytes all values have together at most, by `sizeOf`. A larger value is not kept. @defaultValue no limit */
  readonly maxBytes?: number;
  /**
   * The size of a value in bytes: what counts towards `maxBytes`, which needs it. 0 counts as 1, and so does that a key has no value.
   *
   * @defaultValue each counts as 1
   */
  readonly sizeOf?: (value: Value, key: Key) => number;
  /**
   * Chooses what to give up when it is full: `Sieve`, `Lru`, `WTinyLfu`, or a class of your own.
   *
   * @defaultValue `Sieve`: more hits than LRU on most loads, for less work
   */
  readonly policy?: EvictionPolicyClass;
  /**
   * How long a value is fresh, in milliseconds: a number, or a function of value and key. A negative result says that the value
   * has expired already.
   *
   * @defaultValue `Infinity`: until it is deleted or evicted
   */
  readonly ttlMs?: number | ((value: Value, key: Key) => number);
  /**
   * How long it remembers that a key has no value, in milliseconds.
   *
   * @defaultValue 5000, or `ttlMs` if that is a lower number: a new key is found soon, and requests for a missing one cost one load in 5 s
   */
  readonly notFoundTtlMs?: number;
  /** Loads what `fetch` does not find. @defaultValue none: `fetch` throws */
  readonly load?: Loader<Key, Value>;
  /**
   * Asked before each load: `false` answers that there is no value. For a `BloomFilter` of all keys that exist.
   *
   * @defaultValue every key may exist
   */
  readonly mayExist?: (key: Key) => boolean;
  /**
   * For how long after a value expired `fetch` still returns it at once, while it loads a new one in the background, in milliseconds.
   *
   * @defaultValue 0: it waits for the new one
   */
  readonly staleWhileRevalidateMs?: number;
  /** For how long after a value expired `fetch` returns it if the load fails, in milliseconds. @defaultValue 0: it throws */
  readonly staleIfErrorMs?: number;
  /**
   * How early `fetch` loads a value that is in use again, before it expires: in the last moments each call may begin that, the more likely
   * the longer a load takes. 1 is what the authors of XFetch advise, 2 is twice as early.
   *
   * @defaultValue 0: once it has expired
   */
  readonly earlyRefresh?: number;
  /** How long a load may take, in milliseconds. @defaultValue 30,000: a loader that hangs does not hold its key for ever */
  readonly loadTimeoutMs?: number;
  /** How many loads may be under way; more are refused with code `overloaded`. @defaultValue 4096 */
  readonly maxLoads?: number;
  /**
   * Called when a load fails and callers get an expired value in place of the error, and when `ttlMs` or `sizeOf` fails for a loaded
   * value, which callers then get without its being kept.
   *
   * @defaultValue `log` gets it
   */
  readonly onError?: (error: unknown, key: Key) => void;
  /** Tells the time. @defaultValue `systemClock` */
  readonly clock?: Clock;
  /** Draws numbers in [0, 1), for early refreshes and `WTinyLfu`. @defaultValue `systemRandom` */
  readonly random?: () => number;
}

export const CACHE_KEYS = `maxEntries maxBytes sizeOf policy ttlMs notFoundTtlMs load mayExist staleWhileRevalidateMs
  staleIfErrorMs earlyRefresh loadTimeoutMs maxLoads onError log clock random`;

/** Options of one `set`. */
export interface SetOptions {
  /** How long this value is fresh, in milliseconds. @defaultValue that of the cache */
  readonly ttlMs?: number | undefined;
}

/** Options of one `fetch`. */
export interface FetchOptions {
  /** Stops waiting. The load goes on while others wait for it. */
  readonly signal?: AbortSignal | undefined;
}

/** What a cache has, and what it counted since it was made. */
export interface CacheStatus {
  /** How many entries there are, with those that have expired. */
  readonly entries: number;
  /** Their size by `sizeOf`. */
  readonly bytes: number;
  /** Calls of `get` and `fetch` that found something, expired values included. */
  readonly hits: number;
  /** Those of them that returned an expired value while a new one was loaded. */
  readonly staleHits: number;
  /** Calls of `get` and `fetch` that did not. */
  readonly misses: number;
  /** Those of them that returned an expired value in place of an error, within `staleIfErrorMs`. A `Cache` always says it. */
  readonly staleOnError?: number;
  /** Entries that were given up because the cache was full. */
  readonly evictions: number;
  /** Loads that are under way. */
  readonly loading: number;
  /** Loads that were begun. */
  readonly loads: number;
  /** Loads that failed or took too long. */
  readonly failedLoads: number;
}

/** A `Map` that changes all the time has room for twice as many. */
const MOST_ENTRIES = 2 ** 23;
const DURATION = { min: 0, max: Infinity, integer: false };

/** The options of a cache, checked, with their defaults. */
export type Settings<K, V> = Required<Omit<CacheOptions<K, V>, 'load' | 'mayExist' | 'onError' | 'log' | 'sizeOf'>>;

/** @throws InvalidOptionError */
export function resolveOptions<Key, Value>(options: CacheOptions<Key, Value>): Settings<Key, Value> {
  const { maxBytes, sizeOf, ttlMs = Infinity, policy = Sieve } = checkOptions('options', options);
  checkOptionKeys('Cache', options, CACHE_KEYS);
  const { random = systemRandom, loadTimeoutMs = 30_000, maxLoads = 4096 } = options;
  for (const name of ['sizeOf', 'load', 'mayExist', 'onError', 'policy', 'random'] as const) {
    if (options[name] !== undefined) checkFunction(name, options[name] as () => unknown);
  }
  const allowed = 'a function that returns the bytes of a value, since maxBytes is set';
  if (maxBytes !== undefined && sizeOf === undefined) throw new InvalidOptionError('sizeOf', sizeOf, allowed);
  const { maxEntries = maxBytes === undefined ? 10_000 : MOST_ENTRIES } = options;
  const { notFoundTtlMs = typeof ttlMs === 'number' ? Math.min(ttlMs, 5000) : 5000 } = options;
  const duration = (name: 'staleWhileRevalidateMs' | 'staleIfErrorMs' | 'earlyRefresh'): number =>
    checkNumber(name, options[name] ?? 0, DURATION);
  return {
    maxEntries: checkNumber('maxEntries', maxEntries, { min: 1, max: MOST_ENTRIES }),
    maxBytes: maxBytes === undefined ? Infinity : checkNumber('maxBytes', maxBytes, { min: 1 }),
    ttlMs: typeof ttlMs === 'function' ? ttlMs : checkNumber('ttlMs', ttlMs, DURATION),
    notFoundTtlMs: checkNumber('notFoundTtlMs', notFoundTtlMs, DURATION),
    staleWhileRevalidateMs: duration('staleWhileRevalidateMs'),
    staleIfErrorMs: duration('staleIfErrorMs'),
    earlyRefresh: duration('earlyRefresh'),
    loadTimeoutMs: checkNumber('loadTimeoutMs', loadTimeoutMs, { min: 1, integer: false }),
    maxLoads: checkNumber('maxLoads', maxLoads, { min: 1 }),
    clock: checkClock(options.clock),
    policy,
    random,
  };
}
