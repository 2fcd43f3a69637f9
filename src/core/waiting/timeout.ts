/** Helpers that limit a wait with a timeout and an abort signal. */
import { withCallerStack } from '../caller-stack.ts';
import type { Cancel, Clock } from '../clock.ts';
import { TimeoutError, type Outcome } from '../errors.ts';
import { holdProcess } from './process-hold.ts';
import { trackLastError, onAbort } from './signals.ts';
import { onDeadline } from './timers.ts';

/** The timeout and abort signal that limit a wait. */
export interface WaitLimit {
  readonly clock: Clock;
  /** The timeout in milliseconds. @defaultValue `Infinity` */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Whether the process may exit during the wait. @defaultValue false */
  readonly letsProcessExit?: boolean | undefined;
}

/** Options of {@link withTimeout}. */
export interface TimeoutOptions extends WaitLimit {
  /** Names the operation or peer in the `TimeoutError`. */
  readonly what: string;
  /** The outcome of the `TimeoutError`. @defaultValue `'unknown'` */
  readonly outcome?: Outcome;
  /**
   * Whether to await the action's own result even after its signal aborts, so that it can clean up. @defaultValue false
   */
  readonly awaitsAction?: boolean;
}

/**
 * The callback form of a limited wait: starts the timeout, watches the signal, and keeps the process alive. All three
 * stop when either callback fires, or when the returned function is called.
 *
 * @throws `signal.reason` if the signal is already aborted
 */
export function watchTimeout(limit: WaitLimit, onTimeout: () => void, onSignal: (reason: unknown) => void): Cancel {
  const { clock, timeoutMs = Infinity, signal } = limit;
  signal?.throwIfAborted();
  const end = (): void => {
    cancel();
    unwatch?.();
    release?.();
  };
  const cancel = onDeadline(clock, timeoutMs, () => (end(), onTimeout()));
  const unwatch = signal && onAbort(signal, () => (end(), onSignal(signal.reason)));
  const release = limit.letsProcessExit === true ? undefined : holdProcess(clock);
  return end;
}

/**
 * Runs an action with a timeout and an abort signal. When either fires, the action's signal aborts and the call
 * rejects, even if the action continues.
 *
 * @throws TimeoutError, whose cause is the last error passed to `recordLastError`; `signal.reason`; the action's error
 */
export async function withTimeout<Result>(
  limit: TimeoutOptions,
  action: (signal: AbortSignal) => Result | PromiseLike<Result>,
): Promise<Result> {
  const { what, timeoutMs = Infinity, outcome = 'unknown', awaitsAction = false } = limit;
  const { promise, resolve, reject } = Promise.withResolvers<Result>();
  const controller = new AbortController();
  const lastErrorHolder = trackLastError(controller.signal, limit.signal);
  const giveUp = (reason: unknown): void => {
    if (!awaitsAction) reject(reason); // reject before aborting, or the action's own rejection could win
    controller.abort(reason);
  };
  let timeout: TimeoutError | undefined;
  const end = watchTimeout(
    limit,
    () => giveUp((timeout = new TimeoutError(what, timeoutMs, { outcome, cause: lastErrorHolder.error }))),
    giveUp,
  );
  const release = awaitsAction && limit.letsProcessExit !== true ? holdProcess(limit.clock) : undefined;
  try {
    Promise.resolve(action(controller.signal)).then(resolve, reject);
  } catch (error) {
    reject(error); // do not throw: `promise` may already be rejected, and must still be awaited
  }
  try {
    return await promise;
  } finally {
    if (timeout) withCallerStack(timeout);
    end();
    release?.();
  }
}

/**
 * Waits for a promise that cannot be cancelled. Resolves with `undefined` when the time is up.
 *
 * @throws the reason of the signal
 */
export function waitAtMost<Value>(limit: WaitLimit, promise: Promise<Value>): Promise<Value | undefined> {
  return new Promise((resolve, reject) => {
    let end: Cancel = () => {};
    promise.finally(() => end()).then(resolve, reject);
    end = watchTimeout(limit, () => resolve(undefined), reject);
  });
}

/**
 * Waits for a promise unless the signal aborts. Does not keep the process alive, so use it inside a wait that does.
 *
 * @throws `signal.reason`
 */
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
