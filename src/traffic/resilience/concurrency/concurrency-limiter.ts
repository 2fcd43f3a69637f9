import { ignoreRejection } from '../../../core/callback-results.ts';
import { classifyResult, returnedFailureOf, statusOf } from '../../../core/calls/http-answers.ts';
import { signalOf, type CallOptions, type Policy, type Task } from '../../../core/calls/policy.ts';
import { isOutOfTime, quorateCauseOf } from '../../../core/calls/verdict.ts';
import type { Clock } from '../../../core/clock.ts';
import { OverloadedError } from '../../../core/errors.ts';
import { failedBeforeSending } from '../../../core/network-errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { causesOf, isResourceExhausted } from '../../../core/reason.ts';
import { systemClock } from '../../../core/system.ts';
import { holdRequest } from '../../../core/waiting/index.ts';
import { gradient2, type ConcurrencyAlgorithm } from './algorithm.ts';

/** Options of {@link ConcurrencyLimiter}. */
export interface ConcurrencyLimiterOptions {
  /**
   * The algorithm that adjusts the limit: `aimd()`, `vegas()` or `gradient2()`. Create a separate one for each limiter.
   *
   * @defaultValue `gradient2()`
   */
  readonly algorithm?: ConcurrencyAlgorithm;
  /** The minimum time between adjustments of the limit, in milliseconds. @defaultValue 1000 */
  readonly windowMs?: number;
  /** The minimum number of calls between adjustments of the limit. @defaultValue 10 */
  readonly minCalls?: number;
  /**
   * Whether an error means that the server is overloaded.
   *
   * @defaultValue a function that returns true for the codes `timeout` and `overloaded`, for HTTP status 503 or 504,
   * and for calls that were aborted by a timeout
   */
  readonly isDrop?: (error: unknown, signal: AbortSignal | undefined) => boolean;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** What {@link ConcurrencyLimiter.status} returns. */
export interface ConcurrencyLimiterStatus {
  /** How many calls may be open now. */
  readonly limit: number;
  readonly inFlight: number;
  /** How many calls were refused since the limiter was created. */
  readonly refused: number;
}

/**
 * Limits the number of concurrent calls, and adapts the limit to what the server can handle. Excess calls are refused.
 * If you know the right limit, use `Bulkhead`, or `RequestScheduler` to queue excess calls.
 *
 * O(1) per call, without timers.
 */
export class ConcurrencyLimiter implements Policy {
  readonly kind = 'concurrency-limit';
  readonly #algorithm: ConcurrencyAlgorithm;
  readonly #windowMs: number;
  readonly #minCalls: number;
  readonly #isDrop: (error: unknown, signal: AbortSignal | undefined) => boolean;
  readonly #clock: Clock;
  #inFlight = 0;
  #refused = 0;
  /** When the current measurement window may end. */
  #windowEndsAt = -Infinity;
  #calls = 0;
  #sumMs = 0;
  #peakInFlight = 0;
  #drops = 0;

  /** @throws InvalidOptionError */
  constructor(options: ConcurrencyLimiterOptions = {}) {
    checkOptionKeys('ConcurrencyLimiter', options, 'algorithm windowMs minCalls isDrop clock');
    this.#algorithm = options.algorithm ?? gradient2();
    this.#windowMs = checkNumber('windowMs', options.windowMs ?? 1000, { min: 0, integer: false });
    this.#minCalls = checkNumber('minCalls', options.minCalls ?? 10, { min: 1 });
    this.#isDrop = options.isDrop ?? isOverload;
    this.#clock = options.clock ?? systemClock;
  }

  /**
   * Starts a call if the current limit allows it. If this method returns true, end the call with
   * {@link ConcurrencyLimiter.leave}.
   */
  enter(): boolean {
    if (this.#inFlight + 1 > Math.max(1, this.#algorithm.limit)) {
      this.#refused++;
      return false;
    }
    this.#inFlight++;
    if (this.#inFlight > this.#peakInFlight) this.#peakInFlight = this.#inFlight;
    return true;
  }

  /**
   * Ends a call.
   *
   * @param rttMs - how long the call took, in milliseconds
   * @param result - `ignored` if the duration is meaningless, as for a call that failed at once
   */
  leave(rttMs: number, result: 'succeeded' | 'dropped' | 'ignored', now = this.#clock.now()): void {
    if (this.#inFlight === 0) return; // `leave` was called twice
    this.#inFlight--;
    if (result === 'ignored') return;
    this.#calls++;
    if (rttMs >= 0) this.#sumMs += Number(rttMs);
    if (result === 'dropped') this.#drops++;
    if (this.#calls >= this.#minCalls && now >= this.#windowEndsAt) this.#endWindow(now);
  }

  /**
   * Runs a task if the current limit allows another call.
   *
   * @throws OverloadedError if the limit is reached
   * @throws any error that the task throws
   */
  async run<T>(task: Task<T>, options?: CallOptions): Promise<T> {
    const signal = signalOf(options);
    if (!this.enter()) throw new OverloadedError('the concurrency limiter', Math.floor(this.#algorithm.limit));
    const begunAt = this.#clock.now();
    let result: 'succeeded' | 'dropped' | 'ignored' = 'ignored';
    const release = holdRequest();
    try {
      let value: T;
      try {
        value = await task(signal);
      } catch (error) {
        if (ignoreRejection(this.#isDrop(error, signal))) result = 'dropped';
        throw error;
      }
      const failure = returnedFailureOf(value);
      if (failure === undefined) result = 'succeeded';
      else if (classifyResult(value, () => ignoreRejection(this.#isDrop(failure, signal)))) result = 'dropped';
      return value;
    } finally {
      release();
      const now = this.#clock.now();
      this.leave(now - begunAt, result, now);
    }
  }

  /** Returns the current limit and the counters. */
  status(): ConcurrencyLimiterStatus {
    return { limit: Math.floor(this.#algorithm.limit), inFlight: this.#inFlight, refused: this.#refused };
  }

  #endWindow(now: number): void {
    const rttMs = Math.max(this.#sumMs / this.#calls, Number.MIN_VALUE);
    const counts = { calls: this.#calls, drops: this.#drops };
    this.#algorithm.update({ rttMs, inFlight: this.#peakInFlight, dropped: this.#drops > 0 }, counts);
    [this.#calls, this.#sumMs, this.#drops] = [0, 0, 0];
    this.#peakInFlight = this.#inFlight;
    this.#windowEndsAt = now + this.#windowMs;
  }
}

/** The default `isDrop`: whether an error is a timeout, or shows that the server is overloaded. */
function isOverload(error: unknown, signal: AbortSignal | undefined): boolean {
  if (signal?.aborted === true) return isOutOfTime(signal);
  if (isResourceExhausted(error)) return false;
  if ([503, 504].includes(statusOf(error) ?? 0)) return true;
  const code = quorateCauseOf(error)?.code;
  if (code !== undefined) return ['timeout', 'time-limit', 'overloaded'].includes(code);
  const causes = causesOf(error);
  return causes.some(({ name }) => name === 'TimeoutError') && !causes.some(failedBeforeSending);
}
