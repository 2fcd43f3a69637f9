/**
 * Detects records that keep failing (stuck records). One stuck record per partition is published in the commit metadata
 * (`Assignment.note`), so that any process can show it in the group's status.
 */
import type { Clock } from '../../../core/clock.ts';
import { byteLength } from '../../../core/utf8.ts';
import { sleepInBackground, withAnySignal } from '../../../core/waiting/index.ts';
import { storableReason } from '../../../engines/sql/table.ts';
import { withoutLastFrame } from '../../engine-client/stack.ts';
import type { Assignment, GroupRequest, StoredGroup, StoredRecord } from '../engine.ts';
import { deadLetterCauseOf, type DeadLetterCause } from './dead-letters.ts';
import type { StuckRecord } from './group.ts';
import type { CommitMetadata } from './offset-committer.ts';
import type { FailureVerdict } from './record-processor.ts';

/** A record is stuck once it has failed this often, over at least this many milliseconds. */
const [STUCK_ATTEMPTS, STUCK_MS] = [3, 30_000];
/** The minimum interval between updates of the same stuck record, in milliseconds. */
const UPDATE_MS = 10_000;
/** The maximum size of a stuck record's description in the commit metadata, in bytes. */
const MAX_BYTES = 1000;

interface FailureTrackerDeps {
  readonly clock: Clock;
  readonly assignment: Assignment;
  readonly metadata: CommitMetadata;
  /** Schedules a commit of the metadata. */
  readonly onChange: () => void;
  readonly canSkip: boolean;
}

/** A failing record with the stack of its last error. */
type FailingRecord = StuckRecord & Pick<DeadLetterCause, 'stack'>;

/** Tracks the failing records of one partition, and applies an operator's request to skip or retry one. */
export class FailureTracker {
  readonly #deps: FailureTrackerDeps;
  /** The unfinished records that have failed, by offset. */
  readonly #failingRecords = new Map<number, FailingRecord>();
  /**
   * The offsets of the stuck records. Each controller aborts when an operator asks to skip that record. Only the first
   * entry is published.
   */
  readonly #stuckOffsets = new Map<number, AbortController>();
  /** Each controller ends the current backoff of a stuck record. */
  readonly #backoffs = new Map<number, AbortController>();
  /** The record that an operator has retried. Its next failure is published at once. */
  #retriedOffset: number | undefined;
  #publishedAt = -Infinity;

  constructor(parts: FailureTrackerDeps) {
    const { metadata, assignment } = parts;
    this.#deps = parts;
    if (metadata.stuck === undefined) return;
    const { record, stack, seek } = metadata.stuck;
    this.#failingRecords.set(record.offset, { ...record, stack });
    this.#stuckOffsets.set(record.offset, new AbortController());
    // A seek since the previous owner's commit makes its stuck record obsolete.
    if (seek !== assignment.seek?.id) this.finish(record.offset);
  }

