/**
 * Builds the request that the reverse proxy sends upstream: validates the target and body framing, drops hop-by-hop and
 * spoofable headers, and adds the forwarding headers.
 */
import type { IncomingMessage } from 'node:http';
import type { Http2ServerRequest } from 'node:http2';
import { MalformedError } from '../../../core/errors.ts';
import type { Warner } from '../../../core/report.ts';
import {
  addField,
  filterFields,
  namedByConnection,
  NOT_SENDABLE,
  HOP_BY_HOP,
  type ParsedHeaderChanges,
  type HeaderFields,
} from './fields.ts';

/** The peer of an incoming connection. */
export interface ProxyClient {
  readonly address: string;
  readonly proto: 'http' | 'https';
  /** Whether the peer is a trusted proxy, whose forwarding headers are accepted. */
  readonly isTrusted: boolean;
}

/** The settings for forwarding one request. */
export interface RequestHeadOptions {
  readonly client: ProxyClient;
  /** The server's host, in the format of the `Host` header. */
  readonly host: string;
  /** Whether to send the client's `Host` header, if any, instead of `host`. */
  readonly preserveHost: boolean;
  /** Whether `Forwarded` is written besides `X-Forwarded-For`, `-Host` and `-Proto`. */
  readonly forwarded: boolean;
  /** The `Cookie` header to send; `undefined` forwards the client's. */
  readonly cookie: string | undefined;
  /** The changes from the `requestHeaders` option. */
  readonly changes: ParsedHeaderChanges | undefined;
  /** The hop-by-hop headers that the proxy adds, such as `Upgrade`. */
  readonly hopFields: HeaderFields;
  readonly warner?: Warner;
}

/** The method, path and headers of a forwarded request. */
export interface RequestHead {
  readonly method: string;
  readonly path: string;
  readonly fields: HeaderFields;
  /** The hop-by-hop headers that the proxy added to `fields`. */
  readonly hopFields: HeaderFields;
}

/**
 * How the end of a request body is marked: by its `Content-Length`, or by chunked encoding. `undefined` if there is no
 * body.
 */
export type BodyFraming = number | 'chunked' | undefined;

/** Headers that the proxy sets or consumes itself. */
const MANAGED_HEADERS = [
  ...HOP_BY_HOP,
  ...['proxy-authorization', 'expect', 'host', 'via', 'forwarded'],
  ...['x-forwarded-for', 'x-forwarded-host', 'x-forwarded-proto'],
  ...[':authority', ':method', ':path', ':scheme'],
];

/**
 * Headers in which a proxy describes the original request. Clients could spoof them, so they are dropped unless a
 * trusted proxy sent them.
 */
const FORWARDING_HEADERS = [
  ...['x-forwarded-port', 'x-forwarded-prefix', 'x-forwarded-server', 'x-forwarded-ssl', 'x-forwarded-scheme'],
  ...['x-real-ip', 'x-client-ip', 'x-original-url', 'x-rewrite-url'],
];

/** Headers that are not forwarded. The value is `true` if the header is dropped even from trusted proxies. */
const DROPPED_HEADERS: ReadonlyMap<string, boolean> = new Map([
  ...MANAGED_HEADERS.map((name) => [name, true] as const),
  ...FORWARDING_HEADERS.map((name) => [name, false] as const),
]);

/** A valid request target: no spaces or ASCII control characters. */
const VALID_TARGET = /^[\x21-\x7e\x80-\xff]+$/;

/** Methods that need no `Content-Length: 0`. For all others, `node:http` would default to chunked encoding. */
const BODYLESS_METHODS: ReadonlySet<string> = new Set(['GET', 'HEAD', 'DELETE', 'OPTIONS', 'TRACE']);

/**
 * Determines a request's body framing. Rejects ambiguous framing, with which a server could read part of the body as
 * the next request (request smuggling).
 *
 * @throws MalformedError
 */
export function bodyFramingOf(request: IncomingMessage): BodyFraming {
  const coding = request.headers['transfer-encoding'];
  const length = request.headers['content-length'];
  if (coding === undefined && length === undefined) {
    const isOpen = request.httpVersionMajor === 2 && !(request as unknown as Http2ServerRequest).stream.endAfterHeaders;
    return isOpen ? 'chunked' : undefined;
  }
  if (coding !== undefined && length !== undefined)
    throw new MalformedError('the request has both Content-Length and Transfer-Encoding');
  if (coding !== undefined) {
    if (coding.toLowerCase() === 'chunked') return 'chunked';
    throw new MalformedError('the request has an unknown transfer coding');
  }
  if (/^\d{1,15}$/.test(length!)) return Number(length);
  throw new MalformedError('the request has a Content-Length that is not a number');
}

/** The request's `Max-Forwards` (RFC 9110, section 7.6.2); `undefined` if there is no limit. */
export function maxForwardsOf({ method, headers }: IncomingMessage): number | undefined {
  if (method !== 'OPTIONS' && method !== 'TRACE') return undefined;
  const maxForwards = String(headers['max-forwards']);
  return /^\d{1,15}$/.test(maxForwards) ? Number(maxForwards) : undefined;
}

