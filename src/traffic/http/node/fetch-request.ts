/** Converts incoming Node.js requests to fetch `Request` objects, for `fetchListener`. */
import type { IncomingMessage } from 'node:http';
import { escapeBytes, splitTarget } from '../../../balancer/keys/http-request.ts';
import type { Upload } from './upload.ts';

/** A host with an optional port. Excludes characters that URL parsing would treat as credentials, a path or a query. */
const AUTHORITY = /^(?:[\w.~!$&'()*+,;=-]+|\[[\da-f:.]+\])(?::\d*)?$/i;

/** Path elements that URL parsing normalises: a backslash, and the segments `.` and `..`, even as `%2e`. */
const CHANGED_BY_URL = /\\|\/(?:\.|%2e){1,2}(?:\/|$)/i;

/**
 * Converts a Node.js request to a fetch `Request`. The path is never normalised, so the handler sees the path that a
 * front proxy checked.
 *
 * @throws TypeError for an invalid target or host, and for methods that `fetch` forbids, such as TRACE
 */
export function toRequest(incoming: IncomingMessage, upload: Upload, signal: AbortSignal): Request {
  const { method = 'GET', socket } = incoming;
  const { authority, path } = splitTarget(incoming.url ?? '/');
  if (!path.startsWith('/') || path.includes('#') || CHANGED_BY_URL.test(path.split('?', 1)[0]!)) {
    throw new TypeError('the request target must be a path with no backslash, fragment, or . or .. segment');
  }
  const host = authority ?? hostOf(incoming);
  if (!AUTHORITY.test(host)) throw new TypeError('the host must be one name or address, with or without a port');
  const headers = new Headers();
  for (const [name, values = []] of Object.entries(incoming.headers)) {
    if (!name.startsWith(':')) for (const value of [values].flat()) headers.append(name, value);
  }
  headers.set('host', host);
  const body = method === 'GET' || method === 'HEAD' ? null : upload.body(headers);
  const scheme = 'encrypted' in socket && socket.encrypted === true ? 'https' : 'http';
  const url = `${scheme}://${host}${escapeBytes(path)}`;
  return new Request(url, { method, headers, signal, body, duplex: 'half' } as RequestInit);
}

/**
 * Returns the request's host, or `localhost` if it has none, as HTTP/1.0 allows. With duplicate `Host` headers it
 * returns an empty string, so that the request is rejected: Node.js and a front proxy might each use a different
 * header.
 */
function hostOf({ headers, rawHeaders }: IncomingMessage): string {
  const names = rawHeaders.filter((name, index) => index % 2 === 0 && name.toLowerCase() === 'host');
  if (names.length > 1) return '';
  return (headers[':authority'] as string | undefined) ?? (headers.host || 'localhost');
}
