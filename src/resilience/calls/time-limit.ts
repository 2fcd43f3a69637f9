import {
  checkClock,
  checkNumber,
  checkOptions,
  InvalidOptionError,
  TimeoutError,
  type Clock,
} from '../../core/index.js';
import { checkSignal, holdProcess, onAbort, onDeadline } from '../../waiting/index.js';
import type { CallOptions, Policy, Task } from '../policy.js';
import { shareTimer } from '../shared-timer.js';

/** Options of {@link TimeLimit}. */
export interface TimeLimitOptions {
  readonly timeoutMs: number;
  /** What it limits: `attempt` belongs inside a `Retry`, `total` outside of it. @defaultValue `'attempt'` */
  readonly scope?: 'attempt' | 'total';
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** What {@link TimeLimit.status} returns. */
export interface TimeLimitStatus {
  readonly inFlight: number;
  /** How many calls had no result in time. */
  readonly timedOut: number;
}

/**
 * Gives up calls that take too long: aborts the signal of the task, and rejects at once, also when the task ignores that. One timer for all
 * calls.
 */
export class TimeLimit implements Policy {
  readonly kind: 'attempt-time-limit' | 'total-time-limit';
  readonly #timeoutMs: number;
  readonly #clock: Clock;
  readonly #timer: Clock;
  #inFlight = 0;
  #timedOut = 0;

  /** @throws InvalidOptionError */
  constructor(options: TimeLimitOptions) {
    const { timeoutMs, scope = 'attempt' } = checkOptions('options', options, 'an object with timeoutMs');
    if (scope !== 'attempt' && scope !== 'total') throw new InvalidOptionError('scope', scope, "'attempt' or 'total'");
    this.kind = `${scope}-time-limit`;
    this.#timeoutMs = checkNumber('timeoutMs', timeoutMs, { min: 1, integer: false });
    this.#clock = checkClock(options.clock);
    this.#timer = shareTimer(this.#clock);
  }

  /**
   * Runs a task.
   *
   * @throws TimeoutError with outcome `unknown`; the reason of the signal; what the task throws
   */
  async run<T>(task: Task<T>, { signal }: CallOptions = {}): Promise<T> {
    checkSignal(signal);
    const controller = new AbortController();
    const release = holdProcess(this.#clock);
    let cancel = (): void => {};
    this.#inFlight++;
    try {
      return await new Promise<T>((resolve, reject) => {
        const giveUp = (reason: unknown): void => {
          reject(reason); // first, since the task may reject because of the signal
          controller.abort(reason);
        };
        const stopTimer = onDeadline(this.#timer, this.#timeoutMs, () => {
          this.#timedOut++;
          giveUp(new TimeoutError('the call', this.#timeoutMs));
        });
        const unwatch = signal && onAbort(signal, () => giveUp(signal.reason));
        cancel = () => {
          stopTimer();
          unwatch?.();
        };
        const begin = async (): Promise<T> => task(controller.signal);
        begin().then(resolve, reject);
      });
    } finally {
      this.#inFlight--;
      cancel();
      release();
    }
  }

  /** What is open, and what took too long since it was made. */
  status(): TimeLimitStatus {
    return { inFlight: this.#inFlight, timedOut: this.#timedOut };
  }
}
