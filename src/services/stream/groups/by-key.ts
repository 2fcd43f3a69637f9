/**
 * At-least-once consumption of one partition. Records with the same key run in order, and different keys run
 * concurrently, within a sliding window that starts at the oldest unfinished record.
 */
import { countWhile } from '../../../core/collections/search.ts';
import { isQuorateError } from '../../../core/errors.ts';
import { sleepInBackground, WakeablePause } from '../../../core/waiting/index.ts';
import { MAX_PAGE_BYTES, MAX_RECORDS, type Assignment, type StoredRecord } from '../engine.ts';
import type { PartitionRun } from './partition-run.ts';
import { lengthOf } from './read-limiter.ts';
import type { FailureVerdict } from './record-processor.ts';

/**
 * In a projection with `concurrency: 1`, how many times a failed record is retried before records of other keys may
 * overtake it. See `#keepsSlot`.
 */
const RETRIES_IN_ORDER = 3;

/**
 * How often the records that finished out of order are checkpointed, in milliseconds. A crash repeats records that
 * finished since.
 */
const CHECKPOINT_MS = 1000;

/**
 * Reading pauses when the window reaches either limit: the number of records, or their total string length. This bounds
 * how far other keys can overtake a failing record.
 */
const [WINDOW_RECORDS, WINDOW_LENGTH] = [10 * MAX_RECORDS, 2 * MAX_PAGE_BYTES];

interface WindowEntry {
  readonly record: StoredRecord;
  isDone: boolean;
  attempts: number;
  /** The next record with the same key. `next` is the next record of the partition. */
  nextOfKey?: WindowEntry;
  next?: WindowEntry;
}

/**
 * Consumes a partition for as long as this consumer owns it (a `PartitionRun`). The committed position is that of the
 * oldest unfinished record. Later records that have finished are committed as `passed`: the highest finished offset,
 * and the offsets below it that are still `open`.
 */
export async function handleByKey(run: PartitionRun): Promise<void> {
  const { assignment, source } = run;
  const scheduler = new KeyScheduler(
    run,
    assignment.offset ?? (await source.startOffsetOf(assignment.partition, run.releasing)),
  );
  try {
    await scheduler.work();
  } catch (error) {
    if (isQuorateError(error, 'foreign-position')) await run.rewind();
    throw error;
  }
}

class KeyScheduler {
  readonly #run: PartitionRun;
  /** The last record of each key that has unfinished records. */
  readonly #lastEntryByKey = new Map<string | null, WindowEntry>();
  /** The queue of records that are only waiting for a handler slot. */
  readonly #ready: WindowEntry[] = [];
  readonly #progress: WakeablePause;
  readonly #window = { records: 0, length: 0 };
  /** The records that the previous owner finished out of order. Cleared once they have all been read. */
  #inheritedProgress: Assignment['passed'];
  /** The window: a linked list that starts at the oldest unfinished record. */
  #oldestUnfinished: WindowEntry | undefined;
  #newest: WindowEntry | undefined;
  #readUntil: number;
  #highestStartedOffset = -1;
  /** The number of `#schedule` calls in flight. */
  #scheduledCount = 0;
  #isCheckpointDue = false;
  readonly #ended = new AbortController();

  constructor(run: PartitionRun, from: number) {
    this.#run = run;
    this.#progress = new WakeablePause(run.source.log.link.clock);
    this.#inheritedProgress = run.assignment.passed;
    run.finishedAhead = this.#inheritedProgress;
    this.#readUntil = from;
    run.begin(from, run.committer.last);
  }

