/**
 * Hedged requests: if the first attempt is slow, the request is also sent to another server, and the first success
 * wins.
 */
import { ReturnedFailure } from '../../core/calls/http-answers.ts';
import type { RetryBudget } from '../../core/calls/retry-budget.ts';
import { isSameEverywhere } from '../../core/calls/verdict.ts';
import type { Cancel, Clock } from '../../core/clock.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { linkAbortToBody, watchTimeout } from '../../core/waiting/index.ts';
import type { Balancer, Lease } from '../balancer.ts';
import type { HttpRequest } from '../keys/http-request.ts';
import {
  ABORTED,
  ANSWERED,
  createAttempt,
  beginAttempts,
  withContext,
  type AttemptTracker,
  type CookieSend,
  type FailureRule,
  type Send,
} from './attempts.ts';
import { OUTRUN_WHILE_HUNG, watchAttempt } from './hang-watch.ts';
import { withReturnedFailures } from './returned-failures.ts';
import type { CookieSessions } from './sessions/cookie-sessions.ts';

/** Options of {@link hedged}. */
export interface HedgeOptions extends FailureRule {
  /** Confirms that the request is safe to send twice. */
  readonly idempotent: true;
  /**
   * Limits hedges and retries, for all requests to the same servers together.
   *
   * @defaultValue a `RetryBudget` with default options, shared by all requests through the same balancer
   */
  readonly budget?: RetryBudget;
  /**
   * How long to wait for an answer before the second attempt, in milliseconds. Use the 95th percentile of your latency,
   * so that one request in twenty is hedged.
   */
  readonly delayMs: number;
  /**
   * The maximum number of attempts, including the first.
   *
   * @defaultValue 2, not counting failed connects that name the picked server, while an untried server remains
   */
  readonly maxAttempts?: number;
  /** A signal that cancels the request and aborts all its attempts. */
  readonly signal?: AbortSignal | undefined;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/**
 * Sends a request to a server, and to another one when the first has not answered after `delayMs`, or has failed. The
 * first answer wins, and the other attempts are aborted (Dean & Barroso 2013, "The Tail at Scale"). This cuts tail
 * latency for a little extra load.
 *
 * Use it only for idempotent requests. It does not help when all servers are slow. Takes the same arguments as
 * `retrying`.
 *
 * An attempt that loses to a hedge counts against its server only if several other requests hang there.
 *
 * @param send - sends the request to one server. See {@link Send} for what counts as a failure
 * @throws the error of the last attempt, if all fail; NoNodeError if no server is available; the signal's reason if it
 * aborts; InvalidOptionError for an invalid option
 */
export function hedged<Context, T>(
  balancer: Balancer<Context>,
  context: Context,
  send: Send<T>,
  options: HedgeOptions,
): Promise<T>;
export function hedged<T>(balancer: Balancer, send: Send<T>, options: HedgeOptions): Promise<T>;
export function hedged<Context, T>(
  sessions: CookieSessions<Context>,
  request: Context | Pick<HttpRequest, 'headers'>,
  send: CookieSend<T>,
  options: HedgeOptions,
): Promise<T>;
export async function hedged<Context, T>(
  balancer: Balancer<Context> | CookieSessions<Context>,
  ...args: readonly unknown[]
): Promise<T> {
  const [context, send, options] = withContext(args) as [Context, Send<T>, HedgeOptions];
  checkOptionKeys('hedged', options, 'idempotent budget delayMs maxAttempts isFailure signal clock');
  const delayMs = checkNumber('delayMs', options.delayMs, { min: 0, integer: false });
  if (options.idempotent !== true)
    throw new InvalidOptionError('idempotent', options.idempotent, 'true, since a hedged request may run twice');
  const tracker = beginAttempts(balancer, context, options, 2);
  // The tracker enforces `options.maxAttempts`.
  const plan = { delayMs, maxAttempts: Infinity, mayRetry: (error: unknown) => !isSameEverywhere(error) };
  const result = withReturnedFailures(send, (sendOrThrow) => new Hedge(tracker, { ...plan, send: sendOrThrow }).run());
  return result.catch((error: unknown) => tracker.rethrow(error));
}

/** Options of a {@link Hedge}. */
interface HedgePlan<T> {
  readonly send: Send<T>;
  readonly delayMs: number;
  /** A hard limit on attempts, including those that the tracker does not count. */
  readonly maxAttempts: number;
  /** Whether it is useful to send the request again after this error. */
  readonly mayRetry: (error: unknown) => boolean;
  /** Whether the retry may go to the same server, if there is no other. Default: true */
  readonly mayRetrySameServer?: (error: unknown) => boolean;
}

/** One hedged request, whose attempts may overlap. */
export class Hedge<Context, T> {
  readonly #tracker: AttemptTracker<Context>;
  readonly #plan: HedgePlan<T>;
  readonly #inFlight = new Set<AbortController>();
  readonly #result = Promise.withResolvers<T>();
  #attempts = 0;
  #ended = false;
  #stopTimer: Cancel = () => {};

