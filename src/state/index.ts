/**
 * A state that all members of a cluster have, made of collections and functions: typed calls on every member and on clients, without
 * encoding, snapshots or sessions of your own. With Node.js `quorate/state/node` opens a member or a client in one call.
 *
 * @module state
 */
export type { CallResult, Refusal } from './call-result.js';
export type { CallSettings, TracedCall } from './caller.js';
export { openClient } from './client.js';
export type { ClientOptions, ClientSettings, StateClient } from './client.js';
export type { CollectionKind } from './collections/collection.js';
export { counter } from './collections/counter.js';
export type { CounterReader, ReplicatedCounter } from './collections/counter.js';
export { map } from './collections/map.js';
export type { MapReader, ReplicatedMap } from './collections/map.js';
export { orderedMap } from './collections/ordered-map.js';
export type { OrderedMap, OrderedMapReader } from './collections/ordered-map.js';
export { queue } from './collections/queue.js';
export type { QueueReader, ReplicatedQueue } from './collections/queue.js';
export type { Range } from './collections/sorted-pages.js';
export type { CommandContext, QueryContext } from './context.js';
export { defineState } from './define.js';
export type {
  AnyState,
  Calls,
  Collections,
  CommandState,
  Functions,
  LocalQueries,
  NotAsync,
  QueryState,
  StateDefinition,
} from './define.js';
export type { Key } from '../core/index.js';
export { openReplica, openReplicaOn } from './replica.js';
export type { LogReplicaOptions, NodeParts, Replica, ReplicaNode, ReplicaOptions } from './replica.js';
export type { OnRequest } from './service.js';
