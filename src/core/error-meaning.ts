/**
 * Classifies errors for retries and health checks. The `ErrorMeaning` of an error says whether the call may have taken
 * effect (`outcome`), whether the error is temporary (`duration`), and which side caused it (`fault`). The kind
 * `not-taken` means that no server accepted the call.
 */
import { ERRORS, OTHER, type ErrorCode, type ErrorMeaning } from './error-table.ts';
import { isErrorClass, isQuorateError, type QuorateError } from './errors.ts';
import { CONNECTION_LOST, failedBeforeSending, refersToServer, type PlatformError } from './network-errors.ts';
import { hasUnknownMark, isDefiniteRefusal } from './outcome.ts';
import { causesOf, isResourceExhausted } from './reason.ts';

/** Limits the recursion, since an error may contain itself. */
const MAX_DEPTH = 4;

/**
 * Classifies an error. The first `QuorateError` in the chain of causes decides the result, including its `outcome`.
 * Network errors of the platform are recognised too. Any other error, and any custom code, has the kind `other`,
 * which is neither temporary nor final.
 */
export function meaningOf(error: unknown): ErrorMeaning {
  const meaning = classify(error);
  return hasUnknownMark(error) ? { ...meaning, outcome: 'unknown' } : meaning;
}

function classify(error: unknown): ErrorMeaning {
  const causes: PlatformError[] = causesOf(error);
  const quorateError = causes.find((cause) => isQuorateError(cause));
  if (quorateError !== undefined) return classifyQuorateError(quorateError);
  if (isResourceExhausted(error)) return { ...ERRORS.overloaded, outcome: 'unknown', fault: 'caller' };
  if (provesNotSent(error, () => true)) return ERRORS.unreachable;
  if (causes.some(({ name }) => name === 'TimeoutError')) return ERRORS.timeout;
  if (causes.some(({ name }) => name === 'AbortError')) return ERRORS.cancelled;
  return causes.some(({ code }) => CONNECTION_LOST.test(String(code))) ? ERRORS['connection-lost'] : ERRORS.failed;
}

function classifyQuorateError(error: QuorateError & { readonly details?: unknown }): ErrorMeaning {
  const { code, outcome, details } = error;
  const row = Object.hasOwn(ERRORS, code) ? ERRORS[code as ErrorCode] : OTHER;
  // A `MalformedError` means that this process received bad data, so the server is at fault. The opposite case, in
  // which a server rejects our call as malformed, has the same code but is a `RequestError`.
  if (isErrorClass(error, 'MalformedError'))
    return { ...row, outcome, kind: 'broken', duration: 'unsure', fault: 'server' };
  // The reply was dropped because the send queue was full, which is temporary.
  if (code === 'reply-dropped' && (Object(details) as { readonly reason?: unknown }).reason === 'queue-full')
    return { ...row, outcome, duration: 'temporary' };
  // These two classes mean that a limit in this process rejected the call, so do not blame the server. A server's
  // rejection has the same code, but is a `RequestError`.
  const isLocalLimit = isErrorClass(error, 'OverloadedError') || isErrorClass(error, 'RefusedError');
  return { ...row, outcome, ...(isLocalLimit && { fault: 'caller' }) };
}

/**
 * Whether the same call may succeed later. This does not mean that a retry is safe: for that, the call must be
 * idempotent or its outcome must be `failed`. False for unclassified errors, such as a `TypeError`.
 */
export function isTemporary(error: unknown): boolean {
  return meaningOf(error).duration === 'temporary';
}

/** Whether the same call is known to fail again. False for unclassified errors, such as a `TypeError`. */
export function isFinal(error: unknown): boolean {
  return meaningOf(error).duration === 'final';
}

/**
 * The HTTP status with which an RPC server answers an error. A code without an assigned status gets 422 if the call
 * was refused, and 500 otherwise. Errors that are not from this library get 500.
 */
export function httpStatusOf(error: unknown): number {
  if (!isQuorateError(error)) return 500;
  return meaningOf(error).http ?? (isDefiniteRefusal(error) ? 422 : 500);
}

/**
 * Whether an error proves that a request never reached the server, for example because the address lookup, the
 * connection or the TLS handshake failed.
 *
 * @param url - where the request went. An error that names another host or port came after a redirect, so it proves
 * nothing.
 */
export function wasNotSent(error: unknown, url?: string): boolean {
  return (
    !hasUnknownMark(error) && provesNotSent(error, (cause) => url === undefined || refersToServer(cause, url) !== false)
  );
}

/**
 * Like {@link wasNotSent}, but a network error must name this exact server. Otherwise it may come from a redirect or a
 * later request, after the server has done its work.
 *
 * @param server - a URL, or a host with its port
 */
export function wasNotSentTo(error: unknown, server: string): boolean {
  const url = server.includes('://') ? server : `http://${server}`;
  return (
    URL.canParse(url) && !hasUnknownMark(error) && provesNotSent(error, (cause) => refersToServer(cause, url) === true)
  );
}

function provesNotSent(error: unknown, isRelevant: (cause: PlatformError) => boolean, depth = MAX_DEPTH): boolean {
  for (const cause of causesOf(error) as PlatformError[]) {
    const { errors } = cause;
    if (isQuorateError(cause)) {
      // An earlier attempt may have been sent; the cause describes only the last attempt.
      if (cause.outcome === 'unknown') return false;
      if (classifyQuorateError(cause).kind === 'not-taken') return true;
    } else if (Array.isArray(errors) && errors.length > 0) {
      return (
        depth > 0 && errors.every((inner) => !hasUnknownMark(inner) && provesNotSent(inner, isRelevant, depth - 1))
      );
    } else if (failedBeforeSending(cause)) return isRelevant(cause);
  }
  return false;
}
