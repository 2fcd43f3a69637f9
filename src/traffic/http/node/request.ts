import type { IncomingMessage } from 'node:http';
import type { Http2ServerRequest } from 'node:http2';
import { MalformedError } from '../../../base/core/errors.js';
import {
  addField,
  filterFields,
  namedByConnection,
  NOT_SENDABLE,
  OF_CONNECTION,
  type Changes,
  type Fields,
} from './fields.js';

/** Who has opened a connection to the proxy. */
export interface Client {
  readonly address: string;
  readonly proto: 'http' | 'https';
  /** Whether it is a proxy whose word is taken for where requests come from. */
  readonly isTrusted: boolean;
}

/** How a request is passed on. */
export interface RequestHeadOptions {
  readonly client: Client;
  /** The name of the server, as in the field `Host`. */
  readonly host: string;
  /** Whether the server gets the `Host` of the client in its place, if that has sent one. */
  readonly preserveHost: boolean;
  /** Whether `Forwarded` is written besides `X-Forwarded-For`, `-Host` and `-Proto`. */
  readonly forwarded: boolean;
  /** The cookies for the server; undefined for those of the client. */
  readonly cookie: string | undefined;
  /** What the option `requestHeaders` asks for. */
  readonly changes: Changes | undefined;
  /** What the proxy asks of the server for its own connection, such as `Upgrade`. */
  readonly own: Fields;
}

/** A request as it goes to a server, without its body. */
export interface RequestHead {
  readonly method: string;
  readonly path: string;
  readonly fields: Fields;
  /** Those of them that are for the proxy's own connection. */
  readonly own: Fields;
}

/** The framing of the body, which the proxy writes itself. */
export type RequestBody = number | 'chunked' | undefined;

/** Fields that the proxy writes itself, or that are meant for it. */
const OWN = [
  ...OF_CONNECTION,
  ...['proxy-authorization', 'expect', 'host', 'via', 'forwarded'],
  ...['x-forwarded-for', 'x-forwarded-host', 'x-forwarded-proto'],
  ...[':authority', ':method', ':path', ':scheme'],
];

/** Headers that name a request's origin. They are dropped unless a trusted proxy sent them. */
const OF_PROXIES = [
  ...['x-forwarded-port', 'x-forwarded-prefix', 'x-forwarded-server', 'x-forwarded-ssl', 'x-forwarded-scheme'],
  ...['x-real-ip', 'x-client-ip', 'x-original-url', 'x-rewrite-url'],
];

/** Those that are not passed on: for each, whether that holds for trusted proxies, too. */
const DROPPED: ReadonlyMap<string, boolean> = new Map([
  ...OWN.map((name) => [name, true] as const),
  ...OF_PROXIES.map((name) => [name, false] as const),
]);

/** The characters that are unambiguous in a request target. */
const TARGET = /^[\x21-\x7e\x80-\xff]+$/;

/** For other methods `node:http` would announce chunks when it is given no length. */
const WITHOUT_BODY: ReadonlySet<string> = new Set(['GET', 'HEAD', 'DELETE', 'OPTIONS', 'TRACE']);

/**
 * Where the body of a request ends. What could be read in two ways is refused: a server that reads it in the other way would take a part
 * of the body for the next request.
 *
 * @throws MalformedError
 */
