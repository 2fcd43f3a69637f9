/**
 * Versioned shard maps, which assign keys to shards and shards to nodes. Also plans the fewest moves to rebalance a
 * map, and steps through the plan without losing a replica. Plain objects and plain data; runs anywhere.
 *
 * @module hashing/sharding
 */
export { ShardMap, type HashShardMapOptions, type Shard } from '../../hashing/sharding/shard-map.ts';
export type { KeyRange } from '../../hashing/sharding/partition.ts';
export type { HashShardMapJson, RangeShardMapJson, ShardMapJson } from '../../hashing/sharding/shard-map-json.ts';
export { checkEpoch, EpochMismatchError, newerMap } from '../../hashing/sharding/epoch.ts';
export type { Move } from '../../hashing/sharding/move.ts';
export {
  planMoves,
  rebalance,
  type PlanMovesOptions,
  type RebalanceOptions,
} from '../../hashing/sharding/rebalance.ts';
export { Rebalancer } from '../../hashing/sharding/rebalancer.ts';
export type { MoveStep, RebalancerOptions, RebalancerStatus } from '../../hashing/sharding/rebalancer.ts';
