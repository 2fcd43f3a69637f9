import { once } from 'node:events';
import { type IncomingHttpHeaders, type IncomingMessage, type RequestListener } from 'node:http';
import { describe, expect, it } from 'vitest';
import type { HeaderChanges } from 'quorate/http/node';
import { catchWarnings } from '../../support/warnings.ts';
import { bodyFramingOf, requestHead } from '../../../src/traffic/http/node/request.ts';
import { SmallServer } from '../health/node/small-server.ts';
import { answerTo, useMiddleware, ProxyFixture, serveRaw, utf8 } from './proxy-fixture.ts';
import { OK } from './proxy-headers-fixtures.ts';

const echo: RequestListener = ({ headers }, response) => void response.end(JSON.stringify(headers), 'latin1');
const seen = ({ body }: { readonly body: string }): IncomingHttpHeaders => JSON.parse(body) as IncomingHttpHeaders;

const UPGRADE = 'GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: chat\r\n\r\n';

describe('requestHeaders', () => {
  it('sets, replaces and removes headers, including headers that the proxy adds', async () => {
    const requestHeaders = { 'X-Key': 7, 'x-user': ['a', 'b'], cookie: null, via: null, Host: 'inner' };
    const bench = await ProxyFixture.inFrontOf(echo, { requestHeaders });
    const headers = seen(await bench.ask({ headers: { 'x-user': 'admin', cookie: 'a=1', 'x-other': '1' } }));
    expect(headers).toMatchObject({ 'x-key': '7', 'x-user': 'a, b', host: 'inner', 'x-other': '1' });
    for (const name of ['cookie', 'via']) expect(headers).not.toHaveProperty(name);
  });

  it("cannot be overridden by a client's Connection header or an underscore variant of the name", async () => {
    const bench = await ProxyFixture.inFrontOf(echo, { requestHeaders: { 'x-user': 'ann' } });
    const headers = seen(await bench.ask({ headers: { connection: 'x-user', x_user: 'admin' } }));
    expect([headers['x-user'], headers['x_user']]).toEqual(['ann', undefined]);
  });

  it('is called once for all attempts of a request', async () => {
    let calls = 0;
    const servers = [await serveRaw('HTTP/1.1 503 Full\r\n\r\n'), await SmallServer.http(echo)];
    const bench = await ProxyFixture.start(servers, { requestHeaders: ({ url }) => ({ 'x-id': `${url} ${++calls}` }) });
    expect(seen(await bench.ask({ path: '/a' }))['x-id']).toBe('/a 1');
  });

  it.each<[string, () => unknown]>([
    ['a plain object', () => Promise.reject(new Error('too late'))],
    ['a plain object', () => new Headers({ a: '1' })],
    ['a plain object', () => undefined],
    ['managed by the proxy', () => ({ 'Transfer-Encoding': 'chunked' })],
    ['managed by the proxy', () => ({ host: null })],
    ['JSON', () => JSON.parse('{') as unknown],
  ])('responds with 503 and reports an invalid result or exception: %s', async (reason, requestHeaders) => {
    const bench = await ProxyFixture.inFrontOf(echo, { requestHeaders: requestHeaders as () => HeaderChanges });
    expect((await bench.ask()).status).toBe(503);
    expect(String(bench.errors)).toContain(reason);
  });
});

describe.each<[string, string, unknown]>([
  ['U+010D', 'x-user', 'secret Kovač'],
  ['U+4E95', 'x-user', ['a', 'secret 井上']],
  ['U+000D', 'x-user', 'secret\r\nx-admin: 1'],
  ['U+000A', 'x-user', 'secret\nx-admin: 1'],
  ['U+0000', 'x-user', 'secret\0'],
  ['is undefined', 'x-user', undefined],
  ['is NaN', 'x-user', NaN],
  ['of type object', 'x-user', { name: 'secret' }],
  ['a name in', 'x-č', 'secret'],
  ['a name in', 'x: 1\r\ny', 'secret'],
])('an invalid header (error "%s")', (reason, name, value) => {
  const changes = (): HeaderChanges => ({ [name]: value }) as HeaderChanges;

  function expectReported({ errors, proxy }: ProxyFixture): void {
    expect(errors).toMatchObject([{ code: 'invalid-option', message: expect.stringContaining(reason) }]);
    expect(String(errors)).not.toContain('secret');
    expect(proxy.status()).toMatchObject([{ inFlight: 0, failures: 0 }]);
  }

  it.each(['requestHeaders', 'request.headers'])('is refused with 503 when set in %s', async (way) => {
    const server = await SmallServer.http(echo);
    const bench = await ProxyFixture.start([server], way === 'requestHeaders' ? { requestHeaders: changes } : {});
    if (way === 'request.headers') useMiddleware(bench, ({ headers }) => Object.assign(headers, changes()));
    expect([(await bench.ask()).status, server.accepted]).toEqual([503, 0]);
    expectReported(bench);
  });

  it('is refused with 502 when set in responseHeaders', async () => {
    const bench = await ProxyFixture.inFrontOf(echo, { responseHeaders: changes });
    expect((await bench.ask()).status).toBe(502);
    expectReported(bench);
  });
});

