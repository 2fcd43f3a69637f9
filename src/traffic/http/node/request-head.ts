import type { IncomingMessage } from 'node:http';
import { MalformedError } from '../../../base/core/errors.js';
import type { Client } from './reverse-proxy.js';

/** How a request is written. */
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
  /** The protocol that the client wants to go on with. */
  readonly upgrade?: string | undefined;
}

/** What says where the body ends; the proxy has read it, and writes it anew. */
export type RequestBody = number | 'chunked' | undefined;

/** Fields that are written by the proxy, or are for its connection with the client (RFC 9110, section 7.6.1). */
const OWN = [
  ...['connection', 'keep-alive', 'proxy-connection', 'proxy-authorization', 'te', 'trailer', 'transfer-encoding'],
  ...['upgrade', 'http2-settings', 'expect', 'host', 'content-length', 'forwarded'],
  ...['x-forwarded-for', 'x-forwarded-host', 'x-forwarded-proto'],
];

/** Fields by which proxies say where a request comes from; of others than trusted ones they are lies. */
const OF_PROXIES = [
  ...['x-forwarded-port', 'x-forwarded-prefix', 'x-forwarded-server', 'x-forwarded-ssl', 'x-forwarded-scheme'],
  ...['x-real-ip', 'x-client-ip', 'x-original-url', 'x-rewrite-url'],
];

/** Those that are not passed on: for each, whether that holds for trusted proxies, too. */
const DROPPED: ReadonlyMap<string, boolean> = new Map([
  ...OWN.map((name) => [name, true] as const),
  ...OF_PROXIES.map((name) => [name, false] as const),
]);

/** What would end a line, for whoever reads it so. */
const BREAKS = /[\0\r\n]/;

/** Where a target may not be read in two ways. */
const TARGET = /^[\x21-\x7e\x80-\xff]+$/;

/**
 * Where the body of a request ends. What could be read in two ways is refused: a server that reads it in the other way would take a part
 * of the body for the next request.
 *
 * @throws MalformedError
 */
export function requestBody({ headers }: IncomingMessage): RequestBody {
  const coding = headers['transfer-encoding'];
  const length = headers['content-length'];
  if (coding === undefined && length === undefined) return undefined;
  if (coding !== undefined && length !== undefined)
    throw new MalformedError('the request has both Content-Length and Transfer-Encoding');
  if (coding !== undefined) {
    if (coding.toLowerCase() === 'chunked') return 'chunked';
    throw new MalformedError('the request has an unknown transfer coding');
  }
  if (/^\d{1,15}$/.test(length!)) return Number(length);
  throw new MalformedError('the request has a Content-Length that is not a number');
}

