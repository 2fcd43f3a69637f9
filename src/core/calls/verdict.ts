/**
 * Classifies errors for the resilience policies: whether the caller or the server is at fault, and whether a retry
 * could help.
 */
import { CUSTOM_CODE, isErrorClass, isQuorateError, type QuorateError } from '../errors.ts';
import { isInterruption } from '../network-errors.ts';
import { isDefiniteRefusal } from '../outcome.ts';
import { causesOf, isResourceExhausted } from '../reason.ts';
import { isTemporaryStatus, statusOf } from './http-answers.ts';

/** Whether an error counts as a failure of the service or is ignored. */
export type Verdict = 'failed' | 'ignored';

/** Matches any of the patterns, which are separated by white space. */
const anyOf = (patterns: string): RegExp => RegExp(`^(${patterns.replace(/\s/g, '|')})$`);

// The error codes that mean the call itself is invalid. They are copied from the error table, because importing it
// would add 6 kB to the bundles of policies. A test checks the copy.
const WRONG_CALL_CODES = /* @__PURE__ */ anyOf(`already-(served|split) async-function call-cycle channel-in-use
cross-site does-not-rest duplicate-key foreign-(position|token) id-reused invalid-(change|config|input|key|middleware|option)
key-reused layer-order layout-differs malformed method-not-allowed missing-package no-(fleet|secret|such-key)
not-(encodable|json|plain-data|symmetric) policy-order quorums-disjoint read-only relay-conflict server-not-owned
session-in-use too-(deep|large|many-channels) transaction-over unknown-option unsupported-type wrong-(host|method)`);
/** The error codes that mean a valid call was permanently refused. They are copied from the error table too. */
const PERMANENT_CODES = /* @__PURE__ */ anyOf(`aborted-by-operator already-(answered|exists)
branch-(committed|ended|lost|prepared) change-rejected checked-too-early command-(rejected|unavailable) decided empty ended
erased exhausted failed-precondition final in-fleet journal-backup leadership-open lease-exists lock-timeout
missing-table no-(batches|fencing|permission|rollout|strategy|such-version|versions)
not-(conformant|found|in-doubt|prepared|raft|supported) out-of-range overflow permission-denied prepare-disabled
quorums-too-(complex|many) result-not-kept row-changed settled (job|migration|simulation|task)-failed token-too-large
too-many-(registers|watches) transaction-aborted trimmed unattainable-quality undecided undo-refused
unknown-(command|function|request|transaction) unsupported-platform version-differs wrong-cluster`);

/** The error codes of the kind `not-yet`. They are copied from the error table too. */
const NOT_YET_CODES = /* @__PURE__ */ anyOf(`branch-busy change-in-progress checkpoint-under-way not-leader opening
proposal-lost replaced transfer(-timeout|ring)`);

/**
 * The standard codes with which a healthy server refuses one call, as HTTP does with 4xx. Their outcome does not matter
 * here: a third-party gRPC server states none.
 */
const REFUSAL_CODES = /* @__PURE__ */ anyOf(`already-exists (change|command)-rejected conflict failed-precondition
invalid-input not-found out-of-range permission-denied unauthenticated`);

/** The first `QuorateError` in the chain of causes, which decides what an error means. */
export function quorateCauseOf(error: unknown): QuorateError | undefined {
  return causesOf(error).find((cause) => isQuorateError(cause));
}

/**
 * Whether the call itself is invalid. A `MalformedError` does not count, since it is about data that this process
 * received.
 */
function isWrongCall(quorateError: QuorateError): boolean {
  return WRONG_CALL_CODES.test(quorateError.code) && !isErrorClass(quorateError, 'MalformedError');
}

/**
 * Whether the error is permanent, so that a retry cannot help. Equivalent to `isFinal`, but does not import the error
 * table.
 */
export function isFinalError(error: unknown): boolean {
  const quorateError = quorateCauseOf(error);
  return !!quorateError && (isWrongCall(quorateError) || PERMANENT_CODES.test(quorateError.code));
}

