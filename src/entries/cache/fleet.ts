/**
 * A cache that several processes share: each key has one owner, which loads it for all.
 *
 * @module cache/fleet
 */
export { FleetCache, type FleetCacheOptions, type FleetCacheStatus } from '../../traffic/cache/fleet/fleet-cache.js';
