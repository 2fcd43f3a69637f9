/**
 * What all primitives share: the Machine, Clock, Transport and Journal interfaces, errors, node ids, seeded random
 * numbers and the system clock.
 *
 * @module core
 */
export { parseAddress, type HostPort } from '../core/address.ts';
export { BaseMachine } from '../core/base-machine.ts';
export { allocateBytes, copyBytes } from '../core/bytes.ts';
export type { Cancel, Clock } from '../core/clock.ts';
export type { Codec } from '../core/codec.ts';
export {
  ClosedError,
  InvalidOptionError,
  isQuorateError,
  MalformedError,
  OverloadedError,
  QuorateError,
  TimeoutError,
} from '../core/errors.ts';
export type { Outcome, QuorateErrorOptions } from '../core/errors.ts';
export type {
  CheckpointOptions,
  CheckpointPiece,
  Journal,
  JournalRecord,
  ReadOptions,
  ReplayItem,
  ReplayOptions,
} from '../core/journal.ts';
export { doubling, Histogram, type HistogramStatus } from '../core/histogram.ts';
export type { Key } from '../core/key.ts';
export type { Log, Logger, LogLevel } from '../core/log.ts';
export type { LogOptions, ReportOptions } from '../core/report.ts';
export { httpStatusOf, isFinal, isTemporary, meaningOf, wasNotSent } from '../core/error-meaning.ts';
export type { ErrorCode, ErrorKind, ErrorMeaning } from '../core/error-table.ts';
export { NOTHING, type Decision, type Effects, type Input, type Machine, type Outgoing } from '../core/machine.ts';
export { checkNodeId, isNodeId, MAX_NODE_ID_LENGTH, type NodeId } from '../core/node-id.ts';
export { reasonOf } from '../core/reason.ts';
export { nextRandom, seededRandom, seedRandom, type RandomState } from '../core/random.ts';
export { drained } from '../core/waiting/drained.ts';
export { sleepInBackground as pause } from '../core/waiting/sleep.ts';
export type { SchemaInput, SchemaIssue, SchemaOutput, SchemaResult, StandardSchema } from '../core/standard-schema.ts';
export { systemClock, systemSeed } from '../core/system.ts';
export { readText } from '../core/text.ts';
export { trySend } from '../core/transport.ts';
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
} from '../core/transport.ts';
export type { FixedMembers } from '../core/members.ts';
export type { EndpointSource, Members, MemberSource, SourceOptions } from '../host/members/member-source.ts';
