/** Exponential backoff, and the retry loops that use it. */
import type { Clock } from '../clock.ts';
import { isTemporary } from '../error-meaning.ts';
import { isQuorateError } from '../errors.ts';
import { systemRandom } from '../system.ts';
import { holdProcessUntil } from './process-hold.ts';
import { recordLastError, withAnySignal } from './signals.ts';
import { sleep, sleepInBackground } from './sleep.ts';

/** The backoff between attempts, in milliseconds. */
export interface BackOff {
  /** The maximum backoff before the first retry. */
  readonly backoffMs: number;
  /** The maximum backoff before any retry. */
  readonly maxBackoffMs: number;
}

/** Options of {@link retryTemporary} and {@link retryForever}. */
export interface RetryOptions extends BackOff {
  readonly clock: Clock;
  readonly signal?: AbortSignal | undefined;
  /** Returns a random number in [0, 1). @defaultValue `Math.random` */
  readonly random?: (() => number) | undefined;
  /**
   * For `retryTemporary`: returns a signal that aborts when a retry is worth making at once, as after an election. The
   * current wait then ends, and the backoff is reset.
   */
  readonly retrySignal?: (() => AbortSignal) | undefined;
}

/** The cap on the backoff exponent: large enough to reach any limit, and small enough to keep the result finite. */
const MAX_DOUBLINGS = 52;

/** Doubles `firstMs` `times` times, up to `maxMs`. Adds no jitter: for retries, use {@link backOffMs}. */
export function exponentialMs(firstMs: number, times: number, maxMs = Infinity): number {
  return Math.min(firstMs * 2 ** Math.min(times, MAX_DOUBLINGS), maxMs);
}

/**
 * Exponential backoff with equal jitter: a random delay between half and all of the doubled time. The random half
 * spreads out clients that failed together; the fixed half keeps a loop from spinning.
 *
 * @param failures - how many attempts have failed, from 1
 */
export function backOffMs(backOff: BackOff, failures: number, random: () => number = systemRandom): number {
  return (exponentialMs(backOff.backoffMs, failures - 1, backOff.maxBackoffMs) * (1 + random())) / 2;
}

/**
 * Waits for the backoff after a failure, unless `wakeUp` or `options.signal` aborts first. Does not keep the process
 * alive.
 *
 * @param wakeUp - aborts when an immediate retry may succeed, as after an election. Get it from `options.retrySignal`
 *   before the attempt
 * @returns the new failure count, which is 0 after a wake-up
 */
export async function backOffUntilWoken(options: RetryOptions, failures: number, wakeUp: AbortSignal): Promise<number> {
  const { clock, signal, random } = options;
  if (wakeUp.aborted) await sleepInBackground(clock, backOffMs(options, 1, random), signal);
  else
    await withAnySignal([signal, wakeUp], (end) => sleepInBackground(clock, backOffMs(options, failures, random), end));
  return wakeUp.aborted ? 0 : failures;
}

/**
 * Retries a call while it fails with a temporary error. Keeps the process alive. If an enclosing {@link withTimeout}
 * times out, its error includes the last failure.
 *
 * @param mayRetry - whether to retry after this error
 * @throws the first error that is not retried; `signal.reason`
 */
export function retryTemporary<Result>(
  options: RetryOptions,
  attempt: () => Promise<Result>,
  mayRetry: (error: unknown, failures: number) => boolean = isTemporary,
): Promise<Result> {
  return retryWhile(options, attempt, mayRetry);
}

/** Like {@link retryTemporary}, but without the default rule, which adds the error table to a bundle. */
export async function retryWhile<Result>(
  options: RetryOptions,
  attempt: () => Promise<Result>,
  mayRetry: (error: unknown, failures: number) => boolean,
): Promise<Result> {
  const { clock, signal, random } = options;
  for (let failures = 1, backoffStep = 1; ; failures++, backoffStep++) {
    const wakeUp = options.retrySignal?.();
    try {
      const result = await attempt();
      recordLastError(signal);
      return result;
    } catch (error) {
      signal?.throwIfAborted();
      if (!mayRetry(error, failures)) throw error;
      recordLastError(signal, error);
      if (wakeUp === undefined) await sleep(clock, backOffMs(options, failures, random), signal);
      else backoffStep = await holdProcessUntil(clock, backOffUntilWoken(options, backoffStep, wakeUp));
      signal?.throwIfAborted();
    }
  }
}

/**
 * Retries background work until it succeeds, and reports each error. Does not keep the process alive.
 *
 * @throws the reason of the signal; ClosedError
 */
export async function retryForever<Result>(
  options: RetryOptions,
  attempt: () => Promise<Result>,
  report: (error: unknown) => void,
): Promise<Result> {
  const { clock, signal, random } = options;
  for (let failures = 1; ; failures++) {
    try {
      return await attempt();
    } catch (error) {
      signal?.throwIfAborted();
      if (isQuorateError(error, 'closed')) throw error;
      report(error);
      await sleepInBackground(clock, backOffMs(options, failures, random), signal);
      signal?.throwIfAborted();
    }
  }
}
