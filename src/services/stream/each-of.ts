/** Flattens an iterator of batches. A generator would take several turns of the microtask queue for each item. */
export function flattenBatches<Item>(batches: AsyncIterableIterator<readonly Item[]>): AsyncIterableIterator<Item> {
  let batch: readonly Item[] = [];
  let index = 0;
  let isDone = false;
  let filling: Promise<void> | undefined;
  const fill = async (): Promise<void> => {
    const result = await batches.next().finally(() => (filling = undefined));
    if (result.done === true) isDone = true;
    else batch = result.value;
    index = 0;
  };
  const next = (): Promise<IteratorResult<Item>> => {
    if (isDone) return Promise.resolve({ done: true, value: undefined });
    if (index < batch.length) return Promise.resolve({ done: false, value: batch[index++]! });
    // If several calls wait, only the first gets the error, as from a generator.
    return filling === undefined ? (filling = fill()).then(next) : filling.then(next, next);
  };
  return {
    next,
    async return() {
      isDone = true;
      await batches.return?.();
      return next();
    },
    [Symbol.asyncIterator]() {
      return this;
    },
  };
}
