/**
 * Redirect handling for `balancedFetch`. A refused connection normally makes a retry safe. After a redirect it does
 * not, because the first server may already have processed the request. So `balancedFetch` must know whether a redirect
 * happened.
 */
import { causesOf } from '../../base/core/reason.ts';
import { platformFetch } from '../../io/client/platform-fetch.ts';
import { discard, type FetchAttempt } from './response-watcher.ts';
import { isRepeatable } from './attempts.ts';
import { inputFor, type BalancedRequest } from './request.ts';

const REDIRECTS = [301, 302, 303, 307, 308];
/** Headers that are removed when a redirect turns the request into a GET. */
const BODY_FIELDS = ['content-encoding', 'content-language', 'content-length', 'content-location', 'content-type'];
/** Headers that are removed on a cross-origin redirect, so that credentials do not leak. */
const ORIGIN_FIELDS = ['authorization', 'cookie', 'host', 'proxy-authorization'];

/** The warning for a custom `fetch` that followed a redirect of a non-idempotent request. */
export const HIDDEN_REDIRECT_WARNING =
  "the option fetch of balancedFetch hides redirects, so a POST can run twice if its server stops after one; pass redirect: 'manual' with such requests";

/**
 * Whether an error message contains the URL of a different server, such as a redirect target. node-fetch reports the
 * failed URL only in the message.
 */
export function namesOtherOrigin(error: unknown, server: string): boolean {
  return causesOf(error).some(({ message }) => (/https?:\/\/[^\s/]+/.exec(message)?.[0] ?? server) !== server);
}

/** Whether `fetch` would follow a redirect of this request. */
export function followsRedirects({ init, original }: BalancedRequest): boolean {
  return (init?.redirect ?? original?.redirect ?? 'follow') === 'follow';
}

/**
 * Whether to send a request with {@link fetchTrackingRedirect}. Tracking is needed if the body can be resent
 * (`canRepeat`) but the method is not idempotent, because a retry is then safe only if no server received the request.
 * Browsers, detected by the global `origin`, hide redirect responses, so tracking is impossible there.
 */
export function mustTrackRedirect(request: BalancedRequest): boolean {
  const { canRepeat, init, original } = request;
  if (!canRepeat || isRepeatable(request) || !followsRedirects(request)) return false;
  return !('origin' in globalThis) && !(init?.integrity ?? original?.integrity);
}

/**
 * Calls the global `fetch`, but follows the first redirect itself, by the same rules, and records it in the attempt.
 * Otherwise a refused connection after a redirect would look as if the server had never got the request.
 */
export async function fetchTrackingRedirect(
  url: string,
  request: BalancedRequest,
  attempt: FetchAttempt,
): Promise<Response> {
  const { init, original, method } = request;
  const send = (to: string, changes: RequestInit): Promise<Response> =>
    platformFetch(inputFor(to, request, changes.body !== null), {
      ...init,
      ...changes,
      signal: attempt.controller.signal,
    });
  const first = await send(url, { redirect: 'manual' });
  const { status } = first;
  const location = REDIRECTS.includes(status) ? first.headers.get('location') : null;
  if (location === null) return first;
  attempt.isRedirected = true;
  discard(first);
  const escaped = location.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`);
  const target = new URL(escaped, url);
  if (!/^https?:$/.test(target.protocol)) throw new TypeError('a redirect must lead to an HTTP or HTTPS URL');
  const headers = new Headers(init?.headers ?? original?.headers);
  const becomesGet = status === 303 || (status < 303 && method === 'POST');
  if (becomesGet) for (const name of BODY_FIELDS) headers.delete(name);
  if (target.origin !== new URL(url).origin) for (const name of ORIGIN_FIELDS) headers.delete(name);
  const last = await send(target.href, { headers, ...(becomesGet && { method: 'GET', body: null }) });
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
