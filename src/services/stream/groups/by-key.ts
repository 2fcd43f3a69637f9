import { countWhile } from '../../../base/collections/search.js';
import { isQuorateError } from '../../../base/core/errors.js';
import { pauseInBackground, WakeablePause } from '../../../base/waiting/index.js';
import { MAX_PAGE_BYTES, MAX_RECORDS, type Assignment, type StoredRecord } from '../engine.js';
import type { Verdict } from './handling.js';
import { lengthOf } from './intake.js';
import type { PartitionRun } from './partition-run.js';

const RETRIES_IN_ORDER = 3;

/**
 * How often the records that finished out of order are checkpointed, in milliseconds. A crash repeats records that
 * finished since.
 */
const CHECKPOINT_MS = 1000;

/**
 * Reading pauses when the window from the oldest unfinished record reaches either limit. This bounds how far other keys
 * can overtake a failing record.
 */
const [WINDOW_RECORDS, WINDOW_LENGTH] = [10 * MAX_RECORDS, 2 * MAX_PAGE_BYTES];

interface Open {
  readonly record: StoredRecord;
  isDone: boolean;
  attempts: number;
  /** The next record with the same key. `next` is the next record of the partition. */
  nextOfKey?: Open;
  next?: Open;
}

/**
 * Handles each record at least once, in order per key and concurrently across keys. The committed position is that of
 * the oldest unfinished record.
 */
export async function handleByKey(run: PartitionRun): Promise<void> {
  const { assignment, source } = run;
  const lanes = new Lanes(run, assignment.offset ?? (await source.first(assignment.partition, run.releasing)));
  try {
    await lanes.work();
  } catch (error) {
    if (isQuorateError(error, 'foreign-position')) await run.goBack();
    throw error;
  }
}

class Lanes {
  readonly #run: PartitionRun;
  /** The last record of each key that has unfinished records. */
  readonly #lastOfKey = new Map<string | null, Open>();
  /** The queue of records that are only waiting for a handler slot. */
  readonly #ready: Open[] = [];
  readonly #room: WakeablePause;
  readonly #window = { records: 0, length: 0 };
  /** The records that the previous owner finished out of order. Cleared once they have all been read. */
  #unread: Assignment['passed'];
  /** The window: a linked list that starts at the oldest unfinished record. */
  #oldest: Open | undefined;
  #newest: Open | undefined;
  #readUntil: number;
  #highestBegun = -1;
  /** The number of `#schedule` calls in flight. */
  #offers = 0;
  #isCheckpointDue = false;
  readonly #ended = new AbortController();

  constructor(run: PartitionRun, from: number) {
    this.#run = run;
    this.#room = new WakeablePause(run.source.log.link.clock);
    this.#unread = run.assignment.passed;
    run.passed = this.#unread;
    this.#readUntil = from;
    run.begin(from, run.handover.last);
  }

