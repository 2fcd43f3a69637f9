/**
 * Classifies errors for retries and health checks. The `ErrorMeaning` of an error says whether the call may have taken
 * effect (`outcome`), whether the error is temporary (`duration`), and which side caused it (`fault`). The kind
 * `not-taken` means that no server accepted the call.
 */
import { ERRORS, OTHER, type ErrorCode, type ErrorMeaning } from './error-table.js';
import { hasBrand, isQuorateError, QuorateError } from './errors.js';
import { causesOf, isResourceExhausted } from './reason.js';

/** The fields that Node.js, `undici` and database drivers add to their errors. */
interface PlatformError extends Error {
  readonly code?: unknown;
  readonly syscall?: unknown;
  readonly errors?: unknown;
  readonly hostname?: unknown;
  readonly address?: unknown;
  readonly port?: unknown;
}

/** Codes of a failed connection attempt. Reads and writes on an open connection can also fail with some of them. */
const NOT_CONNECTED =
  /^(ECONNREFUSED|ConnectionRefused|ENOTFOUND|EAI_\w+|E(HOST|NET)(UNREACH|DOWN)|(UND_ERR_)?CONNECT_TIMEOUT)$/;

/** Codes for a peer certificate that failed verification. OpenSSL's names have no common prefix. */
const BAD_CERTIFICATE = [
  /^((ERROR_IN_|ERR_TLS_)?(CERT|CRL)_|UNABLE_TO_(GET|DECRYPT|DECODE|VERIFY)_)/,
  /^((DEPTH_ZERO_)?SELF_SIGNED_CERT|(INVALID_(CA|PURPOSE)|PATH_LENGTH_EXCEEDED|HOSTNAME_MISMATCH)$)/,
];

/**
 * Codes and messages that occur only during a TLS handshake. "Bad record" errors are excluded: they can occur after the
 * request was sent.
 */
const BAD_HANDSHAKE = [
  /handshake|certificate|unknown.ca|unrecognized.name|version|packet.length/i,
  /(unsupported|no|application).protocol|no.(shared.)?cipher|key.too.small|dh.param|insufficient.security/i,
];

const matches = (patterns: readonly RegExp[], text: string): boolean => patterns.some((pattern) => pattern.test(text));

/** Codes of a connection that broke or timed out. */
const CONNECTION_LOST =
  /^(ECONN(RESET|ABORTED)|EPIPE|ETIMEDOUT|E(HOST|NET)(UNREACH|DOWN)|UND_ERR_(SOCKET|\w+_TIMEOUT))$/;

/** Limits the recursion, since an error may contain itself. */
const MAX_DEPTH = 4;

/**
 * Classifies an error. The first `QuorateError` in the chain of causes decides the result, including its `outcome`.
 * Network errors of the platform are recognised too. Any other error, and any custom code, has the kind `other`,
 * which is neither temporary nor final.
 */
export function meaningOf(error: unknown): ErrorMeaning {
  const causes: PlatformError[] = causesOf(error);
  const quorateError = causes.find((cause) => isQuorateError(cause));
  if (quorateError !== undefined) return classifyQuorateError(quorateError);
  if (isResourceExhausted(error)) return { ...ERRORS.overloaded, outcome: 'unknown', fault: 'caller' };
  if (wasNotSent(error)) return ERRORS.unreachable;
  if (causes.some(({ name }) => name === 'TimeoutError')) return ERRORS.timeout;
  if (causes.some(({ name }) => name === 'AbortError')) return ERRORS.cancelled;
  return causes.some(({ code }) => CONNECTION_LOST.test(String(code))) ? ERRORS['connection-lost'] : ERRORS.failed;
}

/** Whether a platform error means that a request failed to connect, lost its connection, timed out or was aborted. */
export function isInterruption(error: PlatformError): boolean {
  return (
    /^(Timeout|Abort)Error$/.test(error.name) || CONNECTION_LOST.test(String(error.code)) || failedBeforeSending(error)
  );
}

