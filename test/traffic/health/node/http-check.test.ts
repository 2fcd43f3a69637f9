import { getEventListeners } from 'node:events';
import type { IncomingMessage, RequestListener } from 'node:http';
import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import { InvalidOptionError } from 'quorate/core';
import { HealthCheckError, httpCheck, type HttpCheckOptions } from 'quorate/health/node';
import { Authority } from '../../../transport/certificates.ts';
import { freePort, neverAborted, SmallServer } from './small-server.ts';
import { nameWithTwoAddresses } from './two-addresses.ts';

/**
 * Runs a check against a test server, and waits for its connection to close. Returns the error message, or `undefined`
 * if it passes.
 */
async function runCheck(answer: RequestListener, options?: HttpCheckOptions): Promise<string | undefined> {
  const server = await SmallServer.http(answer);
  const error = await rejectionOf(httpCheck(options)(server.node, neverAborted));
  await server.idle();
  expect(server.accepted).toBe(1);
  if (error === undefined) return undefined;
  expect(error).toBeInstanceOf(HealthCheckError);
  expect(error).toMatchObject({ code: 'health-check-failed' });
  return (error as Error).message.replace(server.node, 'NODE');
}

async function rejectionOf(check: unknown): Promise<unknown> {
  return await Promise.resolve(check).then(
    () => undefined,
    (error: unknown) => error,
  );
}

const withStatus =
  (status: number, headers: Record<string, string> = {}): RequestListener =>
  (_, response) =>
    response.writeHead(status, headers).end();

const withBody =
  (...parts: readonly (string | Buffer)[]): RequestListener =>
  (_, response) => {
    for (const part of parts) response.write(part);
    response.end();
  };

describe('httpCheck request', () => {
  /** Runs a check, and returns the request that the server received. */
  async function captureRequest(options: HttpCheckOptions): Promise<IncomingMessage> {
    let request: IncomingMessage | undefined;
    await runCheck((message, response) => {
      request = message;
      response.end();
    }, options);
    return request!;
  }

  it('sends GET / on a dedicated connection by default', async () => {
    const { method, url, headers } = await captureRequest({});
    expect({ method, url, connection: headers.connection }).toEqual({ method: 'GET', url: '/', connection: 'close' });
    expect(headers.host).toMatch(/^127\.0\.0\.1:\d+$/);
  });

  it('uses the configured method, path, query and headers', async () => {
    const { method, url, headers } = await captureRequest({
      method: 'HEAD',
      path: '/health?deep=1',
      headers: { host: 'api.example', 'x-check': 'yes' },
    });
    expect({ method, url }).toEqual({ method: 'HEAD', url: '/health?deep=1' });
    expect(headers).toMatchObject({ host: 'api.example', 'x-check': 'yes' });
  });

  it('connects to the host and port returned by `address`', async () => {
    const server = await SmallServer.http(withStatus(200));
    const port = Number(server.node.split(':')[1]);
    expect(
      await rejectionOf(httpCheck({ address: () => ({ host: '127.0.0.1', port }) })('a', neverAborted)),
    ).toBeUndefined();
  });
});

describe('httpCheck response status', () => {
  it.each([200, 204, 299])('passes on status %d', async (status) => {
    expect(await runCheck(withStatus(status))).toBeUndefined();
  });

  it.each([302, 404, 500, 503])('fails on status %d without following redirects', async (status) => {
    expect(await runCheck(withStatus(status, { location: '/' }))).toBe(
      `NODE answered GET / with status ${status}; expected 200 to 299`,
    );
  });

  it.each([
    [200, false],
    [301, true],
    [308, true],
    [309, false],
    [401, true],
    [402, false],
  ])('accepts only the statuses and ranges in `expectedStatus` (status: %d, accepted: %s)', async (status, passes) => {
    const message = await runCheck(withStatus(status), { expectedStatus: [[300, 308], 401] });
    expect(message === undefined).toBe(passes);
    if (!passes) expect(message).toContain('expected 300 to 308, 401');
  });

  it.each([
    [undefined, 'NODE answered GET / with status 101; expected 200 to 299'],
    [[101], undefined],
  ])('treats 101 like any other status when `expectedStatus` is %j', async (expectedStatus, message) => {
    const upgrade: RequestListener = (_, response) => {
      response.socket!.write('HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n');
    };
    const headers = { connection: 'Upgrade', upgrade: 'websocket' };
    const options = expectedStatus === undefined ? { headers } : { headers, expectedStatus };
    expect(await runCheck(upgrade, options)).toBe(message);
  });
});

