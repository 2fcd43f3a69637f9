/**
 * The interfaces that a storage backend implements for streams: `StreamEngine` for partitioned records, and
 * `GroupEngine` for consumer groups.
 */
import type { Cancel } from '../../core/clock.ts';
import type { QuorateError } from '../../core/errors.ts';
import { byteLength } from '../../core/utf8.ts';
import type { DriverQuery } from '../../engines/sql/query.ts';
import type { CallOptions } from '../../host/requests/call-options.ts';
import type { GroupRequest } from './group-request.ts';

export type { GroupRequest };

/** The settings of a stream that never change after it is created. */
export interface StreamLayout {
  /** The number of partitions, from 1 to 256. */
  readonly partitions: number;
  /** The name of the hash function that maps keys to partitions. */
  readonly hash: string;
  /**
   * Whether the records of each key are counted from 1, and can be read and erased by key. Such a stream is never
   * trimmed.
   */
  readonly versioned: boolean;
}

/** How much a stream keeps; `null` for no limit. An engine may keep more for a while, and never keeps less. */
export interface StreamRetention {
  /**
   * The size limit, measured by `recordBytes`. Each partition has an equal share. Beyond it, a versioned stream refuses
   * appends, and other streams drop their oldest records.
   */
  readonly maxBytes: number | null;
  readonly maxAgeMs: number | null;
}

/** A stream as an engine stores it. */
export interface StreamInfo extends StreamLayout, StreamRetention {
  /** The stream's name: up to 128 letters, digits and `_.-`, or 249 with `maxNameLength`. Names are case-sensitive. */
  readonly name: string;
  /** Distinguishes this stream from an earlier one with the same name: up to 64 letters, digits and `_-`. */
  readonly id: string;
  /**
   * The offset ranges that were skipped by restores, in order. These offsets are not counted in the lag or in the
   * number of records.
   */
  readonly gaps?: readonly { readonly partition: number; readonly from: number; readonly to: number }[];
  /** Set if the server may have more than `partitions`, which this handle does not use. @internal */
  readonly ignoresOtherPartitions?: true;
}

/**
 * The settings with which a stream is opened. An omitted retention limit keeps its stored value, or is `null` (no
 * limit) for a new stream.
 */
export interface StreamDefinition extends Omit<StreamInfo, keyof StreamRetention | 'gaps'>, Partial<StreamRetention> {}

/** A record to append. Its strings are well-formed and contain no NUL. */
export interface NewRecord {
  /** The record's id, up to 255 bytes. */
  readonly id: string;
  /** The record's key, up to 255 bytes; never `null` in a versioned stream. */
  readonly key: string | null;
  /**
   * The record's data, as a JSON string. With the capability `bytes` it is any string but the empty one: `null` stands
   * for no value, `base64:...` for those bytes, and any other string for its UTF-8.
   */
  readonly data: string;
  /** The record's headers. Names have up to 64 letters, digits and `_.-`. Values may be empty, or have line breaks. */
  readonly headers: Readonly<Record<string, string>>;
}

/** A record as an engine stores it. */
export interface StoredRecord extends NewRecord {
  /** The record's position in its partition: a safe integer that grows, perhaps with gaps. */
  readonly offset: number;
  /** When the record was appended, in milliseconds since the Unix epoch. */
  readonly time: number;
  /** The record's number among the records of its key; `null` unless the stream is versioned. */
  readonly version: number | null;
}

/** Records that one caller appends to one partition. */
export interface Append {
  readonly partition: number;
  readonly records: readonly NewRecord[];
  /**
   * The version that the key must have: 0 for a new key, `null` for any version. If a version is given, all records
   * have the same key, and are written atomically.
   */
  readonly expected: number | null;
  /**
   * Whether later appends may overtake this append while its key is locked or its partition is slow, as for an
   * aggregate's command.
   */
  readonly mayBePassed?: boolean | undefined;
}

