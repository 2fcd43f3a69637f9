import { ClosedError } from '../../../base/core/errors.js';
import { checkSignal, linkAbort } from '../../../base/waiting/index.js';

/** Values that end at once when their reader stops, also while the next one is awaited: a generator alone would go on until it comes. */
export function stoppable<Value>(
  given: AbortSignal | undefined,
  start: (signal: AbortSignal) => AsyncGenerator<Value, void>,
): AsyncIterableIterator<Value> {
  const over = new AbortController();
  const unlink = linkAbort(over, [checkSignal(given)]);
  const values = start(over.signal);
  return {
    next: () =>
      values.next().then(
        (next) => (next.done === true && unlink(), next),
        (error: unknown) => {
          unlink();
          throw error;
        },
      ),
    return: () => {
      unlink();
      over.abort(new ClosedError('the watch'));
      return values.return();
    },
    [Symbol.asyncIterator]() {
      return this;
    },
  };
}
