/**
 * The logic that retries and hedged requests share: limits on attempts, the retry budget, and the choice of a server
 * for each attempt.
 */
import { ignoreRejection } from '../../core/callback-results.ts';
import { ReturnedFailure } from '../../core/calls/http-answers.ts';
import { RetryBudget } from '../../core/calls/retry-budget.ts';
import { isCallersMistake, isNotYet, isOutOfTime, isOwnFault } from '../../core/calls/verdict.ts';
import type { Clock } from '../../core/clock.ts';
import { wasNotSent, wasNotSentTo } from '../../core/error-meaning.ts';
import { isQuorateError } from '../../core/errors.ts';
import { checkNumber } from '../../core/options.ts';
import { afterEffects, hadNoEffect } from '../../core/outcome.ts';
import { reasonOf } from '../../core/reason.ts';
import { processWarner } from '../../core/report.ts';
import { systemClock } from '../../core/system.ts';
import {
  holdProcessUntil,
  sleepInBackground,
  withAnySignal,
  backOffMs,
  checkSignal,
  recordLastError,
  type BackOff,
} from '../../core/waiting/index.ts';
import type { Balancer, Lease, RequestResult, PickView } from '../balancer.ts';
import { pickWithView } from '../pick-view.ts';
import { connectionFailureOf } from './connection-failure.ts';
import { hasUntried, mayReachAnother } from './outage.ts';
import { QueueTime } from './queue-time.ts';
import { historyOf } from './request-history.ts';
import { queueOf } from './server-queue.ts';
import type { CookiePick, CookieSessions } from './sessions/cookie-sessions.ts';

/** One attempt to send a request. */
export interface Attempt {
  /** The number of this attempt, starting at 1. */
  readonly attempt: number;
  /**
   * A signal that aborts when the caller cancels the request, or when another attempt succeeds first. Pass it on, for
   * instance to `fetch`.
   */
  readonly signal: AbortSignal;
}

/**
 * Sends a request to a server. The attempt fails if this function throws, returns an `Error`, or returns a `Response`
 * with status 408, 429, or 5xx other than 501 and 505. If the last attempt returns such a value, the caller gets it.
 *
 * Local errors (`OverloadedError`, `too-large`, `not-encodable`, `invalid-option`) and statuses below 500 do not count
 * against the server.
 */
export type Send<T> = (node: string, attempt: Attempt) => T | Promise<T>;

/**
 * The send function for `CookieSessions`: `forward` is the `Cookie` header for the server, and `respond` returns the
 * `Set-Cookie` headers for the client.
 */
export type CookieSend<T> = (
  node: string,
  attempt: Attempt & Pick<CookiePick, 'forward' | 'respond'>,
) => T | Promise<T>;

/** Normalizes the arguments after `balancer`: inserts `undefined` if the optional context was omitted. */
export function withContext(args: readonly unknown[]): readonly unknown[] {
  return typeof args[0] === 'function' && typeof args[1] !== 'function' ? [undefined, ...args] : args;
}

/** The second argument of `send`, with `forward` and `respond` if the lease is from `CookieSessions`. */
export function createAttempt(lease: Lease, attempt: number, signal: AbortSignal): Attempt {
  const { node: _, done: __, ...extras } = lease;
  return { ...extras, attempt, signal };
}

/** The retry budget that applies without the option `budget`. */
export function createDefaultBudget(clock: Clock): RetryBudget {
  return new RetryBudget({ now: () => clock.now() });
}

/** The option that `retrying` and `hedged` share for errors that are not the server's fault. */
export interface FailureRule {
  /**
   * Returns whether an error counts against the server, for example towards its ejection. Return false for a valid
   * response, such as your driver's "not found". This does not decide whether the request is retried.
   *
   * @defaultValue every error counts, except a healthy server's refusal, such as status 404 or `not-found`. Local errors
   * and those of the kind `not-yet` never count
   */
  readonly isFailure?: (error: unknown) => boolean;
}

