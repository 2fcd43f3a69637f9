/// <reference lib="esnext.disposable" preserve="true" />
/**
 * What every primitive shares: the machine and its effects, the Clock, Transport and Journal interfaces, errors, node
 * ids, seeded randomness, and the clock of the platform.
 *
 * @module core
 */
export { formatAddress, parseAddress } from './address.js';
export type { HostPort } from './address.js';
export { BaseMachine } from './base-machine.js';
export { allocateBytes, checkBytes, compactBytes, copyBytes, isBytes, joinBytes } from './bytes.js';
export type { Cancel, Clock } from './clock.js';
export type { Codec } from './codec.js';
export { MAX_COUNT_BYTES, readCount, writeCount } from './counts.js';
export type { Cursor } from './counts.js';
export { crc32, crc32Word } from './crc32.js';
export { DURATIONS_MS } from './durations.js';
export {
  ClosedError,
  describeValue,
  InvalidOptionError,
  isQuorateError,
  MalformedError,
  OverloadedError,
  QuorateError,
  TimeoutError,
} from './errors.js';
export type { Outcome, QuorateErrorOptions } from './errors.js';
export { FEATURES } from './features.js';
export { EventQueue } from './event-queue.js';
export type {
  CheckpointOptions,
  CheckpointPiece,
  Journal,
  JournalRecord,
  ReadOptions,
  ReplayItem,
  ReplayOptions,
} from './journal.js';
export { doubling, Histogram } from './histogram.js';
export type { HistogramStatus } from './histogram.js';
export { isPlain } from './is-plain.js';
export { checkKey, wellFormed } from './key.js';
export type { Key } from './key.js';
export { LinkedMap } from './linked-map.js';
export { inMicrotask } from './microtask.js';
export { NumberMap } from './number-map.js';
export { toLog } from './log.js';
export type { Log, Logger, LogLevel } from './log.js';
export { reporter, warn } from './report.js';
export type { LogOptions, Report, ReportOptions } from './report.js';
export { loadOptional } from './optional-package.js';
export { Gathered, piecesOf, readBody } from './body.js';
export { httpStatusOf, isFinal, isTemporary, meaningOf, wasNotSent } from './error-meaning.js';
export type { ErrorCode, ErrorKind, ErrorMeaning } from './error-table.js';
export { addEffect, NOTHING } from './machine.js';
export type { Decision, Effects, Input, Machine, Outgoing } from './machine.js';
export { checkNodeId, isNodeId, MAX_NODE_ID_LENGTH } from './node-id.js';
export type { NodeId } from './node-id.js';
export { checkOptionKeys, checkOptionNames, pickOptions } from './options.js';
export type { OptionNames } from './options.js';
export { checkBoolean, checkFunction, checkList, checkNumber, checkOptions, checkRecord } from './options.js';
export type { NumberRange } from './options.js';
export { isCount, isIdentity } from './parsing.js';
export { causesOf, isShortage, reasonOf } from './reason.js';
export { nextRandom, nextUint32, seededRandom, seedRandom, streamOf } from './random.js';
export type { RandomState } from './random.js';
export { Interruptible } from '../waiting/interruptible.js';
export { checkSignal, onAbort, withAnySignal } from '../waiting/signals.js';
export { onDeadline } from '../waiting/timers.js';
export { pauseInBackground as pause } from '../waiting/pause.js';
export { isSealed, SEALED } from './sealed.js';
export { checkSchema, describeIssues } from './standard-schema.js';
export type { SchemaInput, SchemaIssue, SchemaOutput, SchemaResult, StandardSchema } from './standard-schema.js';
export { checkClock, systemClock, systemNow, systemRandom, systemSeed } from './system.js';
export { holdProcess } from '../waiting/process-hold.js';
export { tell } from './tell.js';
export { readText } from './text.js';
export { trySend } from './transport.js';
export type {
  Channel,
  ChannelListener,
  ChannelOptions,
  ChannelSupport,
  DropReason,
  PeerProblem,
  PeerProblemReason,
  PeerStatus,
  Transport,
  TransportStatus,
} from './transport.js';
