import { type Report, Reporter } from '../../../core/report.ts';
import type { Interruptible } from '../../../core/waiting/index.ts';
import { markIncomingError } from '../errors.ts';

/** Whether a value is an object that `for await` can read. */
export function isAnyIterable(value: unknown): value is AsyncIterable<unknown> | Iterable<unknown> {
  return typeof value === 'object' && value !== null && (Symbol.asyncIterator in value || Symbol.iterator in value);
}

/**
 * Sends a source's items in order. Stops waiting for the next item as soon as `sending` ends.
 *
 * @param report - set by a server. Called if the source throws while it is closed early; defaults to a process warning
 */
export async function sendEach(
  items: AsyncIterable<unknown> | Iterable<unknown>,
  sending: Interruptible,
  send: (item: unknown) => Promise<void>,
  report?: Report,
): Promise<void> {
  const iterator = Symbol.asyncIterator in items ? items[Symbol.asyncIterator]() : items[Symbol.iterator]();
  let isSending = false;
  try {
    for (;;) {
      const { done, value } = await sending.wait<IteratorResult<unknown, unknown>>(() => iterator.next());
      if (done === true) return;
      isSending = true;
      await send(value);
      isSending = false;
    }
  } catch (error) {
    // Close the source without waiting: if a generator is blocked in an `await`, `return` does not settle until it
    // resumes.
    new Promise((resolve) => resolve(iterator.return?.())).catch(
      report ?? new Reporter({}).failures('the source of a stream threw an error while closing'),
    );
    throw report !== undefined && (isSending || sending.isEnded) ? markIncomingError(error) : error;
  }
}

/** Maps the items of a source. Unlike a generator, it passes `return` on at once, even while it waits for an item. */
export function mapItems(
  items: AsyncIterable<unknown> | Iterable<unknown>,
  map: (item: unknown) => unknown,
): AsyncIterableIterator<unknown> {
  const iterator = Symbol.asyncIterator in items ? items[Symbol.asyncIterator]() : items[Symbol.iterator]();
  const mapped: AsyncIterableIterator<unknown> = {
    [Symbol.asyncIterator]: () => mapped,
    async next() {
      const next = await iterator.next();
      return next.done === true ? next : { value: await map(next.value) };
    },
    return: async () => (await iterator.return?.()) ?? { done: true, value: undefined },
  };
  return mapped;
}