function classifyQuorateError(error: QuorateError & { readonly details?: unknown }): ErrorMeaning {
  const { code, outcome, details } = error;
  const row = Object.hasOwn(ERRORS, code) ? ERRORS[code as ErrorCode] : OTHER;
  // A `MalformedError` means that this process received bad data, so the server is at fault. The opposite case, in
  // which a server rejects our call as malformed, has the same code but is a `RequestError`.
  if (hasBrand(error, 'MalformedError'))
    return { ...row, outcome, kind: 'broken', duration: 'unsure', fault: 'server' };
  // The reply was dropped because the send queue was full, which is temporary.
  if (code === 'reply-dropped' && (Object(details) as { readonly reason?: unknown }).reason === 'queue-full')
    return { ...row, outcome, duration: 'temporary' };
  // These two classes mean that a limit in this process rejected the call, so do not blame the server. A server's
  // rejection has the same code, but is a `RequestError`.
  const isLocalLimit = hasBrand(error, 'OverloadedError') || hasBrand(error, 'RefusedError');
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
 * had no effect, and 500 otherwise. Errors that are not from this library get 500.
 */
export function httpStatusOf(error: unknown): number {
  if (!isQuorateError(error)) return 500;
  return meaningOf(error).http ?? (error.outcome === 'failed' ? 422 : 500);
}

/**
 * Whether an error proves that a request never reached the server, for example because the address lookup, the
 * connection or the TLS handshake failed.
 *
 * @param url - where the request went. An error that names another host or port came after a redirect, so it proves
 * nothing.
 */
export function wasNotSent(error: unknown, url?: string): boolean {
  return provesNotSent(error, (cause) => url === undefined || refersToServer(cause, url) !== false, MAX_DEPTH);
}

/**
 * Like {@link wasNotSent}, but a network error must name this exact server. Otherwise it may come from a redirect or a
 * later request, after the server has done its work.
 *
 * @param server - a URL, or a host with its port
 */
export function wasNotSentTo(error: unknown, server: string): boolean {
  const url = server.includes('://') ? server : `http://${server}`;
  return URL.canParse(url) && provesNotSent(error, (cause) => refersToServer(cause, url) === true, MAX_DEPTH);
}

function provesNotSent(error: unknown, isRelevant: (cause: PlatformError) => boolean, depth: number): boolean {
  for (const cause of causesOf(error) as PlatformError[]) {
    const { errors } = cause;
    if (isQuorateError(cause)) {
      // An earlier attempt may have been sent; the cause describes only the last attempt.
      if (cause.outcome === 'unknown') return false;
      if (classifyQuorateError(cause).kind === 'not-taken') return true;
    } else if (Array.isArray(errors) && errors.length > 0) {
      return depth > 0 && errors.every((inner) => provesNotSent(inner, isRelevant, depth - 1));
    } else if (failedBeforeSending(cause)) return isRelevant(cause);
  }
  return false;
}

function failedBeforeSending({ code: rawCode, syscall, message }: PlatformError): boolean {
  const code = String(rawCode);
  if (syscall === 'connect' || syscall === 'getaddrinfo' || matches(BAD_CERTIFICATE, code)) return true;
  if (/^ERR_(SSL|TLS)_/.test(code)) return matches(BAD_HANDSHAKE, code);
  if (code === 'EPROTO') return matches(BAD_HANDSHAKE, message);
  if (code === 'ECONNRESET') return message.includes('before secure TLS connection');
  return syscall === undefined && NOT_CONNECTED.test(code);
}

/** True if an error names this server, false if it names another server, and undefined if that is unclear. */
function refersToServer(error: PlatformError, server: string): boolean | undefined {
  const url = new URL(server);
  const host = url.hostname.replace(/^\[|\]$/g, '');
  const port = Number(url.port) || (url.protocol === 'https:' ? 443 : 80);
  if (Number(error.port ?? port) !== port) return false;
  const isIp = /^[\d.]+$|:/.test(host);
  const namedHost = (isIp ? error.address : undefined) ?? error.hostname;
  if (namedHost !== undefined) return namedHost === host;
  if (host === 'localhost' && (error.address === '127.0.0.1' || error.address === '::1')) return true;
  // The connect timeout error of `fetch` has the address only in its message.
  const attempted = /attempted address: (\S+),/.exec(error.message)?.[1];
  return attempted === `${host}:${port}` ? true : undefined;
}

/**
 * Changes an error's outcome to `unknown`, because an earlier attempt or step may have taken effect.
 *
 * @param suffix - appended to the message
 */
export function withUnknownOutcome(error: unknown, suffix = ''): unknown {
  if (!isQuorateError(error) || error.outcome === 'unknown') return error;
  return new QuorateError(error.code, error.message + suffix, { cause: error, outcome: 'unknown' });
}
