import { meaningOf } from '../../base/core/error-meaning.js';
import { ERRORS } from '../../base/core/error-table.js';
import { hasBrand, isQuorateError } from '../../base/core/errors.js';
import { causesOf } from '../../base/core/reason.js';
import { ReturnedFailure, statusOf } from './http-answers.js';

/** Whether an error counts as a failure of the service or is ignored. */
export type Verdict = 'failed' | 'ignored';

/** The HTTP statuses by which a server refuses the content of a request. */
const REFUSED_INPUT: readonly (number | undefined)[] = [400, 413, 414, 415, 422];

/** Whether the program has passed an option or a value with which no call can be made. */
export function isBadArgument(error: unknown): boolean {
  return isQuorateError(error, 'invalid-option') || isQuorateError(error, 'not-encodable');
}

/**
 * Whether the call is invalid, so that every server would reject it. This is the case if `meaningOf` classifies the
 * error as `wrong-call` with the outcome `failed`, and always for `invalid-option` and `not-encodable`.
 */
export function isSameEverywhere(error: unknown): boolean {
  const { kind, outcome } = meaningOf(error);
  return (kind === 'wrong-call' && outcome === 'failed') || isBadArgument(error);
}

/** Whether the error says nothing about the server: the call is wrong, or this process is at one of its limits. */
export function isOwnFault(error: unknown): boolean {
  const { fault, duration } = meaningOf(error);
  const isOwnLimit = fault === 'caller' && duration === 'temporary';
  return isOwnLimit || isSameEverywhere(error) || isQuorateError(error, 'too-large');
}

/** Whether the signal aborted because of a timeout, as with `AbortSignal.timeout`. */
export function isOutOfTime(signal: AbortSignal | undefined): boolean {
  const reason = signal?.reason as { readonly name?: unknown } | null | undefined;
  return isQuorateError(reason, 'timeout') || reason?.name === 'TimeoutError';
}

/**
 * Whether the error is clearly due to the call: its input was refused, or a handler answered with a code of its own such as
 * `sold-out`. A 401, 404 or 409 is not: tokens are renewed, replicas catch up, and servers are set up wrongly.
 */
export function isCallersMistake(error: unknown): boolean {
  if (meaningOf(error).kind !== 'other') return isSameEverywhere(error);
  const own = causesOf(error).find((cause) => isQuorateError(cause));
  if (own === undefined) return REFUSED_INPUT.includes(statusOf(error));
  return hasBrand(own, 'RequestError') && own.outcome === 'failed' && !Object.hasOwn(ERRORS, own.code);
}

/** What throttles learn from an error by default: nothing if the caller gave up (unless its time was up), or is at fault. */
export function verdictOf(error: unknown, signal: AbortSignal | undefined): Verdict {
  if (signal?.aborted === true) return isOutOfTime(signal) ? 'failed' : 'ignored';
  return isCallersMistake(error) || isOwnFault(error) ? 'ignored' : 'failed';
}

/** The same for breakers. They also ignore a 429 that the task returns, by which one user would lock out all. */
export function breakerVerdictOf(error: unknown, signal: AbortSignal | undefined): Verdict {
  return error instanceof ReturnedFailure && error.status === 429 ? 'ignored' : verdictOf(error, signal);
}
