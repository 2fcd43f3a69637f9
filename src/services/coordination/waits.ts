/** Timeout, retry and backoff helpers for calls on a store. */
import { isTemporary } from '../../core/error-meaning.ts';
import { isQuorateError, TimeoutError } from '../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import type { Report, Warner } from '../../core/report.ts';
import {
  backOffMs,
  checkSignal,
  recordLastError,
  sleep,
  retryTemporary,
  withTimeout,
  type RetryOptions,
} from '../../core/waiting/index.ts';
import { throttleReports } from '../../engines/client/errors.ts';
import type { CallOptions } from '../../host/requests/call-options.ts';
import { internalsOf } from './internals.ts';
import type { CoordinationStore } from './store.ts';

/** Options of calls that wait for other processes, such as `lock`. */
export interface LockOptions extends CallOptions {
  /**
   * How long to wait for other processes or for an unavailable store, in milliseconds. With 0, a free lock is still
   * taken, however long the store takes to answer.
   *
   * @defaultValue `Infinity`
   */
  readonly timeoutMs?: number;
}

/** The retry backoff of user calls, which resume at most a second after an outage. */
const CALL_BACKOFF = { backoffMs: 50, maxBackoffMs: 1000 };

/** The retry backoff of background work, which reports each failure. */
const BACKGROUND_BACKOFF = { backoffMs: 50, maxBackoffMs: 5000 };

/** Validates options that consist only of `signal`, and returns it. @throws the signal's reason; InvalidOptionError */
export function signalOf(call: string, options: CallOptions | undefined, warner?: Warner): AbortSignal | undefined {
  if (options === undefined) return undefined;
  return checkSignal(checkOptionKeys(call, options, 'signal', warner).signal);
}

/**
 * Applies the caller's `signal` and `timeoutMs` to a wait. Without `timeoutMs` it creates no signal: most locks are
 * free, and a signal would add a tenth to their cost.
 *
 * @param call - the name of the public call, for the unknown-option warning
 * @param what - the awaited resource, for the error message
 * @param tryAcquire - used if `timeoutMs` is 0; resolves with null instead of waiting
 * @throws TimeoutError with outcome `failed`, which names the last error of the store; InvalidOptionError
 */
export async function withLockOptions<Result>(
  { clock }: Pick<CoordinationStore, 'clock'>,
  { call, what, warner }: { readonly call: string; readonly what: string; readonly warner?: Warner },
  options: LockOptions,
  wait: (signal: AbortSignal | undefined) => Promise<Result>,
  tryAcquire?: (signal: AbortSignal | undefined) => Promise<Result | null>,
): Promise<Result> {
  const { timeoutMs = Infinity } = checkOptionKeys(call, options, 'signal timeoutMs', warner);
  const signal = checkSignal(options.signal);
  if (timeoutMs === Infinity) return wait(signal);
  checkNumber('timeoutMs', timeoutMs, { min: 0, integer: false });
  const limit = { clock, timeoutMs, signal, what, outcome: 'failed', awaitsAction: true } as const;
  if (tryAcquire === undefined) return withTimeout(limit, wait);
  if (timeoutMs > 0) return withTimeout(limit, wait).catch((error: unknown) => throwAsBusy(what, error));
  const acquired = await tryAcquire(signal).catch((cause: unknown) => {
    const isUnavailable = signal?.aborted !== true && (isTemporary(cause) || isQuorateError(cause, 'session-lost'));
    throw isUnavailable ? new TimeoutError(what, 0, { outcome: 'failed', cause }) : cause;
  });
  if (acquired === null) throwAsBusy(what, new TimeoutError(what, 0, { outcome: 'failed' }));
  return acquired;
}

/**
 * Rethrows the error of a wait for a lock. A timeout without a `cause` means that the lock was merely busy. Its message
 * is changed to "was not acquired", because the default, "had no answer", would suggest an outage.
 */
function throwAsBusy(what: string, error: unknown): never {
  if (error instanceof TimeoutError && error.cause === undefined) {
    const reword = (text = ''): string => text.replace(`${what} had no answer`, () => `${what} was not acquired`);
    error.stack = reword(error.stack);
    error.message = reword(error.message);
  }
  throw error;
}

/**
 * Retries a call after temporary errors, with the store's clock and backoff. The `retrySignal` ends a backoff early
 * when the route to the leader changes.
 */
export function retryCall<Result>(
  store: CoordinationStore,
  signal: AbortSignal | undefined,
  attempt: () => Promise<Result>,
  mayRetry?: (error: unknown) => boolean,
): Promise<Result> {
  const { backoffMs, maxBackoffMs } = CALL_BACKOFF;
  const { random, access } = internalsOf(store);
  const options = { backoffMs, maxBackoffMs, clock: store.clock, signal, random, retrySignal: access?.retrySignal };
  return retryTemporary(options, attempt, mayRetry);
}

/**
 * Like {@link retryCall}, for a watch. Reports long outages, which the consumer could not tell from an absence of
 * changes.
 */
export function retryWatch<Result>(
  store: CoordinationStore,
  signal: AbortSignal | undefined,
  report: Report,
  attempt: () => Promise<Result>,
): Promise<Result> {
  const reportFailure = throttleReports(store.clock, report);
  return retryCall(store, signal, attempt, (error) => isTemporary(error) && (reportFailure(error), true));
}

/** The options of `retryForever` for work on a store. */
export function backgroundRetryOptions(store: CoordinationStore, signal: AbortSignal): RetryOptions {
  return { ...BACKGROUND_BACKOFF, clock: store.clock, signal, random: internalsOf(store).random };
}

/** Sleeps for the backoff that follows the given number of failures. @throws the reason of the signal */
export function backOffAfter(
  store: CoordinationStore,
  failures: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  return sleep(store.clock, backOffMs(CALL_BACKOFF, failures, internalsOf(store).random), signal);
}

/** Retries an attempt whose session was lost. The first retry is immediate, since a new session usually helps. */
export async function retryWhenLost<Result>(
  store: CoordinationStore,
  signal: AbortSignal | undefined,
  attempt: () => Promise<Result>,
): Promise<Result> {
  for (let losses = 0; ; losses++) {
    try {
      return await attempt();
    } catch (error) {
      if (signal?.aborted === true || !isQuorateError(error, 'session-lost')) throw error;
      if (losses === 0) continue;
      recordLastError(signal, error);
      await backOffAfter(store, losses, signal);
    }
  }
}