/** Validates the arguments that `retrying` and `hedged` share, and deposits the request into the retry budget. */
export function beginAttempts<Context>(
  balancer: object,
  context: Context,
  options: Partial<AttemptRules> & FailureRule,
  defaultAttempts: number,
  mayBeDone?: AttemptRules['mayBeDone'],
): AttemptTracker<Context> {
  const clock = options.clock ?? systemClock;
  const maxAttempts = checkNumber('maxAttempts', options.maxAttempts ?? defaultAttempts, { min: 1 });
  const budget = options.budget ?? (historyOf(balancer).budget ??= createDefaultBudget(clock));
  const signal = checkSignal(options.signal);
  const { isFailure } = options;
  const isAnswer = isFailure ? (error: unknown) => !countsAsFailure(isFailure, error) : isCallersMistake;
  budget.deposit();
  const rules = { budget, maxAttempts, clock, signal, mayBeDone, isAnswer, defaults: defaultLimits(options) };
  return new AttemptTracker(balancer as Balancer<Context>, context, rules);
}

/** Calls the option `isFailure`. If that throws, the error counts, and the attempt still ends. */
function countsAsFailure(isFailure: (error: unknown) => boolean, error: unknown): boolean {
  try {
    return ignoreRejection(isFailure(error));
  } catch (thrown) {
    processWarner.warnOnce(
      'invalid-option',
      'isFailure',
      () => `isFailure threw, so the error counts: ${reasonOf(thrown)}`,
    );
    return true;
  }
}

export const ANSWERED: RequestResult = { failed: false, aborted: false };
export const FAILED: RequestResult = { failed: true, aborted: false };
export const ABORTED: RequestResult = { failed: false, aborted: true };

/** The result of an attempt that failed through the server's fault. */
export const serverFailureOf = (error: unknown): RequestResult => connectionFailureOf(error) ?? FAILED;

/**
 * Converts the error of an attempt into a result for the balancer. An abort by the caller does not count against the
 * server, unless it was a timeout, as with `AbortSignal.timeout`.
 *
 * @param hadMostTime - whether the server had most of the request's time. Only then does a timeout count against it
 */
export function resultOf(error: unknown, signal: AbortSignal | undefined, hadMostTime: boolean): RequestResult {
  if (signal?.aborted === true) return hadMostTime && isOutOfTime(signal) ? FAILED : ABORTED;
  if (isOwnFault(error) || (error instanceof ReturnedFailure && error.status < 500)) return ABORTED;
  return isNotYet(error) ? ANSWERED : serverFailureOf(error);
}

/** For each retry limit, whether it has its default value because the user did not set it. */
export type DefaultLimits = Readonly<Record<'maxAttempts' | 'budget', boolean>>;

export function defaultLimits({ maxAttempts, budget }: Partial<Record<keyof DefaultLimits, unknown>>): DefaultLimits {
  return { maxAttempts: maxAttempts === undefined, budget: budget === undefined };
}

/** The limits on the attempts of one request. */
export interface AttemptRules {
  readonly budget: RetryBudget;
  readonly maxAttempts: number;
  /**
   * Which limits the user left at their defaults. A default limit ignores attempts that failed to connect, as long as
   * an untried server may be up. Balancers pick dead servers first, because they look idle, so those servers would
   * otherwise use up all attempts. A failed connect adds no load.
   *
   * @defaultValue both limits count every attempt
   */
  readonly defaults?: DefaultLimits;
  readonly clock: Clock;
  readonly signal?: AbortSignal | undefined;
  /** No attempt starts after this value of `clock.now()`. @defaultValue `Infinity` */
  readonly deadline?: number;
  /** The request's time in the queue, if it has waited before the tracker was created. */
  readonly queueTime?: QueueTime | undefined;
  /** Whether an error is a valid response from a healthy server, such as "sold out". @defaultValue always false */
  readonly isAnswer?: ((error: unknown) => boolean) | undefined;
  /**
   * Whether an error proves that no server began the work. Such an attempt is not counted, and its retry costs no
   * budget.
   *
   * @defaultValue always false
   */
  readonly wasNeverStarted?: (error: unknown) => boolean;
  /** Whether an attempt may have had an effect. @defaultValue true unless the outcome of its error is `failed` */
  readonly mayBeDone?: ((error: unknown) => boolean) | undefined;
}

