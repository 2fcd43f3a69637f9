/**
 * A distributed cache that several processes share. Each key has one owner, which loads the value for all processes.
 *
 * @module cache/fleet
 */
export { FleetCache, type FleetCacheOptions, type FleetCacheStatus } from '../../traffic/cache/fleet/fleet-cache.ts';
