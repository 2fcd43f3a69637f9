import type { IncomingMessage, InformationEvent, ServerResponse } from 'node:http';
import { unlessThrown } from '../../../base/core/returned.js';
import {
  byName,
  filterFields,
  namedByConnection,
  NOT_SENDABLE,
  OF_CONNECTION,
  type Changes,
  type Fields,
} from './fields.js';
import { http2StreamOf } from './outgoing.js';

/** The beginning of a server's answer. */
export interface AnswerHead {
  readonly status: number;
  readonly message: string;
  /** Those for the client, without the length. */
  fields: Fields;
  /** The length of the body. To a HEAD, and with 304, it says how long the body would be. */
  length?: string;
  /** The names of the trailers, if there are chunks for them to follow. */
  trailer?: string;
  keepAlive?: string;
  /** Why it cannot be passed on, although the parser took it. */
  flaw?: string;
}

/** Separates the headers for the client from those for the proxy. */
export function answerHead(answer: IncomingMessage | InformationEvent): AnswerHead {
  const { statusCode: status = 0, statusMessage: message = '', rawHeaders } = answer;
  const fields: string[] = [];
  const head: AnswerHead = { status, message, fields };
  let connection: string | undefined, coding: string | undefined, trailer: string | undefined;
  for (let i = 0; i < rawHeaders.length; i += 2) {
    const key = rawHeaders[i]!.toLowerCase();
    const value = rawHeaders[i + 1]!;
    if (!OF_CONNECTION.has(key) && key !== 'proxy-authenticate') fields.push(rawHeaders[i]!, value);
    else if (key === 'content-length' && status >= 200 && status !== 204) head.length = value;
    else if (key === 'keep-alive') head.keepAlive = value;
    else if (key === 'connection') connection = join(connection, value);
    else if (key === 'transfer-encoding') coding = join(coding, value);
    else if (key === 'trailer') trailer = join(trailer, value);
  }
  const named = namedByConnection(connection);
  if (named !== undefined) head.fields = filterFields(fields, (name) => !named.has(name));
  if (coding !== undefined && trailer !== undefined) head.trailer = trailer;
  if (coding !== undefined && coding.toLowerCase() !== 'chunked') head.flaw = 'an unknown transfer coding';
  if (status < 100 || NOT_SENDABLE.test(message)) head.flaw = 'an invalid status line';
  return head;
}

/** Several fields with one name are a list. */
function join(before: string | undefined, value: string): string {
  return before === undefined ? value : `${before}, ${value}`;
}

/** The same fields, with other cookies. */
export function withSetCookies(fields: Fields, setCookies: (cookies: readonly string[]) => readonly string[]): Fields {
  const cookies = setCookies(byName(fields).get('set-cookie') ?? []).flatMap((cookie) => ['Set-Cookie', cookie]);
  return [...filterFields(fields, (name) => name !== 'set-cookie'), ...cookies];
}

/** The head of an answer in HTTP/1.1, for where `node:http` writes none. */
export function headText(status: number, message: string, fields: Fields): string {
  let text = `HTTP/1.1 ${status} ${message}\r\n`;
  for (let i = 0; i < fields.length; i += 2) text += `${fields[i]}: ${fields[i + 1]}\r\n`;
  return `${text}\r\n`;
}

/** Passes the head of an answer on. @throws what Node.js says of a head that it cannot write */
export function writeHead(response: ServerResponse, head: AnswerHead, changes: Changes | undefined): void {
  const { status, message, length, trailer } = head;
  const { httpVersion, method } = response.req;
  const fields = [...head.fields];
  const hasChunks = httpVersion === '1.1' && method !== 'HEAD' && status !== 204 && status !== 304;
  if (trailer !== undefined && hasChunks) fields.push('Trailer', trailer);
  // The length comes last: behind it `node:http` changes the bytes of Content-Disposition.
  if (length !== undefined) fields.push('Content-Length', length);
  for (const name of changes?.removed ?? []) response.removeHeader(name);
  const own = response.getHeaderNames();
  const values = own.map((name) => response.getHeader(name)!);
  try {
    mergeFields(response, own, fields);
    if (http2StreamOf(response) === undefined) response.writeHead(status, message);
    else response.writeHead(status);
  } catch (error) {
    // The page that takes its place gets none of these fields.
    for (const name of response.getHeaderNames()) response.removeHeader(name);
    own.forEach((name, i) => response.setHeader(name, values[i]!));
    throw error;
  }
}

/** Fields that are lists, to which both the program and the server add. */
const LISTS =
  /^(?:set-cookie|vary|link|via|cache-control|server-timing|www-authenticate|content-security-policy(?:-report-only)?)$/;

/** Fields that describe what the server has sent. */
const OF_BODY = /^(?:content-.*|etag|last-modified|location|trailer)$/;

/** Adds the fields of a server to those that middleware has set. Twice `Access-Control-Allow-Origin` would be invalid. */
function mergeFields(response: ServerResponse, own: string[], fields: Fields): void {
  for (let i = 0; i < fields.length; i += 2) {
    const name = fields[i]!;
    const key = name.toLowerCase();
    if (own.includes(key) && !LISTS.test(key)) {
      if (!OF_BODY.test(key)) continue;
      own = own.filter((other) => other !== key);
      response.removeHeader(key);
    }
    // Not `appendHeader`, which would change a list that the program may share among its answers.
    const before = response.getHeader(key);
    if (before === fields[i + 1] && http2StreamOf(response)) continue; // Node.js refuses many repeated fields in HTTP/2
    response.setHeader(name, before === undefined ? fields[i + 1]! : [before, fields[i + 1]!].flat().map(String));
  }
}

/** Passes on an answer with a status from 102 to 199. It is advice: a client that cannot take it now goes without. */
export function writeInformation(response: ServerResponse, information: InformationEvent): void {
  const { status, message, fields, flaw } = answerHead(information);
  if (flaw !== undefined || response.headersSent) return;
  const stream = http2StreamOf(response);
  if (stream === undefined) {
    const { socket, req } = response; // no socket while an earlier answer is written
    if (req.httpVersion !== '1.1' || socket?.writable !== true || socket.writableNeedDrain) return;
    socket.write(headText(status, message, fields), 'latin1');
    return;
  }
  // HTTP/2 refuses some fields, and the answer is complete without them.
  unlessThrown(() => stream.additionalHeaders({ ...Object.fromEntries(byName(fields)), ':status': status }));
}

/** Whether a client waits for `100 Continue`. Node.js has sent that already, unless it has a listener for `checkContinue`. */
export function awaitsContinue(response: ServerResponse): boolean {
  const { headers, httpVersion } = response.req;
  if (headers.expect === undefined || httpVersion === '1.0' || !/\b100-continue\b/i.test(headers.expect)) return false;
  const stream = http2StreamOf(response);
  if (stream !== undefined) return (stream.sentInfoHeaders?.length ?? 0) === 0;
  // No public member tells. Without this one a client would get a second 100, which HTTP allows.
  return (response as { readonly _sent100?: boolean })._sent100 !== true;
}
