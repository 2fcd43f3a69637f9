import type { Cancel } from '../../base/core/clock.js';
import { isTemporary } from '../../base/core/error-meaning.js';
import type { Report } from '../../base/core/report.js';
import { retryTemporary, WakeablePause, whileHeld, withAnySignal } from '../../base/waiting/index.js';
import { whenLasting } from '../../io/client/errors.js';
import { BACK_OFF } from '../engine-client/link.js';
import type { RecordPage } from './engine.js';
import type { Log, Opened } from './log.js';
import type { Offsets } from './position.js';
import { ReadAhead } from './read-ahead.js';
import { Trail } from './trail.js';

/** A page of records and its partition. */
export interface PartitionPage extends RecordPage {
  readonly partition: number;
}

/** Delays the read of a page until there is capacity for it. */
type InTurn = (signal: AbortSignal, read: () => Promise<RecordPage>) => Promise<RecordPage>;

/**
 * Reads several partitions in turn. Catching up and following use the same reads, so no record is missed between the
 * two.
 */
export class Cursor {
  readonly offsets: Map<number, number>;
  readonly #unfollow: Cancel;
  readonly #ahead: ReadAhead;
  readonly #log: Log;
  readonly #opened: Opened;
  readonly #report: Report;
  readonly #trail: Trail;
  readonly #pause: WakeablePause;
  /**
   * The partitions that may have unread records, in read order. The value is the partition's end offset, if all
   * wake-ups reported the same offset.
   */
  readonly #due: Map<number, number | undefined>;

  /**
   * @param report - called with the error if an outage continues for a long time
   * @param trail - the truncation check of an earlier cursor; pass it if this cursor may continue where the earlier one
   *   stopped
   */
  constructor(
    log: Log,
    opened: Opened,
    offsets: Offsets,
    report: Report,
    trail = new Trail(log.link.engine, opened.info),
  ) {
    this.#log = log;
    this.#opened = opened;
    this.#trail = trail;
    this.#report = whenLasting(log.link.clock, report);
    this.#pause = new WakeablePause(log.link.clock);
    this.offsets = new Map(offsets);
    this.#due = new Map(Array.from(offsets.keys(), (partition) => [partition, undefined]));
    this.#ahead = new ReadAhead(log, opened.info);
    this.#unfollow = opened.tail.follow(this);
  }

  close(): void {
    this.#unfollow();
    this.#ahead.close();
  }

  wake(partition: number, end?: number): void {
    const differs = this.#due.has(partition) && this.#due.get(partition) !== end;
    this.#due.set(partition, differs ? undefined : end);
    this.#pause.wake();
  }

  /**
   * Waits for the next page that advances the offset of a partition, even during an outage. Keeps the process alive.
   *
   * @throws QuorateError with code `trimmed`, `stream-deleted` or `foreign-position`; ClosedError; the abort reason of
   * the signal
   */
  next(given: AbortSignal, inTurn: InTurn = (_, read) => read()): Promise<PartitionPage> {
    const { clock, closed } = this.#log.link;
    return withAnySignal([given, closed], async (signal) => {
      for (;;) {
        signal.throwIfAborted();
        const [partition] = this.#due.keys();
        if (partition === undefined) await whileHeld(clock, this.#pause.wait(Infinity, signal));
        else {
          const from = this.offsets.get(partition)!;
          const page = await this.#read(partition, from, signal, inTurn);
          if (page.next > from) return { ...page, partition };
        }
      }
    });
  }

  async #read(partition: number, from: number, signal: AbortSignal, inTurn: InTurn): Promise<RecordPage> {
    const { link } = this.#log;
    const { clock, random } = link;
    this.#due.delete(partition); // before the request, so that an append during it is not missed
    const attempt = (from: number): Promise<RecordPage> =>
      link.attempt(signal, (signal) => this.#ahead.read(partition, from, signal));
    const read = (from: number): Promise<RecordPage> =>
      retryTemporary(
        { ...BACK_OFF, clock, random, signal },
        () =>
          whileHeld(
            clock,
            inTurn(signal, () => attempt(from)),
          ),
        (error) => isTemporary(error) && (this.#report(error), true),
      );
    const page = await this.#log.noticing(this.#opened, this.#trail.read(partition, from, read));
    this.offsets.set(partition, page.next);
    if (page.next < page.end) this.#due.set(partition, undefined);
    else if (this.#due.get(partition) === page.next) this.#due.delete(partition); // the wake-up was for this page
    return page;
  }
}
