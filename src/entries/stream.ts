/**
 * Durable logs with partitions, consumer groups and event sourcing, on any engine. `quorate/stream/node` needs no
 * server; `/sql`, `/nats`, `/redis` and `/kafka` use a server that you run.
 *
 * @module stream
 */
export { Streams, type StreamOptions, type StreamsOptions } from '../services/stream/streams.js';
export type { LinkOptions } from '../services/engine-client/link.js';
export { memoryStreams } from '../services/stream/memory.js';
export { toStream } from '../services/stream/outbox.js';
export type { AppendOptions, ReadKeyOptions, Stream, StreamStatus } from '../services/stream/stream.js';
export type { AppendResult } from '../services/stream/appender.js';
export type { From } from '../services/stream/log.js';
export type { StreamCounts } from '../services/stream/operate.js';
export type { Position } from '../services/stream/position.js';
export type { ReadOptions } from '../services/stream/read.js';
export type { RecordDraft, StreamRecord } from '../services/stream/record.js';
export type { TracedAppend, TracedHandling } from '../services/stream/traced.js';
export type { Consumer, ConsumerStatus } from '../services/stream/groups/consumer.js';
export type { DeadLetter } from '../services/stream/groups/dead-letters.js';
export type {
  DeadLettersOptions,
  Group,
  GroupStatus,
  StuckRecord,
  GroupWaitOptions,
} from '../services/stream/groups/group.js';
export type {
  ConsumeInOptions,
  ConsumeOptions,
  Delivery,
  DeliveryIn,
  FailedRecord,
  GroupOptions,
} from '../services/stream/groups/rules.js';
export { FinalError } from '../base/waiting/retry-decision.js';

// Event sourcing.
export { Aggregate } from '../services/stream/events/aggregate.js';
export type {
  AggregateOptions,
  AggregateState,
  CommandResult,
  ExecuteOptions,
} from '../services/stream/events/aggregate.js';
export { storeSnapshots, type SnapshotOptions, type SnapshotStore } from '../services/stream/events/snapshots.js';
export { upcasting, type Upcasters, type VersionedEvent } from '../services/stream/events/upcasting.js';
export { openMemoryProjection } from '../services/stream/events/memory-projection.js';
export type { MemoryProjection, MemoryProjectionOptions } from '../services/stream/events/memory-projection.js';
export { Projection } from '../services/stream/events/projection.js';
export type {
  ProjectInOptions,
  ProjectionStatus,
  ProjectOptions,
  Projector,
  ProjectorStatus,
  RunningProjector,
} from '../services/stream/events/projection.js';

// For engines of your own.
export { storeGroups } from '../services/stream/groups/store-groups.js';
export { recordBytes } from '../services/stream/engine.js';
export {
  groupInUse,
  keyErased,
  streamDeleted,
  streamFull,
  trimmed,
  versionConflict,
} from '../services/stream/errors.js';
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
} from '../services/stream/engine.js';
