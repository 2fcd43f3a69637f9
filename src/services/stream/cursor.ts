import type { Cancel } from '../../core/clock.ts';
import { isTemporary } from '../../core/error-meaning.ts';
import type { Report } from '../../core/report.ts';
import { retryTemporary, WakeablePause, holdProcessUntil, withAnySignal } from '../../core/waiting/index.ts';
import { throttleReports } from '../../engines/client/errors.ts';
import { BACK_OFF } from '../engine-client/link.ts';
import type { RecordPage } from './engine.ts';
import type { Log, OpenedStream } from './log.ts';
import type { Offsets } from './position.ts';
import { ReadAhead } from './read-ahead.ts';
import { TruncationCheck } from './truncation-check.ts';

/** A page of records and its partition. */
export interface PartitionPage extends RecordPage {
  readonly partition: number;
}

/** Delays the read of a page until there is capacity for it. */
type ReadGate = (signal: AbortSignal, read: () => Promise<RecordPage>) => Promise<RecordPage>;

/**
 * Reads pages from several partitions of a stream in turn, and tracks an offset in each. Catching up and live tailing
 * use the same reads, so no record is missed between the two.
 */
export class Cursor {
  readonly offsets: Map<number, number>;
  readonly #unfollow: Cancel;
  readonly #readAhead: ReadAhead;
  readonly #log: Log;
  readonly #opened: OpenedStream;
  readonly #report: Report;
  readonly #truncationCheck: TruncationCheck;
  readonly #wakeUp: WakeablePause;
  /**
   * The partitions that may have unread records, in read order. The value is the partition's end offset, if all
   * wake-ups reported the same offset.
   */
  readonly #pendingPartitions: Map<number, number | undefined>;

  /**
   * @param report - called with the error if an outage continues for a long time
   * @param truncationCheck - the truncation check of an earlier cursor; pass it if this cursor may continue where the
   *   earlier one stopped
   */
  constructor(
    log: Log,
    opened: OpenedStream,
    offsets: Offsets,
    report: Report,
    truncationCheck = new TruncationCheck(log.link.engine, opened.info),
  ) {
    this.#log = log;
    this.#opened = opened;
    this.#truncationCheck = truncationCheck;
    this.#report = throttleReports(log.link.clock, report);
    this.#wakeUp = new WakeablePause(log.link.clock);
    this.offsets = new Map(offsets);
    this.#pendingPartitions = new Map(Array.from(offsets.keys(), (partition) => [partition, undefined]));
    this.#readAhead = new ReadAhead(log, opened.info);
    this.#unfollow = opened.tail.follow(this);
  }

  close(): void {
    this.#unfollow();
    this.#readAhead.close();
  }

  /** Signals that a partition may have new records. `end` is the partition's end offset, if known. */
  wake(partition: number, end?: number): void {
    const differs = this.#pendingPartitions.has(partition) && this.#pendingPartitions.get(partition) !== end;
    this.#pendingPartitions.set(partition, differs ? undefined : end);
    this.#wakeUp.wake();
  }

  /**
   * Waits for the next page that advances the offset of a partition, even during an outage. Keeps the process alive.
   *
   * @throws QuorateError with code `trimmed`, `stream-deleted` or `foreign-position`; ClosedError; the abort reason of
   * the signal
   */
  next(callerSignal: AbortSignal, gate: ReadGate = (_, read) => read()): Promise<PartitionPage> {
    const { clock, closed } = this.#log.link;
    return withAnySignal([callerSignal, closed], async (signal) => {
      for (;;) {
        signal.throwIfAborted();
        const [partition] = this.#pendingPartitions.keys();
        if (partition === undefined) await holdProcessUntil(clock, this.#wakeUp.wait(Infinity, signal));
        else {
          const from = this.offsets.get(partition)!;
          const page = await this.#read(partition, from, signal, gate);
          if (page.next > from) return { ...page, partition };
        }
      }
    });
  }

  /** Reads one page, with retries. */
  async #read(partition: number, from: number, signal: AbortSignal, gate: ReadGate): Promise<RecordPage> {
    const { link } = this.#log;
    const { clock, random } = link;
    this.#pendingPartitions.delete(partition); // before the request, so that an append during it is not missed
    const attempt = (from: number): Promise<RecordPage> =>
      link.attempt(signal, (signal) => this.#readAhead.read(partition, from, signal));
    const read = (from: number): Promise<RecordPage> =>
      retryTemporary(
        { ...BACK_OFF, clock, random, signal },
        () =>
          holdProcessUntil(
            clock,
            gate(signal, () => attempt(from)),
          ),
        (error) => isTemporary(error) && (this.#report(error), true),
      );
    const page = await this.#log.evictIfDeleted(this.#opened, this.#truncationCheck.read(partition, from, read));
    this.offsets.set(partition, page.next);
    if (page.next < page.end) this.#pendingPartitions.set(partition, undefined);
    else if (this.#pendingPartitions.get(partition) === page.next) this.#pendingPartitions.delete(partition); // the wake-up was for this page
    return page;
  }
}
