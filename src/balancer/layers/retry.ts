import { ignoreRejection } from '../../core/callback-results.ts';
import { canRepeat, isSafeToRepeat, mayHaveBeenDone, type RepeatRules } from '../../core/calls/repeating.ts';
import type { RetryBudget } from '../../core/calls/retry-budget.ts';
import type { Clock } from '../../core/clock.ts';
import { wasNotSent } from '../../core/error-meaning.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { processWarner } from '../../core/report.ts';
import { systemRandom } from '../../core/system.ts';
import { holdProcessUntil } from '../../core/waiting/index.ts';
import type { Balancer } from '../balancer.ts';
import type { HttpRequest } from '../keys/http-request.ts';
import { createAttempt, beginAttempts, withContext, type CookieSend, type FailureRule, type Send } from './attempts.ts';
import { withReturnedFailures } from './returned-failures.ts';
import type { CookieSessions } from './sessions/cookie-sessions.ts';

/** Options of {@link retrying}. */
export interface RetryOptions extends RepeatRules, FailureRule {
  /**
   * Limits retries, for all requests to the same servers together.
   *
   * @defaultValue a `RetryBudget` with default options, shared by all requests through the same balancer
   */
  readonly budget?: RetryBudget;
  /**
   * The maximum number of attempts, including the first.
   *
   * @defaultValue 3, not counting `not-leader` and failed connects that name the picked server, while an untried server
   * remains
   */
  readonly maxAttempts?: number;
  /**
   * Returns whether to retry after an error. Return false if other servers would give the same error. The error still
   * counts against the server, unless `isFailure` says otherwise.
   *
   * @defaultValue a function that returns true unless the call is invalid, as with `invalid-input`
   */
  readonly isRetryable?: (error: unknown) => boolean;
  /**
   * The first retry waits between half and all of this time, in milliseconds. The backoff doubles with each further
   * retry.
   *
   * @defaultValue 0
   */
  readonly backoffMs?: number;
  /** The maximum backoff between attempts, in milliseconds. @defaultValue 1000, or `backoffMs` if that is more */
  readonly maxBackoffMs?: number;
  /** Called for each attempt that failed and is followed by another one. */
  onRetry?(this: void, node: string, error: unknown, attempt: number): void;
  /**
   * A signal that cancels the request. No further attempt starts, but `retrying` waits for the current attempt to end.
   */
  readonly signal?: AbortSignal | undefined;
  /** Returns a random number in [0, 1). @defaultValue `Math.random` */
  readonly random?: () => number;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
}

const OPTION_KEYS =
  'idempotent wasNotDone budget maxAttempts isRetryable isFailure backoffMs maxBackoffMs onRetry signal random clock';

const NOT_RETRIED_WARNING =
  'retrying did not retry a failed connection, since it cannot tell whether that is safe. If send makes one ' +
  'request, follows no redirects and pipes no body, pass wasNotDone: wasNotSent (from quorate/core); ' +
  'otherwise idempotent: false';

/**
 * Sends a request, and retries it on other servers if it fails. It retries only if that is safe and the budget allows
 * it. The balancer learns how each attempt ended.
 *
 * A request is retried only if you pass `idempotent: true`, or its error proves that it had no effect. A refused
 * connection is no proof, since `send` may have made other requests before. If `send` makes one request, follows no
 * redirects and pipes no body, pass `wasNotDone: wasNotSent`.
 *
 * Call `retrying(balancer, send)`, or `retrying(balancer, key, send)` if the strategy needs a key. With
 * `CookieSessions`, pass the request: `retrying(sessions, request, (node, { forward, respond }) => ...)`. If servers
 * are slow rather than broken, use `hedged`.
 *
 * Client-side errors (limits, oversized requests) do not count against a server, nor do errors of the kind `not-yet`,
 * such as `not-leader`. An abort counts only if its reason is a `TimeoutError` during the first attempt, and the
 * request did not spend most of its time in the queue.
 *
 * In a custom retry loop, `pickExcept` picks a server that you have not tried.
 *
 * @param send - sends the request to one server. See {@link Send} for what counts as a failure
 * @throws the error of the last attempt; NoNodeError if no server is available; the signal's reason if it aborts;
 * InvalidOptionError for an invalid option
 */
export function retrying<Context, T>(
  balancer: Balancer<Context>,
  context: Context,
  send: Send<T>,
  options?: RetryOptions,
): Promise<T>;
export function retrying<T>(balancer: Balancer, send: Send<T>, options?: RetryOptions): Promise<T>;
export function retrying<Context, T>(
  sessions: CookieSessions<Context>,
  request: Context | Pick<HttpRequest, 'headers'>,
  send: CookieSend<T>,
  options?: RetryOptions,
): Promise<T>;
export async function retrying<Context, T>(
  balancer: Balancer<Context> | CookieSessions<Context>,
  ...args: readonly unknown[]
): Promise<T> {
  const [context, send, options = {}] = withContext(args) as [Context, Send<T>, RetryOptions?];
  checkOptionKeys('retrying', options, OPTION_KEYS);
  const { onRetry } = options;
  const random = options.random ?? systemRandom;
  const backoffMs = checkNumber('backoffMs', options.backoffMs ?? 0, { min: 0, integer: false });
  const maxBackoffMs = options.maxBackoffMs ?? Math.max(1000, backoffMs);
  checkNumber('maxBackoffMs', maxBackoffMs, { min: 0, integer: false });
  const tracker = beginAttempts(balancer, context, options, 3, (error) => mayHaveBeenDone(error, options));
  const { clock, signal } = tracker.rules;
  const result = withReturnedFailures(send, (sendOrThrow) =>
    tracker.run({
      send: (lease, attempt) =>
        sendOrThrow(lease.node, createAttempt(lease, attempt, signal ?? new AbortController().signal)),
      mayRetry: (error) => mayRetry(error, options),
      backoffMs,
      maxBackoffMs,
      random,
      onRetry,
    }),
  );
  return holdProcessUntil(clock, result).catch((error: unknown) => tracker.rethrow(error));
}

function mayRetry(error: unknown, rules: RetryOptions): boolean {
  const { idempotent, wasNotDone, isRetryable } = rules;
  if (idempotent === undefined && wasNotDone === undefined && wasNotSent(error) && !canRepeat(error, rules))
    processWarner.warnOnce('invalid-option', 'not retried', () => NOT_RETRIED_WARNING);
  if (isRetryable === undefined) return isSafeToRepeat(error, rules);
  return canRepeat(error, rules) && ignoreRejection(isRetryable(error));
}