  async work(): Promise<void> {
    const run = this.#run;
    const window = this.#window;
    try {
      while (!run.releasing.aborted) {
        if (window.records >= WINDOW_RECORDS || window.length >= WINDOW_LENGTH) {
          await this.#room.wait(Infinity, run.releasing);
          continue;
        }
        const page = await run.read(this.#readUntil);
        if (this.#unread !== undefined && !(await run.has(this.#unread))) this.#unread = undefined;
        const { offset = -1, open = [] } = this.#unread ?? {};
        const unfinished = new Set(open);
        for (const record of page.records) this.#add(record, record.offset <= offset && !unfinished.has(record.offset));
        if (page.next > offset) this.#unread = undefined;
        this.#readUntil = page.next;
        this.#advance();
      }
    } finally {
      while (this.#offers > 0) await this.#room.wait(Infinity);
      this.#ended.abort();
      run.passed = this.#passed();
    }
  }

  async #checkpointSoon(): Promise<void> {
    this.#isCheckpointDue = true;
    await pauseInBackground(this.#run.source.log.link.clock, CHECKPOINT_MS, this.#ended.signal);
    this.#isCheckpointDue = false;
    if (!this.#ended.signal.aborted) this.#run.checkpoint(this.#passed());
  }

  #add(record: StoredRecord, isDone: boolean): void {
    const open: Open = { record, isDone, attempts: 0 };
    if (this.#oldest === undefined) this.#oldest = open;
    else this.#newest!.next = open;
    this.#newest = open;
    this.#window.records++;
    this.#window.length += lengthOf(record);
    if (isDone) return;
    const { key } = record;
    const before = this.#lastOfKey.get(key);
    this.#lastOfKey.set(key, open);
    if (before !== undefined) return void (before.nextOfKey = open);
    void this.#offer(open);
  }

  /**
   * Whether a failed record keeps its slot during the backoff. A projection with one slot should rebuild
   * deterministically, so no key may overtake a record's first retries. After those the record yields, since it may
   * depend on a later record.
   */
  #keepsPlace({ attempts }: Open): boolean {
    const { concurrency, mayGiveUp } = this.#run.handling.parts.rules;
    return concurrency === 1 && !mayGiveUp && attempts <= RETRIES_IN_ORDER;
  }

  /**
   * Queues a record and requests a slot. Keys take turns, except that a consumer with a single slot keeps the log
   * order.
   */
  async #offer(open: Open): Promise<void> {
    const ready = this.#ready;
    const isEarlier = (at: number): boolean => ready[at]!.record.offset < open.record.offset;
    if (this.#run.handling.parts.rules.concurrency === 1) ready.splice(countWhile(ready.length, isEarlier), 0, open);
    else ready.push(open);
    this.#offers++;
    try {
      await this.#run.handling.inPlace((leave) => this.#handle(ready.shift()!, leave));
    } catch (error) {
      this.#run.fail(error);
    }
    if (--this.#offers === 0) this.#room.wake();
  }

  /** Makes one attempt, and then finishes, retries or dead-letters the record. */
  async #handle(open: Open, leave: () => void): Promise<void> {
    const run = this.#run;
    const { record } = open;
    const crash = run.crashes.blame(record.offset);
    open.attempts = crash?.attempts ?? open.attempts + 1;
    const result =
      crash === undefined
        ? await run.watch(record, () => this.#attempt(record, open.attempts, leave))
        : run.handling.judge(run.originalOf(record), open.attempts, crash.error, true);
    if (result === false) return;
    if (result === true) return this.#finish(open);
    if (!this.#keepsPlace(open)) leave();
    if ('death' in result) return run.bury(record, result.death).then(() => this.#finish(open));
    if (result.isUncounted) open.attempts--;
    await pauseInBackground(run.source.log.link.clock, result.pauseMs, run.releasing);
    if (!run.releasing.aborted) void this.#offer(open);
  }

  #finish(open: Open): void {
    open.isDone = true;
    if (!this.#isCheckpointDue && (open !== this.#oldest || this.#run.passed !== undefined))
      void this.#checkpointSoon();
    this.#advance();
    if (open.nextOfKey === undefined) this.#lastOfKey.delete(open.record.key);
    else void this.#offer(open.nextOfKey);
  }

  /** Returns whether the record is finished, or a verdict on its failure. */
  async #attempt(record: StoredRecord, attempt: number, onStuck: () => void): Promise<boolean | Verdict> {
    const run = this.#run;
    const { assignment, handling, signal } = run;
    // A draining run still finishes records below `#highestBegun`, so that the next owner repeats nothing.
    if (signal.aborted || (run.releasing.aborted && (record.offset > this.#highestBegun || !run.closesGaps)))
      return false;
    assignment.requireValid();
    this.#highestBegun = Math.max(this.#highestBegun, record.offset);
    try {
      await run.attempt(record, { attempt }, onStuck);
    } catch (error) {
      return !run.signal.aborted && handling.judge(run.originalOf(record), attempt, error);
    }
    // A handler may return early because of its signal.
    if (!run.signal.aborted) handling.counts.handled++;
    return !run.signal.aborted;
  }

  #advance(): void {
    for (; this.#oldest?.isDone === true; this.#oldest = this.#oldest.next) {
      this.#window.records--;
      this.#window.length -= lengthOf(this.#oldest.record);
    }
    this.#run.advance(this.#oldest?.record.offset ?? this.#readUntil);
    this.#room.wake();
  }

  /**
   * Describes the records that finished out of order, including those of the previous owner. The window keeps the
   * result below 200 kB.
   */
  #passed(): Assignment['passed'] {
    const open: number[] = [];
    let last: StoredRecord | undefined;
    for (let each = this.#oldest; each !== undefined; each = each.next) {
      if (each.isDone) last = each.record;
      else open.push(each.record.offset);
    }
    const unread = this.#unread;
    if (unread !== undefined)
      return { ...unread, open: [...open, ...unread.open.filter((at) => at >= this.#readUntil)] };
    return last && { offset: last.offset, id: last.id, open: open.filter((at) => at < last.offset) };
  }
}
