/**
 * What all primitives share: the Machine, Clock, Transport and Journal interfaces, errors, node ids, seeded random
 * numbers and the system clock.
 *
 * @module core
 */
export { formatAddress, parseAddress, type HostPort } from '../base/core/address.js';
export { BaseMachine } from '../base/core/base-machine.js';
export { allocateBytes, copyBytes } from '../base/core/bytes.js';
export type { Cancel, Clock } from '../base/core/clock.js';
export type { Codec } from '../base/core/codec.js';
export type { Cursor } from '../base/core/counts.js';
export {
  ClosedError,
  InvalidOptionError,
  isQuorateError,
  MalformedError,
  OverloadedError,
  QuorateError,
  TimeoutError,
} from '../base/core/errors.js';
export type { Outcome, QuorateErrorOptions } from '../base/core/errors.js';
export type {
  CheckpointOptions,
  CheckpointPiece,
  Journal,
  JournalRecord,
  ReadOptions,
  ReplayItem,
  ReplayOptions,
} from '../base/core/journal.js';
export { doubling, Histogram, type HistogramStatus } from '../base/core/histogram.js';
export type { Key } from '../base/core/key.js';
export type { Log, Logger, LogLevel } from '../base/core/log.js';
export type { LogOptions, ReportOptions } from '../base/core/report.js';
export { httpStatusOf, isFinal, isTemporary, meaningOf, wasNotSent } from '../base/core/error-meaning.js';
export type { ErrorCode, ErrorKind, ErrorMeaning } from '../base/core/error-table.js';
export { NOTHING, type Decision, type Effects, type Input, type Machine, type Outgoing } from '../base/core/machine.js';
export { checkNodeId, isNodeId, MAX_NODE_ID_LENGTH, type NodeId } from '../base/core/node-id.js';
export { checkOptionNames, type OptionNames, type NumberRange } from '../base/core/options.js';
export { reasonOf } from '../base/core/reason.js';
export { nextRandom, seededRandom, seedRandom, type RandomState } from '../base/core/random.js';
export { drained } from '../base/waiting/drained.js';
export { sleepInBackground as pause } from '../base/waiting/sleep.js';
export { isSealed, SEALED } from '../base/core/sealed.js';
export type {
  SchemaInput,
  SchemaIssue,
  SchemaOutput,
  SchemaResult,
  StandardSchema,
} from '../base/core/standard-schema.js';
export { systemClock, systemSeed } from '../base/core/system.js';
export { readText } from '../base/core/text.js';
export { trySend } from '../base/core/transport.js';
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
} from '../base/core/transport.js';
export type { FixedMembers } from '../base/core/members.js';
export type { EndpointSource, Members, MemberSource, SourceOptions } from '../traffic/members/member-source.js';

// Internal helpers that a release exported. They stay, for the programs that use them.
export { /** @deprecated internal */ checkBytes } from '../base/core/bytes.js';
export { /** @deprecated internal */ compactBytes } from '../base/core/bytes.js';
export { /** @deprecated internal */ isBytes } from '../base/core/bytes.js';
export { /** @deprecated internal */ joinBytes } from '../base/core/bytes.js';
export { /** @deprecated internal */ MAX_COUNT_BYTES } from '../base/core/counts.js';
export { /** @deprecated internal */ readCount } from '../base/core/counts.js';
export { /** @deprecated internal */ writeCount } from '../base/core/counts.js';
export { /** @deprecated internal */ crc32 } from '../base/core/crc32.js';
export { /** @deprecated internal */ crc32Word } from '../base/core/crc32.js';
export { /** @deprecated internal */ DURATIONS_MS } from '../base/core/durations.js';
export { /** @deprecated internal */ describeValue } from '../base/core/errors.js';
export { /** @deprecated internal */ FEATURES } from '../base/core/features.js';
export { /** @deprecated internal */ EventQueue } from '../base/collections/event-queue.js';
export { /** @deprecated internal */ isPlain } from '../base/core/is-plain.js';
export { /** @deprecated internal */ checkKey } from '../base/core/key.js';
export { /** @deprecated internal */ wellFormed } from '../base/core/key.js';
export { /** @deprecated internal */ LinkedMap } from '../base/collections/linked-map.js';
export { /** @deprecated internal */ inMicrotask } from '../base/core/microtask.js';
export { /** @deprecated internal */ NumberMap } from '../base/collections/number-map.js';
export { /** @deprecated internal */ addEffect } from '../base/core/machine.js';
export { /** @deprecated internal */ checkBoolean } from '../base/core/options.js';
export { /** @deprecated internal */ checkFunction } from '../base/core/options.js';
export { /** @deprecated internal */ checkList } from '../base/core/options.js';
export { /** @deprecated internal */ checkNumber } from '../base/core/options.js';
export { /** @deprecated internal */ checkOptions } from '../base/core/options.js';
export { /** @deprecated internal */ checkRecord } from '../base/core/options.js';
export { /** @deprecated internal */ isCount } from '../base/core/parsing.js';
export { /** @deprecated internal */ isIdentity } from '../base/core/parsing.js';
export { /** @deprecated internal */ isResourceExhausted as isShortage } from '../base/core/reason.js';
export { /** @deprecated internal */ nextUint32 } from '../base/core/random.js';
export { /** @deprecated internal */ streamOf } from '../base/core/random.js';
export { /** @deprecated internal */ Interruptible } from '../base/waiting/interruptible.js';
export { /** @deprecated internal */ checkSignal } from '../base/waiting/signals.js';
export { /** @deprecated internal */ onAbort } from '../base/waiting/signals.js';
export { /** @deprecated internal */ withAnySignal } from '../base/waiting/signals.js';
export { /** @deprecated internal */ onDeadline } from '../base/waiting/timers.js';
export { /** @deprecated internal */ checkSchema } from '../base/core/standard-schema.js';
export { /** @deprecated internal */ describeIssues } from '../base/core/standard-schema.js';
export { /** @deprecated internal */ checkClock } from '../base/core/system.js';
export { /** @deprecated internal */ systemNow } from '../base/core/system.js';
export { /** @deprecated internal */ systemRandom } from '../base/core/system.js';
export { /** @deprecated internal */ holdProcess } from '../base/waiting/process-hold.js';
export { /** @deprecated internal */ callListeners as tell } from '../base/core/call-listener.js';
