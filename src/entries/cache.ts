/**
 * An in-process cache with limits on the number, size and age of entries. Concurrent callers share one load.
 *
 * @module cache
 */
export { BloomFilter, type BloomFilterOptions, type BloomFilterStatus } from '../traffic/cache/bloom-filter.ts';
export { Cache } from '../traffic/cache/cache.ts';
export type {
  CacheOptions,
  CacheStatus,
  EvictionReason,
  FetchOptions,
  LoadContext,
  Loader,
  SetOptions,
} from '../traffic/cache/options.ts';
export type { Entry, EvictionPolicy, EvictionPolicyClass } from '../traffic/cache/entry.ts';
export { Lru } from '../traffic/cache/lru.ts';
export { Sieve } from '../traffic/cache/sieve.ts';
export { WTinyLfu } from '../traffic/cache/w-tiny-lfu.ts';
