/**
 * Recognizes a failure that a user's callback returns instead of throwing. That happens easily with `fetch`, which
 * resolves for every HTTP status.
 */
import { QuorateError } from './errors.ts';
import { isError } from './reason.ts';

/** The fields of a response from `fetch`, `node:http` or undici's `request`. */
interface HttpResponse {
  readonly ok?: unknown;
  readonly status?: number;
  readonly statusCode?: unknown;
  readonly headers?: { get?(name: string): unknown; readonly 'retry-after'?: unknown };
  readonly pipe?: unknown;
  readonly body?: { readonly pipe?: unknown } | null;
}

/**
 * Returns the status of a response that is not `ok`, which means outside 200 to 299. Plain data that merely records a
 * status is not a response: it has no `Headers` and no stream.
 */
export function failedStatusOf(value: unknown): number | undefined {
  const response = value as HttpResponse | null | undefined;
  if (response?.ok === false && typeof response.headers?.get === 'function') return response.status;
  const status = response?.statusCode;
  if (typeof status !== 'number' || (status >= 200 && status < 300)) return undefined;
  return typeof (response!.pipe ?? response!.body?.pipe) === 'function' ? status : undefined;
}

/** The header `Retry-After` of a response; empty if there is none. */
export function retryAfterHeaderOf(response: unknown): string {
  const headers = (response as HttpResponse | null | undefined)?.headers;
  const header = headers?.get?.('retry-after') ?? headers?.['retry-after'];
  return typeof header === 'string' ? header : '';
}

/**
 * Throws if a callback has returned an `Error`, or a `Response` that is not `ok`.
 *
 * @param name - the name of the callback, for the error message
 * @throws the returned error; QuorateError with code `not-received`, whose `cause` is the response
 */
export function throwIfFailure(name: string, result: unknown): void {
  if (isError(result)) throw result;
  const status = failedStatusOf(result);
  if (status === undefined) return;
  const outcome = status >= 400 && status < 500 ? 'failed' : 'unknown';
  throw new QuorateError('not-received', `${name} was answered with HTTP status ${status}`, { cause: result, outcome });
}

/**
 * Throws if a response came through a redirect, which may have dropped the request body. Statuses 307 and 308 keep the
 * body, but the response does not show which status was used.
 *
 * @throws QuorateError with code `not-received`
 */
export function throwIfRedirected(answer: unknown): void {
  const { redirected, url } = Object(answer) as Partial<Response>;
  if (redirected !== true) return;
  const risk = 'after status 301, 302 or 303, fetch turns a POST into a GET without its body';
  const remedy = "use the final URL, and pass redirect: 'manual' to fetch";
  throw new QuorateError('not-received', `the request was redirected to ${originOf(String(url))}; ${risk}; ${remedy}`);
}

/** The scheme and host of a URL. Any other string is returned unchanged. */
export function originOf(to: string): string {
  return /^\w+:\/\/[^/?#]+/.exec(to)?.[0] ?? to;
}