describe('responseHeaders', () => {
  it('sets and removes headers based on the response and the request', async () => {
    const server = await serveRaw('HTTP/1.1 201 Made\r\nServer: a\r\nX-A: 1\r\nX-B: 1\r\nContent-Length: 0\r\n\r\n');
    const bench = await ProxyFixture.start([server], {
      responseHeaders: ({ statusCode }, { url }) => ({ server: null, 'x-front': null, 'x-a': `${statusCode} ${url}` }),
    });
    useMiddleware(bench, (_, response) => response.setHeader('x-front', '1').setHeader('x-a', '0'));
    const { headers } = await bench.ask({ path: '/a' });
    expect(headers).toMatchObject({ 'x-a': '201 /a', 'x-b': '1' });
    for (const name of ['server', 'x-front']) expect(headers).not.toHaveProperty(name);
  });

  it('applies to an upgrade, as does `requestHeaders`', async () => {
    const server = await SmallServer.http(echo);
    server.onUpgrade(({ headers }, socket) =>
      socket.end(`HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: chat\r\n\r\n${String(headers['x-in'])}`),
    );
    const bench = await ProxyFixture.start([server], {
      requestHeaders: { 'x-in': 1 },
      responseHeaders: { 'x-out': 2 },
    });
    expect(await bench.raw(UPGRADE)).toMatch(/\r\nx-out: 2\r\n.*\r\n\r\n1$/s);
  });
});

describe('a header set by both middleware and the server', () => {
  it.each([
    ['access-control-allow-origin', ['front']],
    ['x-frame-options', ['front']],
    ['content-type', ['back']],
    ['vary', ['front', 'back']],
    ['set-cookie', ['front', 'back']],
  ])('the client receives %s as %j', async (name, values) => {
    const bench = await ProxyFixture.inFrontOf((_, response) => response.setHeader(name, 'back').end());
    useMiddleware(bench, (_, response) => response.setHeader(name, 'front'));
    expect((await bench.ask()).message.headersDistinct[name]).toEqual(values);
  });
});

it("all of a server's cookies are kept when middleware has set and removed a header", async () => {
  const bench = await ProxyFixture.inFrontOf((_, response) => response.setHeader('set-cookie', ['a=1', 'b=2']).end());
  useMiddleware(bench, (_, response) => response.setHeader('x-powered-by', 'a').removeHeader('x-powered-by'));
  expect((await bench.ask()).headers['set-cookie']).toEqual(['a=1', 'b=2']);
});

describe('a proxied request', () => {
  it('keeps its real Content-Length if middleware adds another in different case', async () => {
    const bench = await ProxyFixture.inFrontOf(echo);
    useMiddleware(bench, ({ headers }) => (headers['Content-Length'] = '9'));
    expect(seen(await bench.ask({ method: 'POST' }, 'body'))['content-length']).toBe('4');
  });

  it('gets `Content-Length: 0` instead of chunked encoding when it has no body', async () => {
    const bench = await ProxyFixture.inFrontOf(echo);
    expect(await bench.raw('POST / HTTP/1.0\r\n\r\n')).toContain('"content-length":"0"');
  });

  it.each(['', 'Expect: 100-continue\r\n'])('keeps the bytes of its headers: %j', async (expecting) => {
    const name = utf8('attachment; filename="文à"');
    const bench = await ProxyFixture.inFrontOf(echo);
    bench.server.on('checkContinue', bench.proxy);
    const fields = `Host: a\r\nConnection: close\r\nContent-Length: 1\r\nContent-Disposition: ${name}\r\n`;
    expect(await bench.raw(`POST / HTTP/1.1\r\n${fields}${expecting}\r\na`)).toContain(JSON.stringify(name));
  });

  it('has the proxy appended to its Via header', async () => {
    const bench = await ProxyFixture.inFrontOf(echo);
    expect(seen(await bench.ask({ headers: { via: '1.0 edge' } })).via).toBe('1.0 edge, 1.1 quorate');
  });

  it.each([
    ['OPTIONS', '1', '0'],
    ['TRACE', '5', '4'],
    ['OPTIONS', 'many', 'many'],
    ['GET', '0', '0'],
  ])('%s with Max-Forwards %s is forwarded with %s', async (method, before, after) => {
    const bench = await ProxyFixture.inFrontOf(echo);
    expect(seen(await bench.ask({ method, headers: { 'max-forwards': before } }))['max-forwards']).toBe(after);
  });

  it.each([
    ['OPTIONS', 200],
    ['TRACE', 501],
  ])('%s with Max-Forwards 0 is answered by the proxy with %i', async (method, status) => {
    const bench = await ProxyFixture.start([]);
    expect((await bench.ask({ method, headers: { 'max-forwards': '0' } })).status).toBe(status);
  });
});

