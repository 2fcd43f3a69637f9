import type { Cancel, Clock } from '../core/clock.js';
import { TimeoutError, type Outcome } from '../core/errors.js';
import { holdProcess } from './process-hold.js';
import { keepLastError, onAbort } from './signals.js';
import { onDeadline } from './timers.js';

/** What ends a wait. */
export interface Limit {
  readonly clock: Clock;
  /** @defaultValue `Infinity` */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Whether the process may end during the wait. @defaultValue false */
  readonly letsProcessEnd?: boolean | undefined;
}

/** The limit of an action. */
export interface ActionLimit extends Limit {
  /** Whose answer is awaited, for the `TimeoutError`. */
  readonly what: string;
  /** Of the `TimeoutError`. @defaultValue `'unknown'` */
  readonly outcome?: Outcome;
  /** Whether the result is the action's own, also after its signal aborted: for an action that must clean up first. @defaultValue false */
  readonly awaitsAction?: boolean;
}

/** A promise, and the functions that settle it: `Promise.withResolvers`, which Node.js 20 lacks. */
export interface Deferred<Value = void> {
  readonly promise: Promise<Value>;
  readonly resolve: (value: Value | PromiseLike<Value>) => void;
  readonly reject: (reason: unknown) => void;
}

/** Makes a {@link Deferred}. */
export function deferred<Value = void>(): Deferred<Value> {
  let resolve!: Deferred<Value>['resolve'];
  let reject!: Deferred<Value>['reject'];
  const promise = new Promise<Value>((...both) => ([resolve, reject] = both));
  return { promise, resolve, reject };
}

/**
 * The three duties of a wait, for code with callbacks. They end with the first callback, or when the returned function is called.
 *
 * @throws the reason of a signal that has aborted already
 */
export function watchLimit(limit: Limit, onTimeout: () => void, onSignal: (reason: unknown) => void): Cancel {
  const { clock, timeoutMs = Infinity, signal } = limit;
  signal?.throwIfAborted();
  const end = (): void => {
    cancel();
    unwatch?.();
    release?.();
  };
  const cancel = onDeadline(clock, timeoutMs, () => (end(), onTimeout()));
  const unwatch = signal && onAbort(signal, () => (end(), onSignal(signal.reason)));
  const release = limit.letsProcessEnd === true ? undefined : holdProcess(clock);
  return end;
}

/**
 * Runs an action within a limit. At the limit, the action's signal aborts and the call rejects, even if the action goes on.
 *
 * @throws TimeoutError, which names the last error of `noteError`; the reason of the signal; what the action throws
 */
export async function withLimit<Result>(
  limit: ActionLimit,
  action: (signal: AbortSignal) => Result | PromiseLike<Result>,
): Promise<Result> {
  const { what, timeoutMs = Infinity, outcome = 'unknown', awaitsAction = false } = limit;
  const { promise, resolve, reject } = deferred<Result>();
  const controller = new AbortController();
  const last = keepLastError(controller.signal, limit.signal);
  const giveUp = (reason: unknown): void => {
    if (!awaitsAction) reject(reason); // first, since the action may reject because of its signal
    controller.abort(reason);
  };
  const end = watchLimit(
    limit,
    () => giveUp(new TimeoutError(what, timeoutMs, { outcome, cause: last.error })),
    giveUp,
  );
  const release = awaitsAction && limit.letsProcessEnd !== true ? holdProcess(limit.clock) : undefined;
  try {
    Promise.resolve(action(controller.signal)).then(resolve, reject);
  } catch (error) {
    reject(error); // not thrown, since the action may have aborted the signal, and so rejected the promise
  }
  try {
    return await promise;
  } finally {
    end();
    release?.();
  }
}

/** Waits for a promise that cannot be cancelled. Resolves with `undefined` when the time is up. @throws the reason of the signal */
export function waitAtMost<Value>(limit: Limit, promise: Promise<Value>): Promise<Value | undefined> {
  return new Promise((resolve, reject) => {
    let end: Cancel = () => {};
    promise.finally(() => end()).then(resolve, reject);
    end = watchLimit(limit, () => resolve(undefined), reject);
  });
}

/** Waits for a promise until the signal aborts: a step of a wait that holds the process already. @throws the reason of the signal */
export function unlessAborted<Value>(promise: Promise<Value>, signal: AbortSignal | undefined): Promise<Value> {
  if (signal === undefined) return promise;
  return new Promise((resolve, reject) => {
    const unwatch = onAbort(signal, () => reject(signal.reason));
    promise.finally(unwatch).then(resolve, reject);
    if (!signal.aborted) return;
    unwatch();
    reject(signal.reason);
  });
}
