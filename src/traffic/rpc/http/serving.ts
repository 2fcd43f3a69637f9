import { InvalidOptionError, type QuorateError } from '../../../base/core/errors.js';
import { retryAfterOf } from '../../../base/core/reason.js';
import { RequestError } from '../../../io/requests/request.js';
import { ERROR_FIELD, formatErrorField } from '../../http/failed-calls.js';
import { cancelled } from '../errors.js';
import type { RpcServer } from '../server.js';

/** What to do about an input that is too large. */
export const SEND_LESS = 'send less, or raise maxBodyBytes of httpHandler';

/** The option `prefix`. @throws InvalidOptionError */
export function checkPrefix(prefix = ''): string {
  if (prefix !== '' && !/^\/.*[^/]$/.test(prefix)) {
    throw new InvalidOptionError('prefix', prefix, 'a path that begins with a slash and does not end with one');
  }
  return prefix;
}

/** `service/method`. @throws RequestError with code `unknown-method` */
export function pathOf(request: Request, prefix: string): string {
  const { pathname } = new URL(request.url);
  const [, service = '', method = '', more] = pathname.startsWith(`${prefix}/`)
    ? pathname.slice(prefix.length).split('/')
    : [];
  if (more !== undefined || method === '') throw new RequestError('unknown-method', 'the path must be /service/method');
  return `${service}/${method}`;
}

/** Records a request that ended before it reached the middleware. */
export function recordRefusal(server: RpcServer, path: string, { headers, signal }: Request, error: unknown): void {
  server.recordRefusal(
    path,
    { from: 'http', metadata: Object.fromEntries(headers) },
    signal.aborted ? cancelled() : error,
  );
}

/** Adds the header fields that say what an error means. @param allowed - the methods of HTTP that the path takes */
export function asRefusal(response: Response, error: QuorateError, challenge: string, allowed: string): Response {
  const { status, headers } = response;
  const retryAfterMs = retryAfterOf(error);
  headers.set(ERROR_FIELD, formatErrorField(error));
  if (retryAfterMs !== undefined) headers.set('retry-after', String(Math.ceil(retryAfterMs / 1000)));
  if (status === 401) headers.set('www-authenticate', challenge);
  if (status === 405) headers.set('allow', allowed);
  return response;
}