  /**
   * Counts a failed attempt that will be retried.
   *
   * @param crashes - how many consumers the record has crashed, if that is the failure
   */
  add({ offset, id, key }: StoredRecord, error: unknown, verdict: FailureVerdict, crashes?: number): void {
    if ('deadLetterCause' in verdict || verdict.isUncounted) return;
    const { clock, assignment, canSkip } = this.#deps;
    const { attempts = 0, since = Math.floor(clock.wall()) } = this.#failingRecords.get(offset) ?? {};
    const cause = deadLetterCauseOf(crashes ?? attempts + 1, error);
    this.#failingRecords.set(offset, { partition: assignment.partition, offset, id, key, since, canSkip, ...cause });
    const isStuck = crashes !== undefined || (cause.attempts >= STUCK_ATTEMPTS && clock.wall() - since >= STUCK_MS);
    if (isStuck && !this.#stuckOffsets.has(offset)) this.#stuckOffsets.set(offset, new AbortController());
    if (offset === this.#retriedOffset) [this.#retriedOffset, this.#publishedAt] = [undefined, -Infinity];
    this.#publish();
  }

  /** The first of the unfinished records that have failed. */
  get first(): StuckRecord | undefined {
    return this.#failingRecords.values().next().value;
  }

  /** Forgets a record that was handled or dead-lettered. */
  finish(offset: number): void {
    if (this.#failingRecords.delete(offset) && this.#stuckOffsets.delete(offset)) this.#publish();
  }

  /** Forgets the records before `position`. Stops at the first later record, so that the cost is constant. */
  advance(position: number): void {
    if (this.#failingRecords.size === 0) return;
    for (const records of [this.#stuckOffsets, this.#failingRecords])
      for (const offset of records.keys()) {
        if (offset >= position) break;
        this.finish(offset);
      }
  }

  /**
   * Applies an operator's requests for this partition. A skip request must also match the time of the record's first
   * failure (`since`), so that an old request does not skip the record again after a seek.
   */
  accept(requests: readonly GroupRequest[]): void {
    const { assignment, canSkip } = this.#deps;
    for (const request of requests) {
      if (request.type !== 'skip' || request.partition !== assignment.partition) continue;
      if (request.retryAtAttempts !== undefined) this.#retry(request.offset, request.retryAtAttempts);
      else if (canSkip && this.#failingRecords.get(request.offset)?.since === request.since)
        this.#stuckOffsets.get(request.offset)?.abort();
    }
  }

  /** Ends a record's backoff. A repeated request does nothing once a later attempt has been published. */
  #retry(offset: number, attempts: number): void {
    const published = this.#deps.metadata.stuck?.record;
    if (published?.offset !== offset || published.attempts !== attempts) return;
    this.#retriedOffset = offset;
    this.#backoffs.get(offset)?.abort();
  }

  /** Returns the cause for the dead letter, if an operator has asked to skip this record. */
  skipCauseOf(offset: number): DeadLetterCause | undefined {
    if (this.#stuckOffsets.get(offset)?.signal.aborted !== true) return undefined;
    const { attempts, error, stack } = this.#failingRecords.get(offset)!;
    return { attempts, error, stack };
  }

  /**
   * Waits `ms` before the next attempt of a stuck record. An operator's request ends the wait early. Returns
   * `undefined` if the record is not stuck.
   */
  backOff(offset: number, ms: number, releasing: AbortSignal): Promise<unknown> | undefined {
    const skipped = this.#stuckOffsets.get(offset)?.signal;
    if (skipped === undefined) return undefined;
    const retried = new AbortController();
    this.#backoffs.set(offset, retried);
    const sleep = (signal: AbortSignal): Promise<unknown> => sleepInBackground(this.#deps.clock, ms, signal);
    return withAnySignal([releasing, skipped, retried.signal], sleep).finally(() => this.#backoffs.delete(offset));
  }

  #publish(): void {
    const { clock, assignment, metadata, onChange } = this.#deps;
    const [offset] = this.#stuckOffsets.keys();
    const record = offset === undefined ? undefined : this.#failingRecords.get(offset);
    const isUpdateDue = record !== undefined && clock.now() - this.#publishedAt >= UPDATE_MS;
    if (offset === metadata.stuck?.record.offset && !isUpdateDue) return;
    metadata.stuck = record && { ...fitIntoNote(record), seek: assignment.seek?.id };
    this.#publishedAt = clock.now();
    onChange();
  }
}

/** Engines store the note inside JSON, so it is escaped twice. */
function fits(value: object): boolean {
  return byteLength(JSON.stringify(JSON.stringify(value))) <= MAX_BYTES;
}

/** Gives the stack the space that the record leaves. */
function fitIntoNote({ stack, ...full }: FailingRecord): { record: StuckRecord; stack: string | undefined } {
  const record = truncateToFit(full);
  while (stack !== undefined && !fits({ ...record, stack })) stack = withoutLastFrame(stack);
  return { record, stack };
}

/** Shortens the longest strings until the record fits. */
function truncateToFit(record: StuckRecord): StuckRecord {
  for (let length = MAX_BYTES; ; length = Math.floor(length * 0.9)) {
    const truncate = (text: string): string =>
      text.length > length ? `${storableReason(text.slice(0, length))}…` : text;
    const short = {
      ...record,
      id: truncate(record.id),
      key: record.key && truncate(record.key),
      error: truncate(record.error),
    };
    if (fits(short)) return short;
  }
}

/** Reads the stuck records from the last commits of a group. */
export function stuckRecordsOf({ partitions, notes = [] }: Pick<StoredGroup, 'partitions' | 'notes'>): StuckRecord[] {
  return notes.flatMap((note, partition) => {
    const { stuck, at, seek } = JSON.parse(note ?? '{}') as CommitMetadata;
    if (stuck === undefined) return [];
    // Stored format: a consumer of 0.4.0 that stored positions in a database (`at` is set) copied `stuck`
    // unchanged into its commits. So ignore the field if the group has since moved past the record, or a seek has
    // happened.
    const isStale = stuck.record.offset < partitions[partition]!.offset! || (at !== undefined && seek !== stuck.seek);
    return isStale ? [] : [stuck.record];
  });
}

/** Reads the stack of a stuck record's error from the last commits of its group. */
export function stackOfStuck({ notes = [] }: Pick<StoredGroup, 'notes'>, record: StuckRecord): string | undefined {
  const { stuck } = JSON.parse(notes[record.partition] ?? '{}') as CommitMetadata;
  return stuck?.record.offset === record.offset ? stuck.stack : undefined;
}
