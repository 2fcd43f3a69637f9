import { callListeners } from '../../core/call-listener.ts';
import { isPromise } from '../../core/callback-results.ts';
import { isQuorateError } from '../../core/errors.ts';
import { isNativePromise } from '../../core/realms.ts';
import { Reporter } from '../../core/report.ts';
import type { Metadata } from './metadata.ts';

/** The part of a call that both client and server middleware can see. */
export interface Call {
  readonly service: string;
  readonly method: string;
  /** The metadata sent with the input. Middleware may change it. */
  readonly metadata: Metadata;
}

/** Handles a call: returns a value or a promise, or throws. */
export type Handler<Context extends Call> = (input: unknown, context: Context) => unknown;

/**
 * Wraps each call: takes the next handler and returns a new one. The first middleware in a list is the outermost: it
 * sees the input first and the response last. Servers validate the input after all middleware. On a server, pass
 * `next` the context that you received: a copy fails the call.
 */
export type Middleware<Context extends Call> = (next: Handler<Context>) => Handler<Context>;

/** A {@link Middleware} that works on both servers and clients. */
export type CommonMiddleware = <Context extends Call>(next: Handler<Context>) => Handler<Context>;

/** Wraps a handler in all middleware, the first outermost. */
export function compose<Context extends Call>(
  middleware: readonly Middleware<Context>[],
  handler: Handler<Context>,
): Handler<Context> {
  return middleware.reduceRight((next, wrap) => wrap(next), handler);
}

/**
 * Returns a function that reports a rejected promise from a middleware's callback, since the callback is not awaited.
 */
export function rejectionReporter(middleware: string): (returned: unknown) => void {
  const report = new Reporter({}).failures(`the callback of ${middleware} failed`);
  return (returned) => {
    // Ignore other thenables: calling `then` on a query builder would execute its query.
    if (isNativePromise(returned)) returned.catch(report);
  };
}

const RECORDER_MARK = /* @__PURE__ */ Symbol.for('quorate.rpc.records');

/**
 * Marks middleware that only observes calls, such as logging, and never reads their input. Servers also run it for
 * calls that are rejected before they reach the middleware chain.
 */
export function recorder(middleware: CommonMiddleware): CommonMiddleware {
  return Object.assign(middleware, { [RECORDER_MARK]: true });
}

/** Whether middleware was marked by {@link recorder}. */
export function isRecorder(middleware: object): boolean {
  return RECORDER_MARK in middleware;
}

/**
 * Called when a call ends.
 *
 * @param code - `ok`, or the code of the error that the caller got
 * @param error - the error; `undefined` on success, and `null` if `undefined` was thrown
 */
export type CallEndListener = (code: string, error: unknown) => void;

/**
 * A server-side call context, on which middleware can subscribe to the call's final result. The handler's result is not
 * final, because sending the output can still fail.
 */
export interface ObservableCall {
  /** Registers a callback for the end of the call. Returns `false` if the call has already ended. */
  observe(ended: CallEndListener, isLog: boolean): boolean;
}

/**
 * Runs a handler, and calls `ended` with the caller's result. Stays synchronous if the handler is, because a promise
 * would cost more than most middleware.
 *
 * @param isLog - whether `ended` writes the error to a log, so that the server need not warn of it
 */
export function whenEnded(call: Call, run: () => unknown, ended: CallEndListener, isLog = false): unknown {
  if ((call as Partial<ObservableCall>).observe?.(ended, isLog) === true) return run();
  const onSuccess = (): void => callListeners(() => ended('ok', undefined));
  const onFailure = (error: unknown): void =>
    callListeners(() => ended(isQuorateError(error) ? error.code : 'internal', error ?? null));
  let result: unknown;
  try {
    result = run();
  } catch (error) {
    onFailure(error);
    throw error;
  }
  if (isPromise(result)) result.then(onSuccess, onFailure);
  else onSuccess();
  return result;
}
