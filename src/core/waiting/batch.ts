import type { Clock } from '../clock.ts';
import { soon } from './timers.ts';

/** Options of {@link Batch}. */
export interface BatchOptions<Item> {
  /** If set, each batch first collects the items added in the current turn of the event loop. */
  readonly clock?: Clock;
  /** How much an item counts towards the batch size limit. @defaultValue 1 */
  readonly weightOf?: (item: Item) => number;
}

/** Processes items in batches, one batch at a time. Items that arrive during a batch share the next one. */
export class Batch<Item> {
  readonly #work: (items: readonly Item[]) => Promise<void>;
  readonly #limit: number;
  readonly #options: BatchOptions<Item>;
  #waiting: { readonly item: Item; readonly done: () => void }[] = [];
  #isRunning = false;

  /**
   * Creates an empty batch queue.
   *
   * @param work - processes one batch, and must not reject
   */
  constructor(limit: number, work: (items: readonly Item[]) => Promise<void>, options: BatchOptions<Item> = {}) {
    this.#limit = limit;
    this.#work = work;
    this.#options = options;
  }

  /** Resolves once the batch with the item is done. Batches keep the order of items. */
  add(item: Item): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push({ item, done: resolve });
      if (!this.#isRunning) void this.#run();
    });
  }

  async #run(): Promise<void> {
    const { clock } = this.#options;
    this.#isRunning = true;
    while (this.#waiting.length > 0) {
      if (clock !== undefined) await new Promise<void>((resolve) => soon(clock, resolve));
      const batch = this.#waiting.splice(0, this.#nextSize());
      await this.#work(batch.map(({ item }) => item));
      for (const { done } of batch) done();
    }
    this.#isRunning = false;
  }

  /** The size of the next batch: at least one item, even if that item exceeds the limit. */
  #nextSize(): number {
    let weight = 0;
    const size = this.#waiting.findIndex(({ item }) => (weight += this.#options.weightOf?.(item) ?? 1) > this.#limit);
    return size === -1 ? this.#waiting.length : Math.max(1, size);
  }
}
