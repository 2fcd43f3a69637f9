import { ignoreRejection } from '../../core/callback-results.ts';
import { classifyResult, returnedFailureOf } from '../../core/calls/http-answers.ts';
import { TimeWindow } from '../../core/calls/outcome-window.ts';
import { RefusedError, signalOf, type CallOptions, type Policy, type Task } from '../../core/calls/policy.ts';
import { isOutOfTime, verdictOf, type Verdict } from '../../core/calls/verdict.ts';
import type { Clock } from '../../core/clock.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { systemRandom, systemClock } from '../../core/system.ts';
import { onAbort } from '../../core/waiting/index.ts';

/** Options of {@link AdaptiveThrottle}. */
export interface AdaptiveThrottleOptions {
  /**
   * How many calls the client may send for each call that the server accepts. Beyond that, calls are refused locally.
   *
   * @defaultValue 2, as at Google, so that the client quickly notices when the server recovers
   */
  readonly multiplier?: number;
  /** The length of the window in which calls are counted, in milliseconds. @defaultValue 120000 */
  readonly windowMs?: number;
  /**
   * Classifies an error: `failed` means that the server did not accept the call.
   *
   * @defaultValue the default `judge` of `CircuitBreaker`, except that status 429 and a server's `rate-limited` count
   * as `failed`
   */
  readonly judge?: (error: unknown, signal: AbortSignal | undefined) => Verdict;
  /** Returns a random number in [0, 1). @defaultValue `Math.random` */
  readonly random?: () => number;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** What {@link AdaptiveThrottle.status} returns. */
export interface AdaptiveThrottleStatus {
  /** The number of calls in the window, including those that the throttle refused. `run` counts a call at its end. */
  readonly calls: number;
  readonly accepted: number;
  /** The fraction of calls being refused, from 0 to below 1. */
  readonly refusing: number;
}

/**
 * Client-side throttling: the fewer calls the server accepts, the more are refused locally ("Site Reliability
 * Engineering", chapter "Handling Overload"). It is gentler than a breaker, since some calls always pass. It works only
 * with many calls per minute. If calls are rare, use `CircuitBreaker`.
 *
 * `run` counts a call when it ends or times out, so use a `TimeLimit` to detect a server that hangs.
 *
 * A dead server gets about one call per window. Each accepted call lets `multiplier` more pass at once, so traffic
 * returns within a few round trips of the first success.
 *
 * O(1), without timers.
 *
 * For a server with a fixed quota, a rate limiter wastes fewer calls.
 */
export class AdaptiveThrottle implements Policy {
  readonly kind = 'throttle';
  readonly #multiplier: number;
  readonly #judge: (error: unknown, signal: AbortSignal | undefined) => Verdict;
  readonly #random: () => number;
  readonly #clock: Clock;
  readonly #calls: TimeWindow;
  readonly #acceptedCalls: TimeWindow;
  readonly #windowMs: number;
  /** The calls that were sent and accepted in the last tenth of the window. They show a recovery early. */
  readonly #recentlySent: TimeWindow;
  readonly #recentlyAccepted: TimeWindow;
  /** When the current run of unaccepted calls began. If it lasts a whole window, the server is considered dead. */
  #unacceptedSince: number | undefined;
  /**
   * While the server is dead, each call adds its probability of passing to this sum. At 1, a call is sent as a probe.
   */
  #probeCredit = 0;
  /** The calls of `run` that have neither ended nor timed out. */
  #openCalls = 0;

  /** @throws InvalidOptionError */
  constructor(options: AdaptiveThrottleOptions = {}) {
    checkOptionKeys('AdaptiveThrottle', options, 'multiplier windowMs judge random clock');
    this.#multiplier = checkNumber('multiplier', options.multiplier ?? 2, { min: 1, integer: false });
    const windowMs = checkNumber('windowMs', options.windowMs ?? 120_000, { min: 1, integer: false });
    this.#calls = new TimeWindow(windowMs);
    this.#acceptedCalls = new TimeWindow(windowMs);
    this.#windowMs = windowMs;
    this.#recentlySent = new TimeWindow(windowMs / 10);
    this.#recentlyAccepted = new TimeWindow(windowMs / 10);
    this.#judge = options.judge ?? verdictOf;
    this.#random = options.random ?? systemRandom;
    this.#clock = options.clock ?? systemClock;
  }

