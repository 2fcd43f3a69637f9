/**
 * Gives each key one owner. Spreads shards over the live processes, using leases with fencing tokens, and routes calls
 * to the owner. Runs anywhere.
 *
 * @module shards
 */
export { shardClient, type KeyedClient, type ShardClient, type ShardClientOptions } from '../services/shards/client.js';
export type { OwnedShard } from '../services/shards/ownership.js';
export type { ShardMember } from '../services/shards/layout.js';
export { implementSharded, type KeyedCall, type KeyedHandlers } from '../services/shards/service.js';
export { openShards } from '../services/shards/shards.js';
export type { OwnerOptions, ShardOwner, Shards, ShardsOptions, ShardsStatus } from '../services/shards/shards.js';