/** The result of an {@link Append}. */
export type Appended =
  | {
      /** How many records were new. */
      readonly added: number;
      /** An offset after all appended records, at most the `end` of the partition. `null` only with `query`. */
      readonly next: number | null;
      /** The version of its last record, even if it was a duplicate; `null` unless the stream is versioned. */
      readonly version: number | null;
    }
  /** None of the records were written. The error is one of `versionConflict`, `keyErased` and `streamFull`, or says why the server does not accept one of the records. */
  | {
      readonly refused: QuorateError;
      /**
       * Only for an append that `mayBePassed` and waits for an open transaction. `refused` has the code `conflict`
       * then. The function resolves when no transaction holds its key and ids, and delays no other append. It rejects
       * when the signal aborts or the engine fails.
       */
      readonly untilFree?: (signal: AbortSignal) => Promise<void>;
    };

/** The range of offsets in a partition. */
export interface Bounds {
  /** The offset at which the partition starts; records below it were trimmed. In a new partition it is 0 or more. */
  readonly start: number;
  /**
   * The offset at which the partition ends. All stored records are below it, and the next appended record gets this
   * offset or a higher one. A reader that begins at `start` reaches this offset.
   */
  readonly end: number;
}

/** One page of the records of a partition. */
export interface RecordPage {
  readonly records: readonly StoredRecord[];
  /** The offset to read from next. Greater than `from`, unless there is nothing to read. */
  readonly next: number;
  /** The end offset of the partition, as in {@link Bounds}. */
  readonly end: number;
}

/** The guarantees and features of an engine. */
export interface StreamCapabilities {
  /** Whether `watch` reports appends by other processes. Otherwise readers poll. */
  readonly wakes: boolean;
  /** Whether streams can be versioned. */
  readonly versions: boolean;
  /** Whether `open`, `append` and `readKey` accept the option `query`, to run in the user's transaction. */
  readonly transactions: boolean;
  /**
   * Whether the engine drops a record whose id the partition received within the last two minutes. Otherwise a repeated
   * append may store the record twice.
   */
  readonly deduplicates: boolean;
  /**
   * Whether the engine creates, trims and deletes streams, and sets their retention. Otherwise use the server's own
   * tools for that.
   */
  readonly administers: boolean;
  /**
   * Whether a failover can lose records and give their offsets to new records. If so, readers read their last record
   * again to detect the loss.
   */
  readonly reusesOffsets?: boolean;
  /** Whether the engine fetches ahead by itself. Otherwise a reader that is behind asks for several pages at once. */
  readonly fetchesAhead?: boolean;
  /** Whether each offset of a stream that is not versioned gets a record. If so, readers report a gap as a loss. */
  readonly fillsOffsets?: boolean;
  /**
   * Whether `data` comes back unchanged even if it is not JSON, as `format: 'bytes'` requires. @defaultValue `false`
   */
  readonly bytes?: boolean;
}

/** Options of engine calls that may be a part of the user's transaction. */
export interface InTransaction extends CallOptions {
  /** The `query` function of the user's transaction. With it, the call needs no other connection. */
  readonly query?: DriverQuery | undefined;
}

/**
 * The storage backend for streams. Batching, following, retries, dead letters and aggregates are implemented above it.
 * Test an implementation with `streamEngineCases` from `quorate/testing`.
 *
 * - Each call is durable, may be repeated after an error, and sees all that was acknowledged before. Temporary errors
 *   have the code `unavailable` or `timeout`.
 * - A call with a stream whose `id` the engine does not have throws `streamDeleted`. The retention limits in the
 *   `stream` argument may be out of date.
 * - Times are whole milliseconds since the Unix epoch, by the engine's clock.
 * - A record has up to 528 KiB by `recordBytes`. An `Append` has 1 to 1,000 records and up to 768 KiB. One call of
 *   `append` has up to 1,000 records and 4 MiB. A read returns up to 1,000 records, and stops after the record that
 *   brings the total above 1 MiB.
 */
