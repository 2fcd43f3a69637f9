import type { Interruptible } from '../../../base/waiting/index.js';

/** Sends all items of a source, one after another; stops to wait for the next one when `sending` ends. */
export async function sendEach(
  items: AsyncIterable<unknown> | Iterable<unknown>,
  sending: Interruptible,
  send: (item: unknown) => Promise<void>,
): Promise<void> {
  const iterator = Symbol.asyncIterator in items ? items[Symbol.asyncIterator]() : items[Symbol.iterator]();
  try {
    for (;;) {
      const { done, value } = await sending.wait<IteratorResult<unknown, unknown>>(() => iterator.next());
      if (done === true) return;
      await send(value);
    }
  } catch (error) {
    Promise.resolve(iterator.return?.()).catch(() => {}); // not waited for: a generator that is stuck ends when it goes on
    throw error;
  }
}
