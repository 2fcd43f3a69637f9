/**
 * Replicated state, defined as collections and functions. Members and clients make typed calls, and the library handles
 * encoding, snapshots and sessions. On Node.js, `quorate/state/node` opens a member or a client in one call.
 *
 * @module state
 */
export type { CallResult, Refusal } from '../replication/state/call-result.js';
export type { CallSettings, TracedCall } from '../replication/state/caller.js';
export { openClient, type ClientOptions, type ClientSettings, type StateClient } from '../replication/state/client.js';
export type { CollectionKind } from '../replication/state/collections/collection.js';
export { counter, type CounterReader, type ReplicatedCounter } from '../replication/state/collections/counter.js';
export type { Expiry } from '../replication/state/collections/expiry.js';
export { expiresAt, map, type MapReader, type ReplicatedMap } from '../replication/state/collections/map.js';
export { orderedMap, type OrderedMap, type OrderedMapReader } from '../replication/state/collections/ordered-map.js';
export { queue, type QueueReader, type ReplicatedQueue } from '../replication/state/collections/queue.js';
export type { KeyPrefix, Range, StateKey } from '../replication/state/collections/keys.js';
export {
  schedule,
  type ReplicatedSchedule,
  type ScheduleOptions,
  type ScheduleReader,
} from '../replication/state/collections/schedule.js';
export type { CommandContext, QueryContext } from '../replication/state/context.js';
export { defineState } from '../replication/state/define.js';
export type {
  AnyState,
  Calls,
  CollectionOf,
  Collections,
  CommandState,
  Functions,
  LocalQueries,
  NotAsync,
  PlainArguments,
  QueryState,
  StateDefinition,
  VersionOptions,
} from '../replication/state/define.js';
export type { Key } from '../base/core/key.js';
export type { Plain, PlainResults } from '../replication/state/plain.js';
export { openReplica, openReplicaOn } from '../replication/state/replica.js';
export type {
  LogReplicaOptions,
  NodeParts,
  Replica,
  ReplicaNode,
  ReplicaOptions,
  StateStatus,
} from '../replication/state/replica.js';
export type { OnRequest } from '../replication/state/service.js';
export type { ArgumentsOf, QueryWatch, WatchOptions, WatchQuery } from '../replication/state/watches/watches.js';
export type { ClusterCalls } from '../replication/state/cluster/calls.js';
export type { Capacity } from '../replication/state/capacity.js';
export type { ClusterStatus } from '../replication/state/cluster/status.js';