  /**
   * Returns whether a call may be made, and counts it either way. Call {@link AdaptiveThrottle.accept} if the server
   * accepts it. Until then the call counts as not accepted, so use `run` for bursts and slow calls.
   */
  allow(now = this.#clock.now()): boolean {
    const isAllowed = this.#admit(now);
    this.#count(now);
    return isAllowed;
  }

  /** Counts a call that the server accepted. */
  accept(now = this.#clock.now()): void {
    this.#acceptedCalls.add(false, now);
    this.#recentlyAccepted.add(false, now);
    this.#unacceptedSince = undefined;
  }

  /**
   * Runs a task unless the server would probably refuse it.
   *
   * @throws RefusedError with code `throttled` if the call is refused locally
   * @throws any error that the task throws
   */
  async run<T>(task: Task<T>, options?: CallOptions): Promise<T> {
    const signal = signalOf(options);
    if (!this.#admit(this.#clock.now())) {
      this.#count();
      throw new RefusedError('throttled', 'the call was not sent, since the server refused too many recent calls');
    }
    let isCounted = false;
    this.#openCalls++;
    const countOnce = (): void => {
      if (isCounted) return;
      isCounted = true;
      this.#openCalls--;
      this.#count();
    };
    // A task that ignores the signal of an outer timeout may never end.
    const unwatch = signal && onAbort(signal, () => isOutOfTime(signal) && countOnce());
    let isAccepted = true;
    try {
      let result: T;
      try {
        result = await task(signal);
      } catch (error) {
        isAccepted = this.#wasAccepted(error, signal);
        throw error;
      }
      const failure = returnedFailureOf(result);
      if (failure !== undefined) isAccepted = classifyResult(result, () => this.#wasAccepted(failure, signal));
      return result;
    } finally {
      unwatch?.();
      countOnce();
      if (isAccepted) this.accept();
    }
  }

  /** Returns the counters of the current window. */
  status(): AdaptiveThrottleStatus {
    const refusalRate = this.#refusalRate(this.#clock.now());
    return { calls: this.#calls.calls, accepted: this.#acceptedCalls.calls, refusing: refusalRate };
  }

  #wasAccepted(error: unknown, signal: AbortSignal | undefined): boolean {
    return ignoreRejection(this.#judge(error, signal)) !== 'failed';
  }

  #admit(now: number): boolean {
    const refusalRate = this.#refusalRate(now);
    const isDead = now - (this.#unacceptedSince ?? now) > this.#windowMs;
    const isAllowed = refusalRate === 0 || (isDead ? this.#takeProbe(refusalRate) : this.#random() >= refusalRate);
    if (isAllowed) this.#recentlySent.add(false, now);
    return isAllowed;
  }

  #count(now = this.#clock.now()): void {
    if (countOf(this.#calls, now) === 0) this.#unacceptedSince = undefined;
    this.#calls.add(false, now);
    this.#unacceptedSince ??= now;
  }

  /**
   * Returns whether to send this call to a dead server as a probe. The rate equals that of random throttling, but the
   * probes are evenly spaced, so that an unlucky gap cannot delay noticing a recovery.
   */
  #takeProbe(refusalRate: number): boolean {
    this.#probeCredit += 1 - refusalRate;
    if (this.#probeCredit < 1) return false;
    this.#probeCredit--;
    return true;
  }

  #refusalRate(now: number): number {
    const calls = countOf(this.#calls, now);
    // Failures can end sooner than successes, so each open call offsets one failure.
    const excess = calls - this.#multiplier * countOf(this.#acceptedCalls, now) - this.#openCalls;
    if (excess <= 0) return 0;
    const isRecovering = countOf(this.#recentlySent, now) < this.#multiplier * countOf(this.#recentlyAccepted, now);
    return isRecovering ? 0 : excess / (calls + 1);
  }
}

function countOf(window: TimeWindow, now: number): number {
  window.dropExpired(now);
  return window.calls;
}
