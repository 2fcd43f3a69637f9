import { callListeners } from '../../../core/call-listener.ts';
import { ignoreRejection } from '../../../core/callback-results.ts';
import { classifyResult, returnedFailureOf } from '../../../core/calls/http-answers.ts';
import { CountWindow, ExtendedWindow, TimeWindow, type OutcomeWindow } from '../../../core/calls/outcome-window.ts';
import { RefusedError, signalOf, type CallOptions, type Policy, type Task } from '../../../core/calls/policy.ts';
import { breakerVerdictOf, type Verdict } from '../../../core/calls/verdict.ts';
import type { Clock } from '../../../core/clock.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys, defaultUpTo } from '../../../core/options.ts';
import { systemRandom, systemClock } from '../../../core/system.ts';
import { exponentialMs } from '../../../core/waiting/index.ts';

/**
 * The state of a circuit breaker. `closed`: calls pass. `open`: calls are refused. `half-open`: a few calls pass as
 * probes.
 */
export type BreakerState = 'closed' | 'open' | 'half-open';

/** Options of {@link CircuitBreaker}. */
export interface CircuitBreakerOptions {
  /** The circuit opens when this fraction of the calls in the window has failed. @defaultValue 0.5 */
  readonly failureRate?: number;
  /**
   * The length of the window in which calls are counted, in milliseconds. If you set it, older calls never count.
   *
   * @defaultValue 10000, as Hystrix does. While that window has fewer than `minCalls` calls, the last 20 calls count
   * (or `minCalls`, if that is more), however old they are
   */
  readonly windowMs?: number;
  /**
   * The number of most recent calls from which the failure rate is computed, however old they are. It is an alternative
   * to `windowMs`.
   */
  readonly windowCalls?: number;
  /**
   * The minimum number of calls in the window before the circuit can open.
   *
   * @defaultValue 20, or `windowCalls` if that is less
   */
  readonly minCalls?: number;
  /**
   * How long the circuit stays open, in milliseconds. Each failed probe doubles the time, up to `maxOpenMs`.
   *
   * @defaultValue 5000, or `maxOpenMs` if that is less
   */
  readonly openMs?: number;
  /** The longest time that the circuit stays open, in milliseconds. @defaultValue 60000, or `openMs` if that is more */
  readonly maxOpenMs?: number;
  /**
   * How many probe calls decide whether the circuit closes. The circuit opens again if the fraction of these probes
   * that fail reaches `failureRate`.
   *
   * @defaultValue 1
   */
  readonly probes?: number;
  /**
   * The timeout for a probe call in the half-open state, in milliseconds. A probe that hangs for longer counts as
   * failed. If it succeeds later, it still closes the circuit, unless it has exceeded `slowCallMs`.
   *
   * @defaultValue 10000, or `slowCallMs` if that is more
   */
  readonly probeTimeoutMs?: number;
  /** A call that takes longer than this many milliseconds counts as failed, even if it succeeds. @defaultValue none */
  readonly slowCallMs?: number;
  /**
   * Classifies an error as `failed`, as `succeeded` if it is a healthy service's answer, or as `ignored` if it says
   * nothing about the service's health. If the task returns a `Response` with status 408, 429 or 5xx, this function
   * gets an error with `status` and `response`.
   *
   * @defaultValue a function that returns `succeeded` for a refusal such as status 404, `not-found` or a code that an
   * RPC handler defines. It returns `ignored` if the caller aborted, for an invalid call, a refusal by an inner policy,
   * a rate limit (status 429 or `rate-limited`) and the error kind `not-yet` (such as `not-leader`); otherwise `failed`
   */
  readonly judge?: (error: unknown, signal: AbortSignal | undefined) => Verdict | 'succeeded';
  /** Called after each change of the circuit's state. */
  readonly onStateChange?: (state: BreakerState) => void;
  /** Returns a random number in [0, 1). @defaultValue `Math.random` */
  readonly random?: () => number;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

export type BreakerSettings = Required<
  Omit<CircuitBreakerOptions, 'windowMs' | 'windowCalls' | 'clock' | 'onStateChange'>
> &
  Pick<CircuitBreakerOptions, 'onStateChange'> & { readonly window: OutcomeWindow };

function createWindow(options: CircuitBreakerOptions, minCalls: number): OutcomeWindow {
  const { windowMs, windowCalls } = options;
  if (windowCalls !== undefined) return new CountWindow(windowCalls);
  const window = new TimeWindow(checkNumber('windowMs', windowMs ?? 10_000, { min: 1, integer: false }));
  return windowMs === undefined ? new ExtendedWindow(window, minCalls) : window;
}

const OPTION_KEYS = `failureRate windowMs windowCalls minCalls openMs maxOpenMs probes probeTimeoutMs slowCallMs judge
  onStateChange random clock`;

/** Validates the options and fills in the defaults. @throws InvalidOptionError */
function checkBreaker(options: CircuitBreakerOptions, defaultJudge: BreakerSettings['judge']): BreakerSettings {
  checkOptionKeys('CircuitBreaker', options, OPTION_KEYS);
  const { windowMs, windowCalls, onStateChange } = options;
  if (windowMs !== undefined && windowCalls !== undefined)
    throw new InvalidOptionError('windowCalls', windowCalls, 'left out if windowMs is set');
  const positive = { min: 1, integer: false };
  const maxCalls = checkNumber('windowCalls', windowCalls ?? 1_000_000, { min: 1, max: 1_000_000 });
  const openMs = checkNumber('openMs', options.openMs ?? defaultUpTo(5000, options.maxOpenMs), positive);
  const failureRate = checkNumber('failureRate', options.failureRate ?? 0.5, { min: 0, max: 1, integer: false });
  if (failureRate === 0) throw new InvalidOptionError('failureRate', failureRate, 'more than 0');
  const slowCallMs =
    options.slowCallMs === undefined ? undefined : checkNumber('slowCallMs', options.slowCallMs, positive);
  const minCalls = checkNumber('minCalls', options.minCalls ?? Math.min(20, maxCalls), { min: 1, max: maxCalls });
  return {
    failureRate,
    window: createWindow(options, minCalls),
    minCalls,
    openMs,
    maxOpenMs: checkNumber('maxOpenMs', options.maxOpenMs ?? Math.max(openMs, 60_000), { min: openMs, integer: false }),
    probes: checkNumber('probes', options.probes ?? 1, { min: 1 }),
    probeTimeoutMs: checkNumber(
      'probeTimeoutMs',
      options.probeTimeoutMs ?? Math.max(10_000, slowCallMs ?? 0),
      positive,
    ),
    slowCallMs: slowCallMs ?? Infinity,
    judge: options.judge ?? defaultJudge,
    random: options.random ?? systemRandom,
    ...(onStateChange !== undefined && { onStateChange }),
  };
}

/** The jitter fraction subtracted from the open time, so that breakers that opened together do not probe together. */
const JITTER = 0.2;

/** What {@link CircuitBreaker.status} returns. */
export interface CircuitBreakerStatus {
  readonly state: BreakerState;
  /** Whether `force` holds the circuit in this state. */
  readonly forced: boolean;
  /** The number of calls in the window. `failures` says how many of them failed. */
  readonly calls: number;
  readonly failures: number;
  /** How many calls were refused since the breaker was created. */
  readonly refused: number;
  /** Milliseconds until a call may pass; 0 if one may pass now. */
  readonly retryAfterMs: number;
}

/** The handlers that record a task's result. */
interface ResultHandlers {
  readonly succeeded: <T>(value: T) => T;
  readonly failed: (error: unknown) => never;
}

/**
 * Refuses calls to a failing service, so that callers fail fast and the service can recover. Use one breaker for each
 * thing that can fail independently, such as a server.
 *
 * When too many calls fail, the circuit opens and all calls are refused. After a while a few calls pass as probes, and
 * the circuit closes if they succeed. Results of calls that began before the circuit opened are ignored. If the result
 * of a probe is classified as `ignored`, another probe may start, and a probe that hangs fails after `probeTimeoutMs`.
 *
 * O(1) per call, without timers.
 *
 * `force('open')` and `force('closed')` hold the breaker in that state, until `force(null)` resets it. On a hot path,
 * `enter` and `leave` avoid the promise of `run`.
 *
 * To change what counts as a failure, pass `judge`. Like `isRetryable` of `Retry`, it must be synchronous;
 * `isSafeToRepeat`, `isSameEverywhere`, `isOwnFault` and `isOutOfTime` help you write both.
 */
export class CircuitBreaker implements Policy {
  readonly kind = 'breaker';
  readonly #settings: BreakerSettings;
  readonly #clock: Clock;
  #state: BreakerState = 'closed';
  /**
   * Incremented on each state change. `enter` returns it as a ticket (`pass`) that the caller hands back to `leave`, so
   * that results from an earlier state can be ignored.
   */
  #generation = 1;
  #forced = false;
  #refused = 0;
  /** How many times the circuit has opened since it was last closed. */
  #openCount = 0;
  #openUntil = 0;
  /** Probe counters for the current half-open state. Ignored probes do not count. */
  #probesStarted = 0;
  #probesEnded = 0;
  #probesFailed = 0;
  #probeDeadline = 0;
  /**
   * Tracks probes that finish after their timeout, so that a slow but healthy service can still close the circuit. It
   * is set while probe timeouts are the only reason why the circuit is not closed. `firstGeneration` belongs to the
   * first probe that timed out, and `netSuccesses` is late successes minus late failures.
   */
  #lateProbes: { readonly firstGeneration: number; netSuccesses: number } | undefined;
  /**
   * Cached result handlers, which save an allocation per call. All calls without a signal or `slowCallMs` reuse them
   * until the state changes.
   */
  #sharedHandlers: ResultHandlers | undefined;

