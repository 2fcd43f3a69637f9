import {
  checkClock,
  checkFunction,
  checkNumber,
  checkOptionKeys,
  checkOptions,
  InvalidOptionError,
  systemRandom,
  type Clock,
} from '../core/index.js';
import { CACHE_KEYS, type CacheOptions } from './options.js';
import { Sieve } from './sieve.js';

/** A `Map` that changes all the time has room for twice as many. */
const MOST_ENTRIES = 2 ** 23;
const DURATION = { min: 0, max: Infinity, integer: false };

/** The options of a cache, checked, with their defaults. */
export interface Settings<Key, Value> extends Required<
  Omit<CacheOptions<Key, Value>, 'load' | 'mayExist' | 'onError' | 'log' | 'sizeOf'>
> {
  readonly clock: Clock;
  readonly ttlMs: number | ((value: Value, key: Key) => number);
}

/** @throws InvalidOptionError */
export function resolveOptions<Key, Value>(options: CacheOptions<Key, Value>): Settings<Key, Value> {
  const { maxBytes, sizeOf, ttlMs = Infinity, policy = Sieve } = checkOptions('options', options);
  checkOptionKeys('Cache', options, CACHE_KEYS);
  const { random = systemRandom, loadTimeoutMs = 30_000, maxLoads = 4096 } = options;
  for (const name of ['sizeOf', 'load', 'mayExist', 'onError', 'policy', 'random'] as const) {
    if (options[name] !== undefined) checkFunction(name, options[name] as () => unknown);
  }
  if (maxBytes !== undefined && sizeOf === undefined)
    throw new InvalidOptionError(
      'sizeOf',
      sizeOf,
      'a function that returns the bytes of a value, since maxBytes is set',
    );
  const { maxEntries = maxBytes === undefined ? 10_000 : MOST_ENTRIES } = options;
  const { notFoundTtlMs = typeof ttlMs === 'number' ? Math.min(ttlMs, 5000) : 5000 } = options;
  const duration = (name: 'staleWhileRevalidateMs' | 'staleIfErrorMs' | 'earlyRefresh'): number =>
    checkNumber(name, options[name] ?? 0, DURATION);
  return {
    maxEntries: checkNumber('maxEntries', maxEntries, { min: 1, max: MOST_ENTRIES }),
    maxBytes: maxBytes === undefined ? Infinity : checkNumber('maxBytes', maxBytes, { min: 1 }),
    ttlMs: typeof ttlMs === 'function' ? ttlMs : checkTtl('ttlMs', ttlMs),
    notFoundTtlMs: checkTtl('notFoundTtlMs', notFoundTtlMs),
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

/** How long a value is fresh. @throws InvalidOptionError */
export function checkTtl(name: string, ttlMs: unknown): number {
  return checkNumber(name, ttlMs, DURATION);
}