/** How {@link AttemptTracker.run} sends and retries a request. */
export interface RetryPlan<T> extends BackOff {
  readonly send: (lease: Lease, attempt: number) => T | Promise<T>;
  /** Whether it is safe and useful to send the request again. */
  readonly mayRetry: (error: unknown) => boolean;
  readonly random?: (() => number) | undefined;
  readonly onRetry?: ((node: string, error: unknown, attempt: number) => void) | undefined;
  /**
   * If set, retries go to untried servers without a backoff. Once all servers were tried, this is called, and the
   * request backs off and starts another round, until the deadline. If not set, every retry follows a backoff.
   */
  readonly onNoneLeft?: () => void;
  /** Returns the delay that the servers have requested. It is added to the next backoff. */
  readonly requestedDelayMs?: () => number;
  /** Aborts once `send` refuses every attempt, so that a backoff would only delay that error. */
  readonly closed?: AbortSignal | undefined;
}

/**
 * Tracks the attempts of one request: decides whether another is allowed, picks its server, and reports results to the
 * balancer. Shared by `retrying`, `hedged`, HTTP and RPC. Promise-based code calls {@link run}; event-driven code calls
 * the individual methods.
 */
export class AttemptTracker<Context> {
  readonly rules: AttemptRules;
  /** The servers that an attempt did not reach. */
  readonly unreachable = new Set<string>();
  readonly balancer: Balancer<Context>;
  readonly #context: Context;
  readonly #triedNodes = new Set<string>();
  /** The servers that have answered `not-leader`. They are healthy, so every request may meet them again. */
  #followers: Set<string> | undefined;
  readonly #startedAt: number;
  readonly #queueTime: QueueTime;
  #lastNode = '';
  #attemptCount = 0;
  /**
   * Set if a connection error does not mention the picked server. That server may have handled the request and
   * redirected it to an unreachable host, so the attempt must count towards the limits.
   */
  #mayBeOtherHost = false;
  /** The number of attempts that count towards `maxAttempts`. */
  #countedAttempts = 0;
  #backoffCount = 0;
  /** The attempts that are in flight or may have had an effect. */
  #uncertainAttempts = 0;

  constructor(balancer: Balancer<Context>, context: Context, rules: AttemptRules) {
    this.balancer = balancer;
    this.#context = context;
    this.rules = rules;
    this.#startedAt = rules.clock.now();
    this.#queueTime = rules.queueTime ?? new QueueTime(rules.clock);
  }

  /** How much time is left for further attempts. */
  get remainingMs(): number {
    return Math.max(0, (this.rules.deadline ?? Infinity) - this.rules.clock.now());
  }

  /** Whether the request must end with the outcome `unknown`, whatever its last error says. */
  get mayBeDone(): boolean {
    return this.#uncertainAttempts > 0;
  }

  /** Rethrows the request's last error, with an outcome that covers all attempts. */
  rethrow(error: unknown): never {
    throw afterEffects(this.mayBeDone && error !== this.rules.signal?.reason, error);
  }

