import type { Cancel } from '../../base/core/clock.js';
import { QuorateError } from '../../base/core/errors.js';
import type { CallOptions } from '../../io/requests/call-options.js';
import type { DriverQuery } from '../../io/sql/query.js';
import { byteLength } from '../link/texts.js';

/** What is fixed when a stream is created. */
export interface StreamLayout {
  /** From 1 to 256. */
  readonly partitions: number;
  /** Names the function from keys to partitions. */
  readonly hash: string;
  /** Whether the records of each key are counted from 1, and can be read and erased by key. Such a stream is never trimmed. */
  readonly versioned: boolean;
}

/** How much a stream keeps; `null` for no limit. An engine may keep more for a while, and never keeps less. */
export interface StreamRetention {
  /** In `recordBytes`. Each partition has an equal share. A versioned stream refuses appends beyond it, and others drop their oldest records. */
  readonly maxBytes: number | null;
  readonly maxAgeMs: number | null;
}

/** A stream as an engine has it. */
export interface StreamInfo extends StreamLayout, StreamRetention {
  /** Up to 128 letters, digits and `_.-`. Upper and lower case differ. */
  readonly name: string;
  /** Tells it from an earlier stream with its name: up to 64 letters, digits and `_-`. */
  readonly id: string;
  /** The offsets that restores have left out, in their order. No count includes them. */
  readonly gaps?: readonly { readonly partition: number; readonly from: number; readonly to: number }[];
}

/** A stream to open. Limits that are left out stay as they are, or are `null` for a new stream. */
export interface StreamDefinition extends Omit<StreamInfo, keyof StreamRetention | 'gaps'>, Partial<StreamRetention> {}

/** A record to append. Texts are well-formed and without NUL. */
export interface NewRecord {
  /** Up to 255 bytes. */
  readonly id: string;
  /** Up to 255 bytes; never `null` in a versioned stream. */
  readonly key: string | null;
  /** JSON. */
  readonly data: string;
  /** Names have up to 64 letters, digits and `_.-`. Values may be empty, or have line breaks. */
  readonly headers: Readonly<Record<string, string>>;
}

/** A record as an engine has it. */
export interface StoredRecord extends NewRecord {
  /** Its place in its partition: a safe integer that grows, perhaps with gaps. */
  readonly offset: number;
  /** When it was appended. */
  readonly time: number;
  /** Its number among the records of its key; `null` unless the stream is versioned. */
  readonly version: number | null;
}

/** Records for one partition, of one caller. */
export interface Append {
  readonly partition: number;
  readonly records: readonly NewRecord[];
  /** The version that the key must have, 0 for a new key; `null` for any. With a version all records have one key, and all are written or none. */
  readonly expected: number | null;
}

/** What came of an {@link Append}. */
export type Appended =
  | {
      /** How many records were new. */
      readonly added: number;
      /** An offset above each of its records, at most the `end` of the partition. `null` only with `query`. */
      readonly next: number | null;
      /** The version of its last record, also if that was there before; `null` unless the stream is versioned. */
      readonly version: number | null;
    }
  /** Nothing of it was written. The error is one of `versionConflict`, `keyErased` and `streamFull`. */
  | { readonly refused: QuorateError };

/** Which offsets a partition has. */
export interface Bounds {
  /** Records below it were trimmed. At first 0 or more. */
  readonly start: number;
  /** Above all records, and at most the offset of the next one. Reading from `start` reaches it. */
  readonly end: number;
}

/** A part of a partition. */
export interface RecordPage {
  readonly records: readonly StoredRecord[];
  /** Where to go on. Above `from`, unless there is nothing to read. */
  readonly next: number;
  /** As in {@link Bounds}. */
  readonly end: number;
}

