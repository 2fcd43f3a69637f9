import { withCallerStack } from '../../../core/caller-stack.ts';
import { signalOf, type CallOptions, type Policy } from '../../../core/calls/policy.ts';
import type { Clock } from '../../../core/clock.ts';
import { TimeoutError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { systemClock } from '../../../core/system.ts';
import { Deadlines, linkAbortToBody, watchTimeout } from '../../../core/waiting/index.ts';
import { trackLastError } from '../../../core/waiting/signals.ts';

/** Options of {@link TimeLimit}. */
export interface TimeLimitOptions {
  readonly timeoutMs: number;
  /**
   * Whether the limit covers one attempt or all attempts of a call. In `wrap`, put an `attempt` limit inside a `Retry`,
   * and a `total` limit outside.
   *
   * @defaultValue `'attempt'`
   */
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
 * Times out slow calls: aborts the task's signal and rejects at once, even if the task ignores the signal. All calls
 * share one timer.
 *
 * The limit ends when the task returns. If it returns a `Response` or a stream, only the caller's signal can still
 * abort the body, so read the body inside the task.
 *
 * Without a `TimeLimit`, the task gets the caller's signal, which may be `undefined`. Under
 * `exactOptionalPropertyTypes`, pass it on as `fetch(url, { signal: signal ?? null })`.
 */
export class TimeLimit implements Policy {
  readonly kind: 'attempt-time-limit' | 'total-time-limit';
  readonly #timeoutMs: number;
  readonly #clock: Clock;
  /** The deadlines of the open calls. A call's `expire` is set to `null` when the call ends. */
  readonly #deadlines: Deadlines<{ expire: (() => void) | null }>;
  #inFlight = 0;
  #timedOut = 0;

  /** @throws InvalidOptionError */
  constructor(options: TimeLimitOptions) {
    const { timeoutMs, scope = 'attempt' } = options;
    checkOptionKeys('TimeLimit', options, 'timeoutMs scope clock');
    this.kind = `${scope}-time-limit`;
    this.#timeoutMs = checkNumber('timeoutMs', timeoutMs, { min: 1, integer: false });
    this.#clock = options.clock ?? systemClock;
    this.#deadlines = new Deadlines({
      clock: this.#clock,
      count: () => this.#inFlight,
      isOpen: ({ expire }) => expire !== null,
      expire: ({ expire }) => expire!(),
    });
  }

  /**
   * Runs a task with the timeout.
   *
   * @throws TimeoutError with outcome `unknown` if the task does not finish within `timeoutMs`. If this policy wraps a
   * `Retry`, the message includes the error of the last failed attempt
   * @throws the signal's reason if the signal aborts
   * @throws any error that the task throws
   */
  async run<T>(task: (signal: AbortSignal) => T | Promise<T>, options?: CallOptions): Promise<T> {
    const signal = signalOf(options);
    const controller = new AbortController();
    const lastAttempt = trackLastError(controller.signal, signal);
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const giveUp = (reason: unknown): void => {
      reject(reason); // reject before aborting, since the abort may make the task reject too
      controller.abort(reason);
    };
    let timeout: TimeoutError | undefined;
    const call: { expire: (() => void) | null } = {
      expire: () => {
        this.#timedOut++;
        timeout = new TimeoutError('the call', this.#timeoutMs, { cause: lastAttempt.error });
        giveUp(timeout);
      },
    };
    const unwatch = watchTimeout({ clock: this.#clock, signal }, () => {}, giveUp);
    this.#inFlight++;
    this.#deadlines.add(call, this.#clock.now() + this.#timeoutMs);
    new Promise<T>((resolveTask) => resolveTask(task(controller.signal))).then(resolve, reject);
    try {
      const result = await promise;
      linkAbortToBody(result, controller, signal);
      return result;
    } finally {
      if (timeout) withCallerStack(timeout);
      this.#inFlight--;
      call.expire = null;
      this.#deadlines.delete(call);
      unwatch();
    }
  }

  /** Returns how many calls are open, and how many have timed out. */
  status(): TimeLimitStatus {
    return { inFlight: this.#inFlight, timedOut: this.#timedOut };
  }
}
