/**
 * The rules for deciding whether a failed request may be retried: it must be safe to send again, and a retry must have
 * a chance of succeeding.
 */
import { ignoreRejection } from '../callback-results.ts';
import { isQuorateError } from '../errors.ts';
import { hadNoEffect, saysFailed } from '../outcome.ts';
import { isBadArgument, isCallersMistake, isFinalError, isSameEverywhere } from './verdict.ts';

/** The options that decide whether a request may be sent again. */
export interface RepeatRules {
  /**
   * Whether the request is safe to send twice.
   *
   * @defaultValue false: the request is retried only if it had no effect. That is the case if the error is a
   * `QuorateError` with outcome `failed`, or if `wasNotDone` returns true
   */
  readonly idempotent?: boolean;
  /**
   * Returns true for additional errors that mean the request had no effect, such as a refused connection. These errors
   * are retried even if they have an application's own code or a status such as 400.
   *
   * @defaultValue none
   */
  readonly wasNotDone?: (error: unknown) => boolean;
}

/** Whether a request that failed with this error may be sent again. */
export function isSafeToRepeat(error: unknown, rules: RepeatRules): boolean {
  return canRepeat(error, rules) && (!isSameEverywhere(error) || wasNotDone(rules, error));
}

/** Whether a retry is possible and safe. If so, the user's `isRetryable` makes the final decision. */
export function canRepeat(error: unknown, rules: RepeatRules): boolean {
  if (isBadArgument(error)) return false;
  // Retry only if the task is idempotent or is known to have had no effect. ECONNREFUSED does not prove that: the task
  // may have sent other requests before the one that failed.
  return rules.idempotent === true || saysFailed(error) || wasNotDone(rules, error);
}

/** Whether an attempt that is repeated may have had an effect. Only an idempotent request is repeated in that case. */
export function mayHaveBeenDone(error: unknown, rules: RepeatRules): boolean {
  return rules.idempotent === true && !hadNoEffect(error) && !wasNotDone(rules, error);
}

/** Whether a retry might succeed. This is the default rule of `Retry` and `Failover`. */
export function isWorthRepeating(error: unknown, rules: RepeatRules): boolean {
  // The task rethrew a permanent error as the cause of its own error.
  const wrapsFinalError = !isQuorateError(error) && isFinalError(error);
  const isFinal = isCallersMistake(error) || (wrapsFinalError && rules.idempotent !== true);
  return !isFinal || wasNotDone(rules, error);
}

function wasNotDone(rules: RepeatRules, error: unknown): boolean {
  return ignoreRejection(rules.wasNotDone?.(error)) === true;
}
