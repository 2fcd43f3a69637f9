import { request as requestHttp, validateHeaderName, validateHeaderValue, type IncomingMessage } from 'node:http';
import { request as requestHttps, type RequestOptions } from 'node:https';
import type { HostPort } from '../../../core/address.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys, checkTlsKeys } from '../../../core/options.ts';
import { reasonOf } from '../../../core/reason.ts';
import { decoder } from '../../../core/utf8.ts';
import { isBackgroundSignal } from '../../../core/waiting/index.ts';
import { checkServerName } from '../../../engines/client/tls.ts';
import type { HealthCheck } from '../health-checks.ts';
import { HealthCheckError, createTargetResolver } from './checks.ts';

/** Options of {@link httpCheck}. */
export interface HttpCheckOptions extends HttpExpectation {
  /** The path, with its query. @defaultValue `/` */
  readonly path?: string;
  /** The HTTP method of the check. @defaultValue `GET` */
  readonly method?: string;
  /** Further headers, such as `host`. @defaultValue none */
  readonly headers?: Readonly<Record<string, string>>;
  /**
   * TLS options, such as `ca`, `servername` or `cert`. Pass `{}` to use HTTPS with the certificates that the system
   * trusts.
   *
   * @defaultValue none: the check uses plain HTTP
   */
  readonly tls?: Pick<RequestOptions, 'ca' | 'cert' | 'key' | 'servername' | 'rejectUnauthorized'>;
  /**
   * Returns the host and port at which to check a server.
   *
   * @defaultValue none: the server's name is parsed as `host:port` or `[::1]:port`
   */
  readonly address?: (node: string) => HostPort;
}

/**
 * Returns a check that passes if the server responds with an expected status, and with a body that matches `bodyMatch`
 * if you set it. Each check opens a new connection, so it notices a server that refuses connections. Redirects are not
 * followed.
 *
 * The check fails with {@link HealthCheckError}.
 *
 * @throws InvalidOptionError
 */
export function httpCheck(options: HttpCheckOptions = {}): HealthCheck {
  const { path = '/', method = 'GET', headers = {}, tls, address } = options;
  checkOptionKeys('httpCheck', options, 'path method headers tls address expectedStatus bodyMatch maxBodyBytes');
  checkTlsKeys(tls);
  checkServerName(tls?.servername);
  const target = createTargetResolver(address);
  checkRequest(method, path, headers);
  const validateResponse = createResponseValidator(options);
  if (method === 'HEAD' && options.bodyMatch !== undefined)
    throw new InvalidOptionError('bodyMatch', options.bodyMatch, 'left out: an answer to HEAD has no body');

  return (node, { signal }) =>
    new Promise<void>((resolve, reject) => {
      const fail = (cause: Error): void => {
        if (signal.aborted) reject(signal.reason);
        else if (cause instanceof HealthCheckError) reject(cause);
        else reject(new HealthCheckError(`${node} did not answer ${method} ${path}: ${reasonOf(cause)}`, { cause }));
      };
      const requestOptions = { ...target(node), path, method, headers, agent: false, signal };
      const request = tls === undefined ? requestHttp(requestOptions) : requestHttps({ ...requestOptions, ...tls });
      const onResponse = (response: IncomingMessage): void => {
        response.on('error', fail);
        validateResponse(`${node} answered ${method} ${path} with`, response)
          .then(resolve, fail)
          .finally(() => response.destroy());
      };
      if (isBackgroundSignal(signal)) request.on('socket', (socket) => socket.unref());
      request.on('error', fail);
      request.on('response', onResponse);
      request.on('upgrade', onResponse); // status 101 causes no `response` event
      request.end();
    });
}

function checkRequest(method: string, path: string, headers: Readonly<Record<string, string>>): void {
  if (!/^[A-Z-]+$/.test(method) || method === 'CONNECT')
    throw new InvalidOptionError('method', method, 'a method in capitals, such as GET, and not CONNECT');
  if (!/^\/[\x21-\x7e]*$/.test(path))
    throw new InvalidOptionError('path', path, 'a path that begins with / and has no spaces');
  for (const [name, value] of Object.entries(headers)) {
    try {
      validateHeaderName(name);
      validateHeaderValue(name, value);
    } catch {
      throw new InvalidOptionError(`headers.${name}`, '…', 'a header that HTTP allows'); // the value may be a secret
    }
  }
}

