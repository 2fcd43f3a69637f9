/** Forwards the status line and headers of an upstream server's response to the reverse proxy's client. */
import type { IncomingMessage, InformationEvent, ServerResponse } from 'node:http';
import { tryOrUndefined } from '../../../core/callback-results.ts';
import {
  byName,
  filterFields,
  formatFields,
  namedByConnection,
  NOT_SENDABLE,
  HOP_BY_HOP,
  type ParsedHeaderChanges,
  type HeaderFields,
} from './fields.ts';
import { http2StreamOf } from './outgoing.ts';

/** The status line and headers of a server's response. */
export interface ResponseHead {
  readonly status: number;
  readonly message: string;
  /** The headers to forward to the client, without `Content-Length`. */
  fields: HeaderFields;
  /** `Content-Length`. For HEAD and for status 304, it is the length that the body would have. */
  length?: string;
  /** The `Trailer` header, if the body is chunked. */
  trailer?: string;
  keepAlive?: string;
  /** Why the response cannot be forwarded, although the parser accepted it. */
  invalidReason?: string;
}

/** Separates the headers for the client from those for the proxy. */
export function parseResponseHead(upstreamResponse: IncomingMessage | InformationEvent): ResponseHead {
  const { statusCode: status = 0, statusMessage: message = '', rawHeaders } = upstreamResponse;
  const fields: string[] = [];
  const head: ResponseHead = { status, message, fields };
  let connection: string | undefined, coding: string | undefined, trailer: string | undefined;
  for (let i = 0; i < rawHeaders.length; i += 2) {
    const key = rawHeaders[i]!.toLowerCase();
    const value = rawHeaders[i + 1]!;
    if (!HOP_BY_HOP.has(key) && key !== 'proxy-authenticate') fields.push(rawHeaders[i]!, value);
    else if (key === 'content-length' && status >= 200 && status !== 204) head.length = value;
    else if (key === 'keep-alive') head.keepAlive = value;
    else if (key === 'connection') connection = join(connection, value);
    else if (key === 'transfer-encoding') coding = join(coding, value);
    else if (key === 'trailer') trailer = join(trailer, value);
  }
  const hopByHop = namedByConnection(connection);
  if (hopByHop !== undefined) head.fields = filterFields(fields, (name) => !hopByHop.has(name));
  if (coding !== undefined && trailer !== undefined) head.trailer = trailer;
  if (coding !== undefined && coding.toLowerCase() !== 'chunked') head.invalidReason = 'an unknown transfer coding';
  if (status < 100 || NOT_SENDABLE.test(message)) head.invalidReason = 'an invalid status line';
  return head;
}

/** Joins repeated headers into a comma-separated list. */
function join(existing: string | undefined, value: string): string {
  return existing === undefined ? value : `${existing}, ${value}`;
}

/** Returns the headers with their `Set-Cookie` values transformed by `setCookies`. */
export function withSetCookies(
  fields: HeaderFields,
  setCookies: (cookies: readonly string[]) => readonly string[],
): HeaderFields {
  const cookies = setCookies(byName(fields).get('set-cookie') ?? []).flatMap((cookie) => ['Set-Cookie', cookie]);
  return [...filterFields(fields, (name) => name !== 'set-cookie'), ...cookies];
}

/** Serialises an HTTP/1.1 status line and headers, for writing directly to a socket. */
export function formatHead(status: number, message: string, fields: HeaderFields): string {
  return `HTTP/1.1 ${status} ${message}\r\n${formatFields(fields)}`;
}

