/**
 * Converts the errors of RPC handlers into the errors that callers receive. An error's `outcome` is `failed` if the
 * call certainly had no effect, and otherwise `unknown`.
 */
import { sharedWeakSet } from '../../base/core/copies.js';
import { hasBrand, isQuorateError, type QuorateError } from '../../base/core/errors.js';
import { reasonOf, retryAfterOf } from '../../base/core/reason.js';
import { RequestError } from '../../io/requests/request.js';

/** The errors with which this process's outgoing calls have failed. */
const callErrors = /* @__PURE__ */ sharedWeakSet<object>('callErrors');

/** Marks an error as coming from an outgoing call, to distinguish it from errors that a handler creates itself. */
export function markCallError(error: unknown): void {
  if (typeof error === 'object' && error !== null) callErrors.add(error);
}

/** Whether the error came from an outgoing call and has the given code. */
export function isCallError(error: unknown, code: string): boolean {
  return isQuorateError(error, code) && callErrors.has(error);
}

/**
 * Converts a handler's error for the caller. Only a `RequestError` that the handler created keeps its outcome. A nested
 * call's error becomes `dependency-failed` with outcome `unknown`, because the handler may have had other effects.
 * Callers do not retry it, since the nested call was already retried: three layers with three attempts each would make
 * 27 calls.
 */
function errorOfHandler(error: unknown): unknown {
  if (!isQuorateError(error)) return error; // later converted to `internal`
  if (callErrors.has(error)) {
    // Preserve the original error code through any number of services.
    const { code: inner } = Object((error as RequestError).details) as { readonly code?: unknown };
    const isPropagated = error.code === 'dependency-failed' && typeof inner === 'string';
    const message = isPropagated ? error.message : `a nested call failed (${error.code}): ${error.message}`;
    const details = { code: isPropagated ? inner : error.code };
    const retryAfterMs = retryAfterOf(error);
    return new RequestError('dependency-failed', message, { outcome: 'unknown', cause: error, details, retryAfterMs });
  }
  return hasBrand(error, 'RequestError') ? error : withUnknownOutcome(error);
}

/**
 * Converts an error from middleware or a handler to the error that the caller gets.
 *
 * @param hasBegun - whether the handler was called
 */
export function errorForCaller(error: unknown, hasBegun: boolean): QuorateError {
  const converted = hasBegun ? errorOfHandler(error) : error;
  if (isQuorateError(converted) && converted.code !== 'internal') return converted;
  const message = 'the call failed on the server; the option onError of rpcServer gets the reason';
  return new RequestError('internal', message, { outcome: hasBegun ? 'unknown' : 'failed' });
}

/** Changes an error's outcome from `failed` to `unknown`, for a call that may already have taken effect. */
export function withUnknownOutcome(error: unknown): unknown {
  if (!isQuorateError(error) || error.outcome === 'unknown') return error;
  const { code, message, details } = error as RequestError;
  const retryAfterMs = retryAfterOf(error);
  const converted = new RequestError(code, message, { outcome: 'unknown', cause: error, details, retryAfterMs });
  if (callErrors.has(error)) callErrors.add(converted);
  return converted;
}

/** The error that logs, metrics and spans record for a cancelled call. */
export function cancelledError(): RequestError {
  return new RequestError('cancelled', 'the caller cancelled the call', { outcome: 'unknown' });
}

/** The error for an output that cannot be encoded. The call has still taken effect. */
export function notEncodable(codecName: string, cause: unknown): RequestError {
  const message = `the handler returned a value that ${codecName} cannot hold: ${reasonOf(cause)}`;
  return new RequestError('internal', message, { outcome: 'unknown', cause });
}

/**
 * Returns an error that is safe to send to a client: a library error unchanged, and any other as a generic `internal`.
 */
export function toPublicError(error: unknown): QuorateError {
  if (isQuorateError(error)) return error;
  return new RequestError('internal', 'the server could not answer', { outcome: 'unknown' });
}

/** The error for a call that exceeds `maxCalls`. */
export function tooManyCallsError(maxCalls: number): QuorateError {
  return new RequestError(
    'overloaded',
    `the server has ${maxCalls} open calls; try again later, or raise its maxCalls`,
  );
}
