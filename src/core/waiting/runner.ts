/**
 * Runs user handlers, such as those of jobs and stream records, with a timeout and an abort signal. JavaScript cannot
 * stop a handler that ignores its signal, so the runner reports such a handler, waits for it for a limited time, and
 * then abandons it.
 */
import type { Cancel, Clock } from '../clock.ts';
import { QuorateError, TimeoutError } from '../errors.ts';
import { checkNumber } from '../options.ts';
import type { Report } from '../report.ts';
import { throwIfFailure, throwIfRedirected } from '../response.ts';
import { trackLastError, onAbort, withAnySignal, type LastError } from './signals.ts';
import { observeOrigin, runObserved } from './simulated.ts';
import { sleepInBackground } from './sleep.ts';
import { waitAtMost } from './timeout.ts';
import { onDeadline, soon } from './timers.ts';

/**
 * The grace period in which an aborted handler must return. A handler that is still running after it is called stuck.
 */
export const GRACE_MS = 1000;

/** How often a stuck handler is reported. */
const REMINDER_MS = 60_000;

/**
 * A stuck handler normally stops counting against the concurrency limit, so that other work can start. This caps the
 * number of such handlers; further ones keep their slots, so that running handlers cannot pile up without bound.
 */
const MAX_STUCK = 1000;

/**
 * The time budget for starting handlers in one event loop turn. Later starts are deferred, so that leases can be
 * renewed in between.
 */
const TURN_BUDGET_MS = 10;

/**
 * Validates the option `maxStuckMs`: how long to wait for a handler that ignores its abort signal. The default is ten
 * times the timeout, and at least ten minutes.
 *
 * @throws InvalidOptionError
 */
export function checkMaxStuck(maxStuckMs: number | undefined, timeoutMs: number): number {
  const range = { min: 0, max: Infinity, integer: false };
  return checkNumber('maxStuckMs', maxStuckMs ?? Math.max(10 * timeoutMs, 600_000), range);
}

const ATTEMPT = /* @__PURE__ */ Symbol('attempt');

/**
 * The descriptor of the `signal` property on a handler's argument. It is an own property, so that `{ ...job }` has it.
 * All arguments share the getter, since V8 is slow to create and collect objects that each have their own getter.
 */
const SIGNAL_PROPERTY = {
  enumerable: true,
  configurable: true,
  get(this: { readonly [ATTEMPT]: Attempt }): AbortSignal {
    return this[ATTEMPT].signal;
  },
};

/**
 * The descriptor of a `toJSON` method for a handler's argument. It omits `signal`, because logging the argument would
 * otherwise call the getter, and the handler would appear to use the signal (see `hasSignal`).
 */
const TO_JSON = {
  writable: true,
  configurable: true,
  value(this: Readonly<Record<string, unknown>>): object {
    return Object.fromEntries(Object.keys(this).flatMap((key) => (key === 'signal' ? [] : [[key, this[key]]])));
  },
};

/** One abortable call of a user's handler. */
export class Attempt {
  /** The abort reason; `undefined` until the attempt is aborted. */
  reason: unknown;
  /** Whether the runner has stopped waiting for a handler that still runs. */
  isAbandoned = false;
  /** Set by the runner, and called on the first abort. */
  onAbort: (() => void) | undefined;
  /**
   * The controller behind `signal`. Created lazily, since an AbortController costs more than the rest of running an
   * empty job.
   */
  #abortController: AbortController | undefined;
  #releaseController: AbortController | undefined;
  #errorSlot: LastError | undefined;

  /** The signal for the handler. */
  get signal(): AbortSignal {
    this.#abortController ??= new AbortController();
    this.#errorSlot ??= trackLastError(this.#abortController.signal, undefined);
    if (this.reason !== undefined) this.#abortController.abort(this.reason);
    return this.#abortController.signal;
  }

  /** Adds a lazily created `signal` to a handler's argument. */
  addSignalTo<Fields extends object>(fields: Fields): Fields & { readonly signal: AbortSignal } {
    Object.defineProperty(fields, ATTEMPT, { value: this });
    Object.defineProperty(fields, 'toJSON', TO_JSON);
    return Object.defineProperty(fields, 'signal', SIGNAL_PROPERTY) as Fields & { readonly signal: AbortSignal };
  }

