import { Slots } from '../../../core/waiting/index.ts';
import { MAX_PAGE_BYTES, type StoredRecord } from '../engine.ts';

/** A consumer's limits on concurrent page reads, and on the approximate memory of its unfinished pages. */
const [MAX_READS, MAX_PENDING_BYTES] = [8, 16 * MAX_PAGE_BYTES];

/** The memory overhead of an unfinished record, excluding its strings. */
const RECORD_OVERHEAD_BYTES = 1024;

/**
 * Applies backpressure to a consumer's page reads. Partitions wait for their turn in FIFO order. The memory limit
 * applies only while the consumer is busy. Otherwise partitions whose records are waiting to be retried could use up
 * the limit, and block the other partitions.
 */
export class ReadLimiter {
  readonly #isBusy: () => boolean;
  readonly #reads = new Slots(MAX_READS);
  #pendingBytes = 0;

  /** @param isBusy - whether records wait for a handler, or to become dead letters. Call `admit` when that ends. */
  constructor(isBusy: () => boolean) {
    this.#isBusy = isBusy;
  }

  /** Calls `read` once there is capacity. @throws the error of `read`; the signal's abort reason */
  async schedule<Page>(signal: AbortSignal, read: () => Promise<Page>): Promise<Page> {
    this.admit();
    await this.#reads.acquire(signal);
    try {
      return await read();
    } finally {
      this.admit(); // before the release, which would admit a read under the former limit
      this.#reads.release();
    }
  }

  /** Counts records as unfinished, until the returned function is called. */
  hold(records: readonly StoredRecord[]): () => void {
    const bytes = records.reduce((sum, record) => sum + lengthOf(record) + RECORD_OVERHEAD_BYTES, 0);
    this.#pendingBytes += bytes;
    return () => ((this.#pendingBytes -= bytes), this.admit());
  }

  /** Starts as many queued reads as the limits allow. */
  admit(): void {
    this.#reads.resize(this.#pendingBytes < MAX_PENDING_BYTES || !this.#isBusy() ? MAX_READS : 0);
  }
}

/** The total string length of a record's data and header values, as a cheap estimate of its size. */
export function lengthOf({ data, headers }: StoredRecord): number {
  return Object.values(headers).reduce((sum, value) => sum + value.length, data.length);
}
