/**
 * An error that is created in a timer or a socket callback has no frame of the code that awaits it. But in a promise's
 * callback, V8 adds the awaiting `async` functions to a stack. So these helpers capture the stack again there, at no cost
 * to calls that succeed. An error that several calls share shows one of their callers.
 */
import { isQuorateError, type QuorateError } from './errors.js';

/** Replaces an error's stack with the current one, if the engine can. Call it after an `await`. */
export function withCallerStack<Failure extends Error>(error: Failure): Failure {
  (Error as { captureStackTrace?: (error: object, above: object) => void }).captureStackTrace?.(error, withCallerStack);
  return error;
}

/** Whether a call timed out. The reason of its signal is excluded, since that error belongs to the caller. */
export function isOwnTimeout(error: unknown, signal: AbortSignal | undefined): error is QuorateError {
  return isQuorateError(error, 'timeout') && error !== signal?.reason;
}

/** Rejects with an error. Resolve a call's promise with this one, and the error gets the stack of its caller. */
export function rejectWithCallerStack(error: Error): Promise<never> {
  const rejected: Promise<never> = Promise.resolve()
    .then() // the call's promise takes a microtask to subscribe
    .then(() => {
      withCallerStack(error);
      // A call that has already settled never subscribes. This comes last, since V8 follows only a single subscriber.
      rejected.catch(() => {});
      throw error;
    });
  return rejected;
}