/** What an engine promises, and what it cannot. */
export interface StreamCapabilities {
  /** Whether `watch` tells of appends by other processes. Otherwise readers poll. */
  readonly wakes: boolean;
  /** Whether streams can be versioned. */
  readonly versions: boolean;
  /** Whether `open`, `append` and `readKey` take `query`. */
  readonly transactions: boolean;
  /** Whether a record is dropped if its partition got its id within the last two minutes. Otherwise a repeated append may double it. */
  readonly deduplicates: boolean;
  /** Whether it creates, trims and deletes streams, and sets their retention. Otherwise the tools of the server do. */
  readonly administers: boolean;
  /** Whether a failover can lose records and give their offsets to others. Readers then read their last record again, to notice it. */
  readonly reusesOffsets?: boolean;
}

/** Options of engine calls that may be a part of the user's transaction. */
export interface InTransaction extends CallOptions {
  /** The user's transaction. The call needs no other connection then. */
  readonly query?: DriverQuery | undefined;
}

/**
 * Where streams are kept. Batching, following, retries, dead letters and aggregates are written once, above it. `streamEngineCases` of
 * `quorate/testing` checks an implementation.
 *
 * - Each call is durable, may be repeated after an error, and sees all that was acknowledged before. Errors that may pass have the code
 *   `unavailable` or `timeout`.
 * - A call with a stream whose `id` the engine does not have throws `streamDeleted`. The retention in its argument may be out of date.
 * - Times are whole milliseconds since the Unix epoch, by the clock of the engine.
 * - A record has up to 528 KiB by `recordBytes`. An `Append` has 1 to 1,000 records and up to 768 KiB, a call up to 1,000 records and
 *   4 MiB. An answer has up to 1,000 records, and ends with the one that passes 1 MiB.
 */
export interface StreamEngine {
  /** Such as `postgres`. */
  readonly name: string;
  readonly caps: StreamCapabilities;
  readonly groups: GroupEngine;
  /** The partition of a key, for an engine with a hash of its own. @defaultValue by the hash `murmur3` */
  partitionOf?(key: string, partitions: number): number;
  /** How many offsets count as one in the lag and the size of a stream, for an engine that leaves wide gaps. @defaultValue 1 */
  strideOf?(stream: StreamInfo): number;
  /**
   * The stream with this name, which is created as defined unless it is there. Then its limits are set to those that the definition has,
   * except for `maxAgeMs` of a versioned stream. The caller compares the layouts.
   *
   * @throws QuorateError with code `stream-full` beyond 1,000 streams, or a higher limit of the engine
   */
  open(definition: StreamDefinition, options?: InTransaction): Promise<StreamInfo>;
  /** The first 1,000 streams by name. */
  list(options?: CallOptions): Promise<readonly StreamInfo[]>;
  /**
   * Does the appends in order, and says what came of each. After an error any of them may have happened, but no record without the
   * earlier ones of its key and partition in this call.
   *
   * A record whose id the partition knows is dropped, also within one call. An append of only such records succeeds whatever `expected` is.
   */
  append(stream: StreamInfo, appends: readonly Append[], options?: InTransaction): Promise<readonly Appended[]>;
  /**
   * Records from an offset on, without waiting for any. A later read never shows a record below `next` that this one left out.
   *
   * @param from - above `end`, the page is empty and `next` is `from`
   * @throws `trimmed` if `from` is below `start`
   */
  read(stream: StreamInfo, partition: number, from: number, options?: CallOptions): Promise<RecordPage>;
  /** By partition. `bytes` is about the sum of `recordBytes`; `null` if the engine does not know it. */
  bounds(stream: StreamInfo, options?: CallOptions): Promise<readonly (Bounds & { readonly bytes: number | null })[]>;
  /** An offset from `start` to `end`, from which the first record is the first one of this time or later. */
  offsetAt(stream: StreamInfo, partition: number, time: number, options?: CallOptions): Promise<number>;
  /**
   * The records of a key in a versioned stream after a version, and the version that the key has. The cost must not grow with other keys.
   * With `query` it also has what that transaction has appended, and offsets mean nothing.
   *
   * @throws `keyErased`
   */
  readKey(
    stream: StreamInfo,
    place: { readonly partition: number; readonly key: string; readonly afterVersion: number },
    options?: InTransaction,
  ): Promise<{ readonly records: readonly StoredRecord[]; readonly version: number }>;
  /** Removes the records of a key from a versioned stream and from its storage, and refuses the key from now on. Offsets stay as they are. */
  erase(stream: StreamInfo, partition: number, key: string, options?: CallOptions): Promise<void>;
  /** Raises `start` of a partition that is not versioned to `before`, or to `end` if that is lower. */
  trim(stream: StreamInfo, partition: number, before: number, options?: CallOptions): Promise<void>;
  /** Removes some records that are beyond the limits, unless the server does that itself. Says whether more are left. */
  sweep(stream: StreamInfo, options?: CallOptions): Promise<boolean>;
  /** Deletes a stream with its records. One that is gone already is no error. */
  delete(stream: StreamInfo, options?: CallOptions): Promise<void>;
  /** Calls `wake` after an append: with its partition, or with `null` for any. Also whenever it may have missed one, as when it begins. */
  watch(stream: StreamInfo, wake: (partition: number | null) => void): Cancel;
  /** Closes what it opened. Later calls reject with code `closed`. Twice is harmless. */
  close(): Promise<void>;
}

