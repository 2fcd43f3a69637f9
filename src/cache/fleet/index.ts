/**
 * A cache that several processes share: each key has one owner, which loads it for all.
 *
 * @module cache/fleet
 */
export { FleetCache } from './fleet-cache.js';
export type { FleetCacheOptions, FleetCacheStatus } from './fleet-cache.js';