  constructor(tracker: AttemptTracker<Context>, plan: HedgePlan<T>) {
    this.#tracker = tracker;
    this.#plan = plan;
  }

  /**
   * Sends the request with hedging, and resolves with the first successful response.
   *
   * @param picked - the server of the first attempt, if the caller has picked it
   */
  async run(picked?: Lease): Promise<T> {
    const { clock, signal } = this.#tracker.rules;
    const first = picked ?? (await this.#tracker.acquireNext());
    this.#tracker.dropIfAborted(first);
    const unwatch = watchTimeout(
      { clock, signal },
      () => {},
      (reason) => this.#fail(reason),
    );
    this.#startAttempt(first);
    return this.#result.promise.finally(unwatch);
  }

  /** Starts an attempt and the timer of the next hedge. Time in the queue does not count towards the delay. */
  #startAttempt(lease: Lease): void {
    this.#stopTimer();
    const hedge = (): void => void this.#tryStartAnother(() => this.#tracker.tryUntried());
    this.#stopTimer = this.#tracker.rules.clock.after(this.#plan.delayMs, hedge);
    // `#attempt` handles the errors of `send` itself, so this only catches errors thrown by the balancer.
    this.#attempt(lease, ++this.#attempts).catch((error: unknown) => this.#fail(error));
  }

  #tryStartAnother(pick: () => Lease | undefined): boolean {
    const lease = this.#attempts < this.#plan.maxAttempts ? this.#tracker.tryExtraAttempt(pick) : undefined;
    if (lease !== undefined) this.#startAttempt(lease);
    return lease !== undefined;
  }

  async #attempt(lease: Lease, attempt: number): Promise<void> {
    const controller = new AbortController();
    this.#inFlight.add(controller);
    const { balancer, rules } = this.#tracker;
    const endWatch = watchAttempt(balancer, lease.node, rules.clock);
    let value: T;
    try {
      value = await this.#plan.send(lease.node, createAttempt(lease, attempt, controller.signal));
    } catch (error) {
      this.#inFlight.delete(controller);
      const seemsToHang = endWatch(false);
      const wasOutrun = this.#ended && rules.signal?.aborted !== true;
      if (wasOutrun) return lease.done(seemsToHang ? OUTRUN_WHILE_HUNG : ABORTED);
      if (error instanceof ReturnedFailure) linkAbortToBody(error.response, controller, rules.signal);
      return this.#onAttemptError(lease, error, attempt === 1);
    }
    endWatch(true);
    this.#inFlight.delete(controller);
    lease.done(this.#ended ? ABORTED : ANSWERED);
    linkAbortToBody(value, controller, this.#tracker.rules.signal);
    this.#result.resolve(value);
    this.#end();
  }

  #onAttemptError(lease: Lease, error: unknown, isFirst: boolean): void {
    const { isAnswer } = this.#tracker.rules;
    this.#tracker.recordFailure(lease, error, isFirst);
    if (this.#ended) return;
    const mayRetry = this.#plan.mayRetry(error);
    const needsOther = this.#plan.mayRetrySameServer?.(error) === false;
    if (mayRetry && !needsOther && this.#retryFromQueue(error)) return;
    const pick = (): Lease | undefined => (needsOther ? this.#tracker.tryOther() : this.#tracker.tryAny());
    if (mayRetry && this.#tryStartAnother(pick)) return;
    if (this.#inFlight.size === 0 || (!mayRetry && isAnswer?.(error) === true)) this.#fail(error);
  }

  /**
   * If no attempt is in flight, lets the next attempt wait in the queue for a free server. Returns whether it was
   * queued.
   */
  #retryFromQueue(error: unknown): boolean {
    if (this.#inFlight.size > 0 || this.#attempts >= this.#plan.maxAttempts || !this.#tracker.reserveQueuedRetry())
      return false;
    this.#stopTimer();
    this.#tracker
      .acquireNext()
      .then((lease) => (this.#ended ? lease.done(ABORTED) : this.#startAttempt(lease)))
      .catch(() => this.#fail(error));
    return true;
  }

  #fail(error: unknown): void {
    this.#result.reject(error);
    this.#end();
  }

  #end(): void {
    this.#ended = true;
    this.#stopTimer();
    for (const controller of this.#inFlight)
      controller.abort(new Error('another attempt has answered, or the caller gave up'));
  }
}
