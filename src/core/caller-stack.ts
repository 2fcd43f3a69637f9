/**
 * Helpers that make an error's stack trace show the code that awaited the failed call.
 *
 * An error that is created in a timer or a socket callback has no stack frames from that code. Inside a promise
 * callback, however, V8 adds the awaiting `async` functions to a stack trace, so these helpers capture the stack again
 * there. Successful calls pay nothing. If several calls share an error, it shows only one caller.
 */
import { isQuorateError, type QuorateError } from './errors.ts';

/** Replaces an error's stack with the current one, if the engine can. Call it after an `await`. */
export function withCallerStack<Failure extends Error>(error: Failure): Failure {
  (Error as { captureStackTrace?: (error: object, above: object) => void }).captureStackTrace?.(error, withCallerStack);
  return error;
}

/** Whether an error is the call's own timeout, as opposed to the abort reason of the caller's signal. */
export function isOwnTimeout(error: unknown, signal: AbortSignal | undefined): error is QuorateError {
  return isQuorateError(error, 'timeout') && error !== signal?.reason;
}

/**
 * Returns a promise that rejects with `error`. Use `resolve(rejectWithCallerStack(error))` instead of `reject(error)`,
 * so that the stack trace shows the code that awaits the outer promise.
 */
export function rejectWithCallerStack(error: Error): Promise<never> {
  const rejected: Promise<never> = Promise.resolve()
    .then() // wait one microtask, until the outer promise has subscribed to `rejected`
    .then(() => {
      withCallerStack(error);
      // Avoid an unhandled rejection if the outer promise had already settled, and so never subscribed. Add this
      // handler after capturing the stack, because V8 traces only through promises that have a single handler.
      rejected.catch(() => {});
      throw error;
    });
  return rejected;
}