/** Forwards a response's status and headers to the client. @throws if Node.js rejects them */
export function writeHead(
  response: ServerResponse,
  head: ResponseHead,
  changes: ParsedHeaderChanges | undefined,
): void {
  const { status, message, length, trailer } = head;
  const { httpVersion, method } = response.req;
  const fields = [...head.fields];
  const hasChunks = httpVersion === '1.1' && method !== 'HEAD' && status !== 204 && status !== 304;
  if (trailer !== undefined && hasChunks) fields.push('Trailer', trailer);
  // Add the length last, because `node:http` re-encodes a Content-Disposition header that follows it.
  if (length !== undefined) fields.push('Content-Length', length);
  for (const name of changes?.removed ?? []) response.removeHeader(name);
  const presetNames = response.getHeaderNames();
  const values = presetNames.map((name) => response.getHeader(name)!);
  try {
    mergeFields(response, presetNames, fields);
    if (http2StreamOf(response) === undefined) response.writeHead(status, message);
    else response.writeHead(status);
  } catch (error) {
    // Restore the original headers, so that the error page carries none of the server's.
    for (const name of response.getHeaderNames()) response.removeHeader(name);
    presetNames.forEach((name, i) => response.setHeader(name, values[i]!));
    throw error;
  }
}

/** List-valued headers, for which the application's and the server's values are combined. */
const LIST_HEADERS =
  /^(?:set-cookie|vary|link|via|cache-control|server-timing|www-authenticate|content-security-policy(?:-report-only)?)$/;

/** Headers that describe the server's response, so the server's value wins. */
const CONTENT_HEADERS = /^(?:content-.*|etag|last-modified|location|trailer)$/;

/**
 * Merges a server's headers with those set by middleware. Avoids duplicates, which are invalid for headers such as
 * `Access-Control-Allow-Origin`.
 */
function mergeFields(response: ServerResponse, presetNames: string[], fields: HeaderFields): void {
  for (let i = 0; i < fields.length; i += 2) {
    const name = fields[i]!;
    const key = name.toLowerCase();
    if (presetNames.includes(key) && !LIST_HEADERS.test(key)) {
      if (!CONTENT_HEADERS.test(key)) continue;
      presetNames = presetNames.filter((other) => other !== key);
      response.removeHeader(key);
    }
    // Avoid `appendHeader`, which would mutate an array that the application may share between responses.
    const existing = response.getHeader(key);
    // Skip an exact duplicate in HTTP/2, where Node.js throws if a single-value header is repeated.
    if (existing === fields[i + 1] && http2StreamOf(response)) continue;
    response.setHeader(name, existing === undefined ? fields[i + 1]! : [existing, fields[i + 1]!].flat().map(String));
  }
}

/**
 * Forwards an informational response (102 to 199). It is optional, so it is dropped if the client cannot receive it
 * now.
 */
export function writeInformation(response: ServerResponse, information: InformationEvent): void {
  const { status, message, fields, invalidReason } = parseResponseHead(information);
  if (invalidReason !== undefined || response.headersSent) return;
  const stream = http2StreamOf(response);
  if (stream === undefined) {
    const { socket, req } = response; // no socket while an earlier pipelined response is being written
    if (req.httpVersion !== '1.1' || socket?.writable !== true || socket.writableNeedDrain) return;
    socket.write(formatHead(status, message, fields), 'latin1');
    return;
  }
  // Ignore errors: HTTP/2 rejects some headers, and an informational response is optional.
  tryOrUndefined(() => stream.additionalHeaders({ ...Object.fromEntries(byName(fields)), ':status': status }));
}

/**
 * Whether the client is still waiting for `100 Continue`. Node.js sends it automatically, unless the server has a
 * `checkContinue` listener.
 */
export function awaitsContinue(response: ServerResponse): boolean {
  const { headers, httpVersion } = response.req;
  if (headers.expect === undefined || httpVersion === '1.0' || !/\b100-continue\b/i.test(headers.expect)) return false;
  const stream = http2StreamOf(response);
  if (stream !== undefined) return (stream.sentInfoHeaders?.length ?? 0) === 0;
  // There is no public API for this. If the field disappears, the client gets a second 100, which HTTP allows.
  return (response as { readonly _sent100?: boolean })._sent100 !== true;
}