export interface StreamEngine {
  /** The engine's name, such as `postgres`. */
  readonly name: string;
  readonly caps: StreamCapabilities;
  readonly groups: GroupEngine;
  /** The length of the longest stream name that users may give, up to 249. @defaultValue 64 */
  readonly maxNameLength?: number;
  /**
   * Returns the partition of a key. Implement it if the engine has its own hash function.
   *
   * @param headers - the record's headers, if the call is for an append
   * @defaultValue none: the `murmur3` hash of the key decides
   */
  partitionOf?(key: string, partitions: number, headers?: NewRecord['headers']): number;
  /**
   * Returns how many offsets count as one record when the lag and the number of records are computed. Implement it if
   * the engine leaves wide gaps between offsets.
   *
   * @defaultValue 1
   */
  strideOf?(stream: StreamInfo): number;
  /**
   * Opens the stream with this name, creating it from the definition if it is missing. Then sets the limits that the
   * definition gives, except `maxAgeMs` of a versioned stream. The caller checks that the stored layout matches the
   * definition.
   *
   * @throws QuorateError with code `stream-full` if a new stream would exceed the engine's limit on streams, which is
   * 1,000 or more
   */
  open(definition: StreamDefinition, options?: InTransaction): Promise<StreamInfo>;
  /** Lists the streams, sorted by name. It may stop after 1,000. */
  list(options?: CallOptions): Promise<readonly StreamInfo[]>;
  /**
   * Returns the stream with this name, or `undefined` if there is none. Creates nothing.
   *
   * @defaultValue none: `list` is used instead, and reading a missing stream creates it
   */
  find?(name: string, options?: CallOptions): Promise<StreamInfo | undefined>;
  /**
   * Performs the appends in order, and returns the result of each. After an error, any of them may have been applied.
   * But a record is never stored without the earlier records of this call that have its key and partition.
   *
   * A record is dropped as a duplicate if the partition remembers its id, even from the same call. An append that
   * contains only duplicates succeeds, regardless of `expected`.
   */
  append(stream: StreamInfo, appends: readonly Append[], options?: InTransaction): Promise<readonly Appended[]>;
  /**
   * Whether each partition should get its own call of `append`, because partitions fail separately and the engine merges
   * concurrent calls into requests.
   *
   * @internal
   */
  separatesPartitions?(): boolean;
  /**
   * Reads records from an offset on, without waiting for new records. A later read never shows a record below `next`
   * that this read left out.
   *
   * @param from - the offset to start at. If it is above the partition's `end`, the page is empty and its `next` equals
   * `from`
   * @throws the error that `trimmed` creates, if `from` is below the partition's `start`
   */
  read(stream: StreamInfo, partition: number, from: number, options?: CallOptions): Promise<RecordPage>;
  /**
   * Returns the offsets and the size of each partition. `bytes` is about the sum of `recordBytes`; `null` if the engine
   * does not know the size.
   */
  bounds(stream: StreamInfo, options?: CallOptions): Promise<readonly (Bounds & { readonly bytes: number | null })[]>;
  /**
   * Returns the offsets of one partition. Implement it if `bounds` is costly, or fails while another is unavailable.
   *
   * @defaultValue none: `bounds` is used
   */
  boundsOf?(stream: StreamInfo, partition: number, options?: CallOptions): Promise<Bounds>;
  /**
   * Returns an offset between `start` and `end`. A read from that offset begins with the first record that was appended
   * at or after `time`.
   */
  offsetAt(stream: StreamInfo, partition: number, time: number, options?: CallOptions): Promise<number>;
  /**
   * Returns the time of the newest record that was trimmed from a partition, or `null` if the engine does not know it.
   *
   * @defaultValue none: a read from any time before the oldest record of a trimmed partition is reported
   */
  trimmedTime?(stream: StreamInfo, partition: number, options?: CallOptions): Promise<number | null>;
  /**
   * Returns for how long the engine currently remembers records whose ids the user gave, in milliseconds.
   *
   * @defaultValue two minutes with the capability `deduplicates`, otherwise 0
   */
  deduplicationWindowMs?(stream: StreamInfo, options?: CallOptions): Promise<number>;
  /**
   * Reads the records of a key in a versioned stream after a version, and the key's current version. The cost must not
   * depend on the records of other keys. With `query`, the result includes the records that this transaction has
   * appended, and a record that has no offset yet has -1.
   *
   * @throws the error that `keyErased` creates, if the key was erased
   */
  readKey(
    stream: StreamInfo,
    keyRef: { readonly partition: number; readonly key: string; readonly afterVersion: number },
    options?: InTransaction,
  ): Promise<{ readonly records: readonly StoredRecord[]; readonly version: number }>;
  /**
   * Removes the records of a key from a versioned stream and from its storage, and refuses the key from now on. Offsets
   * stay as they are.
   */
  erase(stream: StreamInfo, partition: number, key: string, options?: CallOptions): Promise<void>;
  /**
   * Removes the records below the offset `before`: raises the partition's `start` to `before`, but not above `end`. Not
   * for a versioned stream.
   */
  trim(stream: StreamInfo, partition: number, before: number, options?: CallOptions): Promise<void>;
  /**
   * Removes some records that are beyond the retention limits, unless the server does that itself. Returns whether more
   * such records are left.
   */
  sweep(stream: StreamInfo, options?: CallOptions): Promise<boolean>;
  /** Deletes a stream with its records. A stream that is already gone is not an error. */
  delete(stream: StreamInfo, options?: CallOptions): Promise<void>;
  /**
   * Calls `wake` after an append. The argument is the partition, or `null` if any partition may have new records. Also
   * calls `wake` whenever the engine may have missed an append, such as when watching starts.
   */
  watch(stream: StreamInfo, wake: (partition: number | null) => void): Cancel;
  /** Closes the resources that the engine opened. Later calls reject with code `closed`. Closing twice is harmless. */
  close(): Promise<void>;
}

