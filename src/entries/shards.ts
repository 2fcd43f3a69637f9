/**
 * One owner for each key: shards that are spread over the live processes, by leases with tokens. Runs anywhere.
 *
 * @module shards
 */
export { openShards, type Shards, type ShardsOptions, type ShardsStatus } from '../services/shards/shards.js';
export type { OwnedShard } from '../services/shards/holding.js';
export type { ShardMember, ShardOwner } from '../services/shards/layout.js';
