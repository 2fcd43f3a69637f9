/**
 * What all primitives share: the Machine, Clock, Transport and Journal interfaces, errors, node ids, seeded random
 * numbers and the system clock.
 *
 * @module core
 */
export { formatAddress, parseAddress, type HostPort } from '../base/core/address.ts';
export { BaseMachine } from '../base/core/base-machine.ts';
export { allocateBytes, copyBytes } from '../base/core/bytes.ts';
export type { Cancel, Clock } from '../base/core/clock.ts';
export type { Codec } from '../base/core/codec.ts';
export type { Cursor } from '../base/core/counts.ts';
export {
  ClosedError,
  InvalidOptionError,
  isQuorateError,
  MalformedError,
  OverloadedError,
  QuorateError,
  TimeoutError,
} from '../base/core/errors.ts';
export type { Outcome, QuorateErrorOptions } from '../base/core/errors.ts';
export type {
  CheckpointOptions,
  CheckpointPiece,
  Journal,
  JournalRecord,
  ReadOptions,
  ReplayItem,
  ReplayOptions,
} from '../base/core/journal.ts';
export { doubling, Histogram, type HistogramStatus } from '../base/core/histogram.ts';
export type { Key } from '../base/core/key.ts';
export type { Log, Logger, LogLevel } from '../base/core/log.ts';
export type { LogOptions, ReportOptions } from '../base/core/report.ts';
export { httpStatusOf, isFinal, isTemporary, meaningOf, wasNotSent } from '../base/core/error-meaning.ts';
export type { ErrorCode, ErrorKind, ErrorMeaning } from '../base/core/error-table.ts';
export { NOTHING, type Decision, type Effects, type Input, type Machine, type Outgoing } from '../base/core/machine.ts';
export { checkNodeId, isNodeId, MAX_NODE_ID_LENGTH, type NodeId } from '../base/core/node-id.ts';
export { checkOptionNames, type OptionNames, type NumberRange } from '../base/core/options.ts';
export { reasonOf } from '../base/core/reason.ts';
export { nextRandom, seededRandom, seedRandom, type RandomState } from '../base/core/random.ts';
export { drained } from '../base/waiting/drained.ts';
export { sleepInBackground as pause } from '../base/waiting/sleep.ts';
export type {
  SchemaInput,
  SchemaIssue,
  SchemaOutput,
  SchemaResult,
  StandardSchema,
} from '../base/core/standard-schema.ts';
export { systemClock, systemSeed } from '../base/core/system.ts';
export { readText } from '../base/core/text.ts';
export { trySend } from '../base/core/transport.ts';
export type {
  Channel,
  ChannelListener,
  ChannelOptions,
  ChannelSupport,
  DropReason,
  LocalEnd,
  PeerProblem,
  PeerProblemReason,
  PeerStatus,
  Transport,
  TransportStatus,
} from '../base/core/transport.ts';
export type { FixedMembers } from '../base/core/members.ts';
export type { EndpointSource, Members, MemberSource, SourceOptions } from '../traffic/members/member-source.ts';

// Internal helpers that a release exported. They stay, for the programs that use them.
export { /** @deprecated internal */ checkBytes } from '../base/core/bytes.ts';
export { /** @deprecated internal */ compactBytes } from '../base/core/bytes.ts';
export { /** @deprecated internal */ isBytes } from '../base/core/bytes.ts';
export { /** @deprecated internal */ joinBytes } from '../base/core/bytes.ts';
export { /** @deprecated internal */ MAX_COUNT_BYTES } from '../base/core/counts.ts';
export { /** @deprecated internal */ readCount } from '../base/core/counts.ts';
export { /** @deprecated internal */ writeCount } from '../base/core/counts.ts';
export { /** @deprecated internal */ crc32 } from '../base/core/crc32.ts';
export { /** @deprecated internal */ crc32Word } from '../base/core/crc32.ts';
export { /** @deprecated internal */ DURATIONS_MS } from '../base/core/durations.ts';
export { /** @deprecated internal */ describeValue } from '../base/core/errors.ts';
export { /** @deprecated internal */ FEATURES } from '../base/core/features.ts';
export { /** @deprecated internal */ EventQueue } from '../base/collections/event-queue.ts';
export { /** @deprecated internal */ isPlain } from '../base/core/is-plain.ts';
export { /** @deprecated internal */ checkKey } from '../base/core/key.ts';
export { /** @deprecated internal */ LinkedMap } from '../base/collections/linked-map.ts';
export { /** @deprecated internal */ inMicrotask } from '../base/core/microtask.ts';
export { /** @deprecated internal */ NumberMap } from '../base/collections/number-map.ts';
export { /** @deprecated internal */ addEffect } from '../base/core/machine.ts';
export { /** @deprecated internal */ checkBoolean } from '../base/core/options.ts';
export { /** @deprecated internal */ checkFunction } from '../base/core/options.ts';
export { /** @deprecated internal */ checkList } from '../base/core/options.ts';
export { /** @deprecated internal */ checkNumber } from '../base/core/options.ts';
export { /** @deprecated internal */ checkOptions } from '../base/core/options.ts';
export { /** @deprecated internal */ checkRecord } from '../base/core/options.ts';
export { /** @deprecated internal */ isCount } from '../base/core/parsing.ts';
export { /** @deprecated internal */ isIdentity } from '../base/core/parsing.ts';
export { /** @deprecated internal */ isResourceExhausted as isShortage } from '../base/core/reason.ts';
export { /** @deprecated internal */ nextUint32 } from '../base/core/random.ts';
export { /** @deprecated internal */ streamOf } from '../base/core/random.ts';
export { /** @deprecated internal */ Interruptible } from '../base/waiting/interruptible.ts';
export { /** @deprecated internal */ checkSignal } from '../base/waiting/signals.ts';
export { /** @deprecated internal */ onAbort } from '../base/waiting/signals.ts';
export { /** @deprecated internal */ withAnySignal } from '../base/waiting/signals.ts';
export { /** @deprecated internal */ onDeadline } from '../base/waiting/timers.ts';
export { /** @deprecated internal */ checkSchema } from '../base/core/standard-schema.ts';
export { /** @deprecated internal */ describeIssues } from '../base/core/standard-schema.ts';
export { /** @deprecated internal */ checkClock } from '../base/core/system.ts';
export { /** @deprecated internal */ systemNow } from '../base/core/system.ts';
export { /** @deprecated internal */ systemRandom } from '../base/core/system.ts';
export { /** @deprecated internal */ holdProcess } from '../base/waiting/process-hold.ts';
export { /** @deprecated internal */ callListeners as tell } from '../base/core/call-listener.ts';