/** A partition that one member of a group works on. */
export interface Assignment {
  readonly partition: number;
  /** A fencing token, higher than that of every earlier owner of the partition. */
  readonly token: bigint;
  /** The offset at which the group continues; `null` if it has no position yet. */
  readonly offset: number | null;
  /**
   * Whether the last committed offset is only a copy of a position in the consumer's own database; `false` before the
   * first commit.
   */
  readonly isCopy: boolean;
  /**
   * The progress made out of order beyond the committed offset, as given to the last `commit`. It identifies a later
   * record that was already handled. All records before that one were handled too, except those whose offsets are in
   * `open`. If an engine does not store this field, the records after the committed offset are handled again.
   */
  readonly passed?: { readonly offset: number; readonly id: string; readonly open: readonly number[] } | undefined;
  /**
   * Opaque commit metadata for the next owner, up to 2,000 characters: the `note` argument of the last commit, even
   * after a seek. If an engine does not store it, consumers cannot count crashes, and a consumer whose database was
   * restored receives the records that a seek had skipped.
   */
  readonly note?: string | undefined;
  /** The last seek of this partition, for consumers that keep positions elsewhere. `offset` already reflects it. */
  readonly seek: { readonly id: string; readonly offset: number } | null;
  /**
   * A signal that aborts when the member must finish its work on the partition: the partition moves to another member,
   * the group was paused, or `seek` was called.
   */
  readonly releasing: AbortSignal;
  /** A signal that aborts when another member may already own the partition. `releasing` aborts first. */
  readonly signal: AbortSignal;
  /**
   * Checks, by the clock, that this member still owns the partition.
   *
   * @throws the abort reason of `signal` if the member no longer owns the partition
   */
  requireValid(): void;
  /**
   * Stores the offset at which the group continues. Waits through an outage. Make one call at a time.
   *
   * @param isCopy - `true` if this offset is only a copy of the position in the handler's database; `false` by default
   * @throws QuorateError with code `not-held` if a newer owner has taken the partition; the abort reason of `signal`
   */
  commit(offset: number, isCopy?: boolean, passed?: Assignment['passed'], note?: string): Promise<void>;
  /**
   * Reads as the engine's `read` does, but waits for a page whose `next` is above `from`.
   *
   * @defaultValue none: the engine's `read` and `watch` are used
   */
  read?(from: number, signal: AbortSignal): Promise<RecordPage>;
}