  /** @throws InvalidOptionError */
  constructor(options?: CircuitBreakerOptions);
  /** @internal */
  constructor(options: CircuitBreakerOptions | undefined, defaultJudge: BreakerSettings['judge']);
  constructor(options: CircuitBreakerOptions = {}, defaultJudge = breakerVerdictOf) {
    this.#settings = checkBreaker(options, defaultJudge);
    this.#clock = options.clock ?? systemClock;
  }

  /**
   * Starts a call synchronously. Returns 0 if the call is refused. Otherwise returns a number that you pass to
   * {@link CircuitBreaker.leave} exactly once.
   *
   * @param now - the clock's current time, if you already have it
   */
  enter(now?: number): number {
    if (this.#state === 'closed') return this.#generation;
    if (this.#tryStartProbe(now ?? this.#clock.now())) return this.#generation;
    this.#refused++;
    return 0;
  }

  /** Ends a call that {@link CircuitBreaker.enter} began. */
  leave(pass: number, result: 'succeeded' | Verdict, now = this.#clock.now()): void {
    ignoreRejection(result);
    if (pass !== this.#generation) return this.#recordLateResult(pass, result);
    if (this.#state === 'half-open') return this.#recordProbeResult(result, now);
    if (result === 'ignored') return;
    const { window, minCalls } = this.#settings;
    window.add(result === 'failed', now);
    if (window.failures === 0 || window.calls < minCalls || this.#forced) return;
    if (this.#reachesFailureRate(window.failures, window.calls)) this.#open(now);
  }

  /**
   * Runs a task unless the circuit is open, and records the result.
   *
   * @throws RefusedError with code `circuit-open` if the breaker refuses the call. During a probe, `retryAfterMs`
   * is the time until the probe times out
   * @throws any error that the task throws
   */
  run<T>(task: Task<T>, options?: CallOptions): Promise<T> {
    try {
      return this.#begin(task, signalOf(options));
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Runs a task if the circuit allows it, and records the result. Uses `then`, because `await` would make each call 20%
   * slower.
   */
  #begin<T>(task: Task<T>, signal: AbortSignal | undefined): Promise<T> {
    const pass = this.enter();
    if (pass === 0) {
      const error = new RefusedError(
        'circuit-open',
        'the circuit breaker is open',
        this.#msUntilProbe(this.#clock.now()),
      );
      // A probe may close the circuit at any moment, long before its timeout.
      throw this.#state === 'open' ? error : Object.defineProperty(error, 'mayEndSooner', { value: true });
    }
    const canShareHandlers = signal === undefined && this.#settings.slowCallMs === Infinity;
    const { succeeded, failed } = canShareHandlers
      ? (this.#sharedHandlers ??= this.#createHandlers(pass))
      : this.#createHandlers(pass, signal);
    try {
      return Promise.resolve(task(signal)).then(succeeded, failed);
    } catch (error) {
      return failed(error);
    }
  }

  #createHandlers(pass: number, signal?: AbortSignal): ResultHandlers {
    const { slowCallMs, judge } = this.#settings;
    // Skip the clock if there is no slow-call limit, because reading it is the main cost of a call.
    const slowAt = slowCallMs === Infinity ? Infinity : this.#clock.now() + slowCallMs;
    const record = (error: unknown, isReturned: boolean): void => {
      let verdict: Verdict | 'succeeded' = 'ignored';
      try {
        verdict = judge(error, signal);
      } finally {
        const now = this.#clock.now();
        const isAnswer = isReturned || verdict === 'succeeded';
        this.leave(pass, isAnswer && now > slowAt ? 'failed' : verdict, now);
      }
    };
    return {
      succeeded: (value) => {
        const now = this.#clock.now();
        const failure = returnedFailureOf(value);
        if (failure === undefined) this.leave(pass, now > slowAt ? 'failed' : 'succeeded', now);
        else classifyResult(value, () => record(failure, true));
        return value;
      },
      failed: (error) => {
        record(error, false);
        throw error;
      },
    };
  }

  /**
   * Holds the circuit open or closed, for example during an incident. While held closed, it still counts calls. `null`
   * restores normal operation, starting in the closed state.
   */
  force(state: 'open' | 'closed' | null): void {
    this.#forced = state !== null;
    this.#openCount = 0;
    this.#openUntil = Infinity;
    this.#lateProbes = undefined;
    this.#enterState(state ?? 'closed');
  }

  /** Returns the current state and counters. */
  status(): CircuitBreakerStatus {
    const now = this.#clock.now();
    const { window } = this.#settings;
    window.dropExpired(now);
    const { calls, failures } = window;
    const retryAfterMs = this.#msUntilProbe(now);
    return { state: this.#state, forced: this.#forced, calls, failures, refused: this.#refused, retryAfterMs };
  }

  #msUntilProbe(now: number): number {
    if (this.#state === 'open') return Math.max(0, this.#openUntil - now);
    const isFull = this.#state === 'half-open' && this.#probesStarted >= this.#settings.probes;
    return isFull ? Math.max(0, this.#probeDeadline - now) : 0;
  }

  #tryStartProbe(now: number): boolean {
    const { probes, probeTimeoutMs } = this.#settings;
    if (this.#state === 'open') {
      if (now < this.#openUntil) return false;
      this.#enterState('half-open');
    }
    if (this.#probesStarted >= probes) {
      if (now >= this.#probeDeadline) this.#timeOutProbes(now);
      return false;
    }
    this.#probesStarted++;
    this.#probeDeadline = now + probeTimeoutMs;
    return true;
  }

  #timeOutProbes(now: number): void {
    this.#lateProbes ??= { firstGeneration: this.#generation, netSuccesses: 0 };
    this.#open(now);
  }

  /**
   * Records the result of a probe that had timed out. Enough successes close the circuit. A failure only offsets one
   * success, because the probe's timeout has already reopened the circuit.
   */
  #recordLateResult(pass: number, result: 'succeeded' | Verdict): void {
    const late = this.#lateProbes;
    if (late === undefined || pass < late.firstGeneration || result === 'ignored') return;
    late.netSuccesses = Math.max(0, late.netSuccesses + (result === 'failed' ? -1 : 1));
    if (late.netSuccesses >= this.#settings.probes) this.#close();
  }

  #recordProbeResult(result: 'succeeded' | Verdict, now: number): void {
    const { probes } = this.#settings;
    if (result === 'ignored') return void this.#probesStarted--;
    this.#probesEnded++;
    if (result === 'failed') this.#probesFailed++;
    if (this.#probesFailed > 0 && this.#reachesFailureRate(this.#probesFailed, probes)) {
      this.#lateProbes = undefined;
      this.#open(now);
    } else if (this.#probesEnded >= probes) this.#close();
  }

  #close(): void {
    this.#lateProbes = undefined;
    this.#openCount = 0;
    this.#enterState('closed');
  }

  /**
   * Whether the share of failed calls is at least `failureRate`. The epsilon absorbs rounding: 7 of 100 is 7%, although
   * 0.07 * 100 is slightly more than 7.
   */
  #reachesFailureRate(failures: number, calls: number): boolean {
    return failures >= this.#settings.failureRate * calls - 1e-9;
  }

  #open(now: number): void {
    const { openMs, maxOpenMs, random } = this.#settings;
    const ms = exponentialMs(openMs, this.#openCount++, maxOpenMs);
    this.#openUntil = now + ms * (1 - JITTER * random());
    this.#enterState('open');
  }

  #enterState(state: BreakerState): void {
    this.#state = state;
    this.#generation++;
    this.#sharedHandlers = undefined;
    this.#probesStarted = this.#probesEnded = this.#probesFailed = 0;
    if (state === 'closed') this.#settings.window.clear();
    callListeners(() => this.#settings.onStateChange?.(state));
  }
}