/**
 * Whether the error is a programming mistake that prevents any attempt: an invalid option, or a value that cannot be
 * encoded.
 */
export function isBadArgument(error: unknown): boolean {
  return isQuorateError(error, 'invalid-option') || isQuorateError(error, 'not-encodable');
}

/**
 * Whether the call is invalid, so that every server would reject it. This is the case if `meaningOf` classifies the
 * error as `wrong-call` and it is a definite refusal, and always for `invalid-option` and `not-encodable`.
 */
export function isSameEverywhere(error: unknown): boolean {
  const quorateError = quorateCauseOf(error);
  return (isDefiniteRefusal(quorateError) && isWrongCall(quorateError!)) || isBadArgument(error);
}

/** Whether a policy or a queue of this process refused the call. A server's refusal is a `RequestError` instead. */
export function isOwnLimit(quorateError: QuorateError): boolean {
  return isErrorClass(quorateError, 'OverloadedError') || isErrorClass(quorateError, 'RefusedError');
}

/** Whether the error says nothing about the server: the call is wrong, or this process is at one of its limits. */
export function isOwnFault(error: unknown): boolean {
  const quorateError = quorateCauseOf(error);
  const isAtLimit = quorateError ? isOwnLimit(quorateError) : isResourceExhausted(error);
  return isAtLimit || isSameEverywhere(error) || isQuorateError(error, 'too-large');
}

/**
 * Whether the error has the kind `not-yet`, like `not-leader`: the server is healthy, and something else must finish
 * first.
 */
export function isNotYet(error: unknown): boolean {
  return NOT_YET_CODES.test(quorateCauseOf(error)?.code ?? '');
}

/** Whether the signal aborted because of a timeout, as with `AbortSignal.timeout`. */
export function isOutOfTime(signal: AbortSignal | undefined): boolean {
  const reason = signal?.reason as { readonly name?: unknown } | null | undefined;
  return isQuorateError(reason, 'timeout') || reason?.name === 'TimeoutError';
}

/**
 * Whether a healthy server has answered: with a status that is no failure in a returned `Response`, with a standard
 * refusal such as `not-found`, or with a handler's custom code such as `sold-out`.
 */
function isHealthyAnswer(error: unknown): boolean {
  const quorateError = quorateCauseOf(error);
  if (quorateError)
    return REFUSAL_CODES.test(quorateError.code) || (isDefiniteRefusal(quorateError) && CUSTOM_CODE in quorateError);
  const status = statusOf(error);
  if (status === undefined || isTemporaryStatus(status)) return false;
  return !isResourceExhausted(error) && !causesOf(error).some(isInterruption);
}

/** Whether the error concerns only this call: the call is invalid, or a healthy server has refused it. */
export function isCallersMistake(error: unknown): boolean {
  return isSameEverywhere(error) || isHealthyAnswer(error);
}

/**
 * The default `judge` of throttles. Ignores the kind `not-yet`, and any error if the caller is at fault or aborted,
 * unless the abort was a timeout.
 */
export function verdictOf(error: unknown, signal: AbortSignal | undefined): Verdict {
  if (signal?.aborted === true) return isOutOfTime(signal) ? 'failed' : 'ignored';
  return isCallersMistake(error) || isOwnFault(error) || isNotYet(error) ? 'ignored' : 'failed';
}

/**
 * The default `judge` of breakers. A healthy server's refusal is a success, whether it is thrown or returned. An
 * invalid call is not, since it may never have been sent. A rate limit is ignored, so that one user cannot lock out all
 * users.
 */
export function breakerVerdictOf(error: unknown, signal: AbortSignal | undefined): Verdict | 'succeeded' {
  if (signal?.aborted === true) return verdictOf(error, signal);
  if (statusOf(error) === 429 || quorateCauseOf(error)?.code === 'rate-limited') return 'ignored';
  return isHealthyAnswer(error) && !isSameEverywhere(error) ? 'succeeded' : verdictOf(error, signal);
}