describe('httpCheck response body', () => {
  it('matches across chunk boundaries', async () => {
    const parts = [Buffer.from('all is w'), Buffer.from('ell ✓').subarray(0, 5), Buffer.from('✓').subarray(1)];
    expect(await runCheck(withBody(...parts), { bodyMatch: 'well ✓' })).toBeUndefined();
    expect(await runCheck(withBody(...parts), { bodyMatch: /w.ll ✓$/ })).toBeUndefined();
  });

  it.each([
    ['up', 'NODE answered GET / with "down"; expected "up" in its first 65536 bytes'],
    [/^up$/i, 'NODE answered GET / with "down"; expected /^up$/i in its first 65536 bytes'],
  ])('fails if the body does not match %s', async (bodyMatch, message) => {
    expect(await runCheck(withBody('down'), { bodyMatch })).toBe(message);
  });

  it('ignores a byte order mark', async () => {
    expect(await runCheck(withBody('\ufeffup'), { bodyMatch: /^up$/ })).toBeUndefined();
  });

  it('truncates a long body in the error message', async () => {
    expect(await runCheck(withBody('x'.repeat(81)), { bodyMatch: 'up' })).toContain(`"${'x'.repeat(77)}..."`);
  });

  it('fails on an unexpected status even if the body matches', async () => {
    const answer: RequestListener = (_, response) => response.writeHead(500).end('up');
    expect(await runCheck(answer, { bodyMatch: 'up' })).toContain('status 500');
  });

  it('searches exactly the first `maxBodyBytes` bytes', async () => {
    const answer = withBody('12345678', '90');
    expect(await runCheck(answer, { bodyMatch: '0', maxBodyBytes: 10 })).toBeUndefined();
    expect(await runCheck(answer, { bodyMatch: '0', maxBodyBytes: 9 })).toContain('in its first 9 bytes');
  });

  /** Streams a body until the client disconnects, counting the bytes sent. */
  function endless(sent: { bytes: number }): RequestListener {
    return (_, response) => {
      const part = Buffer.alloc(16_384, 'x');
      const more = (): void => {
        while (!response.destroyed && response.write(part)) sent.bytes += part.length;
      };
      response.on('drain', more);
      more();
    };
  }

  it('stops reading an endless body at `maxBodyBytes`', async () => {
    const sent = { bytes: 0 };
    expect(await runCheck(endless(sent), { bodyMatch: 'up' })).toContain('in its first 65536 bytes');
    expect(sent.bytes).toBeLessThan(16_000_000); // allows for OS socket buffers
  });

  it('does not wait for the body when `bodyMatch` is not set', async () => {
    expect(await runCheck(endless({ bytes: 0 }))).toBeUndefined();
  });

  it('fails if the body is truncated', async () => {
    const answer: RequestListener = (_, response) => {
      response.write('u', () => response.socket!.destroy());
    };
    expect(await runCheck(answer, { bodyMatch: 'u' })).toBe('NODE did not answer GET /: aborted');
  });
});

