import { request as requestHttp, validateHeaderName, validateHeaderValue, type IncomingMessage } from 'node:http';
import { request as requestHttps, type RequestOptions } from 'node:https';
import {
  checkOptionKeys,
  checkOptions,
  checkRecord,
  InvalidOptionError,
  reasonOf,
  type HostPort,
} from '../../core/index.js';
import type { HealthCheck } from '../health-checks.js';
import { HealthCheckError } from './health-check-error.js';
import { httpExpectation, type HttpExpectation } from './http-expectation.js';
import { targetOf } from './target-of.js';

/** Options of {@link httpCheck}. */
export interface HttpCheckOptions extends HttpExpectation {
  /** The path, with its query. @defaultValue `/` */
  readonly path?: string;
  /** @defaultValue `GET` */
  readonly method?: string;
  /** Further headers, such as `host`. @defaultValue none */
  readonly headers?: Readonly<Record<string, string>>;
  /**
   * Options of TLS, such as `ca`, `servername` or `cert`; `{}` for HTTPS with the certificates that the system trusts.
   *
   * @defaultValue none: HTTP
   */
  readonly tls?: Pick<RequestOptions, 'ca' | 'cert' | 'key' | 'servername' | 'rejectUnauthorized'>;
  /** Where a server listens. @defaultValue its name: `host:port` or `[::1]:port` */
  readonly address?: (node: string) => HostPort;
}

/**
 * A server is healthy when it answers a request with an expected status, and the expected text if you give one. Each check
 * opens a connection: an old one would hide that new ones are refused. Redirects are not followed.
 *
 * The check fails with {@link HealthCheckError}.
 *
 * @throws InvalidOptionError
 */
export function httpCheck(options: HttpCheckOptions = {}): HealthCheck {
  const { path = '/', method = 'GET', headers = {}, tls, address } = checkOptions('options', options);
  checkOptionKeys('httpCheck', options, 'path method headers tls address expectedStatus bodyMatch maxBodyBytes');
  const target = targetOf(address);
  checkRequest(method, path, headers);
  const expect = httpExpectation(options);
  if (method === 'HEAD' && options.bodyMatch !== undefined)
    throw new InvalidOptionError('bodyMatch', options.bodyMatch, 'left out: an answer to HEAD has no body');

  return (node, { signal }) =>
    new Promise<void>((resolve, reject) => {
      const fail = (cause: Error): void => {
        if (signal.aborted) reject(signal.reason);
        else if (cause instanceof HealthCheckError) reject(cause);
        else reject(new HealthCheckError(`${node} did not answer ${method} ${path}: ${reasonOf(cause)}`, { cause }));
      };
      const to = { ...target(node), path, method, headers, agent: false, signal };
      const request = tls === undefined ? requestHttp(to) : requestHttps({ ...to, ...tls });
      const answered = (response: IncomingMessage): void => {
        response.on('error', fail);
        expect(`${node} answered ${method} ${path} with`, response)
          .then(resolve, fail)
          .finally(() => response.destroy());
      };
      request.on('error', fail);
      request.on('response', answered);
      request.on('upgrade', answered); // a status like others; without a listener no event would say that it came
      request.end();
    });
}

function checkRequest(method: string, path: string, headers: Readonly<Record<string, string>>): void {
  if (!/^[A-Z-]+$/.test(method) || method === 'CONNECT')
    throw new InvalidOptionError('method', method, 'a method in capitals, such as GET, and not CONNECT');
  if (!/^\/[\x21-\x7e]*$/.test(path))
    throw new InvalidOptionError('path', path, 'a path that begins with / and has no spaces');
  for (const [name, value] of checkRecord('headers', headers, 'an object of names and values')) {
    try {
      validateHeaderName(name);
      validateHeaderValue(name, value);
    } catch {
      throw new InvalidOptionError(`headers.${name}`, '…', 'a header that HTTP allows'); // the value may be a secret
    }
  }
}