  async work(): Promise<void> {
    const run = this.#run;
    const window = this.#window;
    try {
      while (!run.releasing.aborted) {
        if (window.records >= WINDOW_RECORDS || window.length >= WINDOW_LENGTH) {
          await this.#progress.wait(Infinity, run.releasing);
          continue;
        }
        const page = await run.read(this.#readUntil);
        if (this.#inheritedProgress !== undefined && !(await run.serverHas(this.#inheritedProgress)))
          this.#inheritedProgress = undefined;
        const { offset = -1, open = [] } = this.#inheritedProgress ?? {};
        const unfinished = new Set(open);
        for (const record of page.records) this.#add(record, record.offset <= offset && !unfinished.has(record.offset));
        if (page.next > offset) this.#inheritedProgress = undefined;
        this.#readUntil = page.next;
        this.#advance();
      }
    } finally {
      while (this.#scheduledCount > 0) await this.#progress.wait(Infinity);
      this.#ended.abort();
      run.finishedAhead = this.#finishedAhead();
    }
  }

  async #checkpointSoon(): Promise<void> {
    this.#isCheckpointDue = true;
    await sleepInBackground(this.#run.source.log.link.clock, CHECKPOINT_MS, this.#ended.signal);
    this.#isCheckpointDue = false;
    if (!this.#ended.signal.aborted) this.#run.checkpoint(this.#finishedAhead());
  }

  #add(record: StoredRecord, isDone: boolean): void {
    const entry: WindowEntry = { record, isDone, attempts: 0 };
    if (this.#oldestUnfinished === undefined) this.#oldestUnfinished = entry;
    else this.#newest!.next = entry;
    this.#newest = entry;
    this.#window.records++;
    this.#window.length += lengthOf(record);
    if (isDone) return;
    const { key } = record;
    const previousOfKey = this.#lastEntryByKey.get(key);
    this.#lastEntryByKey.set(key, entry);
    if (previousOfKey !== undefined) return void (previousOfKey.nextOfKey = entry);
    void this.#schedule(entry);
  }

  /**
   * Whether a failed record keeps its handler slot during the backoff, which blocks all other records. A projection
   * (`mayGiveUp` is false) with one slot should rebuild deterministically, so it keeps the slot for the first retries.
   * After those it releases the slot, since the failed record may depend on a later record.
   */
  #keepsSlot({ attempts }: WindowEntry): boolean {
    const { concurrency, mayGiveUp } = this.#run.processor.parts.rules;
    return concurrency === 1 && !mayGiveUp && attempts <= RETRIES_IN_ORDER;
  }

  /**
   * Queues a record and requests a slot. Keys take turns, except that a consumer with a single slot keeps the log
   * order.
   */
  async #schedule(entry: WindowEntry): Promise<void> {
    const ready = this.#ready;
    const isEarlier = (index: number): boolean => ready[index]!.record.offset < entry.record.offset;
    if (this.#run.processor.parts.rules.concurrency === 1) ready.splice(countWhile(ready.length, isEarlier), 0, entry);
    else ready.push(entry);
    this.#scheduledCount++;
    try {
      await this.#run.processor.withSlot((releaseSlot) => this.#handle(ready.shift()!, releaseSlot));
    } catch (error) {
      this.#run.fail(error);
    }
    if (--this.#scheduledCount === 0) this.#progress.wake();
  }

  /** Makes one attempt, and then finishes, retries or dead-letters the record. */
  async #handle(entry: WindowEntry, releaseSlot: () => void): Promise<void> {
    const run = this.#run;
    const { record } = entry;
    const cause = run.failures?.skipCauseOf(record.offset) ?? run.source.requeueCauseOf?.(record);
    if (cause !== undefined) return run.deadLetter(record, cause).then(() => this.#finish(entry));
    const crash = run.crashes.takeCrashFailure(record.offset);
    entry.attempts = crash?.attempts ?? entry.attempts + 1;
    const isCrash = crash !== undefined;
    const result = isCrash
      ? run.processor.handleFailure(run.originalOf(record), entry.attempts, crash.error, isCrash)
      : await run.watch(record, () => this.#attempt(record, entry.attempts, releaseSlot));
    if (result === 'stopped') return;
    if (result === 'handled') return this.#finish(entry);
    if (isCrash) run.failures?.add(record, crash.error, result, crash.attempts);
    if (!this.#keepsSlot(entry)) releaseSlot();
    if ('deadLetterCause' in result)
      return run.deadLetter(record, result.deadLetterCause).then(() => this.#finish(entry));
    if (result.isUncounted) entry.attempts--;
    await (run.failures?.backOff(record.offset, result.backoffMs, run.releasing) ??
      sleepInBackground(run.source.log.link.clock, result.backoffMs, run.releasing));
    if (!run.releasing.aborted) void this.#schedule(entry);
  }

  #finish(entry: WindowEntry): void {
    entry.isDone = true;
    this.#run.failures?.finish(entry.record.offset);
    if (!this.#isCheckpointDue && (entry !== this.#oldestUnfinished || this.#run.finishedAhead !== undefined))
      void this.#checkpointSoon();
    this.#advance();
    if (entry.nextOfKey === undefined) this.#lastEntryByKey.delete(entry.record.key);
    else void this.#schedule(entry.nextOfKey);
  }

  /** Calls the handler once. Returns `handled`, `stopped` if the run is ending, or a verdict if the handler failed. */
  async #attempt(
    record: StoredRecord,
    attempt: number,
    onStuck: () => void,
  ): Promise<'handled' | 'stopped' | FailureVerdict> {
    const run = this.#run;
    const { assignment, processor, signal } = run;
    // While the partition is being handed over, start no record beyond the highest one already started. Earlier records
    // still run at first, so that the committed offset covers all finished work and the next owner
    // repeats nothing.
    if (
      signal.aborted ||
      (run.releasing.aborted && (record.offset > this.#highestStartedOffset || !run.mayStartEarlierRecords))
    )
      return 'stopped';
    assignment.requireValid();
    this.#highestStartedOffset = Math.max(this.#highestStartedOffset, record.offset);
    try {
      await run.attempt(record, { attempt }, onStuck);
    } catch (error) {
      if (run.signal.aborted) return 'stopped';
      const verdict = processor.handleFailure(run.originalOf(record), attempt, error);
      run.failures?.add(record, error, verdict);
      return verdict;
    }
    // An aborted handler may have returned without finishing its work, so its record does not count as handled.
    if (run.signal.aborted) return 'stopped';
    processor.counts.handled++;
    return 'handled';
  }

  #advance(): void {
    for (; this.#oldestUnfinished?.isDone === true; this.#oldestUnfinished = this.#oldestUnfinished.next) {
      this.#window.records--;
      this.#window.length -= lengthOf(this.#oldestUnfinished.record);
    }
    this.#run.advance(this.#oldestUnfinished?.record.offset ?? this.#readUntil);
    this.#progress.wake();
  }

  /**
   * Describes the records that finished out of order, including those of the previous owner. The window keeps the
   * result below 200 kB.
   */
  #finishedAhead(): Assignment['passed'] {
    const open: number[] = [];
    let last: StoredRecord | undefined;
    for (let entry = this.#oldestUnfinished; entry !== undefined; entry = entry.next) {
      if (entry.isDone) last = entry.record;
      else open.push(entry.record.offset);
    }
    const inherited = this.#inheritedProgress;
    if (inherited !== undefined)
      return { ...inherited, open: [...open, ...inherited.open.filter((at) => at >= this.#readUntil)] };
    return last && { offset: last.offset, id: last.id, open: open.filter((at) => at < last.offset) };
  }
}
