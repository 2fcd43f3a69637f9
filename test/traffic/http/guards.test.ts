import { getEventListeners, once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { balancedFetch, type BalancedFetchOptions, type HttpServer } from 'quorate/http';
import { VirtualClock } from 'quorate/testing';
import { requestBody, requestHead } from '../../../src/traffic/http/node/request.js';
import { Authority } from '../../io/transport/certificates.js';
import { catchWarnings } from '../../support/warnings.js';
import { SmallServer } from '../health/node/small-server.js';
import { fakeFetch, refused, type Reply, type Sent } from './fake-fetch.js';
import { ProxyBench } from './proxy-bench.js';

function bench(reply: (server: string, sent: Sent) => Reply, options: Partial<BalancedFetchOptions> = {}) {
  const clock = new VirtualClock();
  const { fetch, sent } = fakeFetch(reply);
  const api = balancedFetch({ servers: ['https://a', 'https://b'], fetch, clock, random: () => 0, ...options });
  onTestFinished(() => api.close());
  return { api, clock, sent, asked: () => sent.map(({ server, init }) => `${init.method ?? 'GET'} ${server}`) };
}

const post = { method: 'POST', body: '{}' };

describe('a POST that meets a refused certificate', () => {
  const bad = Object.assign(new Error('self-signed certificate'), { code: 'DEPTH_ZERO_SELF_SIGNED_CERT' });

  it.each([
    ['follow', ['POST a', 'OPTIONS a', 'POST b']],
    ['manual', ['POST a', 'POST b']],
  ] as const)('goes to another server, with redirect: %s', async (redirect, expected) => {
    const { api, asked } = bench((server) => (server === 'a' ? bad : 200));
    expect(await (await api.fetch('/', { ...post, redirect })).text()).toBe('by b');
    expect(asked()).toEqual(expected);
  });

  it.each([
    ['https', ['POST a', 'OPTIONS a']],
    ['http', ['POST a']],
  ])('is not repeated when the server, at %s, has sent a redirect to it', async (scheme, expected) => {
    const servers = [`${scheme}://a`, `${scheme}://b`];
    const { api, asked } = bench((_, { init }) => (init.method === 'POST' ? bad : 200), { servers });
    await expect(api.fetch('/', post)).rejects.toMatchObject({ code: 'no-answer', outcome: 'unknown' });
    expect(asked()).toEqual(expected);
  });

  it('goes to another server behind the proxy', async () => {
    const identity = await (await Authority.create('nobody')).issue('server');
    const untrusted = await SmallServer.https(identity, (_, response) => response.end('untrusted'));
    const good = await SmallServer.http((request, response) => request.pipe(response));
    const proxy = await ProxyBench.start([`https://${untrusted.node}`, good]);
    expect(await proxy.ask({ method: 'POST' }, 'body')).toMatchObject({ status: 200, body: 'body' });
    expect(proxy.proxy.status().map(({ failures }) => failures)).toEqual([1, 0]);
  });
});

describe('balancedFetch', () => {
  it('does not repeat a POST whose redirect led to a host that refused it', async () => {
    const elsewhere = Object.assign(new Error('connect'), { code: 'ECONNREFUSED', syscall: 'connect', port: 81 });
    const { api, asked } = bench(() => elsewhere);
    await expect(api.fetch('/', post)).rejects.toMatchObject({ outcome: 'unknown' });
    expect(asked()).toEqual(['POST a']);
  });

  it('does not say that a request had no effect when it got a 504 before the other servers refused it', async () => {
    const replies: Reply[] = [504];
    const { api } = bench(() => replies.shift() ?? refused);
    await expect(api.fetch('/', { method: 'DELETE' })).rejects.toMatchObject({ code: 'no-answer', outcome: 'unknown' });
  });

  it('does not repeat a body that is an async iterable', async () => {
    const { api, asked } = bench(() => refused);
    const init = { method: 'PUT', body: (async function* () {})(), duplex: 'half' };
    await expect(api.fetch('/', init as never)).rejects.toMatchObject({ code: 'no-answer' });
    expect(asked()).toEqual(['PUT a']);
  });

  it('makes no further attempt once it is closed', async () => {
    const { api, asked } = bench(() => (void api.close(), refused));
    await expect(api.fetch('/')).rejects.toMatchObject({ code: 'no-answer' });
    expect(asked()).toEqual(['GET a']);
  });

  it('follows the signal of a call that waits for the first list of servers', async () => {
    const { api } = bench(() => 200, {
      servers: { [Symbol.asyncIterator]: () => ({ next: () => new Promise(() => {}) }) },
    });
    const controller = new AbortController();
    const call = api.fetch('/', { signal: controller.signal });
    controller.abort('enough');
    await expect(call).rejects.toBe('enough');
  });

  it('leaves out only the invalid entry of a registry, and reports it and the end of the source', async () => {
    async function* source(): AsyncGenerator<HttpServer[]> {
      yield ['ftp://a', 'http://b'];
      throw new Error('the registry is away');
    }
    const onError = vi.fn();
    const { api } = bench(() => 200, { servers: Object.assign(source(), { skipInvalid: true }), onError });
    expect(await (await api.fetch('/')).text()).toBe('by b');
    await expect
      .poll(() => onError.mock.calls)
      .toMatchObject([[{ code: 'invalid-option' }], [{ message: 'the registry is away' }]]);
  });

  it('leaves nothing at a signal that many calls share, however they end', async () => {
    const replies: Reply[] = [200, 200, 503, refused, 500, new Response(null, { status: 204 })];
    const { api, clock } = bench(() => replies.shift()!);
    const { signal } = new AbortController();
    await (await api.fetch('/', { signal })).text();
    for (let i = 0; i < 3; i++) await api.fetch('/', { signal }); // nobody reads these
    await clock.run(10_000);
    expect([replies, getEventListeners(signal, 'abort')]).toEqual([[], []]);
  });

  it.each([
    ['is read after a long time', 200, false],
    ['has been silent for a long time', 200, true],
    ['belongs to an error', 500, false],
  ])('follows the signal in a body that %s', async (_, status, readsAtOnce) => {
    const clock = new VirtualClock();
    const server = await SmallServer.http((_request, response) => response.writeHead(status).flushHeaders());
    await using api = balancedFetch({ servers: [server.node], clock });
    const controller = new AbortController();
    const response = await api.fetch('/', { signal: controller.signal });
    const early = readsAtOnce ? response.body!.getReader().read() : undefined;
    await clock.run(20_000);
    const read = early ?? response.text();
    controller.abort(new Error('enough'));
    await expect(read).rejects.toThrow('enough');
  });

  it('follows the signal in a body whose reader has paused for a long time', async () => {
    const body = new ReadableStream({ start: (stream) => stream.enqueue(Uint8Array.of(1)) });
    const { api, clock, sent } = bench(() => new Response(body));
    const controller = new AbortController();
    const response = await api.fetch('/', { signal: controller.signal });
    await response.body!.getReader().read();
    await clock.run(20_000);
    controller.abort('enough');
    expect(sent[0]!.init.signal!.reason).toBe('enough');
  });
});

describe('the proxy refuses a request that a lenient parser let through', () => {
  const client = { address: '::1', proto: 'http', isTrusted: true } as const;
  const options = {
    client,
    host: 'server',
    preserveHost: true,
    forwarded: true,
    cookie: undefined,
    changes: undefined,
    own: [],
  };
  const headOf = (parts: { method?: string; url?: string; headers?: object }): string => {
    const rawHeaders = Object.entries(parts.headers ?? {}).flat() as string[];
    const request = { method: 'GET', url: '/', headers: {}, rawHeaders, ...parts } as IncomingMessage;
    const { method, path, fields } = requestHead(request, requestBody(request), options);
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
  ])('%j', (fields) => {
    expect(() => headOf(fields)).toThrow(expect.objectContaining({ code: 'malformed' }));
  });

  it('but passes on what is only unusual', () => {
    expect(headOf({ method: 'OPTIONS', url: '*' })).toMatch(/^OPTIONS \* .*for="\[::1\]"/s);
    expect(headOf({ url: 'http://other?q', headers: { te: 'trailers' } })).toMatch(
      /^GET \/\?q .*host other.*te trailers/s,
    );
  });
});