  /**
   * Whether the handler has accessed `signal`. Without the signal, a handler cannot have stopped early
   * because of an abort, so its result may still count as a success.
   */
  get hasSignal(): boolean {
    return this.#abortController !== undefined;
  }

  /**
   * The latest error from a retry loop to which the handler passed its signal. It becomes the `cause` if the attempt
   * times out.
   */
  get lastError(): unknown {
    return this.#errorSlot?.error;
  }

  /** A signal that aborts when `release` is called. */
  get released(): AbortSignal {
    return (this.#releaseController ??= new AbortController()).signal;
  }

  /** Aborts the handler's signal. Only the first call has an effect. */
  abort(reason: unknown): void {
    if (this.reason !== undefined) return;
    this.reason = reason;
    this.onAbort?.();
    this.#abortController?.abort(reason);
  }

  throwIfAborted(): void {
    // eslint-disable-next-line @typescript-eslint/only-throw-error -- a signal's reason is passed on as it is
    if (this.reason !== undefined) throw this.reason;
  }

  /**
   * Aborts the attempt, and limits the wait for the handler to the grace period, so that a stuck handler does not block
   * later work with the same key. Used when the lease is lost or the owning component closes.
   */
  release(reason: unknown): void {
    (this.#releaseController ??= new AbortController()).abort();
    this.abort(reason);
  }
}

/** Options of a {@link Runner}. */
interface RunnerOptions {
  /** Names the handler in errors, such as `the handler of the queue mails`. */
  readonly name: string;
  readonly clock: Clock;
  /** The timeout of an attempt; may be `Infinity`. */
  readonly timeoutMs: number;
  /** Receives the errors about stuck handlers. */
  readonly report: Report;
  /** Creates the abort reason for a timeout. @defaultValue a `TimeoutError` */
  readonly createTimeoutError?: (what: string, lastError: unknown) => Error;
}

/** Options of one attempt. */
interface AttemptOptions {
  /** Names the work in messages, such as `the job 7`. */
  readonly what: string;
  /** Names the work in a simulation. @defaultValue the same name as in messages */
  readonly item?: string;
  /**
   * How long to keep waiting for a handler that still runs after the grace period: `maxStuckMs` if later work with the
   * same key must wait for it, and otherwise 0.
   */
  readonly stuckWaitMs: number;
  /** Whether to start the handler even if this turn of the event loop has used its time budget. */
  readonly startsAtOnce?: boolean;
  /** Aborts the attempt. */
  readonly signal?: AbortSignal;
  /** Ends the wait for a stuck handler, but does not abort the attempt. */
  readonly holdUntil?: AbortSignal;
  /**
   * Called when the wait for a stuck handler begins. The owner then gives the handler's concurrency slot to another
   * key.
   */
  readonly onStuck?: (() => void) | undefined;
}

/** A turn of the event loop in which handlers have started. */
interface EventLoopTurn {
  readonly since: number;
  readonly ended: Promise<void>;
}

/**
 * Runs user handlers for all components, with paced starts, a timeout, an abort signal and a grace period.
 * `decideRetry` handles their errors.
 */
export class Runner {
  readonly #options: RunnerOptions;
  #turn: EventLoopTurn | undefined;
  #stuckCount = 0;

  constructor(options: RunnerOptions) {
    this.#options = options;
    observeOrigin(options.clock, () => options.name);
  }

  /**
   * Calls `start` now, unless handlers have already taken `TURN_BUDGET_MS` in this turn of the event loop. In that case
   * it yields to the event loop first.
   */
  schedule<Result>(start: () => Result | Promise<Result>): Result | Promise<Result> {
    const turn = (this.#turn ??= this.#beginTurn());
    return this.#options.clock.now() - turn.since < TURN_BUDGET_MS
      ? start()
      : turn.ended.then(() => this.schedule(start));
  }

  /**
   * Calls a handler, and settles when it has ended or is abandoned. An aborted attempt fails even if the handler
   * returns, since its work may be incomplete. The exception is a handler that never read its signal and did not time
   * out.
   *
   * @throws the handler's error; the abort reason
   */
  run(attemptOptions: AttemptOptions, call: (attempt: Attempt) => unknown, attempt = new Attempt()): Promise<unknown> {
    if (attemptOptions.startsAtOnce) return this.#run(attemptOptions, call, attempt);
    return this.schedule(() => this.#run(attemptOptions, call, attempt)) as Promise<unknown>;
  }

  async #run(attemptOptions: AttemptOptions, call: (attempt: Attempt) => unknown, attempt: Attempt): Promise<unknown> {
    const { clock, timeoutMs, createTimeoutError, name } = this.#options;
    const { what, signal } = attemptOptions;
    if (signal?.aborted === true) attempt.abort(signal.reason);
    attempt.throwIfAborted();
    const unwatch = signal && onAbort(signal, () => attempt.abort(signal.reason));
    let timeout: Error | undefined;
    const cancel = onDeadline(clock, timeoutMs, () => {
      const cause = attempt.lastError;
      timeout = createTimeoutError?.(what, cause) ?? new TimeoutError(what, timeoutMs, { cause });
      attempt.abort(timeout);
    });
    let cancelAbandon: Cancel | undefined;
    try {
      const result = await new Promise((resolve, reject) => {
        attempt.onAbort = () => (cancelAbandon = this.#scheduleAbandon(attemptOptions, attempt, reject));
        const activity = () => ({ code: name, item: attemptOptions.item ?? what });
        Promise.resolve(runObserved(clock, activity, () => call(attempt))).then(resolve, reject);
      });
      if (timeout !== undefined) throw timeout;
      if (attempt.hasSignal) attempt.signal.throwIfAborted();
      throwIfRedirected(result);
      throwIfFailure(name, result);
      return result;
    } catch (thrown) {
      throw attempt.reason ?? thrown;
    } finally {
      attempt.onAbort = undefined;
      cancel();
      unwatch?.();
      cancelAbandon?.();
    }
  }

  /**
   * Calls `abandon` once the grace period and the wait for a stuck handler are over. The returned function cancels
   * that.
   */
  #scheduleAbandon(attemptOptions: AttemptOptions, attempt: Attempt, abandon: () => void): Cancel {
    const ended = new AbortController();
    const wait = async (): Promise<void> => {
      await sleepInBackground(this.#options.clock, GRACE_MS, ended.signal);
      await withAnySignal([ended.signal, attempt.released, attemptOptions.holdUntil], (signal) =>
        this.#awaitStuck(attemptOptions, attempt, signal),
      );
      if (ended.signal.aborted) return;
      attempt.isAbandoned = true;
      abandon();
    };
    void wait();
    return () => ended.abort();
  }

  /** Waits up to `stuckWaitMs` for a stuck handler, and reports it periodically. */
  async #awaitStuck(
    { what, stuckWaitMs, onStuck }: AttemptOptions,
    attempt: Attempt,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock, report } = this.#options;
    this.#stuckCount++;
    for (let waitedMs = 0; waitedMs < stuckWaitMs && !signal.aborted; waitedMs += REMINDER_MS) {
      if (waitedMs === 0 && this.#stuckCount <= MAX_STUCK) onStuck?.();
      const limit = stuckWaitMs === Infinity ? 'until it ends' : `up to ${stuckWaitMs - waitedMs} ms more`;
      const problem = `${what} has not stopped ${GRACE_MS + waitedMs} ms after its signal aborted, and the work behind it waits ${limit}`;
      const remedy = 'pass the signal to all that the handler awaits';
      report(new QuorateError('timeout', `${problem}; ${remedy}`, { cause: attempt.reason, outcome: 'unknown' }));
      await sleepInBackground(clock, Math.min(REMINDER_MS, stuckWaitMs - waitedMs), signal);
    }
    this.#stuckCount--;
  }

  #beginTurn(): EventLoopTurn {
    const { clock } = this.#options;
    const { promise, resolve } = Promise.withResolvers<void>();
    soon(clock, () => {
      this.#turn = undefined;
      resolve();
    });
    return { since: clock.now(), ended: promise };
  }
}

/**
 * Shuts down gracefully. Waits up to `drainMs` for `work`, then calls `stop`, which must call `release` on the running
 * attempts. Then waits up to two grace periods: one for the handlers to clean up, and one to store their outcomes.
 */
export async function drain(clock: Clock, drainMs: number, work: Promise<unknown>, stop: () => void): Promise<void> {
  await waitAtMost({ clock, timeoutMs: drainMs }, work);
  stop();
  await waitAtMost({ clock, timeoutMs: 2 * GRACE_MS }, work);
}