/** The answer of a healthy server. */
export interface HttpExpectation {
  /**
   * The status codes of a healthy server, as numbers or ranges.
   *
   * @defaultValue `[[200, 299]]`
   */
  readonly expectedStatus?: readonly (number | readonly [from: number, to: number])[];
  /**
   * What the body must contain: a string, or a regular expression without the flags `g` and `y`. @defaultValue none:
   * the body is not read
   */
  readonly bodyMatch?: string | RegExp;
  /**
   * How many bytes of the body are searched.
   *
   * @defaultValue 65536
   */
  readonly maxBodyBytes?: number;
}

/** Makes a function that rejects an unexpected response with {@link HealthCheckError}. @throws InvalidOptionError */
function createResponseValidator(
  options: HttpExpectation,
): (messagePrefix: string, response: IncomingMessage) => Promise<void> {
  const { bodyMatch, maxBodyBytes = 65_536 } = options;
  const ranges = checkStatuses(options.expectedStatus ?? [[200, 299]]);
  checkNumber('maxBodyBytes', maxBodyBytes, { min: 1, max: 0x3fff_ffff });
  checkPattern(bodyMatch);

  return async (messagePrefix, response) => {
    const { statusCode = 0 } = response;
    if (!ranges.some(([from, to]) => statusCode >= from && statusCode <= to))
      throw new HealthCheckError(
        `${messagePrefix} status ${statusCode}; expected ${ranges.map(formatRange).join(', ')}`,
      );
    if (bodyMatch === undefined) return;
    const body = await readBodyPrefix(response, maxBodyBytes);
    const found = typeof bodyMatch === 'string' ? body.includes(bodyMatch) : bodyMatch.test(body);
    if (found) return;
    const expected = typeof bodyMatch === 'string' ? JSON.stringify(bodyMatch) : String(bodyMatch);
    const actual = JSON.stringify(body.length > 80 ? `${body.slice(0, 77)}...` : body);
    throw new HealthCheckError(`${messagePrefix} ${actual}; expected ${expected} in its first ${maxBodyBytes} bytes`);
  };
}

function checkStatuses(statuses: NonNullable<HttpExpectation['expectedStatus']>): (readonly [number, number])[] {
  const list = [...statuses];
  const ranges = list.map((status) => (Array.isArray(status) ? status : [status, status]) as readonly [number, number]);
  const isValid = ranges.every(([from, to]) => isStatus(from) && isStatus(to) && from <= to);
  if (!isValid || ranges.length === 0)
    throw new InvalidOptionError('expectedStatus', JSON.stringify(list), 'statuses from 100 to 599, or ranges');
  return ranges;
}

function isStatus(status: unknown): boolean {
  return Number.isInteger(status) && Number(status) >= 100 && Number(status) <= 599;
}

function checkPattern(bodyMatch: unknown): void {
  const isValid =
    Object.prototype.toString.call(bodyMatch) === '[object RegExp]' // works across realms
      ? !(bodyMatch as RegExp).global && !(bodyMatch as RegExp).sticky // these flags make the search stateful
      : bodyMatch === undefined || (typeof bodyMatch === 'string' && bodyMatch !== '');
  const allowed = 'a non-empty string, or a regular expression without the flags g and y';
  if (!isValid) throw new InvalidOptionError('bodyMatch', String(bodyMatch), allowed);
}

function formatRange([from, to]: readonly [number, number]): string {
  return from === to ? String(from) : `${from} to ${to}`;
}

async function readBodyPrefix(response: IncomingMessage, maxBytes: number): Promise<string> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    length += chunk.length;
    if (length >= maxBytes) break;
  }
  return decoder.decode(Buffer.concat(chunks).subarray(0, maxBytes)); // strips any byte-order mark
}
