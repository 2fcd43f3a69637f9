import { isQuorateError } from '../../base/core/errors.js';
import { reasonOf } from '../../base/core/reason.js';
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
export function errorOfHandler(error: unknown): unknown {
  if (!isQuorateError(error)) return error; // told as `internal`
  if (ofCalls.has(error)) {
    // Through any number of services it is the code with which the trouble began.
    const { code: inner } = Object((error as RequestError).details) as { readonly code?: unknown };
    const isPassedOn = error.code === 'dependency-failed' && typeof inner === 'string';
    const message = isPassedOn
      ? error.message
      : `a call that the handler made has failed (${error.code}): ${error.message}`;
    const details = { code: isPassedOn ? inner : error.code };
    return new RequestError('dependency-failed', message, { outcome: 'unknown', cause: error, details });
  }
  if (error.name === 'RequestError' || error.outcome === 'unknown') return error;
  return new RequestError(error.code, error.message, { outcome: 'unknown', cause: error });
}

/** The error for an output that cannot be written. The call has happened all the same. */
export function notEncodable(what: string, cause: unknown): RequestError {
  const message = `the handler returned what ${what} cannot hold: ${reasonOf(cause)}`;
  return new RequestError('internal', message, { outcome: 'unknown', cause });
}
