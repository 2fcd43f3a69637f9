import { meaningOf } from '../../base/core/error-meaning.js';
import { ERRORS } from '../../base/core/error-table.js';
import { isQuorateError } from '../../base/core/errors.js';
import { causesOf } from '../../base/core/reason.js';
import { isFinalStatus, statusOf } from './http-answers.js';

/** Whether an error counts as a failure of the service or is ignored. */
export type Verdict = 'failed' | 'ignored';

/**
 * Whether the call is invalid, so that every server would reject it. This is the case if `meaningOf` classifies the
 * error as `wrong-call`.
 */
export function isSameEverywhere(error: unknown): boolean {
  return meaningOf(error).kind === 'wrong-call';
}

/** Whether the error says nothing about the server: the call is wrong, or this process is at one of its limits. */
export function isOwnFault(error: unknown): boolean {
  return meaningOf(error).fault === 'caller';
}

/** Whether the signal aborted because of a timeout, as with `AbortSignal.timeout`. */
export function isOutOfTime(signal: AbortSignal | undefined): boolean {
  const reason = signal?.reason as { readonly name?: unknown } | null | undefined;
  return isQuorateError(reason, 'timeout') || reason?.name === 'TimeoutError';
}

/**
 * Whether a healthy server answered no, and would again: with a code such as `not-found`, with a code of its handler's own such as
 * `sold-out`, or with an HTTP status such as 404.
 */
export function isValidNo(error: unknown): boolean {
  const { kind, outcome } = meaningOf(error);
  if (kind !== 'other') return kind === 'refused';
  const own = causesOf(error).find((cause) => isQuorateError(cause));
  if (own !== undefined) return own.name === 'RequestError' && outcome === 'failed' && !Object.hasOwn(ERRORS, own.code);
  const status = statusOf(error);
  return status !== undefined && isFinalStatus(status);
}

/**
 * What throttles learn from an error by default. They learn nothing if the caller gave up (unless its time was up), if the caller is at
 * fault, or if a healthy server answered no, as with `not-found` or `conflict`.
 */
export function verdictOf(error: unknown, signal: AbortSignal | undefined): Verdict {
  if (signal?.aborted === true) return isOutOfTime(signal) ? 'failed' : 'ignored';
  return isValidNo(error) || meaningOf(error).kind === 'outdated' || isOwnFault(error) ? 'ignored' : 'failed';
}

/** The same for breakers. They also ignore a server's rate limit, by which one user would lock out all. */
export function breakerVerdictOf(error: unknown, signal: AbortSignal | undefined): Verdict {
  return (meaningOf(error).http ?? statusOf(error)) === 429 ? 'ignored' : verdictOf(error, signal);
}
