import type { IncomingMessage } from 'node:http';
import { escapeBytes, splitTarget } from '../../balancer/keys/http-request.js';
import type { Upload } from './upload.js';

/** A name or an address, with or without a port: nothing that a URL would take for a user, a path or a query. */
const AUTHORITY = /^(?:[\w.~!$&'()*+,;=-]+|\[[\da-f:.]+\])(?::\d*)?$/i;

/** What a URL does not keep in a path: a backslash, and the segments `.` and `..`, also as `%2e`. */
const CHANGED_BY_URL = /\\|\/(?:\.|%2e){1,2}(?:\/|$)/i;

/**
 * The request of `fetch` for one of Node.js. Its path is the one that was sent, so a rule of a proxy in front holds for the handler too.
 *
 * @throws TypeError when there is none: for a bad target or host, and for the methods that `fetch` forbids, such as TRACE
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

/** HTTP/1.0 may name no host. Of several, Node.js keeps the first, and a proxy in front may have kept another. */
function hostOf({ headers, rawHeaders }: IncomingMessage): string {
  const names = rawHeaders.filter((name, at) => at % 2 === 0 && name.toLowerCase() === 'host');
  if (names.length > 1) return '';
  return (headers[':authority'] as string | undefined) ?? (headers.host || 'localhost');
}