/** A partition that one member of a group works on. */
export interface Assignment {
  readonly partition: number;
  /** Higher than that of each earlier owner. */
  readonly token: bigint;
  /** Where the group goes on; `null` if it has no position yet. */
  readonly offset: number | null;
  /** As it was given with the last commit; `false` before the first. */
  readonly isCopy: boolean;
  /** As it was given with `offset`: a later record that is finished, as are all before it but the `open` ones. If an engine drops it, they are repeated. */
  readonly passed?: { readonly offset: number; readonly id: string; readonly open: readonly number[] } | undefined;
  /** The last seek of this partition, for those who keep positions elsewhere. `offset` has it already. */
  readonly seek: { readonly id: string; readonly offset: number } | null;
  /** Aborts when work must wind down: the partition moves, or the group was paused or told to seek. */
  readonly releasing: AbortSignal;
  /** Aborts, after `releasing`, when another member may have the partition. */
  readonly signal: AbortSignal;
  /** Looks at the clock. @throws the reason of `signal` */
  requireValid(): void;
  /**
   * Stores where the group goes on. Waits through an outage. One call at a time.
   *
   * @param isCopy - whether the true position is in the handler's database; by default it is not
   * @throws QuorateError with code `not-held` once a later owner has begun; the reason of `signal`
   */
  commit(offset: number, isCopy?: boolean, passed?: Assignment['passed']): Promise<void>;
  /** As `read` of the engine, but it waits for a page whose `next` is above `from`. @defaultValue `read` and `watch` of the engine */
  read?(from: number, signal: AbortSignal): Promise<RecordPage>;
}

/** A process in a group. */
export interface GroupMember {
  readonly id: string;
  /** How long its partitions stay with it after it died. */
  readonly ttlMs: number;
  /** How long a partition that moves waits for `run`. */
  readonly drainMs: number;
  /** With `from: 'end'`, the ends when it joins. An engine that can keeps those of the first member, for partitions without a position. */
  readonly starts?: ReadonlyMap<number, number> | undefined;
  /** Gets failures in the background. */
  readonly report: (error: unknown) => void;
  /** Works until `releasing` aborts. If it ends while the member has the partition, it is called again: after a report and a pause if it threw. */
  readonly run: (assignment: Assignment) => Promise<void>;
}

/** A group as an engine has it. */
export interface StoredGroup {
  readonly isPaused: boolean;
  /** The ids of its members. */
  readonly members: readonly string[];
  /** By partition. */
  readonly partitions: readonly { readonly offset: number | null; readonly owner: string | null }[];
}

