/** Does something for several items at once, one batch after another: items that come meanwhile share the next one. */
export class Batch<Item> {
  readonly #work: (items: readonly Item[]) => Promise<void>;
  readonly #limit: number;
  #waiting: { readonly item: Item; readonly done: () => void }[] = [];
  #isRunning = false;

  /** @param work - must not reject */
  constructor(limit: number, work: (items: readonly Item[]) => Promise<void>) {
    this.#limit = limit;
    this.#work = work;
  }

  /** Resolves once the batch with the item is done. Batches keep the order of items. */
  add(item: Item): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push({ item, done: resolve });
      if (!this.#isRunning) void this.#run();
    });
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#waiting.length > 0) {
      const batch = this.#waiting.splice(0, this.#limit);
      await this.#work(batch.map(({ item }) => item));
      for (const { done } of batch) done();
    }
    this.#isRunning = false;
  }
}
