/**
 * Replicated state, defined as collections and functions. Members and clients make typed calls, and the library handles
 * encoding, snapshots and sessions. On Node.js, `quorate/state/node` opens a member or a client in one call.
 *
 * @module state
 */
export type { CallResult, Refusal } from '../replication/state/call-result.ts';
export type { CallSettings, TracedCall } from '../replication/state/caller.ts';
export { openClient, type ClientOptions, type ClientSettings, type StateClient } from '../replication/state/client.ts';
export type { CollectionKind } from '../replication/state/collections/collection.ts';
export { counter, type CounterReader, type ReplicatedCounter } from '../replication/state/collections/counter.ts';
export type { Expiry } from '../replication/state/collections/expiry.ts';
export { expiresAt, map, type MapReader, type ReplicatedMap } from '../replication/state/collections/map.ts';
export { orderedMap, type OrderedMap, type OrderedMapReader } from '../replication/state/collections/ordered-map.ts';
export { queue, type QueueReader, type ReplicatedQueue } from '../replication/state/collections/queue.ts';
export type { KeyPrefix, Range, StateKey } from '../replication/state/collections/keys.ts';
export {
  schedule,
  type ReplicatedSchedule,
  type ScheduleOptions,
  type ScheduleReader,
} from '../replication/state/collections/schedule.ts';
export type { CommandContext, QueryContext } from '../replication/state/context.ts';
export { defineState } from '../replication/state/define.ts';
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
} from '../replication/state/define.ts';
export type { Key } from '../core/key.ts';
export type { Plain, PlainResults } from '../core/codec/plain-type.ts';
export { openReplica, openReplicaOn } from '../replication/state/replica.ts';
export type {
  LogReplicaOptions,
  NodeParts,
  Replica,
  ReplicaNode,
  ReplicaOptions,
  StateStatus,
} from '../replication/state/replica.ts';
export type { OnRequest } from '../replication/state/service.ts';
export type { ArgumentsOf, QueryWatch, WatchOptions, WatchQuery } from '../replication/state/watches/watches.ts';
export type { ClusterCalls } from '../replication/state/cluster/calls.ts';
export type { Capacity } from '../replication/state/capacity.ts';
export type { ClusterStatus } from '../replication/state/cluster/status.ts';
