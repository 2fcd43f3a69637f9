import { hasBrand, isQuorateError, type QuorateError } from '../../base/core/errors.js';
import { reasonOf, retryAfterOf } from '../../base/core/reason.js';
import { RequestError } from '../../io/requests/request.js';

/** Errors that calls of this process have ended with. */
const ofCalls = new WeakSet<object>();

/** Remembers that an error came of a call: a handler that lets it pass has not made it. */
export function noteCallError(error: unknown): void {
  if (typeof error === 'object' && error !== null) ofCalls.add(error);
}

/** Whether a call of this process has ended with this error, and it has this code. */
export function isCallError(error: unknown, code: string): boolean {
  return isQuorateError(error, code) && ofCalls.has(error);
}

/**
 * What the caller is told of an error after the handler was called. Only a `RequestError` that the handler made itself says what has
 * happened. One that came of a further call does not: the handler may have done other things before. Callers do not repeat it either,
 * since that call was repeated already: three layers with three attempts each would make 27 calls.
 */
function errorOfHandler(error: unknown): unknown {
  if (!isQuorateError(error)) return error; // told as `internal`
  if (ofCalls.has(error)) {
    // Through any number of services it is the code with which the trouble began.
    const { code: inner } = Object((error as RequestError).details) as { readonly code?: unknown };
    const isPassedOn = error.code === 'dependency-failed' && typeof inner === 'string';
    const message = isPassedOn ? error.message : `a nested call failed (${error.code}): ${error.message}`;
    const details = { code: isPassedOn ? inner : error.code };
    const retryAfterMs = retryAfterOf(error);
    return new RequestError('dependency-failed', message, { outcome: 'unknown', cause: error, details, retryAfterMs });
  }
  return hasBrand(error, 'RequestError') ? error : afterEffect(error);
}

/** The error that a caller gets for what middleware or a handler threw. @param hasBegun - whether the handler was called */
export function errorForCaller(error: unknown, hasBegun: boolean): QuorateError {
  const told = hasBegun ? errorOfHandler(error) : error;
  if (isQuorateError(told) && told.code !== 'internal') return told;
  const message = 'the call failed on the server; the option onError of rpcServer gets the reason';
  return new RequestError('internal', message, { outcome: hasBegun ? 'unknown' : 'failed' });
}

/** An error of a call that may have had an effect before: it no longer says `failed`. */
export function afterEffect(error: unknown): unknown {
  if (!isQuorateError(error) || error.outcome === 'unknown') return error;
  const { code, message, details } = error as RequestError;
  const retryAfterMs = retryAfterOf(error);
  const told = new RequestError(code, message, { outcome: 'unknown', cause: error, details, retryAfterMs });
  if (ofCalls.has(error)) ofCalls.add(told);
  return told;
}

/** What logs, metrics and spans say of a call whose caller has left. */
export function cancelled(): RequestError {
  return new RequestError('cancelled', 'the caller cancelled the call', { outcome: 'unknown' });
}

/** The error for an output that cannot be written. The call has happened all the same. */
export function notEncodable(what: string, cause: unknown): RequestError {
  const message = `the handler returned a value that ${what} cannot hold: ${reasonOf(cause)}`;
  return new RequestError('internal', message, { outcome: 'unknown', cause });
}

/** What a client is told of an error: all of one of this library, and nothing of others. */
export function toldOf(error: unknown): QuorateError {
  if (isQuorateError(error)) return error;
  return new RequestError('internal', 'the server could not answer', { outcome: 'unknown' });
}

/** The refusal of a call beyond `maxCalls`. */
export function tooMany(maxCalls: number): QuorateError {
  return new RequestError(
    'overloaded',
    `the server has ${maxCalls} open calls; try again later, or raise its maxCalls`,
  );
}
