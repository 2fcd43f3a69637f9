import { LinkedMap } from '../../../base/collections/linked-map.js';
import { deferred, unlessAborted, type Deferred } from '../../../base/waiting/index.js';
import { MAX_PAGE_BYTES, type StoredRecord } from '../engine.js';

/** How many pages a consumer fetches at once, and about how much memory its unfinished ones take before it stops. */
const [MAX_READS, MAX_WEIGHT] = [8, 16 * MAX_PAGE_BYTES];

/** What an unfinished record takes beside its texts. */
const RECORD_WEIGHT = 1024;

/**
 * Lets the partitions of a consumer take turns to read, and only as fast as its handlers work. While a handler could run they read on, so
 * partitions that retry hold up no others.
 */
export class Intake {
  readonly #isBusy: () => boolean;
  readonly #line = new LinkedMap<Deferred, Deferred>();
  #reads = 0;
  #weight = 0;

  /** @param isBusy - whether records wait for a handler, or to become dead letters. Call `admit` when that ends. */
  constructor(isBusy: () => boolean) {
    this.#isBusy = isBusy;
  }

  /** Makes a request for a page in its turn. @throws what it throws; the reason of the signal */
  async inTurn<Page>(signal: AbortSignal, read: () => Promise<Page>): Promise<Page> {
    const turn = deferred();
    this.#line.set(turn, turn);
    this.admit();
    try {
      await unlessAborted(turn.promise, signal);
      return await read();
    } finally {
      if (!this.#line.delete(turn)) this.#reads--;
      this.admit();
    }
  }

  /** Counts records as unfinished, until the returned function is called. */
  hold(records: readonly StoredRecord[]): () => void {
    const weight = records.reduce((sum, record) => sum + lengthOf(record) + RECORD_WEIGHT, 0);
    this.#weight += weight;
    return () => ((this.#weight -= weight), this.admit());
  }

  /** Starts the reads that there is room for. */
  admit(): void {
    while (this.#line.size > 0 && this.#reads < MAX_READS && (this.#weight < MAX_WEIGHT || !this.#isBusy())) {
      const turn = this.#line.first!;
      this.#line.delete(turn);
      this.#reads++;
      turn.resolve();
    }
  }
}

export function lengthOf({ data, headers }: StoredRecord): number {
  return Object.values(headers).reduce((sum, value) => sum + value.length, data.length);
}