export function requestBody(request: IncomingMessage): RequestBody {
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

/** How many more proxies may pass a request on (RFC 9110, section 7.6.2); undefined for any number. */
export function forwardsLeft({ method, headers }: IncomingMessage): number | undefined {
  if (method !== 'OPTIONS' && method !== 'TRACE') return undefined;
  const left = String(headers['max-forwards']);
  return /^\d{1,15}$/.test(left) ? Number(left) : undefined;
}

/** The path that is asked for, and the host if the target names one, which then counts (RFC 9112, section 3.2.2). */
function targetOf({ url = '', method }: IncomingMessage): { path: string; host: string | undefined } {
  if (!TARGET.test(url)) throw new MalformedError('the target of the request has characters that must be encoded');
  if (url.startsWith('/') || (url === '*' && method === 'OPTIONS')) return { path: url, host: undefined };
  const [, host, path = ''] = /^https?:\/\/([^/?#@]+)([/?][^#]*)?$/i.exec(url) ?? [];
  if (host === undefined) throw new MalformedError('the target of the request is neither a path nor a URL');
  return { path: path.startsWith('/') ? path : `/${path}`, host };
}

/** @throws MalformedError for a mistake of the client; QuorateError `invalid-option` for one of the program */
export function requestHead(request: IncomingMessage, body: RequestBody, options: RequestHeadOptions): RequestHead {
  const { headers, method = 'GET' } = request;
  const { client, cookie, changes, own } = options;
  const target = targetOf(request);
  const host = (target.host ?? (headers[':authority'] as string | undefined) ?? headers.host) || options.host;
  const named = namedByConnection(headers.connection);
  const left = forwardsLeft(request);
  let fields: string[] = [];
  add(fields, request, 'host', options.preserveHost ? host : options.host);
  for (const name in headers) {
    const key = name.toLowerCase(); // programs write names as they like
    if (isDropped(key, client) || named?.has(key) === true) continue;
    if (key.includes('_') && isDropped(key.replaceAll('_', '-'), client)) continue; // some servers read both as one
    if (key === 'max-forwards' && left !== undefined) fields.push(name, String(left - 1));
    else if (key !== 'cookie' || cookie === undefined) add(fields, request, name, headers[name]);
    else if (cookie !== '') add(fields, request, name, cookie);
  }
  addForwarded(fields, request, host, options);
  if (changes !== undefined) {
    const { removed, added } = changes;
    fields = filterFields(fields, (name) => !removed.has(name) && !removed.has(name.replaceAll('_', '-')));
    fields.push(...added);
  }
  fields.push(...own);
  if (headers.te !== undefined && /\btrailers\b/i.test(String(headers.te)))
    fields.push('connection', 'te', 'te', 'trailers');
  // The length comes last: behind it `node:http` changes the bytes of Content-Disposition.
  if (body === 'chunked') fields.push('transfer-encoding', 'chunked');
  else if (body !== undefined || !WITHOUT_BODY.has(method)) fields.push('content-length', String(body ?? 0));
  return { method, path: target.path, fields, own };
}

/** Adds a value of `request.headers`, where a lenient parser or the program may have put anything. */
function add(fields: string[], { rawHeaders }: IncomingMessage, name: string, value: unknown): void {
  try {
    addField(fields, name, value, 'request.headers');
  } catch (error) {
    if (!rawHeaders.some((sent) => NOT_SENDABLE.test(sent))) throw error;
    throw new MalformedError('the request has a control character in a header');
  }
}

function isDropped(name: string, { isTrusted }: Client): boolean {
  const ofAll = DROPPED.get(name);
  return ofAll !== undefined && (ofAll || !isTrusted);
}

/** Replaces the forwarding headers of an untrusted client. */
const NOTHING: IncomingMessage['headers'] = {};

/** Where the request comes from: what a trusted proxy says, and behind it what is seen here. */
function addForwarded(fields: string[], request: IncomingMessage, host: string, options: RequestHeadOptions): void {
  const { headers, httpVersion } = request;
  const { address, proto, isTrusted } = options.client;
  const told = isTrusted ? headers : NOTHING;
  add(fields, request, 'x-forwarded-for', behind(told['x-forwarded-for'], address));
  add(fields, request, 'x-forwarded-host', told['x-forwarded-host'] ?? host);
  add(fields, request, 'x-forwarded-proto', told['x-forwarded-proto'] ?? proto);
  add(fields, request, 'via', behind(headers.via, `${httpVersion} quorate`));
  if (!options.forwarded && told.forwarded === undefined) return;
  const node = address.includes(':') ? `"[${address}]"` : address;
  add(fields, request, 'forwarded', behind(told.forwarded, `for=${node};host=${JSON.stringify(host)};proto=${proto}`));
}

function behind(list: string | string[] | undefined, item: string): string {
  return list === undefined ? item : `${String(list)}, ${item}`;
}