/** Who works on which partition, and how far they are. `storeGroups` makes one of any `CoordinationStore`. */
export interface GroupEngine {
  /** Takes a share of the partitions until the result is closed. Resolves before it has any. */
  join(
    stream: StreamInfo,
    group: string,
    member: GroupMember,
    options?: CallOptions,
  ): Promise<{
    /** Leaves the group, and waits for `run`. */
    close(): Promise<void>;
  }>;
  /** The names of the first 1,000 groups of a stream, sorted. */
  list(stream: StreamInfo, options?: CallOptions): Promise<readonly string[]>;
  /** A group that was never used has no members and no offsets. */
  get(stream: StreamInfo, group: string, options?: CallOptions): Promise<StoredGroup>;
  /** Whether members leave their partitions alone. */
  setPaused(stream: StreamInfo, group: string, isPaused: boolean, options?: CallOptions): Promise<void>;
  /** Sets the offsets of some partitions. Commits of assignments from before do not undo it. A repeat has the same `id`. */
  seek(
    stream: StreamInfo,
    group: string,
    offsets: ReadonlyMap<number, number>,
    options?: CallOptions & { readonly id?: string },
  ): Promise<void>;
  /** Forgets a group. @throws `groupInUse` */
  remove(stream: StreamInfo, group: string, options?: CallOptions): Promise<void>;
}

/** The limits of {@link StreamEngine}. */
export const MAX_STREAMS = 1000;
export const MAX_PARTITIONS = 256;
export const MAX_RECORDS = 1000;
export const MAX_APPEND_BYTES = 768 * 1024;
export const MAX_CALL_BYTES = 4 * 1024 ** 2;
export const MAX_PAGE_BYTES = 1024 ** 2;
/** For how long an engine that deduplicates knows an id at least, in milliseconds. */
export const KNOWN_MS = 120_000;

/** What a record counts for in limits: its texts, and a little for the engine. */
export function recordBytes({ id, key, data, headers }: NewRecord): number {
  let bytes = 32 + byteLength(id) + byteLength(key ?? '') + byteLength(data);
  for (const name in headers) bytes += 8 + name.length + byteLength(headers[name]!);
  return bytes;
}

/** About how many records lie between two offsets. */
export function countBetween(
  engine: StreamEngine,
  stream: StreamInfo,
  partition: number,
  from: number,
  end: number,
): number {
  let offsets = Math.max(0, end - from);
  for (const gap of stream.gaps ?? [])
    if (gap.partition === partition) offsets -= Math.max(0, Math.min(end, gap.to) - Math.max(from, gap.from));
  return Math.ceil(offsets / (engine.strideOf?.(stream) ?? 1));
}

/** What engines throw for a stream that they do not have under its id. */
export function streamDeleted({ name }: StreamInfo): QuorateError {
  const message = `the stream ${name} was deleted, or its server lost it; the next call creates a new one`;
  return new QuorateError('stream-deleted', message);
}

/** What engines throw for a read below `start`. */
export function trimmed({ name }: StreamInfo, partition: number, from: number, start: number): QuorateError {
  const what = `partition ${partition} of the stream ${name} begins at offset ${start}`;
  const remedy = "go on from 'start', and raise maxBytes or maxAgeMs";
  return new QuorateError('trimmed', `${what}, so the records from ${from} were removed unread; ${remedy}`);
}

/** What engines refuse an append with whose key has another version. */
export function versionConflict({ name }: StreamInfo, key: string, expected: number, version: number): QuorateError {
  const what = `the key ${JSON.stringify(key)} of the stream ${name} has version ${version}`;
  return new QuorateError('conflict', `${what}, and ${expected} was expected; read it again before you append`);
}

/** What engines refuse a key with that was erased. */
export function keyErased({ name }: StreamInfo, key: string): QuorateError {
  return new QuorateError('erased', `the key ${JSON.stringify(key)} of the stream ${name} was erased; use another key`);
}

/** What engines refuse with at a limit. @param limit - with the remedy */
export function streamFull({ name }: { readonly name: string }, limit: string): QuorateError {
  return new QuorateError('stream-full', `there is no room for the stream ${name}: ${limit}`);
}

/** What engines throw for the removal of a group that has members. */
export function groupInUse({ name }: StreamInfo, group: string): QuorateError {
  return new QuorateError('conflict', `the group ${group} of the stream ${name} has consumers; close them first`);
}