/** A process in a group. */
export interface GroupMember {
  readonly id: string;
  /** How long partitions stay with this member after it died, in milliseconds. */
  readonly ttlMs: number;
  /** How long to wait for `run` to end before its partition moves to another member, in milliseconds. */
  readonly drainMs: number;
  /**
   * The end offset of each partition when this member joins; set only if the consumer has `from: 'end'`. If possible,
   * an engine stores the `starts` of the group's first member, and uses them for partitions without a committed offset.
   */
  readonly starts?: ReadonlyMap<number, number> | undefined;
  /** Called with errors of background work. */
  readonly report: (error: unknown) => void;
  /**
   * Works on a partition until `releasing` aborts. If the function ends while the member still has the partition, it is
   * called again. If the function threw, the error is reported and the next call follows a backoff.
   */
  readonly run: (assignment: Assignment) => Promise<void>;
  /** Called with the requests that were sent to the group. @defaultValue none: requests are ignored */
  readonly onRequests?: (requests: readonly GroupRequest[]) => void;
}

/** A group as an engine stores it. */
export interface StoredGroup {
  readonly isPaused: boolean;
  /** The ids of the group's members. */
  readonly members: readonly string[];
  /** The group's offset and owner for each partition, indexed by partition number. */
  readonly partitions: readonly { readonly offset: number | null; readonly owner: string | null }[];
  /**
   * The `isCopy` argument of each partition's last commit; `undefined` where the offset is not from a commit.
   *
   * @defaultValue none: waits trust the offsets, and `from` applies to each partition without an offset
   */
  readonly copies?: readonly (boolean | undefined)[];
  /**
   * The `note` argument of each partition's last commit. It may be omitted after a seek.
   *
   * @defaultValue none: a group's status shows no stuck records
   */
  readonly notes?: readonly (string | undefined)[];
}

/**
 * The backend for consumer groups: assigns partitions to members, and stores their offsets. `storeGroups` builds one on
 * any `CoordinationStore`.
 */
export interface GroupEngine {
  /**
   * Joins the group. The member gets a share of the partitions until you call `close` on the returned object. Resolves
   * without waiting for partitions.
   */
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
  /**
   * Returns a group's members and offsets. A group that was never used has neither. If `only` lists partitions, the
   * engine may leave out the offsets of the others.
   */
  get(
    stream: StreamInfo,
    group: string,
    options?: CallOptions & { readonly only?: readonly number[] },
  ): Promise<StoredGroup>;
  /** Pauses or resumes a group. Members of a paused group work on no partitions. */
  setPaused(stream: StreamInfo, group: string, isPaused: boolean, options?: CallOptions): Promise<void>;
  /**
   * Sets the offsets of some partitions. Commits of earlier assignments do not undo the seek. If the call is retried,
   * `options.id` stays the same.
   */
  seek(
    stream: StreamInfo,
    group: string,
    offsets: ReadonlyMap<number, number>,
    options?: CallOptions & { readonly id?: string },
  ): Promise<void>;
  /**
   * Delivers a request to `onRequests` of the group's members, and if possible to members that join later.
   *
   * @defaultValue none: the commands `skip`, `retry` and `replay-dead` are refused
   */
  request?(stream: StreamInfo, group: string, request: GroupRequest, options?: CallOptions): Promise<void>;
  /** Removes a group. @throws the error that `groupInUse` creates, if the group has members */
  remove(stream: StreamInfo, group: string, options?: CallOptions): Promise<void>;
}

/** The maximum number of streams in an engine. */
export const MAX_STREAMS = 1000;
export const MAX_NAME_LENGTH = 249;
export const MAX_PARTITIONS = 256;
export const MAX_RECORDS = 1000;
export const MAX_APPEND_BYTES = 768 * 1024;
export const MAX_CALL_BYTES = 4 * 1024 ** 2;
export const MAX_PAGE_BYTES = 1024 ** 2;
/** The minimum time for which a deduplicating engine remembers an id, in milliseconds. */
export const DEDUPE_WINDOW_MS = 120_000;

/**
 * Returns the size of a record in bytes, as size limits count it: the bytes of its strings, plus a small overhead.
 *
 * @group Inner
 */
export function recordBytes({ id, key, data, headers }: NewRecord): number {
  let bytes = 32 + byteLength(id) + byteLength(key ?? '') + byteLength(data);
  for (const name in headers) bytes += 8 + name.length + byteLength(headers[name]!);
  return bytes;
}
