/**
 * Validates and copies the arguments of a `balancedFetch` call, so that the same request can be sent to several servers
 * in turn.
 */
import { InvalidOptionError } from '../../core/errors.ts';
import { causesOf } from '../../core/reason.ts';
import { checkSignal } from '../../core/waiting/index.ts';
import type { RetryableRequest } from './attempts.ts';
import { ReplayableBody } from './replayable-body.ts';

/** The arguments of a `fetch` call, normalised for use by each attempt. */
export interface BalancedRequest extends RetryableRequest {
  /** Aborts the whole call. */
  readonly signal: AbortSignal | undefined;
  /** The caller's `Request`, if one was passed instead of a path, or as an `init` with a body. */
  readonly original: Request | undefined;
  readonly init: RequestInit | undefined;
  /** The body of `original`, if it is buffered for retries. */
  readonly bufferedBody?: ReplayableBody;
}

const NO_HEADERS = {};

/** The options that `fetch` reads by name: those of the standard, and `dispatcher` in Node.js. */
const INIT_KEYS = [
  'body',
  'cache',
  'credentials',
  'dispatcher',
  'duplex',
  'headers',
  'integrity',
  'keepalive',
  'method',
  'mode',
  'priority',
  'redirect',
  'referrer',
  'referrerPolicy',
  'signal',
];

/**
 * The error codes with which Node.js `fetch` rejects headers that `Request` accepts, such as `Expect` or a wrong
 * length.
 */
const INVALID_REQUEST_CODES = /^UND_ERR_(?:INVALID_ARG|NOT_SUPPORTED|REQ_CONTENT_LENGTH_MISMATCH)$/;

/**
 * Validates and normalises the arguments of a `fetch` call.
 *
 * @param origin - the required origin of full URLs; `undefined` if only paths are allowed
 * @param needsHeaders - whether the balancer reads the headers, which are costly to collect
 * @throws InvalidOptionError unless the input is a path or a URL of `origin`; the signal's reason if it has aborted
 * @throws TypeError if the body was already read
 */
export function readRequest(
  input: string | URL | Request,
  options: RequestInit | undefined,
  origin: string | undefined,
  needsHeaders: boolean,
): BalancedRequest {
  // If the second argument is itself a Request with a body, only the URL is taken from `input`. Treat that Request as
  // `original`, so that its body is buffered for retries.
  const replacesInput = options instanceof Request && options.body !== null;
  const original = replacesInput ? options : typeof input === 'object' && 'url' in input ? input : undefined;
  const init = replacesInput ? undefined : options && copyInit(options);
  const url = pathOf(typeof input === 'string' ? input : 'url' in input ? input.url : input.href, origin);
  const method = init?.method ?? original?.method;
  const body = init?.body ?? original?.body;
  if (original?.bodyUsed && body === original.body) throw new TypeError('the body of the Request was already read');
  return {
    url,
    method: method === undefined ? 'GET' : method.toUpperCase(),
    canRepeat: body === undefined || body === null || !isStream(body),
    signal: init?.signal === null ? undefined : checkSignal(init?.signal ?? original?.signal),
    headers: needsHeaders ? new Headers(init?.headers ?? original?.headers) : NO_HEADERS,
    original,
    init,
  };
}

/**
 * Copies the arguments for later attempts. Callers may modify them after the call, because native `fetch` reads them
 * immediately.
 */
function copyInit(init: RequestInit): RequestInit {
  const fields: Record<string, unknown> = { ...init };
  // A spread misses inherited properties, such as the getters of a Request.
  for (const key of INIT_KEYS) {
    const value: unknown = key in fields ? undefined : Reflect.get(init, key);
    if (value !== undefined) fields[key] = value;
  }
  const { headers, body, ...copy } = fields as RequestInit;
  return {
    ...copy,
    ...(headers && { headers: copyHeaders(headers) }),
    ...(body !== undefined && { body: copyBody(body) }),
  };
}

function copyHeaders(headers: NonNullable<RequestInit['headers']>): typeof headers {
  if (Array.isArray(headers)) return headers.map((pair) => [...pair] as typeof pair);
  return Symbol.iterator in headers ? new Headers(headers) : { ...headers };
}

function copyBody(body: Required<RequestInit>['body']): typeof body {
  if (body instanceof URLSearchParams) return new URLSearchParams(body);
  if (body instanceof Uint8Array) return Uint8Array.prototype.slice.call(body); // the `slice` of a Buffer does not copy
  if (body instanceof ArrayBuffer || ArrayBuffer.isView(body)) return structuredClone(body);
  if (!(body instanceof FormData)) return body;
  const copy = new FormData();
  body.forEach((value, name) => copy.append(name, value));
  return copy;
}

/**
 * Buffers the body of a `Request`, so that a retry can resend it. Such a body is always a single-use stream, even if it
 * was created from a string.
 */
export function withReplayableBody(request: BalancedRequest): BalancedRequest {
  const { original, init, signal } = request;
  if (!(original?.body instanceof ReadableStream) || (init?.body ?? null) !== null) return request;
  const bufferedBody = new ReplayableBody(original, signal);
  return {
    ...request,
    bufferedBody,
    get canRepeat() {
      return bufferedBody.canReplay;
    },
  };
}

/** The first argument of `fetch` for one attempt. */
export function inputFor(
  url: string,
  { original, init, bufferedBody }: BalancedRequest,
  hasBody = true,
): string | Request {
  if (original === undefined) return url;
  if (bufferedBody === undefined && (init?.body ?? null) === null) return new Request(url, original);
  const body = hasBody && bufferedBody !== undefined ? bufferedBody.open() : null;
  // The fields of a Request are getters that differ by platform, so a spread cannot copy them.
  const get = (from: Request, key: PropertyKey): unknown => (key === 'body' ? body : Reflect.get(from, key));
  return new Request(url, new Proxy(original, { get }));
}

/** Extracts the path. It must start with a slash, or appending it to a server's origin could change the host. */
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

/** Whether a body can be read only once. */
function isStream(body: NonNullable<RequestInit['body']>): boolean {
  return typeof body === 'object' && ('getReader' in body || Symbol.asyncIterator in body);
}

/**
 * Throws if the request itself is invalid. This check is needed because `fetch` rejects in the same way for invalid
 * arguments and for network errors.
 *
 * @param error - the error from `fetch`
 * @throws TypeError
 */
export function checkRequest(url: string, { original, init }: BalancedRequest, error: unknown): void {
  if (causesOf(error).some((cause) => INVALID_REQUEST_CODES.test(String((cause as { readonly code?: unknown }).code))))
    throw error;
  const body = init?.body ?? original?.body;
  // Use an empty body: a stream is already consumed, and the content does not affect validity.
  new Request(original === undefined ? url : new Request(url, { method: original.method }), {
    ...init,
    signal: null, // a Request would leak a listener on the signal
    ...(body === undefined || body === null ? {} : { body: '' }),
  });
}

/**
 * Whether an attempt failed because the caller's body stream did, as when a relayed upload is interrupted. Detectable
 * only in Node.js.
 */
export function hasBrokenBody({ original, init }: BalancedRequest, error: unknown): boolean {
  const body = Object(init?.body ?? original?.body) as Readonly<Record<PropertyKey, unknown>>;
  return (
    body[Symbol.for('nodejs.stream.errored')] === true || causesOf(error).some((cause) => cause === body['errored'])
  );
}