  /**
   * Sends the request to one server after another, until it succeeds or must not be retried.
   *
   * @param failure - the error of an attempt that the caller has already made, if any
   * @throws the error of the last attempt; the balancer's error for the first pick; `signal.reason`
   */
  async run<T>(plan: RetryPlan<T>, failure?: { readonly error: unknown }): Promise<T> {
    const { signal } = this.rules;
    for (;;) {
      const lease = await (failure === undefined ? this.acquireNext() : this.acquireRetry(failure.error, plan));
      this.dropIfAborted(lease);
      let value: T;
      try {
        value = await plan.send(lease, this.#attemptCount);
      } catch (error) {
        this.recordFailure(lease, error);
        failure = { error };
        continue;
      }
      if (failure !== undefined) recordLastError(signal);
      lease.done(signal?.aborted === true ? ABORTED : ANSWERED);
      return value;
    }
  }

  /** Backs off if needed, and picks the server for a retry. @throws `error` if no retry is allowed */
  async acquireRetry(error: unknown, plan: RetryPlan<unknown>): Promise<Lease> {
    const { signal, budget, wasNeverStarted } = this.rules;
    const { mayRetry, onRetry, onNoneLeft } = plan;
    signal?.throwIfAborted();
    const isExemptFromLimits = wasNeverStarted?.(error) === true;
    if (!(isExemptFromLimits ? this.remainingMs > 0 : this.#mayTryAgain()) || !mayRetry(error)) throw error;
    if (!isExemptFromLimits && this.#needsBudget()) budget.withdraw();
    onRetry?.(this.#lastNode, error, this.#attemptCount);
    recordLastError(signal, error);
    for (;;) {
      if (onNoneLeft !== undefined) {
        const other = this.#triedNodes.size === 0 ? undefined : this.tryOther();
        if (other !== undefined) return other;
        onNoneLeft();
        this.#triedNodes.clear();
        this.unreachable.clear();
      }
      if (!(await this.#backOff(plan))) throw error;
      try {
        return await this.acquireNext();
      } catch (pickError) {
        signal?.throwIfAborted();
        // The attempt's error is more informative than the balancer's.
        if (onNoneLeft === undefined || !isQuorateError(pickError, 'no-node')) throw error;
      }
    }
  }

  /** Waits for the backoff. Returns false if no time is left for another attempt. */
  async #backOff(plan: RetryPlan<unknown>): Promise<boolean> {
    // Beyond `maxAttempts`, a request only searches for a server that is up, and waiting does not help with that.
    const isSearching = this.#countedAttempts >= this.rules.maxAttempts && this.unreachable.has(this.#lastNode);
    if (plan.backoffMs === 0 || isSearching) return true;
    const ms = (plan.requestedDelayMs?.() ?? 0) + backOffMs(plan, ++this.#backoffCount, plan.random);
    if (ms >= this.remainingMs) return false;
    const { clock, signal } = this.rules;
    await holdProcessUntil(
      clock,
      withAnySignal([signal, plan.closed], (any) => sleepInBackground(clock, ms, any)),
    );
    signal?.throwIfAborted();
    return this.remainingMs > 0;
  }

  /** Releases a lease that was acquired just as the caller aborted. @throws `signal.reason` */
  dropIfAborted(lease: Lease): void {
    const { signal } = this.rules;
    if (signal?.aborted !== true) return;
    lease.done(ABORTED);
    throw signal.reason;
  }

  /** Records an attempt on a server. Callers need this only if they picked the server themselves. */
  recordAttempt(node: string): void {
    this.#triedNodes.add((this.#lastNode = node));
    this.#attemptCount++;
    this.#countedAttempts++;
    this.#uncertainAttempts++;
  }

  /** Tells the balancer that an attempt ended with an error. */
  recordFailure(lease: Lease, error: unknown, isFirst = this.#attemptCount === 1): void {
    const { signal, isAnswer, wasNeverStarted } = this.rules;
    if (wasNeverStarted?.(error) === true) this.#countedAttempts--;
    if (!(this.rules.mayBeDone?.(error) ?? !hadNoEffect(error))) this.#uncertainAttempts--;
    if (wasNotSent(error)) {
      this.unreachable.add(lease.node);
      this.#mayBeOtherHost ||= !wasNotSentTo(error, lease.node);
    }
    if (isQuorateError(error, 'not-leader')) (this.#followers ??= new Set()).add(lease.node);
    const wasMostlyQueued = this.#queueTime.exceedsServerTime;
    const ranOutOfTime = wasMostlyQueued && isQuorateError(error, 'timeout') && this.remainingMs < 1;
    const result = ranOutOfTime ? ABORTED : resultOf(error, signal, isFirst && !wasMostlyQueued);
    lease.done(result.failed === true && signal?.aborted !== true && isAnswer?.(error) === true ? ANSWERED : result);
  }

  /** Picks a server for an extra attempt, if the rules allow it. Charges the budget only if `pick` finds a server. */
  tryExtraAttempt(pick: () => Lease | undefined): Lease | undefined {
    const needsBudget = this.#needsBudget();
    const lease = this.#mayTryAgain() ? pick() : undefined;
    if (lease !== undefined && needsBudget) this.rules.budget.withdraw();
    return lease;
  }

  /** Returns whether a retry may wait in the balancer's queue, and if so charges the budget. */
  reserveQueuedRetry(): boolean {
    return (
      queueOf(this.balancer) !== undefined &&
      this.#mayTryAgain() &&
      (!this.#needsBudget() || this.rules.budget.withdraw())
    );
  }

  #mayTryAgain(): boolean {
    const { maxAttempts, budget } = this.rules;
    const unreachable = this.#ignoresUnreachable('maxAttempts') ? this.unreachable.size : 0;
    const counted = this.#countedAttempts - unreachable - (this.#ignoredFollowers('maxAttempts')?.size ?? 0);
    return counted < maxAttempts && this.remainingMs > 0 && (budget.balance >= 1 || !this.#needsBudget());
  }

  /** A default limit ignores the search for a leader, as long as an untried server may lead. */
  #ignoredFollowers(limit: keyof DefaultLimits): ReadonlySet<string> | undefined {
    const isIgnored = this.#followers && this.rules.defaults?.[limit];
    return isIgnored && hasUntried(this.balancer, this.#triedNodes) ? this.#followers : undefined;
  }

  #needsBudget(): boolean {
    if (this.#ignoredFollowers('budget')?.has(this.#lastNode)) return false;
    return !(this.unreachable.has(this.#lastNode) && this.#ignoresUnreachable('budget'));
  }

  /** Whether attempts that failed to connect are exempt from this limit; see {@link AttemptRules.defaults}. */
  #ignoresUnreachable(limit: keyof DefaultLimits): boolean {
    if (this.unreachable.size === 0 || this.#mayBeOtherHost || this.rules.defaults?.[limit] !== true) return false;
    const search = { tried: this.#triedNodes, unreachable: this.unreachable, startedAt: this.#startedAt };
    return mayReachAnother(this.balancer, search, this.rules.clock.now());
  }

  /** Picks an untried server if possible, or else any server. Waits if the balancer has a queue. */
  async acquireNext(): Promise<Lease> {
    const other = this.#triedNodes.size === 0 ? undefined : this.tryOther();
    if (other !== undefined) return other;
    const { signal, deadline } = this.rules;
    const limit = { signal, ...(deadline !== undefined && { timeoutMs: Math.max(1, Math.ceil(this.remainingMs)) }) };
    const queue = this.unreachable.size === 0 ? undefined : queueOf(this.balancer);
    if (queue !== undefined) return this.#queueTime.measure(queue.acquire((view) => this.pickReachable(view), limit));
    const waiting = this.balancer.acquire?.(this.#context, limit);
    const lease = await (waiting ? this.#queueTime.measure(waiting) : this.balancer.pick(this.#context));
    this.recordAttempt(lease.node);
    return lease;
  }

  /**
   * Picks a server for a retry that waits in the queue, avoiding servers that this request could not connect to. Those
   * are never full, so they would otherwise get every retry. They are picked only if there is no other server to wait
   * for.
   */
  pickReachable(view?: PickView): Lease {
    try {
      return this.#pick({ ...view, excluded: this.unreachable });
    } catch (error) {
      if (isQuorateError(error, 'overloaded')) throw error;
      return this.#pick({ ...view, excluded: new Set() });
    }
  }

  /** Picks a server outside `except` (by default, the tried servers), if one is free now. Never throws. */
  tryUntried(except: ReadonlySet<string> = this.#triedNodes): Lease | undefined {
    return this.#tryPick({ excluded: except, allowsLastResort: false });
  }

  /** Like `tryUntried`, but accepts an ejected server as a last resort, since it may be the only healthy one. */
  tryOther(except: ReadonlySet<string> = this.#triedNodes): Lease | undefined {
    return this.#tryPick({ excluded: except });
  }

  /** Picks an untried server, or else any server, if one is free now. Never throws. */
  tryAny(): Lease | undefined {
    return this.tryOther() ?? this.#tryPick({ excluded: new Set() });
  }

  /** Returns undefined if the pick throws, since the caller then gets the result of an earlier attempt. */
  #tryPick(view: PickView): Lease | undefined {
    try {
      return this.#pick(view);
    } catch {
      return undefined;
    }
  }

  /** Picks the server for a retry or hedge, and records the attempt. */
  #pick(view: PickView): Lease {
    const retryView = { ...view, isRetry: true, unreachable: this.unreachable };
    const lease =
      (this.balancer as Partial<Pick<CookieSessions<Context>, 'pickInView'>>).pickInView?.(this.#context, retryView) ??
      pickWithView(this.balancer, this.#context, retryView);
    this.recordAttempt(lease.node);
    return lease;
  }
}
