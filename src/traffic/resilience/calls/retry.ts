import { callListeners } from '../../../core/call-listener.ts';
import { ignoreRejection } from '../../../core/callback-results.ts';
import { classifyResult, discard, requestedWaitOf, returnedFailureOf } from '../../../core/calls/http-answers.ts';
import { signalOf, type CallOptions, type Policy, type Task, type RefusedError } from '../../../core/calls/policy.ts';
import { canRepeat, isWorthRepeating, mayHaveBeenDone, type RepeatRules } from '../../../core/calls/repeating.ts';
import type { RetryBudget } from '../../../core/calls/retry-budget.ts';
import type { Clock } from '../../../core/clock.ts';
import { checkAtLeast, checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { afterEffects } from '../../../core/outcome.ts';
import { systemRandom, systemClock } from '../../../core/system.ts';
import { backOffMs, recordLastError, sleep, type BackOff } from '../../../core/waiting/index.ts';

/** Options of {@link Retry}. */
export interface RetryOptions extends RepeatRules {
  /** The maximum number of attempts, including the first. It may be `Infinity`. @defaultValue 3 */
  readonly maxAttempts?: number;
  /**
   * Limits the retries of all calls together, which prevents a retry storm.
   *
   * @defaultValue none: each call gets `maxAttempts` attempts
   */
  readonly budget?: RetryBudget;
  /**
   * Returns false for errors that a retry cannot fix. If the task returns a `Response` with status 408, 429 or 5xx,
   * this function gets an error with `status` and `response`.
   *
   * @defaultValue a function that returns false if the call is invalid, or a healthy server has refused it, as with
   * status 404, `not-found` or a code that an RPC handler defines
   */
  readonly isRetryable?: (error: unknown) => boolean;
  /**
   * The first retry waits between half and all of this time, in milliseconds. The backoff doubles with each further
   * retry, up to `maxBackoffMs`. From 2000 on, it doubles only if you set that option too.
   *
   * @defaultValue 100
   */
  readonly backoffMs?: number;
  /**
   * The maximum backoff between attempts, in milliseconds. If an error or a `Response` asks for a longer wait, as
   * with `Retry-After`, the call ends at once.
   *
   * @defaultValue 2000, or `backoffMs` if that is more
   */
  readonly maxBackoffMs?: number;
  /**
   * Called before each backoff, with the error, the number of the failed attempt (from 1) and the time to wait. It is
   * not awaited, and must not throw: refresh tokens in the task, and stop retries with `isRetryable`.
   */
  readonly onRetry?: (error: unknown, attempt: number, delayMs: number) => void;
  /** Returns a random number in [0, 1). @defaultValue `Math.random` */
  readonly random?: () => number;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

const OPTION_KEYS = 'idempotent wasNotDone maxAttempts budget isRetryable backoffMs maxBackoffMs onRetry random clock';
/** Retries without a backoff yield to the event loop this often, so that timeouts and aborts can end them. */
const YIELD_EVERY = 100;

/** What {@link Retry.status} returns. */
export interface RetryStatus {
  readonly retries: number;
  /** How many retries the budget has refused. Each ended its call early. */
  readonly refused: number;
  /** How many retries the budget allows now; `Infinity` without a budget. */
  readonly budget: number;
}

/**
 * Retries a failed task with exponential backoff and jitter, if that is safe. To send each
 * attempt to another server, use `retrying` from `quorate/balancer/layers`. Retry in one place only: if three nested
 * layers each make three attempts, one call becomes 27.
 *
 * It retries the statuses 408, 429, and 5xx other than 501 and 505, whether the task returns the `Response` or throws,
 * as axios, got and ky do. It cancels the body of a response that it replaces, and follows `Retry-After` up to
 * `maxBackoffMs`.
 *
 * It does not retry an RPC handler's refusal, such as `not-found` or `sold-out`. `invalid-option` and `not-encodable`
 * are never retried, whatever `isRetryable` returns.
 *
 * While a breaker inside it runs its probe, it retries after `maxBackoffMs` at the latest.
 */
export class Retry implements Policy {
  readonly kind = 'retry';
  readonly #rules: RepeatRules;
  readonly #maxAttempts: number;
  readonly #budget: RetryBudget | undefined;
  readonly #isRetryable: (error: unknown) => boolean;
  readonly #backOff: BackOff;
  readonly #random: () => number;
  readonly #clock: Clock;
  readonly #onRetry: RetryOptions['onRetry'];
  #retries = 0;
  #refused = 0;

  /** @throws InvalidOptionError */
  constructor(options: RetryOptions = {}) {
    this.#rules = options;
    checkOptionKeys('Retry', options, OPTION_KEYS);
    this.#clock = options.clock ?? systemClock;
    const maxAttempts = (this.#maxAttempts = options.maxAttempts ?? 3);
    if (maxAttempts !== Infinity) checkNumber('maxAttempts', maxAttempts, { min: 1 });
    this.#onRetry = options.onRetry;
    this.#budget = options.budget;
    this.#isRetryable = options.isRetryable ?? ((error) => isWorthRepeating(error, options));
    const backoffMs = checkAtLeast('backoffMs', options.backoffMs ?? 100, 0);
    const maxBackoffMs = options.maxBackoffMs ?? Math.max(2000, backoffMs);
    this.#backOff = { backoffMs, maxBackoffMs: checkAtLeast('maxBackoffMs', maxBackoffMs, 0) };
    this.#random = options.random ?? systemRandom;
  }

  /**
   * Runs a task, and retries it on failure. If the last attempt returns a `Response`, resolves with it whatever its
   * status.
   *
   * @throws the error of the last attempt, with the outcome `unknown` if an earlier attempt may have had an effect
   * @throws the signal's reason if the signal aborts
   */
  async run<T>(task: Task<T>, options?: CallOptions): Promise<T> {
    const signal = signalOf(options);
    this.#budget?.deposit();
    for (let attempt = 1, mayBeDone = false; ; attempt++) {
      let ms: number | undefined;
      let failure: unknown;
      let result: T | undefined;
      try {
        result = await task(signal);
        failure = returnedFailureOf(result);
      } catch (error) {
        signal?.throwIfAborted();
        ms = this.#nextDelay((failure = error), attempt, signal);
        if (ms === undefined) throw afterEffects(mayBeDone, error);
      }
      if (failure !== undefined) ms ??= classifyResult(result, () => this.#nextDelay(failure, attempt, signal));
      if (ms === undefined) {
        recordLastError(signal);
        return result as T;
      }
      discard(result);
      mayBeDone ||= mayHaveBeenDone(failure, this.#rules);
      if (ms > 0 || attempt % YIELD_EVERY === 0) await sleep(this.#clock, ms, signal);
    }
  }

  /** Returns how many retries were made and refused so far, and the remaining budget. */
  status(): RetryStatus {
    return { retries: this.#retries, refused: this.#refused, budget: this.#budget?.balance ?? Infinity };
  }

  /** Counts a retry and returns its backoff. Returns undefined if the call should not be retried. */
  #nextDelay(error: unknown, attempt: number, signal: AbortSignal | undefined): number | undefined {
    const requestedMs = requestedWaitOf(error, this.#clock);
    const isTooLong = requestedMs > this.#backOff.maxBackoffMs;
    const isEarly = isTooLong && !(error as RefusedError).mayEndSooner;
    if (signal?.aborted || attempt >= this.#maxAttempts || isEarly) return undefined;
    if (!canRepeat(error, this.#rules) || !ignoreRejection(this.#isRetryable(error))) return undefined;
    if (this.#budget?.withdraw() === false) {
      this.#refused++;
      return undefined;
    }
    recordLastError(signal, error);
    this.#retries++;
    const delayMs = isTooLong
      ? this.#backOff.maxBackoffMs
      : requestedMs + backOffMs(this.#backOff, attempt, this.#random);
    callListeners(() => this.#onRetry?.(error, attempt, delayMs));
    return delayMs;
  }
}
