import { checkAtLeast, checkNumber, checkOptionKeys } from '../options.ts';
import { systemNow } from '../system.ts';
import { TimeWindow } from './outcome-window.ts';

/** Options of {@link RetryBudget}. */
export interface RetryBudgetOptions {
  /**
   * How many retries each new request adds to the budget.
   *
   * @defaultValue 0.2, as in Finagle: if every request fails, load grows by a fifth
   */
  readonly ratio?: number;
  /** How many retries a second are always allowed. @defaultValue 10, as in Finagle */
  readonly minPerSecond?: number;
  /** How long a request counts towards the budget, in milliseconds. @defaultValue 10000, as in Finagle */
  readonly windowMs?: number;
  /** Returns the time of a monotonic clock, in milliseconds. @defaultValue `performance.now` */
  readonly now?: () => number;
}

/**
 * Limits retries and hedged requests to a fraction of all requests, like Finagle's `RetryBudget`. This keeps retries
 * from multiplying the load during an outage (a retry storm). Use one budget for all requests to the same servers.
 *
 * O(1).
 */
export class RetryBudget {
  readonly #ratio: number;
  readonly #reserve: number;
  readonly #now: () => number;
  /** Counts requests and retries. Retries are recorded as the window's failures. */
  readonly #window: TimeWindow;

  /** @throws InvalidOptionError */
  constructor(options: RetryBudgetOptions = {}) {
    checkOptionKeys('RetryBudget', options, 'ratio minPerSecond windowMs now');
    const { ratio = 0.2, minPerSecond = 10, windowMs = 10_000, now } = options;
    this.#ratio = checkNumber('ratio', ratio, { min: 0, max: 1000, integer: false });
    checkAtLeast('minPerSecond', minPerSecond, 0);
    checkAtLeast('windowMs', windowMs, 1);
    this.#reserve = (minPerSecond * windowMs) / 1000;
    this.#window = new TimeWindow(windowMs);
    this.#now = now ?? systemNow;
  }

  /** How many retries may be made now. */
  get balance(): number {
    this.#window.dropExpired(this.#now());
    const { calls, failures: retries } = this.#window;
    return Math.floor(this.#reserve + this.#ratio * (calls - retries) - retries + 1e-9);
  }

  /** Counts a new request, which adds `ratio` retries to the budget. Do not call this method for a retry. */
  deposit(): void {
    this.#window.add(false, this.#now());
  }

  /** Returns whether the budget allows a retry. If it does, the retry is subtracted from the budget. */
  withdraw(): boolean {
    if (this.balance < 1) return false;
    this.#window.add(true, this.#now());
    return true;
  }
}
