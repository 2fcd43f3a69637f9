import { ClosedError } from '../../../core/errors.ts';
import { checkSignal, linkAbort } from '../../../core/waiting/index.ts';

/**
 * Wraps a generator so that `return()` stops it immediately. A plain generator would first wait for its pending
 * `next()`.
 */
export function stoppable<Value>(
  callerSignal: AbortSignal | undefined,
  start: (signal: AbortSignal) => AsyncGenerator<Value, void>,
): AsyncIterableIterator<Value> {
  const controller = new AbortController();
  const unlink = linkAbort(controller, [checkSignal(callerSignal)]);
  const values = start(controller.signal);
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
      controller.abort(new ClosedError('the watch'));
      return values.return();
    },
    [Symbol.asyncIterator]() {
      return this;
    },
  };
}
