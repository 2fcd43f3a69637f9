/** Classifies the errors and HTTP responses that come from the user's `send` function in a custom transport. */
import { isTemporary } from '../../core/error-meaning.ts';
import { QuorateError } from '../../core/errors.ts';
import { responseStatusOf } from '../../core/http-status.ts';
import { failedBeforeSending } from '../../core/network-errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { causesOf, reasonWithCauses } from '../../core/reason.ts';
import { systemClock } from '../../core/system.ts';
import type { PeerProblem } from '../../core/transport.ts';

/** Why the user's `send` did not deliver a packet. */
export interface SendFailure {
  readonly error: unknown;
  readonly problem: PeerProblem;
  /** Whether the failure also occurs in normal operation, as when the peer is down. */
  readonly isExpected: boolean;
  readonly isTooLarge: boolean;
  /** Whether the failure does not name its cause, which may be the size of the packet. */
  readonly mayBeTooLarge: boolean;
}

/** A response of `fetch`, `node:http` or another HTTP client. */
interface HttpResponse {
  readonly body?: { readonly cancel?: () => unknown; readonly dump?: () => unknown } | null;
  readonly resume?: () => unknown;
  /** `null` while nothing reads a `node:http` response. */
  readonly readableFlowing?: boolean | null;
  readonly readableLength?: number;
  readonly complete?: boolean;
  readonly socket?: { readonly destroyed: boolean; destroy(): unknown } | null;
}

/** How often, and how many times, an unread response is checked for its end. */
const CHECK_INTERVAL_MS = 20;
const MAX_CHECKS = 100;

const TOO_LARGE = 413;

/** The statuses of a server that is busy, and of a proxy whose server is down. */
const TEMPORARY_STATUSES = [408, 429, 502, 503, 504];

const PEER_REMEDY = 'check that it runs and that its address is correct';
const ROUTE_REMEDY = 'check its address, and that its route accepts this node and passes the raw body to receive';
const SIZE_REMEDY = 'set maxMessageBytes of createTransport 1000 bytes below the body limit, or raise that limit';

/** The failure of a `send` that threw or rejected. Clients such as axios and got put the response into their error. */
export function failureOfError(error: unknown): SendFailure {
  const status = responseStatusOf((error as { readonly response?: unknown } | null)?.response);
  const isTooLarge = status === TOO_LARGE;
  const isExpected = isTemporary(error);
  const remedy = isTooLarge ? SIZE_REMEDY : PEER_REMEDY;
  return {
    error,
    problem: { reason: 'unreachable', message: reasonWithCauses(error), remedy },
    isExpected,
    isTooLarge,
    // A carrier may reset the connection at a large packet, but a failed connect or a busy server says nothing of size.
    mayBeTooLarge: !TEMPORARY_STATUSES.includes(status as number) && !causesOf(error).some(failedBeforeSending),
  };
}

/** The failure of a `send` whose promise has not settled. */
export function unsettledFailure(to: NodeId, ms: number): SendFailure {
  const error = new QuorateError('unreachable', `send has not settled for ${ms} ms for a packet to ${to}`);
  return { ...failureOfError(error), isExpected: true, mayBeTooLarge: false };
}

/**
 * Returns the failure if `send` resolved with an HTTP error response, and discards the response body. Returns `null`
 * for any other result.
 */
export function failureOfResult(result: unknown, to: NodeId, packetBytes: number): SendFailure | null {
  const status = responseStatusOf(result);
  if (typeof status !== 'number') return null;
  if (!(status >= 300 && status < 600)) {
    releaseIfUnread(result as HttpResponse);
    return null;
  }
  discardBody(result as HttpResponse).catch(() => {}); // rejects if `send` has already read the body
  const isTooLarge = status === TOO_LARGE;
  const isExpected = TEMPORARY_STATUSES.includes(status);
  const message = `a packet of ${packetBytes} bytes for ${to} was refused with HTTP status ${status}`;
  const defaultRemedy = isExpected ? PEER_REMEDY : ROUTE_REMEDY;
  const remedy = isTooLarge ? SIZE_REMEDY : defaultRemedy;
  const error = new QuorateError(isTooLarge ? 'too-large' : 'unreachable', `${message}; ${remedy}`);
  return {
    error,
    problem: { reason: isExpected ? 'unreachable' : 'refused', message, remedy },
    isExpected,
    isTooLarge,
    mayBeTooLarge: !isExpected,
  };
}

/**
 * Frees the socket of a `node:http` response, which is otherwise held until the response is read. The program may still
 * read a body later, so it stays in the response's buffer, and the socket is closed once all of it has arrived. Other
 * clients buffer a small body, and need no release.
 */
function releaseIfUnread(response: HttpResponse, checkCount = 0): void {
  if (response.readableFlowing !== null || response.socket?.destroyed !== false) return;
  if (response.complete && response.readableLength === 0) response.resume?.();
  else if (response.complete && checkCount > 0) response.socket.destroy();
  else if (checkCount < MAX_CHECKS)
    systemClock.after(CHECK_INTERVAL_MS, () => releaseIfUnread(response, checkCount + 1));
}

/** Discards the response body, because an unread body keeps its connection busy. */
async function discardBody(response: HttpResponse): Promise<void> {
  await (response.body?.cancel?.() ?? response.body?.dump?.() ?? response.resume?.());
}
