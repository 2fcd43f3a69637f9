/**
 * Values in the memory of this process, within limits of number, size and age, loaded once for all who ask for them.
 *
 * @module cache
 */
export { BloomFilter } from './bloom-filter.js';
export type { BloomFilterOptions, BloomFilterStatus } from './bloom-filter.js';
export { Cache } from './cache.js';
export type { CacheOptions, CacheStatus, FetchOptions, LoadContext, Loader, SetOptions } from './options.js';
export type { Entry, EvictionPolicy, EvictionPolicyClass } from './entry.js';
export { Lru } from './lru.js';
export { Sieve } from './sieve.js';
export { WTinyLfu } from './w-tiny-lfu.js';