/** The path that is asked for, and the host if the target names one, which then counts (RFC 9112, section 3.2.2). */
function targetOfRequest({ url = '', method }: IncomingMessage): { path: string; host: string | undefined } {
  if (!TARGET.test(url)) throw new MalformedError('the target of the request has spaces or control characters');
  if (url.startsWith('/') || (url === '*' && method === 'OPTIONS')) return { path: url, host: undefined };
  const [, host, path = ''] = /^https?:\/\/([^/?#@]+)([/?][^#]*)?$/i.exec(url) ?? [];
  if (host === undefined) throw new MalformedError('the target of the request is neither a path nor a URL');
  return { path: path.startsWith('/') ? path : `/${path}`, host };
}

/** The head of a request as it goes to a server, with its empty line. @throws MalformedError */
export function requestHead(request: IncomingMessage, body: RequestBody, options: RequestHeadOptions): string {
  const { headers, method } = request;
  const { client, cookie, upgrade } = options;
  const target = targetOfRequest(request);
  const host = oneLine(target.host ?? headers.host ?? '') || options.host;
  const named = namedByConnection(headers.connection);
  let head = `${method} ${target.path} HTTP/1.1\r\nhost: ${options.preserveHost ? host : options.host}\r\n`;
  for (const name in headers) {
    if (isDropped(name, client) || named?.has(name) === true) continue;
    if (name.includes('_') && isDropped(name.replaceAll('_', '-'), client)) continue; // some servers read both as one
    const value = name === 'cookie' && cookie !== undefined ? cookie : (headers[name] as string);
    if (name !== 'cookie' || value !== '') head += `${name}: ${oneLine(value)}\r\n`;
  }
  head += forwardedFields(request, host, options);
  if (upgrade !== undefined) head += `connection: upgrade\r\nupgrade: ${upgrade}\r\n`;
  if (headers.te !== undefined && /\btrailers\b/i.test(String(headers.te)))
    head += 'connection: te\r\nte: trailers\r\n';
  if (body === 'chunked') return `${head}transfer-encoding: chunked\r\n\r\n`;
  return body === undefined ? `${head}\r\n` : `${head}content-length: ${body}\r\n\r\n`;
}

/** What the client declares to be for its connection only. */
function namedByConnection(connection: string | undefined): ReadonlySet<string> | undefined {
  if (connection === undefined || connection === 'keep-alive' || connection === 'close') return undefined;
  return new Set(connection.toLowerCase().split(/[ \t,]+/));
}

function isDropped(name: string, { isTrusted }: Client): boolean {
  const ofAll = DROPPED.get(name);
  return ofAll !== undefined && (ofAll || !isTrusted);
}

/** What is believed of what others say. */
const NOTHING: IncomingMessage['headers'] = {};

/** Where the request comes from: what a trusted proxy says, and behind it what is seen here. */
function forwardedFields(
  { headers }: IncomingMessage,
  host: string,
  { client, forwarded }: RequestHeadOptions,
): string {
  const { address, proto, isTrusted } = client;
  const told = isTrusted ? headers : NOTHING;
  const { 'x-forwarded-for': before, 'x-forwarded-host': hostBefore, 'x-forwarded-proto': protoBefore } = told;
  let fields =
    `x-forwarded-for: ${before === undefined ? address : `${oneLine(before as string)}, ${address}`}\r\n` +
    `x-forwarded-host: ${hostBefore === undefined ? host : oneLine(hostBefore as string)}\r\n` +
    `x-forwarded-proto: ${protoBefore === undefined ? proto : oneLine(protoBefore as string)}\r\n`;
  if (forwarded || told.forwarded !== undefined) {
    const node = address.includes(':') ? `"[${address}]"` : address;
    const element = `for=${node};host=${JSON.stringify(host)};proto=${proto}`;
    fields += `forwarded: ${told.forwarded === undefined ? element : `${oneLine(told.forwarded)}, ${element}`}\r\n`;
  }
  return fields;
}

/** A value as it is, unless what is behind a line break in it could be taken for another field: parsers may be lenient. */
function oneLine(value: string): string {
  if (BREAKS.test(value)) throw new MalformedError('the request has a line break in a field');
  return value;
}

/** Fields that could change what was read before them, or where a message ends (RFC 9110, section 6.5.1). */
const NOT_BEHIND =
  /^(?:authorization|cache-control|connection|content-(?:encoding|length|range|type)|cookie|expect|host|keep-alive|proxy-.*|set-cookie|te|trailer|transfer-encoding|upgrade)$/i;

/** Trailers that may be passed on, of names and values in turns. */
export function trailerPairs(trailers: readonly string[]): [name: string, value: string][] {
  const pairs: [string, string][] = [];
  for (let i = 0; i < trailers.length; i += 2)
    if (!NOT_BEHIND.test(trailers[i]!)) pairs.push([trailers[i]!, trailers[i + 1]!]);
  return pairs;
}

/** The same as lines, for who has read them with `node:http`. */
export function trailerLines(trailers: readonly string[]): string {
  return trailerPairs(trailers)
    .map(([name, value]) => `${name}: ${value.replace(/[\0\r\n]/g, ' ')}\r\n`)
    .join('');
}
