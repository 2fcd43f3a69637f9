/**
 * Gives each key one owner. Spreads shards over the live processes, using leases with fencing tokens, and routes calls
 * to the owner. An entity is a key's object in that process, with typed methods and subscriptions. Runs anywhere.
 *
 * @module shards
 */
export { shardClient, type KeyedClient, type ShardClient, type ShardClientOptions } from '../services/shards/client.ts';
export { openEntities } from '../services/shards/entities/entities.ts';
export type { Entities, EntitiesStatus, EntityCallOptions, EntityRef } from '../services/shards/entities/entities.ts';
export type { EntitiesOptions, EntityCloseReason, EntityContext } from '../services/shards/entities/options.ts';
export type { EntityEvent } from '../services/shards/entities/subscriptions.ts';
export type { OwnedShard } from '../services/shards/ownership.ts';
export type { ShardMember } from '../services/shards/layout.ts';
export { implementSharded, type KeyedCall, type KeyedHandlers } from '../services/shards/service.ts';
export { openShards } from '../services/shards/shards.ts';
export type { OwnerOptions, ShardOwner, Shards, ShardsOptions, ShardsStatus } from '../services/shards/shards.ts';
