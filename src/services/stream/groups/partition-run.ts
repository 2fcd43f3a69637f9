import { countWhile } from '../../../core/collections/search.ts';
import { isTemporary } from '../../../core/error-meaning.ts';
import { ClosedError, isQuorateError, TimeoutError } from '../../../core/errors.ts';
import { asInterruption, asRefusal, throwIfInterrupted } from '../../../core/interruption.ts';
import type { Report } from '../../../core/report.ts';
import { linkAbort, sleepInBackground, WakeablePause, withAnySignal } from '../../../core/waiting/index.ts';
import type { Query } from '../../../engines/sql/query.ts';
import { Cursor } from '../cursor.ts';
import type { Assignment, GroupMember, RecordPage, StoredRecord, StreamInfo } from '../engine.ts';
import type { Log, OpenedStream } from '../log.ts';
import { fingerprintOf, type Fingerprint, type TruncationCheck } from '../truncation-check.ts';
import { CrashDetector } from './crash-detector.ts';
import type { DeadLetterCause, OriginalRecord } from './dead-letters.ts';
import { FailureTracker } from './failure-tracker.ts';
import { findLetterIds } from './group.ts';
import { OffsetCommitter } from './offset-committer.ts';
import type { RecordProcessor } from './record-processor.ts';

/** The log that a consumer reads: its stream, or its dead-letter stream. */
export interface ConsumerSource {
  readonly log: Log;
  readonly opened: OpenedStream;
  /** Detects lost records. It outlives each `PartitionRun`, so that a new assignment cannot continue past a loss. */
  readonly truncationCheck: TruncationCheck;
  /** The stream that the records were appended to. */
  readonly origin: StreamInfo;
  readonly originalOf: (record: StoredRecord, partition: number) => OriginalRecord;
  /** The start offsets for `from: 'end'`. See `GroupMember`. */
  readonly starts: GroupMember['starts'];
  /** Returns the start offset for a partition that has no position. */
  readonly startOffsetOf: (partition: number, signal: AbortSignal) => Promise<number>;
  readonly skipsTrimmed: boolean;
  /** No record from this offset on is handled. */
  readonly until: number;
  /**
   * Used when only one dead letter is replayed. For every other dead letter it returns the original failure, and that
   * letter is appended to the dead-letter stream again instead of being handled.
   */
  readonly requeueCauseOf?: (letter: StoredRecord) => DeadLetterCause | undefined;
}

/** Busy partitions commit at multiples of this interval, so that a store can write their positions together. */
const COMMIT_MS = 100;

/**
 * One consumer's work on a partition, from its assignment until its release. It reads pages, and commits progress in
 * the background.
 */
export class PartitionRun {
  readonly assignment: Assignment;
  readonly source: ConsumerSource;
  readonly processor: RecordProcessor;
  readonly committer: OffsetCommitter;
  readonly crashes: CrashDetector;
  /** `undefined` in a replay of dead letters, which does not hold up the group. */
  readonly failures: FailureTracker | undefined;
  /** All records before this offset are done. `null` until the position is loaded. */
  offset: number | null = null;
  /** The records after `offset` that finished out of order. Stored with each commit. */
  finishedAhead: Assignment['passed'];
  /** The partition's end offset at the last read. */
  end = 0;
  /** When `offset` last advanced, or records arrived while the run was idle. */
  progressAt: number;
  /** The offset of the record that an earlier owner had begun to dead-letter. Only known with a database. */
  interruptedOffset: number | undefined;
  /** The ids of the dead letters that earlier owners wrote for records which they did not commit. */
  #earlierLetters: Promise<ReadonlySet<string>> | undefined;
  readonly #report: Report;
  readonly #reportEngine: Report;
  readonly #releasing = new AbortController();
  readonly #stopped = new AbortController();
  /** Aborts when handlers have only their grace period left. */
  readonly #abandoned = new AbortController();
  readonly #commitWakeUp: WakeablePause;
  /** The unfinished pages, oldest first. */
  readonly #pendingPages: (RecordPage & { readonly release: () => void })[] = [];
  /** The last finished record before the pending pages. */
  #lastRecord: Fingerprint | undefined;
  #mayStartEarlierRecords = true;
  #hasNewMetadata = false;
  #cursor: Cursor | undefined;

