import { checkClock, checkFunction, checkNumber, checkOptions, systemRandom, type Clock } from '../../core/index.js';
import { checkSignal } from '../../waiting/index.js';
import type { CallOptions, Policy, Task } from '../policy.js';
import { RefusedError } from '../refused-error.js';
import { RetryBudget } from '../retry-budget.js';
import { backOff, isSafeToRepeat, type RepeatRules } from './repeating.js';

/** Options of {@link Retry}. */
export interface RetryOptions extends RepeatRules {
  /** How often a task runs at most. @defaultValue 3 */
  readonly maxAttempts?: number;
  /** Limits the retries of all calls together. @defaultValue one with the defaults of `RetryBudget` */
  readonly budget?: RetryBudget;
  /** Returns false for errors that would come again. @defaultValue always true */
  readonly isRetryable?: (error: unknown) => boolean;
  /** Waits a random part of this before the second attempt, and of twice as much before each further one. @defaultValue 100 */
  readonly backoffMs?: number;
  /** The longest such wait. When a policy inside says to wait for longer, the call fails at once. @defaultValue 2000 */
  readonly maxBackoffMs?: number;
  /** Uniform in [0, 1). @defaultValue `Math.random` */
  readonly random?: () => number;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** What {@link Retry.status} returns. */
export interface RetryStatus {
  readonly retries: number;
  /** How many retries the budget allows now. */
  readonly budget: number;
}

/**
 * Runs a task again when it fails, if that is safe and the budget allows it. To send each attempt to another server use `retrying` of
 * `quorate/balancer/layers`. Retry in one place only: three attempts in each of three layers are 27 calls.
 */
export class Retry implements Policy {
  readonly kind = 'retry';
  readonly #rules: RepeatRules;
  readonly #maxAttempts: number;
  readonly #budget: RetryBudget;
  readonly #isRetryable: (error: unknown) => boolean;
  readonly #backoffMs: number;
  readonly #maxBackoffMs: number;
  readonly #wait: { readonly clock: Clock; readonly random: () => number };
  #retries = 0;

  /** @throws InvalidOptionError */
  constructor(options: RetryOptions = {}) {
    this.#rules = checkOptions('options', options);
    const clock = checkClock(options.clock);
    this.#maxAttempts = checkNumber('maxAttempts', options.maxAttempts ?? 3, { min: 1 });
    this.#budget = options.budget ?? new RetryBudget({ now: () => clock.now() });
    this.#isRetryable = checkFunction('isRetryable', options.isRetryable ?? (() => true));
    this.#backoffMs = checkNumber('backoffMs', options.backoffMs ?? 100, { min: 0, integer: false });
    this.#maxBackoffMs = checkNumber('maxBackoffMs', options.maxBackoffMs ?? 2000, { min: 0, integer: false });
    this.#wait = { clock, random: checkFunction('random', options.random ?? systemRandom) };
  }

  /**
   * Runs a task until it succeeds.
   *
   * @throws what the last attempt throws; the reason of the signal
   */
  async run<T>(task: Task<T>, { signal }: CallOptions = {}): Promise<T> {
    checkSignal(signal);
    this.#budget.deposit();
    for (let attempt = 1; ; attempt++) {
      let leastMs = 0;
      try {
        return await task(signal);
      } catch (error) {
        signal?.throwIfAborted();
        leastMs = error instanceof RefusedError ? (error.retryAfterMs ?? 0) : 0;
        const isPossible = attempt < this.#maxAttempts && leastMs <= this.#maxBackoffMs;
        if (!isPossible || !isSafeToRepeat(error, this.#rules) || !this.#isRetryable(error)) throw error;
        if (!this.#budget.withdraw()) throw error;
      }
      this.#retries++;
      const ms = Math.min(this.#maxBackoffMs, this.#backoffMs * 2 ** (attempt - 1));
      await backOff(ms, { ...this.#wait, signal }, leastMs);
    }
  }

  /** Counts since it was made, and the budget as of now. */
  status(): RetryStatus {
    return { retries: this.#retries, budget: this.#budget.balance };
  }
}
