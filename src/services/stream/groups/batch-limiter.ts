import type { Clock } from '../../../core/clock.ts';
import { QuorateError } from '../../../core/errors.ts';
import type { Report } from '../../../core/report.ts';

/** How long batching stays restricted after a transaction conflict, in minutes. */
const LIMIT_MINUTES = 10;

/**
 * Limits how many transactions of a consumer may hold several records. Two batches lock rows in any order, so they can
 * deadlock where single records cannot. A conflict lowers the limit to one batch, and a second conflict disables
 * batching.
 */
export class BatchLimiter {
  readonly #clock: Clock;
  readonly #report: Report;
  /** The partitions whose open transaction is a batch. */
  readonly #batchingPartitions = new Set<object>();
  #limit = Infinity;
  #limitExpiresAt = -Infinity;

  constructor(clock: Clock, report: Report) {
    this.#clock = clock;
    this.#report = report;
  }

  get limit(): number {
    return this.#clock.now() < this.#limitExpiresAt ? this.#limit : Infinity;
  }

  /**
   * Returns whether a partition's transaction may take another record. If so, the transaction counts as a batch until
   * `end`.
   */
  tryExtend(partition: object): boolean {
    if (this.#batchingPartitions.size - (this.#batchingPartitions.has(partition) ? 1 : 0) >= this.limit) return false;
    this.#batchingPartitions.add(partition);
    return true;
  }

  end(partition: object): void {
    this.#batchingPartitions.delete(partition);
  }

  /**
   * Restricts batching by one more step after a conflict, unless the limit has changed meanwhile.
   * @param limit - the limit in effect when the conflicting transaction began
   */
  lower(limit: number): void {
    if (limit !== this.limit || limit === 0) return;
    this.#limit = limit === Infinity ? 1 : 0;
    this.#limitExpiresAt = this.#clock.now() + LIMIT_MINUTES * 60_000;
    const problem = 'a transaction of the handler is repeated after a deadlock or another conflict';
    const effect = `for ${LIMIT_MINUTES} minutes, ${this.#limit === 1 ? 'only one transaction at a time' : 'no transaction'} takes several records`;
    const remedy = 'for full speed, give records that change the same rows the same key';
    this.#report(new QuorateError('conflict', `${problem}; ${effect}; ${remedy}`));
  }
}