describe('a proxied response', () => {
  const withHead = (bytes: number): string => `${OK}X-A: ${'a'.repeat(bytes)}\r\nContent-Length: 0\r\n\r\n`;

  it('becomes a 502 if it exceeds `maxHeaderBytes`, with no retry or server failure', async () => {
    const bench = await ProxyFixture.start([await serveRaw(withHead(17_000)), await serveRaw(withHead(17_000))]);
    expect((await bench.ask()).status).toBe(502);
    expect(String(bench.errors)).toContain('more than 16384 bytes; raise maxHeaderBytes');
    expect(bench.proxy.status()).toMatchObject([{ requests: 1, failures: 0 }, { requests: 0 }]);
  });

  it('is forwarded if its headers fit in `maxHeaderBytes`', async () => {
    const bench = await ProxyFixture.start([await serveRaw(withHead(20_000))], { maxHeaderBytes: 20_100 });
    expect((await bench.ask({ maxHeaderSize: 65_536 })).headers['x-a']).toHaveLength(20_000);
  });

  it('may have leading zeros in a chunk size', async () => {
    const server = await serveRaw(`${OK}Transfer-Encoding: chunked\r\n\r\n0000000000000002\r\nhi\r\n0\r\n\r\n`);
    expect((await (await ProxyFixture.start([server])).ask()).body).toBe('hi');
  });

  it.each([
    'HTTP/1.1 200 OK\nContent-Length: 0\n\n',
    'HTTP/1.1 099 Low\r\nContent-Length: 0\r\n\r\n',
    'HTTP/1.1 101 Switching\r\n\r\n',
    'SSH-2.0-OpenSSH\r\n',
  ])('becomes a 502 if malformed, without waiting for the connection to close: %j', async (text) => {
    const bench = await ProxyFixture.start([await serveRaw(text)]);
    expect((await bench.ask()).status).toBe(502);
    expect(bench.errors).toMatchObject([{ cause: { code: 'malformed' } }]);
  });

  it.each([102, 103, 104])('may be preceded by a %i, which is forwarded with its headers', async (status) => {
    const server = await serveRaw(`HTTP/1.1 ${status} Wait\r\nX-A: 1\r\n\r\n${OK}Content-Length: 0\r\n\r\n`);
    const request = (await ProxyFixture.start([server])).open().end();
    const [information, answer] = await Promise.all([once(request, 'information'), answerTo(request)]);
    expect([information, answer.status]).toMatchObject([[{ statusCode: status, headers: { 'x-a': '1' } }], 200]);
  });
});

describe('request validation behind a lenient parser', () => {
  const client = { address: '::1', proto: 'http', isTrusted: true } as const;
  const options = {
    client,
    host: 'server',
    preserveHost: true,
    forwarded: true,
    cookie: undefined,
    changes: undefined,
    hopFields: [],
  };
  const headOf = (parts: { method?: string; url?: string; headers?: object }): string => {
    const rawHeaders = Object.entries(parts.headers ?? {}).flat() as string[];
    const request = { method: 'GET', url: '/', headers: {}, rawHeaders, ...parts } as IncomingMessage;
    const { method, path, fields } = requestHead(request, bodyFramingOf(request), options);
    return [method, path, ...fields].join(' ');
  };

  it.each([
    { url: '/a b' },
    { url: '*' },
    { url: 'ftp://server/' },
    { url: 'http://user@server/' },
    { headers: { 'content-length': '+1' } },
    { headers: { 'x-a': '1\r\nx-b: 2' } },
    { headers: { host: 'a\nb' } },
    { headers: { 'x-forwarded-for': 'a\rb' } },
  ])('rejects %j as malformed', (fields) => {
    expect(() => headOf(fields)).toThrow(expect.objectContaining({ code: 'malformed' }));
  });

  it('forwards requests that are unusual but valid', () => {
    expect(headOf({ method: 'OPTIONS', url: '*' })).toMatch(/^OPTIONS \* .*for="\[::1\]"/s);
    expect(headOf({ url: 'http://other?q', headers: { te: 'trailers' } })).toMatch(
      /^GET \/\?q .*host other.*te trailers/s,
    );
  });
});

it('the proxy warns that it drops a forwarding header only if middleware has set it', async () => {
  const warnings = catchWarnings();
  const bench = await ProxyFixture.inFrontOf(({ headers }, response) => response.end(headers['x-forwarded-prefix']));
  useMiddleware(bench, ({ headers }) => (headers['x-forwarded-prefix'] = '/api'));
  expect((await bench.ask({ headers: { 'X-Real-IP': '10.0.0.1' } })).body).toBe('');
  expect(warnings).toMatchObject([{ message: expect.stringMatching(/x-forwarded-prefix.*requestHeaders/) }]);
});
