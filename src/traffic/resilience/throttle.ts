import type { Clock } from '../../base/core/clock.js';
import { checkFunction, checkNumber, checkOptionKeys, checkOptions } from '../../base/core/options.js';
import { checkClock, systemRandom } from '../../base/core/system.js';
import { TimeWindow } from './breaker/outcome-window.js';
import { failureIn } from './http-answers.js';
import { RefusedError, signalOf, type CallOptions, type Policy, type Task } from './policy.js';
import { verdictOf, type Verdict } from './verdict.js';

/** Options of {@link AdaptiveThrottle}. */
export interface AdaptiveThrottleOptions {
  /**
   * Sends up to so many times what is accepted. @defaultValue 2, as Google does: it soon learns that the server is well again
   */
  readonly multiplier?: number;
  /** How long a call counts. @defaultValue 120000 */
  readonly windowMs?: number;
  /** Says which errors mean that the server did not accept the call. @defaultValue as `CircuitBreaker`, and its rate limit */
  readonly judge?: (error: unknown, signal: AbortSignal | undefined) => Verdict;
  /** Uniform in [0, 1). @defaultValue `Math.random` */
  readonly random?: () => number;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** What {@link AdaptiveThrottle.status} returns. */
export interface AdaptiveThrottleStatus {
  /** Calls in the window, also those that were refused here. */
  readonly calls: number;
  readonly accepted: number;
  /** Which part of the calls is refused now, from 0 to below 1. */
  readonly refusing: number;
}

/**
 * Refuses calls here that the server would refuse anyway, more of them the fewer it accepts ("Site Reliability Engineering", chapter
 * "Handling Overload"). Gentler than a breaker, since some calls always pass. For callers with many calls a minute; with few use
 * `CircuitBreaker`.
 *
 * O(1), without timers.
 */
export class AdaptiveThrottle implements Policy {
  readonly kind = 'throttle';
  readonly #multiplier: number;
  readonly #judge: (error: unknown, signal: AbortSignal | undefined) => Verdict;
  readonly #random: () => number;
  readonly #clock: Clock;
  readonly #calls: TimeWindow;
  readonly #accepted: TimeWindow;

  /** @throws InvalidOptionError */
  constructor(options: AdaptiveThrottleOptions = {}) {
    checkOptions('options', options);
    checkOptionKeys('AdaptiveThrottle', options, 'multiplier windowMs judge random clock');
    this.#multiplier = checkNumber('multiplier', options.multiplier ?? 2, { min: 1, integer: false });
    const windowMs = checkNumber('windowMs', options.windowMs ?? 120_000, { min: 1, integer: false });
    this.#calls = new TimeWindow(windowMs);
    this.#accepted = new TimeWindow(windowMs);
    this.#judge = checkFunction('judge', options.judge ?? verdictOf);
    this.#random = checkFunction('random', options.random ?? systemRandom);
    this.#clock = checkClock(options.clock);
  }

  /** Whether a call may be made; it is counted in any case. Say by {@link AdaptiveThrottle.accept} when the server accepted it. */
  allow(now = this.#clock.now()): boolean {
    const refusing = this.#refusing(now);
    this.#calls.add(false, now);
    return refusing === 0 || this.#random() >= refusing;
  }

  /** Counts a call that the server accepted. */
  accept(now = this.#clock.now()): void {
    this.#accepted.add(false, now);
  }

  /**
   * Runs a task unless the server would probably refuse it.
   *
   * @throws RefusedError with code `throttled`; what the task throws
   */
  async run<T>(task: Task<T>, options?: CallOptions): Promise<T> {
    const signal = signalOf(options);
    if (!this.allow()) throw new RefusedError('throttled', 'the server refuses too many calls');
    let isAccepted = true;
    try {
      const result = await task(signal);
      const failure = failureIn(result);
      isAccepted = failure === undefined || this.#judge(failure, signal) === 'ignored';
      return result;
    } catch (error) {
      isAccepted = this.#judge(error, signal) === 'ignored';
      throw error;
    } finally {
      if (isAccepted) this.accept();
    }
  }

  /** What it has counted in the window. */
  status(): AdaptiveThrottleStatus {
    const refusing = this.#refusing(this.#clock.now());
    return { calls: this.#calls.calls, accepted: this.#accepted.calls, refusing };
  }

  #refusing(now: number): number {
    this.#calls.forget(now);
    this.#accepted.forget(now);
    const { calls } = this.#calls;
    return Math.max(0, (calls - this.#multiplier * this.#accepted.calls) / (calls + 1));
  }
}