/** Splits the request target into a path and an optional host, which overrides `Host` (RFC 9112, section 3.2.2). */
function targetOf({ url = '', method }: IncomingMessage): { path: string; host: string | undefined } {
  if (!VALID_TARGET.test(url))
    throw new MalformedError('the target of the request has characters that must be encoded');
  if (url.startsWith('/') || (url === '*' && method === 'OPTIONS')) return { path: url, host: undefined };
  const [, host, path = ''] = /^https?:\/\/([^/?#@]+)([/?][^#]*)?$/i.exec(url) ?? [];
  if (host === undefined) throw new MalformedError('the target of the request is neither a path nor a URL');
  return { path: path.startsWith('/') ? path : `/${path}`, host };
}

/**
 * Builds the head of the forwarded request.
 *
 * @throws MalformedError if the client is at fault; QuorateError `invalid-option` if the application is
 */
export function requestHead(request: IncomingMessage, body: BodyFraming, options: RequestHeadOptions): RequestHead {
  const { headers, method = 'GET' } = request;
  const { client, cookie, changes, hopFields } = options;
  const target = targetOf(request);
  const host = (target.host ?? (headers[':authority'] as string | undefined) ?? headers.host) || options.host;
  const hopByHop = namedByConnection(headers.connection);
  const maxForwards = maxForwardsOf(request);
  let fields: string[] = [];
  addRequestField(fields, request, 'host', options.preserveHost ? host : options.host);
  for (const name in headers) {
    const key = name.toLowerCase(); // the application may have added names in any case
    if (isDropped(key, client)) {
      if (DROPPED_HEADERS.get(key) === false) warnIfSetByApplication(request, key, options);
      continue;
    }
    if (hopByHop?.has(key) === true) continue;
    if (key.includes('_') && isDropped(key.replaceAll('_', '-'), client)) continue; // some servers treat _ as -
    if (key === 'max-forwards' && maxForwards !== undefined) fields.push(name, String(maxForwards - 1));
    else if (key !== 'cookie' || cookie === undefined) addRequestField(fields, request, name, headers[name]);
    else if (cookie !== '') addRequestField(fields, request, name, cookie);
  }
  addForwarded(fields, request, host, options);
  if (changes !== undefined) {
    const { removed, added } = changes;
    fields = filterFields(fields, (name) => !removed.has(name) && !removed.has(name.replaceAll('_', '-')));
    fields.push(...added);
  }
  fields.push(...hopFields);
  if (headers.te !== undefined && /\btrailers\b/i.test(String(headers.te)))
    fields.push('connection', 'te', 'te', 'trailers');
  // Add the length last, because `node:http` re-encodes a Content-Disposition header that follows it.
  if (body === 'chunked') fields.push('transfer-encoding', 'chunked');
  else if (body !== undefined || !BODYLESS_METHODS.has(method)) fields.push('content-length', String(body ?? 0));
  return { method, path: target.path, fields, hopFields };
}

/**
 * Validates and appends a value from `request.headers`, which a lenient parser or the application may have set to
 * anything.
 */
function addRequestField(fields: string[], { rawHeaders }: IncomingMessage, name: string, value: unknown): void {
  try {
    addField(fields, name, value, 'request.headers');
  } catch (error) {
    if (!rawHeaders.some((sent) => NOT_SENDABLE.test(sent))) throw error;
    throw new MalformedError('the request has a control character in a header');
  }
}

/** Warns that a forwarding header is dropped, unless the client sent it. */
function warnIfSetByApplication({ rawHeaders }: IncomingMessage, key: string, { warner }: RequestHeadOptions): void {
  if (rawHeaders.some((sent) => sent.length === key.length && sent.toLowerCase() === key)) return;
  const message = `the reverse proxy drops ${key} from request.headers, since clients can forge it; set it with the option requestHeaders`;
  warner?.warnOnce('invalid-option', message);
}

function isDropped(name: string, { isTrusted }: ProxyClient): boolean {
  const isAlwaysDropped = DROPPED_HEADERS.get(name);
  return isAlwaysDropped !== undefined && (isAlwaysDropped || !isTrusted);
}

/** Read in place of an untrusted client's headers, so that its `X-Forwarded-*` values are ignored. */
const NO_HEADERS: IncomingMessage['headers'] = {};

/** Adds the forwarding headers: any values from a trusted proxy, followed by this hop. */
function addForwarded(fields: string[], request: IncomingMessage, host: string, options: RequestHeadOptions): void {
  const { headers, httpVersion } = request;
  const { address, proto, isTrusted } = options.client;
  const trustedHeaders = isTrusted ? headers : NO_HEADERS;
  addRequestField(fields, request, 'x-forwarded-for', appendToList(trustedHeaders['x-forwarded-for'], address));
  addRequestField(fields, request, 'x-forwarded-host', trustedHeaders['x-forwarded-host'] ?? host);
  addRequestField(fields, request, 'x-forwarded-proto', trustedHeaders['x-forwarded-proto'] ?? proto);
  addRequestField(fields, request, 'via', appendToList(headers.via, `${httpVersion} quorate`));
  if (!options.forwarded && trustedHeaders.forwarded === undefined) return;
  const node = address.includes(':') ? `"[${address}]"` : address;
  addRequestField(
    fields,
    request,
    'forwarded',
    appendToList(trustedHeaders.forwarded, `for=${node};host=${JSON.stringify(host)};proto=${proto}`),
  );
}

function appendToList(list: string | string[] | undefined, item: string): string {
  return list === undefined ? item : `${String(list)}, ${item}`;
}
