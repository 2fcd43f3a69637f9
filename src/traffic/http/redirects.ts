/**
 * Redirect handling for `balancedFetch`. A refused connection normally makes a retry safe. After a redirect it does
 * not, because the first server may already have processed the request. So `balancedFetch` must know whether a redirect
 * happened.
 */
import { platformFetch } from '../../engines/client/platform-fetch.ts';
import type { Fetch } from './balanced-fetch.ts';
import { inputFor, type BalancedRequest } from './request.ts';
import { discard, type FetchAttempt } from './response-watcher.ts';

const REDIRECTS = [301, 302, 303, 307, 308];
/** Headers that are removed when a redirect turns the request into a GET. */
const BODY_FIELDS = ['content-encoding', 'content-language', 'content-length', 'content-location', 'content-type'];
/** Headers that are removed on a cross-origin redirect, so that credentials do not leak. */
const ORIGIN_FIELDS = ['authorization', 'cookie', 'host', 'proxy-authorization'];

/** The methods that have no effect (RFC 9110, section 9.2.1). */
const SAFE_METHODS = ['GET', 'HEAD', 'OPTIONS', 'TRACE'];

/** Whether a server may process this request and redirect it, so that a later failure to connect proves nothing. */
export function mayHideEffect({ method, init, original }: BalancedRequest): boolean {
  return !SAFE_METHODS.includes(method) && (init?.redirect ?? original?.redirect ?? 'follow') === 'follow';
}

/**
 * Whether to send a request with {@link fetchTrackingRedirect}. That is impossible in browsers, which hide redirect
 * responses and have a global `origin`, and with `integrity`, which a redirect response would fail.
 */
export function tracksRedirect(request: BalancedRequest): boolean {
  const { init, original } = request;
  return mayHideEffect(request) && !('origin' in globalThis) && !(init?.integrity ?? original?.integrity);
}

/**
 * Calls `fetch`, but follows the first redirect itself, by the same rules, and records it in the attempt.
 * Otherwise a refused connection after a redirect would look as if the server had never got the request.
 */
export async function fetchTrackingRedirect(
  fetch: Fetch,
  url: string,
  request: BalancedRequest,
  attempt: FetchAttempt,
): Promise<Response> {
  const { init, original, method } = request;
  const send = (through: Fetch, to: string, changes: RequestInit): Promise<Response> =>
    through(inputFor(to, request, changes.body !== null), {
      ...init,
      ...changes,
      signal: attempt.controller.signal,
    });
  const first = await send(fetch, url, { redirect: 'manual' });
  const { status } = first;
  const location = REDIRECTS.includes(status) ? first.headers.get('location') : null;
  if (location === null) return first;
  attempt.isRedirected = true;
  discard(first);
  const escaped = location.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`);
  const target = new URL(escaped, url);
  if (!/^https?:$/.test(target.protocol)) throw new TypeError('a redirect must lead to an HTTP or HTTPS URL');
  if (status !== 303 && !request.canRepeat) throw new TypeError('a streamed body cannot follow a redirect');
  const headers = new Headers(init?.headers ?? original?.headers);
  const becomesGet = status === 303 || (status < 303 && method === 'POST');
  if (becomesGet) for (const name of BODY_FIELDS) headers.delete(name);
  const isSameOrigin = target.origin === new URL(url).origin;
  if (!isSameOrigin) for (const name of ORIGIN_FIELDS) headers.delete(name);
  // A custom `fetch` may add credentials to each call, so it never gets another origin.
  const last = await send(isSameOrigin ? fetch : platformFetch, target.href, {
    headers,
    ...(becomesGet && { method: 'GET', body: null }),
  });
  attempt.isSimpleRedirect = !becomesGet && !last.redirected;
  return asRedirected(last);
}

function asRedirected(response: Response): Response {
  const clone = (): Response => asRedirected((Object.getPrototypeOf(response) as Response).clone.call(response));
  return Object.defineProperties(response, {
    redirected: { value: true, configurable: true },
    clone: { value: clone, configurable: true, writable: true },
  });
}
