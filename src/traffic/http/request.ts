import { InvalidOptionError } from '../../base/core/errors.js';
import { checkOptions } from '../../base/core/options.js';
import { causesOf } from '../../base/core/reason.js';
import { checkSignal } from '../../base/waiting/index.js';
import type { Repeatable } from './attempts.js';
import { ReplayableBody } from './replayable-body.js';

/** What `fetch` was called with, read for what each attempt needs. */
export interface BalancedRequest extends Repeatable {
  /** Ends the whole call. */
  readonly signal: AbortSignal | undefined;
  /** The request that was given in place of a path. */
  readonly original: Request | undefined;
  readonly init: RequestInit | undefined;
  /** The body of `original`, if it is kept for retries. */
  readonly keptBody?: ReplayableBody;
}

const NO_HEADERS = {};

/** How the `fetch` of Node.js refuses headers that a `Request` takes, such as `Expect` or a wrong length. */
const REFUSED = /^UND_ERR_(?:INVALID_ARG|NOT_SUPPORTED|REQ_CONTENT_LENGTH_MISMATCH)$/;

/**
 * @param origin - what whole URLs must begin with; undefined when there may be none
 * @param needsHeaders - whether anything looks at the headers: to gather them takes time
 * @throws InvalidOptionError for what is not a path, or the URL of another origin; the reason of the signal
 */
export function readRequest(
  input: string | URL | Request,
  init: RequestInit | undefined,
  origin: string | undefined,
  needsHeaders: boolean,
): BalancedRequest {
  if (init !== undefined) checkOptions('init', init);
  const original = typeof input === 'object' && 'url' in input ? input : undefined;
  const url = pathOf(typeof input === 'string' ? input : 'url' in input ? input.url : input.href, origin);
  const method = init?.method ?? original?.method;
  const body = init?.body ?? original?.body;
  return {
    url,
    method: method === undefined ? 'GET' : method.toUpperCase(),
    canRepeat: body === undefined || body === null || !isStream(body),
    signal: checkSignal(init?.signal ?? original?.signal),
    headers: needsHeaders ? new Headers(init?.headers ?? original?.headers) : NO_HEADERS,
    original,
    init: init && copyOf(init),
  };
}

/** `fetch` reads its arguments at the call, so callers may reuse them while an attempt is still to come. */
function copyOf(init: RequestInit): RequestInit {
  const { headers, body, ...copy } = init;
  return {
    ...copy,
    ...(headers && { headers: copyOfHeaders(headers) }),
    ...(body !== undefined && { body: copyOfBody(body) }),
  };
}

function copyOfHeaders(headers: NonNullable<RequestInit['headers']>): typeof headers {
  if (Array.isArray(headers)) return headers.map((pair) => [...pair] as typeof pair);
  return Symbol.iterator in headers ? new Headers(headers) : { ...headers };
}

function copyOfBody(body: Required<RequestInit>['body']): typeof body {
  if (body instanceof URLSearchParams) return new URLSearchParams(body);
  if (body instanceof Uint8Array) return Uint8Array.prototype.slice.call(body); // the `slice` of a Buffer does not copy
  if (body instanceof ArrayBuffer || ArrayBuffer.isView(body)) return structuredClone(body);
  if (!(body instanceof FormData)) return body;
  const copy = new FormData();
  body.forEach((value, name) => copy.append(name, value));
  return copy;
}

/**
 * Makes a `Request` with a body repeatable. Such a body is always a stream, even if it was created from a string.
 *
 * @param isSafe - whether a retry of this request can be told to be harmless
 */
export function keepBody(request: BalancedRequest, isSafe: (request: BalancedRequest) => boolean): BalancedRequest {
  const { original, init, signal } = request;
  if (!(original?.body instanceof ReadableStream) || original.bodyUsed || (init?.body ?? null) !== null) return request;
  const keptBody = new ReplayableBody(original, signal);
  const mayReplay = isSafe({ ...request, canRepeat: true });
  return {
    ...request,
    keptBody,
    get canRepeat() {
      return mayReplay && keptBody.canReplay;
    },
  };
}

/** The first argument of `fetch` for one attempt. */
export function inputFor(url: string, { original, keptBody }: BalancedRequest, hasBody = true): string | Request {
  if (original === undefined) return url;
  if (keptBody === undefined) return new Request(url, original);
  const body = hasBody ? keptBody.open() : null;
  // The fields of a Request are getters that differ by platform, so a spread cannot copy them.
  const get = (from: Request, key: PropertyKey): unknown => (key === 'body' ? body : Reflect.get(from, key));
  return new Request(url, new Proxy(original, { get }));
}

/** What does not begin with a slash could name another host, when it is put behind that of a server. */
function pathOf(url: string, origin: string | undefined): string {
  if (url.startsWith('/')) return url;
  if (origin !== undefined && url.startsWith(origin)) {
    const path = url.slice(origin.length);
    if (path === '' || path.startsWith('/')) return path || '/';
    if (path.startsWith('?')) return `/${path}`;
  }
  const allowed =
    origin === undefined ? '; to pass full URLs, set the option origin' : `, or a URL that begins with ${origin}/`;
  throw new InvalidOptionError('the URL of the request', url, `a path that begins with /${allowed}`);
}

/** Whether a body is gone when it was sent once. */
function isStream(body: NonNullable<RequestInit['body']>): boolean {
  return typeof body === 'object' && ('getReader' in body || Symbol.asyncIterator in body);
}

/**
 * Whether a request can be sent at all: `fetch` rejects what it is wrongly called with in the same way as what the network does.
 *
 * @param error - what `fetch` has rejected with
 * @throws TypeError
 */
export function checkRequest(url: string, { original, init }: BalancedRequest, error: unknown): void {
  if (causesOf(error).some((cause) => REFUSED.test(String((cause as { readonly code?: unknown }).code)))) throw error;
  const { body } = init ?? {};
  // Streams are used up by then. Whether there may be a body does not depend on what is in it.
  new Request(original === undefined ? url : new Request(url, { method: original.method }), {
    ...init,
    signal: null, // a Request would leave a listener there
    ...(body === undefined || body === null ? {} : { body: '' }),
  });
}

/** Whether an attempt has failed because the caller's stream did, as an upload does whose own client leaves. Only Node.js tells. */
export function hasBrokenBody({ original, init }: BalancedRequest, error: unknown): boolean {
  const body = Object(init?.body ?? original?.body) as Readonly<Record<PropertyKey, unknown>>;
  return (
    body[Symbol.for('nodejs.stream.errored')] === true || causesOf(error).some((cause) => cause === body['errored'])
  );
}