describe('the proxy', () => {
  const answering = (text: string): Promise<SmallServer> =>
    SmallServer.tcp((socket) => socket.once('data', () => socket.end(text)));

  it.each([
    ['200 OK\r\nTransfer-Encoding: gzip', 502],
    ['200 OK\r\nContent-Length: 2, 3', 502],
    ['200 OK\r\nContent-Length: 2, 2', 502],
    ['101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket', 502],
  ])('answers %j with %d', async (head, status) => {
    const proxy = await ProxyBench.start([await answering(`HTTP/1.1 ${head}\r\n\r\nok`)]);
    expect((await proxy.ask()).status).toBe(status);
  });

  it('does not repeat a POST without a body that the server may have got', async () => {
    const proxy = await ProxyBench.start([
      await answering(''),
      await SmallServer.http((_, response) => response.end()),
    ]);
    expect((await proxy.ask({ method: 'POST' })).status).toBe(502);
  });

  it('sends a second body on the same connection', async () => {
    const proxy = await ProxyBench.before((request, response) => request.pipe(response));
    for (const body of ['one', 'two']) expect((await proxy.ask({ method: 'POST' }, body)).body).toBe(body);
  });

  it('reports an answer that broke off', async () => {
    const proxy = await ProxyBench.start([await answering('HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf')]);
    await expect(proxy.ask()).rejects.toThrow();
    expect(proxy.errors).toMatchObject([{ code: 'connection-lost' }]);
  });

  it('frees the server of a malformed request, and does not warn of it', async () => {
    const warnings = catchWarnings();
    const proxy = await ProxyBench.before(() => {}, { onError: undefined as never });
    expect((await proxy.ask({ path: 'ftp://server/' })).status).toBe(400);
    expect(proxy.proxy.status()).toMatchObject([{ inFlight: 0, failures: 0 }]);
    expect(warnings).toEqual([]);
  });

  it('gives a server that drains no requests until it resumes', async () => {
    const server = await SmallServer.http((_, response) => response.end());
    const proxy = await ProxyBench.start([server]);
    await proxy.proxy.drain(server.node);
    expect((await proxy.ask()).status).toBe(503);
    proxy.proxy.resume(server.node);
    expect((await proxy.ask()).status).toBe(200);
  });

  it('closes with its signal, and with it the connections that nobody uses', async () => {
    const controller = new AbortController();
    let closed!: Promise<unknown>;
    const proxy = await ProxyBench.before(
      ({ socket }, response) => ((closed = once(socket, 'close')), response.end()),
      { signal: controller.signal, clock: new VirtualClock() },
    );
    await proxy.ask();
    controller.abort();
    await closed;
    expect((await proxy.ask()).status).toBe(503);
  });

  it('warns of a misspelt secret of its cookie', async () => {
    const sticky = { cookie: 'SRV', secrets: 'x'.repeat(16) };
    const warnings = catchWarnings();
    await ProxyBench.start([], { sticky });
    expect(warnings).toMatchObject([{ message: expect.stringContaining('WITHOUT secret') }]);
  });
});