describe('httpCheck', () => {
  it('fails when the connection is refused', async () => {
    const node = `127.0.0.1:${await freePort()}`;
    const error = await rejectionOf(httpCheck({ path: '/x' })(node, neverAborted));
    expect(error).toBeInstanceOf(HealthCheckError);
    expect(error).toMatchObject({ cause: { code: 'ECONNREFUSED' } });
    expect((error as Error).message).toContain(`${node} did not answer GET /x: connect ECONNREFUSED`);
  });

  it.each([
    ['closes at once', ''],
    ['does not speak HTTP', 'SSH-2.0-OpenSSH_9.6\r\n'],
  ])('fails when the server %s', async (_, greeting) => {
    const server = await SmallServer.tcp((socket) => socket.end(greeting));
    expect(await rejectionOf(httpCheck()(server.node, neverAborted))).toBeInstanceOf(HealthCheckError);
    await server.idle();
  });

  it('fails if the node name is not an address', async () => {
    expect(await rejectionOf(httpCheck()('a', neverAborted))).toBeInstanceOf(InvalidOptionError);
  });

  it('rejects without connecting if the signal is already aborted', async () => {
    const server = await SmallServer.http(() => {});
    const reason = new Error('enough');
    expect(await rejectionOf(httpCheck()(server.node, { signal: AbortSignal.abort(reason) }))).toBe(reason);
    expect(server.accepted).toBe(0);
  });

  it.each([
    ['has not responded', {}],
    ['has sent a partial response', { path: '/begun', bodyMatch: 'up' }],
  ])('closes its connection on abort when the server %s', async (_, options) => {
    const server = await SmallServer.http(({ url }, response) => {
      if (url === '/begun') response.write('u');
      if (url === '/other') response.end();
    });
    const controller = new AbortController();
    const reason = new Error('enough');
    const failed = rejectionOf(httpCheck(options)(server.node, { signal: controller.signal }));
    await httpCheck({ path: '/other' })(server.node, neverAborted); // gives the first response time to arrive
    controller.abort(reason);
    expect(await failed).toBe(reason);
    await server.idle();
  });

  it('removes its abort listeners', async () => {
    const server = await SmallServer.http(withBody('up'));
    const { signal } = new AbortController();
    for (const bodyMatch of ['up', 'down']) await rejectionOf(httpCheck({ bodyMatch })(server.node, { signal }));
    // Bounded by the test runner's timeout.
    while (getEventListeners(signal, 'abort').length > 0) await new Promise((resolve) => setImmediate(resolve));
  });

  it('refuses an IP address as `tls.servername`', () => {
    expect(() => httpCheck({ tls: { servername: '127.0.0.1' } })).toThrow(/tls\.servername.*not an IP address/);
  });

  it('passes over TLS when the certificate is trusted, and only then', async () => {
    const authority = await Authority.create('an authority');
    const { cert, key, ca } = await authority.issue('node.example');
    const server = await SmallServer.https({ cert, key }, withStatus(200));
    const trusting = httpCheck({ tls: { ca, servername: 'node.example' } });
    expect(await rejectionOf(trusting(server.node, neverAborted))).toBeUndefined();
    const other = await rejectionOf(httpCheck({ tls: { ca, servername: 'other.example' } })(server.node, neverAborted));
    expect(other).toMatchObject({ cause: { code: 'ERR_TLS_CERT_ALTNAME_INVALID' } });
    expect(await rejectionOf(httpCheck({ tls: {} })(server.node, neverAborted))).toBeInstanceOf(HealthCheckError);
    expect(await rejectionOf(httpCheck()(server.node, neverAborted))).toBeInstanceOf(HealthCheckError);
    await server.idle();
  });

  it.each([
    ['path', 'health', 'path is "health"; it must be a path that begins with / and has no spaces'],
    ['path', '/a b', 'path is "/a b"'],
    ['path', '/\r\nx: y', 'path is "/'],
    ['method', 'get', 'method is "get"'],
    ['method', 'CONNECT', 'method is "CONNECT"'],
    ['headers', { 'a b': 'c' }, 'headers.a b is "…"; it must be a header that HTTP allows'],
    ['headers', { a: 'b\r\nc: d' }, 'headers.a is'],
    ['expectedStatus', [], 'expectedStatus is "[]"; it must be statuses from 100 to 599, or ranges'],
    ['expectedStatus', [99], 'expectedStatus is "[99]"'],
    ['expectedStatus', [[299, 200]], 'expectedStatus is "[[299,200]]"'],
    ['expectedStatus', [[200, 600]], 'expectedStatus is "[[200,600]]"'],
    ['expectedStatus', [null], 'expectedStatus is "[null]"'],
    [
      'bodyMatch',
      /up/g,
      'bodyMatch is "/up/g"; it must be a non-empty string, or a regular expression without the flags g and y',
    ],
    ['bodyMatch', '', 'bodyMatch is ""'],
    ['bodyMatch', 7, 'bodyMatch is "7"'],
    ['maxBodyBytes', 0, 'maxBodyBytes is 0'],
  ])('rejects the option %s set to %s', (option, value, message) => {
    expect(() => httpCheck({ [option]: value })).toThrow(InvalidOptionError);
    expect(() => httpCheck({ [option]: value })).toThrow(message);
  });

  it('reports the error for each address of a host name', async () => {
    const port = await freePort();
    const error = await rejectionOf(httpCheck()(`${nameWithTwoAddresses()}:${port}`, neverAborted));
    expect((error as Error).message).toMatch(
      / did not answer GET \/: connect E\w+ ::1:\d+.*; connect ECONNREFUSED 127/,
    );
  });

  it('accepts a RegExp from another realm', async () => {
    const bodyMatch = runInNewContext('/w.ll/') as RegExp;
    expect(await runCheck(withBody('well'), { bodyMatch })).toBeUndefined();
  });

  it('rejects `bodyMatch` with the HEAD method', () => {
    expect(() => httpCheck({ method: 'HEAD', bodyMatch: 'up' })).toThrow('an answer to HEAD has no body');
  });
});
