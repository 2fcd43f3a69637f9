/**
 * Durable logs with partitions, consumer groups and event sourcing, on any engine. `quorate/stream/node` needs no
 * server; `/sql`, `/nats`, `/redis` and `/kafka` use a server that you run.
 *
 * @module stream
 */
export { Streams, type StreamOptions, type StreamsOptions } from '../services/stream/streams.ts';
export type { LinkOptions } from '../services/engine-client/link.ts';
export { memoryStreams } from '../services/stream/memory.ts';
export { toStream } from '../services/stream/outbox.ts';
export type { AppendOptions, ReadKeyOptions, Stream, StreamStatus } from '../services/stream/stream.ts';
export type { AppendResult } from '../services/stream/appender.ts';
export type { From } from '../services/stream/log.ts';
export type { StreamCounts } from '../services/stream/operate.ts';
export type { Position } from '../services/stream/position.ts';
export type { ReadOptions } from '../services/stream/read.ts';
export type { RecordDraft, StreamRecord } from '../services/stream/record.ts';
export type { TracedAppend, TracedHandling } from '../services/stream/traced.ts';
export type { Consumer, ConsumerStatus } from '../services/stream/groups/consumer.ts';
export type { DeadLetter } from '../services/stream/groups/dead-letters.ts';
export type {
  DeadLettersOptions,
  Group,
  GroupStatus,
  StuckRecord,
  GroupWaitOptions,
} from '../services/stream/groups/group.ts';
export type {
  ConsumeInOptions,
  ConsumeOptions,
  Delivery,
  DeliveryIn,
  FailedRecord,
  GroupOptions,
} from '../services/stream/groups/rules.ts';
export { FinalError } from '../core/waiting/retry-decision.ts';

// Event sourcing.
export { Aggregate } from '../services/stream/events/aggregate.ts';
export type {
  AggregateOptions,
  AggregateState,
  CommandResult,
  ExecuteOptions,
} from '../services/stream/events/aggregate.ts';
export { storeSnapshots, type SnapshotOptions, type SnapshotStore } from '../services/stream/events/snapshots.ts';
export { upcasting, type Upcasters, type VersionedEvent } from '../services/stream/events/upcasting.ts';
export { openMemoryProjection } from '../services/stream/events/memory-projection.ts';
export type { MemoryProjection, MemoryProjectionOptions } from '../services/stream/events/memory-projection.ts';
export { Projection } from '../services/stream/events/projection.ts';
export type {
  ProjectInOptions,
  ProjectionStatus,
  ProjectOptions,
  Projector,
  ProjectorStatus,
  RunningProjector,
} from '../services/stream/events/projection.ts';

// For engines of your own.
export { storeGroups } from '../services/stream/groups/store-groups.ts';
export { recordBytes } from '../services/stream/engine.ts';
export {
  groupInUse,
  keyErased,
  streamDeleted,
  streamFull,
  trimmed,
  versionConflict,
} from '../services/stream/errors.ts';
export type {
  Append,
  Appended,
  Assignment,
  Bounds,
  GroupEngine,
  GroupMember,
  GroupRequest,
  InTransaction,
  NewRecord,
  RecordPage,
  StoredGroup,
  StoredRecord,
  StreamCapabilities,
  StreamDefinition,
  StreamEngine,
  StreamInfo,
  StreamLayout,
  StreamRetention,
} from '../services/stream/engine.ts';