  constructor(
    assignment: Assignment,
    source: ConsumerSource,
    processor: RecordProcessor,
    report: Report,
    reportEngine = report,
  ) {
    const { clock, engine } = source.log.link;
    const lastBefore = engine.caps.reusesOffsets === true ? (offset: number) => this.lastBefore(offset) : undefined;
    this.assignment = assignment;
    this.source = source;
    this.processor = processor;
    this.committer = new OffsetCommitter(assignment, processor.parts.rules.table !== undefined, lastBefore);
    this.crashes = new CrashDetector(source.log.link, this.committer.metadata, () => this.#saveMetadata());
    this.#report = report;
    this.#reportEngine = reportEngine;
    this.#commitWakeUp = new WakeablePause(clock);
    this.progressAt = clock.now();
    const onChange = (): void => {
      this.#hasNewMetadata = true;
      this.#commitWakeUp.wake();
    };
    const [{ metadata }, canSkip] = [this.committer, processor.parts.rules.mayGiveUp];
    if (source.until === Infinity)
      this.failures = new FailureTracker({ clock, assignment, metadata, onChange, canSkip });
  }

  /** Aborts when no more records are to be read. */
  get releasing(): AbortSignal {
    return this.#releasing.signal;
  }

  /** Aborts when handlers must stop. */
  get signal(): AbortSignal {
    return this.#stopped.signal;
  }

  /** Whether a draining run may still start records that precede an already started record. */
  get mayStartEarlierRecords(): boolean {
    return this.#mayStartEarlierRecords;
  }

  /** Runs `work`, and commits its progress. @throws the error that ended the run, unless the assignment was revoked */
  async run(work: (run: PartitionRun) => Promise<void>): Promise<void> {
    const { assignment } = this;
    const unlink = [
      linkAbort(this.#abandoned, [assignment.signal]),
      linkAbort(this.#stopped, [this.#abandoned.signal]),
      linkAbort(this.#releasing, [assignment.releasing, this.signal]),
    ];
    const finished = new AbortController();
    void this.#limitDrain(finished.signal);
    const committing = this.#commitLoop(finished.signal).catch((error: unknown) => this.fail(error));
    try {
      await work(this);
    } catch (error) {
      if (asRefusal(error) !== asRefusal(this.releasing.reason)) throw error;
    } finally {
      this.#cursor?.close();
      this.#releasePages(Infinity);
      this.crashes.markSurvived();
      finished.abort();
      await committing;
      await this.#saveMetadata();
      for (const end of unlink) end();
    }
    if (!assignment.signal.aborted && this.signal.reason !== assignment.releasing.reason)
      throwIfInterrupted(this.signal);
  }

  /** Ends the run with an error. Handlers are aborted. */
  fail(error: unknown): void {
    this.#stopped.abort(asInterruption(error ?? new ClosedError('the partition')));
  }

  /** Starts at a stored position, which follows the record `last`. */
  begin(offset: number, last: Fingerprint | undefined): void {
    const { partition, seek } = this.assignment;
    this.#lastRecord = last;
    this.source.truncationCheck.resume(partition, offset, last, seek?.id);
    this.advance(offset);
  }

  /**
   * Checks that the record before the position is unchanged, which detects an engine that was restored from a backup.
   * Engines with `reusesOffsets` are skipped, because every read from them already makes this check.
   *
   * @throws QuorateError with code `foreign-position`
   */
  async verifyLastRecord(last: Fingerprint): Promise<void> {
    const { log, truncationCheck } = this.source;
    if (log.link.engine.caps.reusesOffsets === true) return;
    const found = await this.#recordAt(last.offset).catch((error: unknown) => {
      if (isTemporary(error)) throw error; // permanent damage to a finished record must not stop the group
    });
    if (found !== undefined) truncationCheck.requireSame(this.assignment.partition, this.offset!, last, found);
  }

  /** Returns the fingerprint of the record before `offset`, if known. It is stored with the position. */
  lastBefore(offset: number): Fingerprint | undefined {
    let last: StoredRecord | undefined;
    for (const { records, next } of this.#pendingPages) {
      last = records[countWhile(records.length, (index) => records[index]!.offset < offset) - 1] ?? last;
      if (next >= offset) break;
    }
    if (last !== undefined) return fingerprintOf(last);
    return this.#lastRecord !== undefined && this.#lastRecord.offset < offset ? this.#lastRecord : undefined;
  }

  /** Records that all records before `offset` are done. */
  advance(offset: number): void {
    this.crashes.advance(offset);
    this.failures?.advance(offset);
    if (offset === this.offset) return;
    this.offset = offset;
    this.progressAt = this.source.log.link.clock.now();
    this.#commitWakeUp.wake();
    this.#releasePages(offset);
  }

  /** Commits the records that finished out of order, even if the position has not advanced. */
  checkpoint(finishedAhead: Assignment['passed']): void {
    this.finishedAhead = finishedAhead;
    this.#commitWakeUp.wake();
  }

  /** Waits for the next page. @throws the reason of `releasing`; the engine's error */
  async read(from: number): Promise<RecordPage> {
    const { log, opened, until, skipsTrimmed } = this.source;
    const { partition } = this.assignment;
    try {
      if (from >= until) await sleepInBackground(log.link.clock, Infinity, this.releasing);
      this.releasing.throwIfAborted();
      const page = await (this.assignment.read?.(from, this.releasing) ?? this.#follow(from));
      if (this.offset === from) this.progressAt = log.link.clock.now();
      this.end = page.end;
      this.#pendingPages.push({ ...page, release: this.processor.readLimiter.hold(page.records) });
      await this.crashes.begin(page);
      if (page.next <= until) return page;
      return { records: page.records.filter(({ offset }) => offset < until), next: until, end: until };
    } catch (error) {
      if (!skipsTrimmed || !isQuorateError(error, 'trimmed')) throw error;
      this.#report(error);
      const bounds = await log.link.call(this.releasing, (signal) => log.bounds(opened.info, signal, [partition]));
      this.#cursor?.close();
      this.#cursor = undefined;
      return { records: [], next: bounds[partition]!.start, end: bounds[partition]!.end };
    }
  }

  /** After the server has lost records, rewinds the position to a record that is known to have survived, if any. */
  async rewind(): Promise<void> {
    const { log, opened, truncationCheck } = this.source;
    const [{ link }, { info }, { partition }] = [log, opened, this.assignment];
    const { start } = (await link.call(this.signal, (signal) => log.bounds(info, signal, [partition])))[partition]!;
    const intact = await truncationCheck.intactUntil(partition, start, (from) =>
      link.call(this.signal, (signal) => log.read(info, partition, from, signal)),
    );
    if (intact !== undefined && intact < this.offset!) this.advance(intact);
  }

  /** Whether the server still has a record. If not, earlier offsets may have been reused for other records. */
  async serverHas({ offset, id }: Pick<StoredRecord, 'offset' | 'id'>): Promise<boolean> {
    return (await this.#recordAt(offset))?.id === id;
  }

  async #recordAt(offset: number): Promise<StoredRecord | undefined> {
    const { log, opened } = this.source;
    try {
      const { records } = await log.link.call(this.releasing, (signal) =>
        log.read(opened.info, this.assignment.partition, offset, signal),
      );
      return records[0]?.offset === offset ? records[0] : undefined;
    } catch (error) {
      if (isQuorateError(error, 'foreign-position') || isQuorateError(error, 'trimmed')) return undefined;
      throw error;
    }
  }

  originalOf(record: StoredRecord): OriginalRecord {
    return this.source.originalOf(record, this.assignment.partition);
  }

  /**
   * Calls the handler once. A handler that ignores its signal loses its slot and its transaction once the run abandons
   * it.
   * @throws the handler's error
   */
  attempt(
    record: StoredRecord,
    context: { readonly attempt: number; readonly query?: Query },
    onStuck?: () => void,
  ): Promise<void> {
    const delivery = { ...context, signal: this.signal, token: this.assignment.token };
    const hold = { holdUntil: this.#abandoned.signal, onStuck };
    return this.processor.attempt(this.source.origin, this.originalOf(record), delivery, hold);
  }

  /** Dead-letters a record. The letter's id is deterministic, so a duplicate from another owner is dropped. */
  async deadLetter(record: StoredRecord, cause: DeadLetterCause): Promise<void> {
    const { partition, seek } = this.assignment;
    const { reusesOffsets, transactions } = this.source.log.link.engine.caps;
    // If the engine can lose a record and reuse its offset, the lost record's dead letter may survive. The id then
    // includes the record's checksum (`print`), so that the new record's letter is not dropped as a duplicate. An SQL
    // engine does not need this, since it loses the record and its dead letter together.
    const fingerprintSuffix = reusesOffsets === true && !transactions ? `:${fingerprintOf(record).print}` : '';
    const prefix = `${this.source.opened.info.id}:${partition}.`;
    const letterId = `${prefix}${record.offset}:${seek?.id ?? ''}${fingerprintSuffix}`;
    // An earlier owner may already have written this dead letter. Look for it, because the engine's deduplication
    // window may have expired, and a replay would then handle the record twice. A database knows when that can be.
    const mayExist = this.processor.parts.rules.table === undefined || record.offset === this.interruptedOffset;
    if (mayExist && (await (this.#earlierLetters ??= this.#findEarlierLetters(prefix))).has(letterId)) return;
    await this.processor.deadLetter(letterId, this.originalOf(record), cause, this.signal);
  }

  async #findEarlierLetters(prefix: string): Promise<ReadonlySet<string>> {
    const { dead, group } = this.processor.parts;
    const isAhead = (id: string): boolean => id.startsWith(prefix) && parseInt(id.slice(prefix.length)) >= this.offset!;
    try {
      return await findLetterIds(dead.log, group, isAhead, this.signal);
    } catch (error) {
      if (isQuorateError(error, 'unauthorized')) return new Set(); // a consumer may be allowed only to write letters
      this.#earlierLetters = undefined;
      throw error;
    }
  }

  /**
   * Runs an attempt. If the record is a crash suspect, isolates the attempt so that a crash can be traced to the
   * record.
   */
  watch<Result>({ offset }: StoredRecord, attempt: () => Promise<Result>): Promise<Result> {
    return this.crashes.isSuspect(offset) && !this.releasing.aborted
      ? this.crashes.watch(offset, this.releasing, attempt)
      : attempt();
  }

  async #saveMetadata(): Promise<void> {
    if (this.offset === null || this.assignment.signal.aborted) return;
    await this.committer.save(this.offset).catch((error: unknown) => this.fail(error));
  }

  #follow(from: number): Promise<RecordPage> {
    const { log, opened, truncationCheck } = this.source;
    this.#cursor ??= new Cursor(
      log,
      opened,
      new Map([[this.assignment.partition, from]]),
      this.#reportEngine,
      truncationCheck,
    );
    return this.#cursor.next(this.releasing, (signal, read) => this.processor.readLimiter.schedule(signal, read));
  }

  #releasePages(offset: number): void {
    while (this.#pendingPages.length > 0 && this.#pendingPages[0]!.next <= offset) {
      this.#lastRecord = this.lastBefore(Math.min(this.offset!, this.#pendingPages[0]!.next));
      this.#pendingPages.shift()!.release();
    }
  }

  /**
   * Enforces `drainMs` once the partition is being released. During the first half, records that precede an already
   * started record may still start. At the end, handlers that still run are aborted.
   */
  async #limitDrain(finished: AbortSignal): Promise<void> {
    const { link, group, rules } = this.processor.parts;
    await withAnySignal([this.releasing, finished], (either) => sleepInBackground(link.clock, Infinity, either));
    await sleepInBackground(link.clock, rules.drainMs / 2, finished);
    this.#mayStartEarlierRecords = false;
    await sleepInBackground(link.clock, rules.drainMs / 2, finished);
    if (finished.aborted || this.#abandoned.signal.aborted) return;
    const timeout = new TimeoutError(`the request to stop the handler of the group ${group}`, rules.drainMs);
    const { releasing } = this.assignment;
    if (releasing.aborted) this.#report(timeout);
    this.#abandoned.abort(releasing.aborted ? releasing.reason : timeout);
  }

  async #commitLoop(finished: AbortSignal): Promise<void> {
    const { assignment } = this;
    const { clock } = this.source.log.link;
    for (let committed = assignment.offset, finishedAhead; !assignment.signal.aborted;) {
      if (
        this.offset !== null &&
        (this.offset !== committed || this.finishedAhead !== finishedAhead || this.#hasNewMetadata)
      ) {
        this.#hasNewMetadata = false;
        [committed, finishedAhead] = [this.offset, this.finishedAhead];
        await this.committer.commit(committed, finishedAhead);
        await sleepInBackground(clock, COMMIT_MS - (clock.now() % COMMIT_MS), finished);
      } else if (finished.aborted) return;
      else await this.#commitWakeUp.wait(Infinity, finished);
    }
  }
}
