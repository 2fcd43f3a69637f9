/**
 * What all primitives share: the Machine, Clock, Transport and Journal interfaces, errors, node ids, seeded random
 * numbers and the system clock.
 *
 * @module core
 */
export { parseAddress, type HostPort } from '../base/core/address.ts';
export { BaseMachine } from '../base/core/base-machine.ts';
export { allocateBytes, copyBytes } from '../base/core/bytes.ts';
export type { Cancel, Clock } from '../base/core/clock.ts';
export type { Codec } from '../base/core/codec.ts';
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
