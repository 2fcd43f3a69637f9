/**
 * An in-process cache with limits on the number, size and age of entries. Concurrent callers share one load.
 *
 * @module cache
 */
export { BloomFilter, type BloomFilterOptions, type BloomFilterStatus } from '../traffic/cache/bloom-filter.js';
export { Cache } from '../traffic/cache/cache.js';
export type {
  CacheOptions,
  CacheStatus,
  EvictionReason,
  FetchOptions,
  LoadContext,
  Loader,
  SetOptions,
} from '../traffic/cache/options.js';
export type { Entry, EvictionPolicy, EvictionPolicyClass } from '../traffic/cache/entry.js';
export { Lru } from '../traffic/cache/lru.js';
export { Sieve } from '../traffic/cache/sieve.js';
export { WTinyLfu } from '../traffic/cache/w-tiny-lfu.js';
