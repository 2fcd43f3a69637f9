/**
 * Gives each key one owner. Spreads shards over the live processes, using leases with fencing tokens, and routes calls
 * to the owner. Runs anywhere.
 *
 * @module shards
 */
export { shardClient, type KeyedClient, type ShardClient, type ShardClientOptions } from '../services/shards/client.ts';
export type { OwnedShard } from '../services/shards/ownership.ts';
export type { ShardMember } from '../services/shards/layout.ts';
export { implementSharded, type KeyedCall, type KeyedHandlers } from '../services/shards/service.ts';
export { openShards } from '../services/shards/shards.ts';
export type { OwnerOptions, ShardOwner, Shards, ShardsOptions, ShardsStatus } from '../services/shards/shards.ts';
