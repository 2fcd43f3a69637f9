/**
 * Versioned shard maps, which assign keys to shards and shards to nodes. Also plans the fewest moves to rebalance a
 * map, and steps through the plan without losing a replica. Plain objects and plain data; runs anywhere.
 *
 * @module hashing/sharding
 */
export { ShardMap, type HashShardMapOptions, type Shard } from '../../base/hashing/sharding/shard-map.ts';
export type { KeyRange } from '../../base/hashing/sharding/partition.ts';
export type { HashShardMapJson, RangeShardMapJson, ShardMapJson } from '../../base/hashing/sharding/shard-map-json.ts';
export { checkEpoch, EpochMismatchError, newerMap } from '../../base/hashing/sharding/epoch.ts';
export type { Move } from '../../base/hashing/sharding/move.ts';
export {
  planMoves,
  rebalance,
  type PlanMovesOptions,
  type RebalanceOptions,
} from '../../base/hashing/sharding/rebalance.ts';
export { Rebalancer } from '../../base/hashing/sharding/rebalancer.ts';
export type { MoveStep, RebalancerOptions, RebalancerStatus } from '../../base/hashing/sharding/rebalancer.ts';
