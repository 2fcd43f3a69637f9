/**
 * Versioned shard maps, which assign keys to shards and shards to nodes. Also plans the fewest moves to rebalance a
 * map, and steps through the plan without losing a replica. Plain objects and plain data; runs anywhere.
 *
 * @module hashing/sharding
 */
export { ShardMap, type HashShardMapOptions, type Shard } from '../../base/hashing/sharding/shard-map.js';
export type { KeyRange } from '../../base/hashing/sharding/partition.js';
export type { HashShardMapJson, RangeShardMapJson, ShardMapJson } from '../../base/hashing/sharding/shard-map-json.js';
export { checkEpoch, EpochMismatchError, newerMap } from '../../base/hashing/sharding/epoch.js';
export type { Move } from '../../base/hashing/sharding/move.js';
export {
  planMoves,
  rebalance,
  type PlanMovesOptions,
  type RebalanceOptions,
} from '../../base/hashing/sharding/rebalance.js';
export { Rebalancer } from '../../base/hashing/sharding/rebalancer.js';
export type { MoveStep, RebalancerOptions, RebalancerStatus } from '../../base/hashing/sharding/rebalancer.js';
