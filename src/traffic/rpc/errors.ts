/**
 * Converts the errors of RPC handlers into the errors that callers receive. An error's `outcome` is `failed` if the
 * call certainly had no effect, and otherwise `unknown`.
 */
import { sharedSymbol } from '../../core/copies.ts';
import { meaningOf } from '../../core/error-meaning.ts';
import { ERRORS } from '../../core/error-table.ts';
import { isErrorClass, isQuorateError, type Outcome, type QuorateError } from '../../core/errors.ts';
import {
  afterUserCode,
  isCallResult,
  isCommandRefusal,
  isDefiniteRefusal,
  isUsersOwn,
  markCallResult,
  markRefusal,
  refusalField,
  withUnknownOutcome,
} from '../../core/outcome.ts';
import { reasonOf, retryAfterOf } from '../../core/reason.ts';
import { RequestError } from '../../host/requests/request.ts';

/** Marks the errors of outgoing calls. Both marks are properties, so that `withUnknownOutcome` copies them. */
const OUTGOING = /* @__PURE__ */ sharedSymbol('outgoingCallError');
/** Marks the errors with which the server ends an incoming call or its streams. */
const INCOMING = /* @__PURE__ */ sharedSymbol('incomingCallError');

/** Marks an error as coming from an outgoing call, to distinguish it from errors that a handler creates itself. */
export function markCallError(error: unknown): void {
  if (isQuorateError(error)) Reflect.defineProperty(markCallResult(error), OUTGOING, { value: true });
}

/** Marks an error as concerning the incoming call itself, such as its timeout, and not a dependency of its handler. */
export function markIncomingError<Thrown>(error: Thrown): Thrown {
  if (isQuorateError(error)) Reflect.defineProperty(error, INCOMING, { value: true });
  return error;
}

/** Whether the error came from an outgoing call and has the given code. */
export function isCallError(error: unknown, code: string): boolean {
  return isQuorateError(error, code) && OUTGOING in error;
}

/**
 * Whether a handler or middleware has only passed on the error of another part, such as a store. The server reports
 * such an error, and sends neither its message nor its details, which may name internal addresses or data.
 * The refusal of a state's command
 * does not count, because the application wrote its message for callers.
 */
export function isDependencyError(error: unknown, hasBegun: boolean): boolean {
  if (!isQuorateError(error) || INCOMING in error) return false;
  if (isCallResult(error)) return !isCommandRefusal(error) || meaningOf(error).fault === 'server';
  if (isUsersOwn(error) || error instanceof RequestError || !Object.hasOwn(ERRORS, error.code)) return false;
  // Before the handler, limits, breakers and the server's own checks refuse calls on purpose.
  const { kind } = meaningOf(error);
  return hasBegun || isOutage(error) || kind === 'outdated' || kind === 'wrong-call';
}

/**
 * Whether another server has failed, directly or behind other services. A third-party gRPC server states no outcome,
 * and sends any exception's message as UNKNOWN or CANCELLED, whose codes here are `failed` and `cancelled`.
 */
function isRemoteFailure(error: QuorateError): boolean {
  const code = originalCodeOf(error);
  const { fault, kind } = meaningOf(code === error.code ? error : new RequestError(code, ''));
  if (fault === 'server') return true;
  return !isDefiniteRefusal(error) && (code === 'failed' || kind === 'stopped');
}

/** Whether a dependency's error shows that something is wrong, unlike a refusal such as `sold-out` or `conflict`. */
function isOutage(error: unknown): boolean {
  const { fault, kind } = meaningOf(error);
  return fault === 'server' || kind === 'stopped' || kind === 'no-access';
}

/** Whether a dependency's error shows an outage, or a mistake in the handler. */
export function needsRepair(error: unknown): boolean {
  if (isQuorateError(error) && isErrorClass(error, 'RequestError') && isRemoteFailure(error)) return true;
  return isOutage(error) || meaningOf(error).kind === 'wrong-call';
}

/**
 * Converts a handler's error for the caller. Only a `RequestError` that the handler created keeps its outcome, because
 * the handler may have had other effects. A nested RPC call's error becomes `dependency-failed`. Callers do not retry
 * it, since the nested call was already retried: three layers with three attempts each would make 27 calls.
 */
function errorOfHandler(error: QuorateError): QuorateError {
  if (OUTGOING in error) {
    const code = originalCodeOf(error);
    const options = { outcome: 'unknown', cause: error, details: { code }, retryAfterMs: retryAfterOf(error) } as const;
    return new RequestError('dependency-failed', nestedFailure(code), options);
  }
  return isErrorClass(error, 'RequestError') ? afterUserCode(error) : withUnknownOutcome(error);
}

const REMEDY = "the server's option onError gets the reason";

function nestedFailure(code: string): string {
  return `a nested call failed (${code}); ${REMEDY}`;
}

function internalError(outcome: Outcome): RequestError {
  return new RequestError('internal', `the call failed on the server; ${REMEDY}`, { outcome });
}

/** The code of the first error, through any number of services. */
function originalCodeOf(error: QuorateError): string {
  const { code } = Object((error as RequestError).details) as { readonly code?: unknown };
  return error.code === 'dependency-failed' && typeof code === 'string' ? code : error.code;
}

/**
 * Converts an error from middleware or a handler to the error that the caller gets.
 *
 * @param hasBegun - whether the handler was called
 */
export function errorForCaller(error: unknown, hasBegun: boolean): QuorateError {
  const converted = hasBegun && isQuorateError(error) ? errorOfHandler(error) : error;
  if (!isQuorateError(converted) || converted.code === 'internal')
    return internalError(hasBegun ? 'unknown' : 'failed');
  if (!isDependencyError(error, hasBegun)) return converted;
  const { code, outcome } = converted;
  const originalCode = originalCodeOf(converted);
  const details = code === 'dependency-failed' || isCallError(error, code) ? { code: originalCode } : undefined;
  const options = { outcome, cause: error, details, retryAfterMs: retryAfterOf(converted) };
  return markRefusal(
    new RequestError(code, nestedFailure(originalCode), options),
    isErrorClass(converted, 'RequestError') && refusalField(converted).refused,
  );
}

/** The error that logs, metrics and spans record for a cancelled call. */
export function cancelledError(): RequestError {
  return new RequestError('cancelled', 'the caller cancelled the call', { outcome: 'unknown' });
}

/**
 * The error for an output that cannot be encoded. The call has still taken effect. The message may quote data, so only
 * `onError` gets it.
 */
export function notEncodable(codecName: string, cause: unknown): RequestError {
  const message = `the handler returned a value that ${codecName} cannot hold: ${reasonOf(cause)}`;
  return new RequestError('internal', message, { outcome: 'unknown', cause });
}

/** Returns an error that is safe to send to a client. An `internal` or foreign error gets a fixed message. */
export function toPublicError(error: unknown): QuorateError {
  if (!isQuorateError(error))
    return new RequestError('internal', 'the server could not answer', { outcome: 'unknown' });
  return error.code === 'internal' ? internalError(error.outcome) : error;
}
