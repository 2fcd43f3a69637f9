import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { Agent, type IncomingMessage, type RequestListener } from 'node:http';
import type { Socket } from 'node:net';
import { describe, expect, it } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { RetryBudget } from 'quorate/balancer/layers';
import { reverseProxy, type ErrorPage, type ProxyFailure, type ReverseProxyOptions } from 'quorate/http/node';
import { VirtualClock } from 'quorate/testing';
import { budget } from '../../support/budget.ts';
import { catchWarnings } from '../../support/warnings.ts';
import { Authority } from '../../transport/certificates.ts';
import { freePort, SmallServer } from '../health/node/small-server.ts';
import { answerTo, ProxyFixture, type ProxyResponse } from './proxy-fixture.ts';
import { respondWith, createLatch, upgrade } from './reverse-proxy-fixtures.ts';

/** Responds with the received request as JSON. */
const echo: RequestListener = (request, response) => {
  void request.toArray().then((chunks) => {
    const { method, url, headers, rawTrailers } = request;
    const body = Buffer.concat(chunks as Buffer[]).toString();
    response.end(JSON.stringify({ method, url, headers, rawTrailers, body }));
  });
};

interface EchoedRequest {
  readonly method: string;
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly rawTrailers: readonly string[];
  readonly body: string;
}

function parseEcho({ body }: { readonly body: string }): EchoedRequest {
  return JSON.parse(body) as EchoedRequest;
}

describe('a proxied request', () => {
  it('keeps its method, path, headers and body', async () => {
    const bench = await ProxyFixture.inFrontOf(echo);
    const headers = { 'x-a': '1', accept: 'text/x', cookie: 'a=1; b=2', 'content-type': 'text/plain' };
    const request = parseEcho(await bench.ask({ method: 'PUT', path: '/a%20b?c=1&c=2', headers }, 'body'));
    expect(request).toMatchObject({ method: 'PUT', url: '/a%20b?c=1&c=2', body: 'body', headers });
    expect(request.headers['content-length']).toBe('4');
  });

  it('is sent chunked, with its trailers, when its length is unknown', async () => {
    const bench = await ProxyFixture.inFrontOf(echo);
    const request = bench.open({ method: 'POST', headers: { trailer: 'x-sum' } });
    request.write('one ');
    request.write('two');
    request.addTrailers({ 'x-sum': '2', 'x-other': '3' });
    request.end();
    const { body, headers, rawTrailers } = parseEcho(await answerTo(request));
    expect(body).toBe('one two');
    expect(headers['transfer-encoding']).toBe('chunked');
    expect(rawTrailers).toEqual(['x-sum', '2', 'x-other', '3']);
  });

  it('gets 100 Continue when it has `Expect: 100-continue`', async () => {
    const bench = await ProxyFixture.inFrontOf(echo);
    const request = bench.open({ method: 'POST', headers: { expect: '100-continue' } });
    request.flushHeaders();
    await once(request, 'continue');
    request.end('body');
    const { body, headers } = parseEcho(await answerTo(request));
    expect(body).toBe('body');
    expect(headers).not.toHaveProperty('expect');
  });

  it('has its hop-by-hop headers removed, including any named in Connection', async () => {
    const bench = await ProxyFixture.inFrontOf(echo);
    const own = { te: 'gzip', 'keep-alive': 'timeout=9', 'proxy-authorization': 'secret', 'proxy-connection': 'x' };
    const { headers } = parseEcho(
      await bench.ask({ headers: { ...own, connection: 'X-Hop, close', 'x-hop': '1', 'x-end': '2' } }),
    );
    for (const name of [...Object.keys(own), 'x-hop']) expect(headers).not.toHaveProperty(name);
    expect(headers).toMatchObject({ 'x-end': '2', connection: 'keep-alive' });
  });

  it("keeps the client's Host, unless `preserveHost` is false", async () => {
    const bench = await ProxyFixture.inFrontOf(echo);
    expect(parseEcho(await bench.ask({ headers: { host: 'shop.example' } })).headers).toMatchObject({
      host: 'shop.example',
      'x-forwarded-host': 'shop.example',
    });
    const server = await SmallServer.http(echo);
    const other = await ProxyFixture.start([server], { preserveHost: false });
    expect(parseEcho(await other.ask({ headers: { host: 'shop.example' } })).headers).toMatchObject({
      host: server.node,
      'x-forwarded-host': 'shop.example',
    });
  });

  it('has an absolute-form target split into path and Host', async () => {
    const bench = await ProxyFixture.inFrontOf(echo);
    const { url, headers } = parseEcho(
      await bench.ask({ path: 'http://shop.example/cart?x=1', headers: { host: 'other' } }),
    );
    expect(url).toBe('/cart?x=1');
    expect(headers['host']).toBe('shop.example');
  });
});

describe('forwarding headers', () => {
  const spoofed = {
    'x-forwarded-for': '1.2.3.4',
    'x-forwarded-proto': 'https',
    'x-forwarded-host': 'evil',
    forwarded: 'for=1.2.3.4',
    'x-real-ip': '1.2.3.4',
    x_forwarded_for: '1.2.3.4',
  };

  it('are overwritten or removed when the client is not trusted', async () => {
    const bench = await ProxyFixture.inFrontOf(echo);
    const { headers } = parseEcho(await bench.ask({ headers: { ...spoofed, host: 'a' } }));
    expect(headers).toMatchObject({
      'x-forwarded-for': '127.0.0.1',
      'x-forwarded-proto': 'http',
      'x-forwarded-host': 'a',
    });
    for (const name of ['forwarded', 'x-real-ip', 'x_forwarded_for']) expect(headers).not.toHaveProperty(name);
  });

  it('are kept and extended when the client is a trusted proxy', async () => {
    const bench = await ProxyFixture.inFrontOf(echo, { trustedProxies: ['127.0.0.0/8'] });
    const { headers } = parseEcho(await bench.ask({ headers: { ...spoofed, host: 'a' } }));
    expect(headers).toMatchObject({
      'x-forwarded-for': '1.2.3.4, 127.0.0.1',
      'x-forwarded-proto': 'https',
      'x-forwarded-host': 'evil',
      forwarded: 'for=1.2.3.4, for=127.0.0.1;host="a";proto=http',
      'x-real-ip': '1.2.3.4',
    });
  });

  it('include Forwarded with `forwarded: true`', async () => {
    const bench = await ProxyFixture.inFrontOf(echo, { forwarded: true });
    const { headers } = parseEcho(await bench.ask({ headers: { host: 'a:80' } }));
    expect(headers['forwarded']).toBe('for=127.0.0.1;host="a:80";proto=http');
  });
});

describe('a proxied response', () => {
  it('keeps its status, headers and cookies', async () => {
    const bench = await ProxyFixture.inFrontOf((_, response) => {
      response.writeHead(201, 'Made', ['X-A', '1', 'Set-Cookie', 'a=1', 'Set-Cookie', 'b=2', 'Content-Length', '4']);
      response.end('made');
    });
    const { status, headers, body, message } = await bench.ask();
    expect([status, message.statusMessage, body]).toEqual([201, 'Made', 'made']);
    expect(headers).toMatchObject({ 'x-a': '1', 'set-cookie': ['a=1', 'b=2'], 'content-length': '4' });
  });

  it('keeps headers that middleware has set', async () => {
    const server = await SmallServer.http((_, response) =>
      response.writeHead(200, ['Set-Cookie', 'a=1', 'Set-Cookie', 'b=2']).end(),
    );
    const proxy = reverseProxy({ servers: [server.node] });
    const front = await SmallServer.http((request, response) => {
      response.setHeader('x-front', '1');
      proxy(request, response);
    });
    const { headers } = await fetch(`http://${front.node}`);
    expect(headers.getSetCookie()).toEqual(['a=1', 'b=2']);
    expect(headers.get('x-front')).toBe('1');
    await proxy.close();
  });

  it.each([0, 1, 4096, 4097, 300_000])(
    'delivers a body of %i bytes intact, with or without Content-Length',
    async (length) => {
      const bytes = randomBytes(length);
      const bench = await ProxyFixture.inFrontOf(({ url }, response) => {
        if (url === '/known') response.setHeader('content-length', length);
        else response.write('');
        response.end(bytes);
      });
      for (const path of ['/known', '/unknown'])
        expect(Buffer.from((await bench.ask({ path })).body, 'latin1').equals(bytes)).toBe(true);
    },
  );

  it('is streamed as the server writes it', async () => {
    let next = (): void => {};
    const bench = await ProxyFixture.inFrontOf((_, response) => {
      response.write('first');
      next = () => void response.end('last');
    });
    const request = bench.open();
    request.end();
    const [message] = (await once(request, 'response')) as [IncomingMessage];
    const [first] = (await once(message, 'data')) as [Buffer];
    expect(first.toString()).toBe('first');
    next();
    const [last] = (await once(message, 'data')) as [Buffer];
    expect(last.toString()).toBe('last');
  });

  it('keeps its allowed trailers', async () => {
    const bench = await ProxyFixture.inFrontOf((_, response) => {
      response.writeHead(200, { trailer: 'x-sum' });
      response.write('body');
      response.addTrailers({ 'x-sum': '42', 'content-type': 'text/html' });
      response.end();
    });
    const { message, headers } = await bench.ask();
    expect(headers['trailer']).toBe('x-sum');
    expect(message.trailers).toEqual({ 'x-sum': '42' });
  });

  it('has a Content-Length but no body for a HEAD request', async () => {
    const bench = await ProxyFixture.inFrontOf((_, response) => response.writeHead(200, { 'content-length': 5 }).end());
    for (let i = 0; i < 2; i++) {
      const { headers, body } = await bench.ask({ method: 'HEAD' });
      expect([headers['content-length'], body]).toEqual(['5', '']);
    }
  });

  it.each([204, 304])('has no body with status %i, and the connection is reused', async (status) => {
    const server = await SmallServer.http((_, response) => response.writeHead(status, { etag: '"1"' }).end());
    const bench = await ProxyFixture.start([server]);
    for (let i = 0; i < 3; i++) expect(await bench.ask()).toMatchObject({ status, body: '', headers: { etag: '"1"' } });
    expect(server.accepted).toBe(1);
  });

  it('may be preceded by early hints', async () => {
    const bench = await ProxyFixture.inFrontOf((_, response) => {
      response.writeEarlyHints({ link: '</a.css>; rel=preload' });
      response.end('body');
    });
    const request = bench.open();
    const hints = once(request, 'information');
    const answer = answerTo(request);
    request.end();
    expect(await hints).toMatchObject([{ statusCode: 103, headers: { link: '</a.css>; rel=preload' } }]);
    expect((await answer).body).toBe('body');
  });

  it('arrives intact when its headers are split across two chunks', async () => {
    let server: Socket;
    const tcp = await SmallServer.tcp((socket) => {
      server = socket;
      const hint = 'HTTP/1.1 103 Early Hints\r\nLink: </a.css>; rel=preload\r\n\r\n';
      socket.once('data', () => socket.write(`${hint}HTTP/1.1 200 OK\r\nX-A: first`));
    });
    const request = (await ProxyFixture.start([tcp])).open();
    const hints = once(request, 'information');
    const answer = answerTo(request);
    request.end();
    await hints;
    const second = ' and second'.repeat(20); // longer than the first chunk
    server!.write(`${second}\r\nContent-Length: 4\r\n\r\nbody`);
    expect(await answer).toMatchObject({ headers: { 'x-a': `first${second}` }, body: 'body' });
  });

  it('is close-delimited instead of chunked for an HTTP/1.0 client', async () => {
    const bench = await ProxyFixture.inFrontOf((_, response) => {
      response.write('a');
      response.end('b');
    });
    const text = await bench.raw('GET / HTTP/1.0\r\n\r\n');
    expect(text).toMatch(/^HTTP\/1\.1 200 OK\r\n/);
    expect(text).toMatch(/\r\n\r\nab$/);
    expect(text.toLowerCase()).not.toContain('transfer-encoding');
  });
});

describe('connections to servers', () => {
  it('are reused for sequential requests', async () => {
    const server = await SmallServer.http(respondWith('a'));
    const bench = await ProxyFixture.start([server]);
    for (let i = 0; i < 5; i++) await bench.ask();
    expect(server.accepted).toBe(1);
  });

  it('are not reused after `Connection: close`', async () => {
    const server = await SmallServer.http((_, response) => response.setHeader('connection', 'close').end('a'));
    const bench = await ProxyFixture.start([server]);
    for (let i = 0; i < 3; i++) expect(await bench.ask()).toMatchObject({ body: 'a' });
    expect(server.accepted).toBe(3);
  });

  it("are not reused when the server's keep-alive timeout is about to expire", async () => {
    const server = await SmallServer.http((_, response) =>
      response.writeHead(200, { connection: 'keep-alive', 'keep-alive': 'timeout=1' }).end('a'),
    );
    const bench = await ProxyFixture.start([server]);
    for (let i = 0; i < 3; i++) await bench.ask();
    expect(server.accepted).toBe(3);
  });

  it('cannot have an IP address as `tls.servername`', () => {
    const options = { servers: ['https://127.0.0.1:1'], tls: { servername: '127.0.0.1' } };
    expect(() => reverseProxy(options)).toThrow(/tls\.servername.*not an IP address/);
  });

  it("use TLS for https, and verify the server's certificate", async () => {
    const authority = await Authority.create('test');
    const { cert, key } = await authority.identity('localhost');
    const server = await SmallServer.https({ cert, key }, respondWith('secret'));
    const trusting = await ProxyFixture.start([`https://${server.node}`], {
      tls: { ca: authority.pem, servername: 'localhost' },
    });
    expect(await trusting.ask()).toMatchObject({ status: 200, body: 'secret' });
    const wary = await ProxyFixture.start([`https://${server.node}`]);
    expect(await wary.ask()).toMatchObject({ status: 502 });
  });

  it('are closed after 4 s of idle time', async () => {
    const clock = new VirtualClock();
    const server = await SmallServer.http(respondWith('a'));
    const bench = await ProxyFixture.start([server], { clock });
    await bench.ask();
    await clock.run(4000);
    await server.idle();
  });

  it('are closed when the client disconnects', async () => {
    const [arrived, arrive] = createLatch();
    let isClosed = false;
    const bench = await ProxyFixture.inFrontOf((_, response) => {
      response.on('close', () => (isClosed = true));
      arrive();
    });
    const request = bench.open().on('error', () => {});
    request.end();
    await arrived;
    request.destroy();
    expect(await becomesTrue(() => isClosed)).toBe(true);
    expect(bench.proxy.status()[0]).toMatchObject({ inFlight: 0, failures: 0 });
  });
});

/** Whether the condition holds within 1000 event-loop turns, which is enough for any in-process I/O. */
async function becomesTrue(holds: () => boolean): Promise<boolean> {
  for (let turns = 0; turns < 1000 && !holds(); turns++) await new Promise((resolve) => setImmediate(resolve));
  return holds();
}

describe('when a server fails', () => {
  it('the request is retried on another server if no response has started', async () => {
    const dead = `127.0.0.1:${await freePort()}`;
    const cut = await SmallServer.http((request) => request.socket.destroy());
    const bench = await ProxyFixture.start([dead, cut, await SmallServer.http(respondWith('c'))]);
    expect(await bench.ask()).toMatchObject({ status: 200, body: 'c' });
    expect(bench.errors).toEqual([]);
  });

  it('each request adds to the retry budget that pays for retries', async () => {
    const budget = new RetryBudget({ ratio: 1, minPerSecond: 0 });
    const bench = await ProxyFixture.start(
      [`127.0.0.1:${await freePort()}`, await SmallServer.http(respondWith('b'))],
      {
        budget,
      },
    );
    expect(await bench.ask()).toMatchObject({ status: 200 });
  });

  it('a POST that reached no server is retried with its body', async () => {
    const bench = await ProxyFixture.start([`127.0.0.1:${await freePort()}`, await SmallServer.http(echo)]);
    expect(parseEcho(await bench.ask({ method: 'POST' }, 'body')).body).toBe('body');
  });

  it('a POST that may have arrived is not retried', async () => {
    let requests = 0;
    const cut: RequestListener = (request) => {
      requests++;
      request.socket.destroy();
    };
    const bench = await ProxyFixture.start([await SmallServer.http(cut), await SmallServer.http(cut)]);
    expect(await bench.ask({ method: 'POST' }, 'body')).toMatchObject({ status: 502 });
    expect(requests).toBe(1);
  });

  it("a truncated response aborts the client's response and counts as a failure", async () => {
    const bench = await ProxyFixture.inFrontOf((_, response) => {
      response.writeHead(200, { 'content-length': 10 });
      response.write('half', () => response.destroy());
    });
    await expect(bench.ask()).rejects.toThrow('aborted');
    expect(bench.proxy.status()[0]).toMatchObject({ failures: 1, inFlight: 0 });
  });

  it('a truncated response of unknown length does not appear complete', async () => {
    const bench = await ProxyFixture.inFrontOf((_, response) => void response.write('half', () => response.destroy()));
    await expect(bench.ask()).rejects.toThrow('aborted');
  });

  it('a 503 is retried on another server', async () => {
    const full = await SmallServer.http((_, response) => response.writeHead(503).end('full'));
    const bench = await ProxyFixture.start([full, await SmallServer.http(respondWith('b'))]);
    expect((await bench.ask()).body).toBe('b');
  });

  it('a 503 is forwarded if there is no other server', async () => {
    const bench = await ProxyFixture.inFrontOf((_, response) => response.writeHead(503).end('full'));
    expect(await bench.ask()).toMatchObject({ status: 503, body: 'full' });
  });

  it('health checks take the server out of rotation', async () => {
    const clock = new VirtualClock();
    const [first, second] = [await SmallServer.http(respondWith('a')), await SmallServer.http(respondWith('b'))];
    const checks = { path: '/health', intervalMs: 1000, unhealthyThreshold: 1 };
    const bench = await ProxyFixture.start([first, second], { clock, checks });
    await first.die();
    await clock.run(1000);
    while (bench.proxy.status()[0]!.state !== 'down') await new Promise((resolve) => setImmediate(resolve));
    for (let i = 0; i < 3; i++) expect((await bench.ask()).body).toBe('b');
    expect(bench.proxy.status()[0]).toMatchObject({ requests: 0 });
  });
});

describe('a server that answers before it has read the body, and closes', () => {
  const refuse: RequestListener = (_, response) => {
    response.writeHead(413, { connection: 'close' });
    response.end('too large');
  };

  async function upload(bench: ProxyFixture, headers: Record<string, string | number> = {}): Promise<ProxyResponse> {
    const request = bench.open({ method: 'POST', headers }).on('error', () => {});
    const answer = answerTo(request);
    request.end(Buffer.alloc(4 << 20));
    return await answer;
  }

  it('has its response forwarded, and is not counted as failed', async () => {
    const uploads = budget(6, 20);
    const bench = await ProxyFixture.inFrontOf(refuse);
    for (let i = 0; i < uploads; i++) expect(await upload(bench)).toMatchObject({ status: 413, body: 'too large' });
    expect(bench.errors).toEqual([]);
    expect(bench.proxy.status()[0]).toMatchObject({ state: 'up', requests: uploads, failures: 0, inFlight: 0 });
  });

  it('has its response forwarded when the upload is chunked', async () => {
    const bench = await ProxyFixture.inFrontOf(refuse);
    for (let i = 0; i < budget(3, 20); i++)
      expect(await upload(bench, { 'transfer-encoding': 'chunked' })).toMatchObject({ status: 413 });
  });

  it('has its response forwarded over TLS', async () => {
    const authority = await Authority.create('test');
    const { cert, key } = await authority.identity('localhost');
    const server = await SmallServer.https({ cert, key }, refuse);
    const tls = { ca: authority.pem, servername: 'localhost' };
    const bench = await ProxyFixture.start([`https://${server.node}`], { tls });
    for (let i = 0; i < budget(3, 10); i++) expect(await upload(bench)).toMatchObject({ status: 413 });
  });

  it('counts as failed if it closes before sending a response', async () => {
    const bench = await ProxyFixture.inFrontOf((request) => request.socket.destroy());
    expect(await upload(bench)).toMatchObject({ status: 502 });
    expect(bench.proxy.status()[0]).toMatchObject({ failures: 1, inFlight: 0 });
  });
});

describe('the error page', () => {
  it('is JSON or HTML depending on Accept, and reveals no server address', async () => {
    const dead = `127.0.0.1:${await freePort()}`;
    const bench = await ProxyFixture.start([dead]);
    const { status, headers, body } = await bench.ask();
    expect([status, headers['content-type'], headers['cache-control']]).toEqual([502, 'application/json', 'no-store']);
    expect(JSON.parse(body)).toMatchObject({ status: 502, error: 'Bad Gateway' });
    const page = await bench.ask({ headers: { accept: 'text/html,*/*' } });
    expect(page.headers['content-type']).toBe('text/html; charset=utf-8');
    expect(page.body).toContain('<h1>Bad Gateway</h1>');
    expect(body + page.body).not.toContain('127.0.0.1');
    expect(bench.errors[0]).toMatchObject({ code: 'no-answer', message: expect.stringContaining(dead) });
  });

  it('has status 503 when there are no servers', async () => {
    const bench = await ProxyFixture.start([]);
    expect(await bench.ask()).toMatchObject({ status: 503 });
    expect(bench.errors[0]).toMatchObject({ code: 'no-server' });
  });

  it('has status 504 when no server responds in time', async () => {
    const clock = new VirtualClock();
    const [arrived, arrive] = createLatch();
    const bench = await ProxyFixture.inFrontOf(arrive, { clock, timeoutMs: 1000 });
    const answer = bench.ask();
    await arrived;
    await clock.run(1000);
    expect(await answer).toMatchObject({ status: 504 });
    expect(bench.proxy.status()[0]).toMatchObject({ requests: 1, failures: 1 });
    expect(bench.errors[0]).toMatchObject({ message: expect.stringContaining('no answer within 1000 ms') });
  });

  it("retrying one request does not delay another request's attempt timeout", async () => {
    const clock = new VirtualClock();
    const bench = await ProxyFixture.start([await SmallServer.http(() => {}), await SmallServer.http(() => {})], {
      clock,
      attemptTimeoutMs: 1000,
    });
    const requests = (): number[] => bench.proxy.status().map((server) => server.requests);
    for (let i = 0; i < 2; i++) {
      bench
        .open()
        .on('error', () => {})
        .end();
      await once(bench.server, 'request');
      await clock.run(500);
    }
    expect(requests()).toEqual([1, 2]);
    await clock.run(500);
    expect(requests()).toEqual([2, 2]);
  });

  it('can be customized with `errorPage`', async () => {
    const errorPage = ({ status }: ProxyFailure): ErrorPage => ({ type: 'text/plain', body: `sorry: ${status}, ü` });
    const bench = await ProxyFixture.start([], { errorPage });
    expect(await (await fetch(`http://127.0.0.1:${bench.port}`)).text()).toBe('sorry: 503, ü');
  });

  it.each<[string, () => unknown]>([
    ['throws', () => JSON.parse('{') as unknown],
    ['returns no type', () => ({ body: 'sorry' })],
    ['returns an invalid type', () => ({ type: 'text/html\r\nx: y', body: 'sorry' })],
    ['returns no body', () => ({ type: 'text/html' })],
    ['returns a promise', async () => ({ type: 'text/html', body: 'sorry' })],
  ])('falls back to the default and reports an error when `errorPage` %s', async (_, errorPage) => {
    const bench = await ProxyFixture.start([], { errorPage: errorPage as () => ErrorPage });
    const answer = await fetch(`http://127.0.0.1:${bench.port}`);
    expect(await answer.json()).toMatchObject({ status: 503 });
    expect(bench.errors).toMatchObject([expect.any(Error), { code: 'no-server' }]);
  });
});

describe('setServers', () => {
  it('sends later requests to the new servers', async () => {
    const [a, b] = await Promise.all([SmallServer.http(respondWith('a')), SmallServer.http(respondWith('b'))]);
    const bench = await ProxyFixture.start([a]);
    expect((await bench.ask()).body).toBe('a');
    bench.proxy.setServers([b.node]);
    expect((await bench.ask()).body).toBe('b');
  });
});

describe('a stalled response', () => {
  it('is aborted after `silenceTimeoutMs`', async () => {
    const clock = new VirtualClock();
    const bench = await ProxyFixture.inFrontOf((_, response) => void response.write('first'), {
      clock,
      silenceTimeoutMs: 5000,
    });
    const request = bench.open();
    request.end();
    const [message] = (await once(request, 'response')) as [IncomingMessage];
    await once(message, 'data');
    const ended = expect(message.toArray()).rejects.toMatchObject({ code: 'ECONNRESET' });
    await clock.run(5000);
    await ended;
  });
});

describe('a request with ambiguous framing', () => {
  const lenient = { insecureHTTPParser: true };
  const smuggled = 'GET /smuggled HTTP/1.1\r\nHost: a\r\n\r\n';

  it.each([
    [
      'Content-Length and Transfer-Encoding',
      `Content-Length: ${smuggled.length + 5}\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n${smuggled}`,
    ],
    ['an unsupported transfer coding', `Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n`],
    ['two Transfer-Encoding headers', `Transfer-Encoding: chunked\r\nTransfer-Encoding: identity\r\n\r\n0\r\n\r\n`],
  ])('is refused, and its connection closed: %s', async (_, rest) => {
    const urls: (string | undefined)[] = [];
    const server = await SmallServer.http(({ url }, response) => {
      urls.push(url);
      response.end();
    });
    for (const options of [{}, lenient]) {
      const bench = await ProxyFixture.start([server], {}, options);
      expect(await bench.raw(`POST / HTTP/1.1\r\nHost: a\r\n${rest}`)).toMatch(/^HTTP\/1\.1 400 [^]*$/);
    }
    expect(urls).toEqual([]);
  });
});

describe('a response with ambiguous framing', () => {
  it.each([
    ['Content-Length and Transfer-Encoding', 'Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n'],
    ['two lengths', 'Content-Length: 1\r\nContent-Length: 2\r\n\r\nab'],
    ['a malformed length', 'Content-Length: +1\r\n\r\na'],
    ['a folded line', 'X-A: 1\r\n Content-Length: 1\r\n\r\na'],
    ['a space before the colon', 'Content-Length : 1\r\n\r\na'],
  ])('becomes a 502: %s', async (_, rest) => {
    const server = await SmallServer.tcp((socket) => {
      socket.once('data', () => socket.write(`HTTP/1.1 200 OK\r\n${rest}`));
    });
    const bench = await ProxyFixture.start([server], { maxAttempts: 1 });
    expect(await bench.ask()).toMatchObject({ status: 502 });
  });

  it('cannot smuggle in a response to the next request', async () => {
    let requests = 0;
    const server = await SmallServer.tcp((socket: Socket) => {
      socket.on('data', () => {
        const body = String(++requests);
        const answer = `HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\n${body}`;
        socket.write(requests === 1 ? `${answer}HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nevil` : answer);
      });
    });
    const bench = await ProxyFixture.start([server]);
    expect((await bench.ask()).body).toBe('1');
    expect((await bench.ask()).body).toBe('2');
    expect(server.accepted).toBe(2);
  });
});

describe('sticky sessions', () => {
  async function pair(options: Partial<ReverseProxyOptions>): Promise<ProxyFixture> {
    const serve = (name: string): Promise<SmallServer> =>
      SmallServer.http(({ headers }, response) => {
        response.setHeader('set-cookie', `app=${name}`);
        response.end(`${name} ${headers.cookie ?? 'none'}`);
      });
    return await ProxyFixture.start([await serve('a'), await serve('b')], options);
  }

  it('use a proxy cookie that is hidden from servers and reveals no address', async () => {
    const bench = await pair({ sticky: { cookie: 'SRV', secret: 'a secret of sixteen bytes' } });
    const first = await bench.ask();
    const [app, cookie] = first.headers['set-cookie']!;
    expect(app).toBe('app=a');
    expect(cookie).toMatch(/^SRV=[^;]+; Path=\/; HttpOnly$/);
    expect(cookie).not.toContain('127.0.0.1');
    const cookies = `theme=dark; ${cookie!.split(';')[0]}`;
    for (let i = 0; i < 4; i++) {
      const { body, headers } = await bench.ask({ headers: { cookie: cookies } });
      expect(body).toBe('a theme=dark');
      expect(headers['set-cookie']).toEqual(['app=a']);
    }
    expect((await bench.ask()).body).toBe('b none');
  });

  it('can be keyed by a request header', async () => {
    const bench = await pair({ sticky: { header: 'x-user' } });
    const ask = async (user: string): Promise<string> => (await bench.ask({ headers: { 'x-user': user } })).body[0]!;
    const users = [await ask('1'), await ask('2')];
    for (let i = 0; i < 3; i++) expect([await ask('2'), await ask('1')]).toEqual(users.toReversed());
  });
});

describe('WebSockets', () => {
  async function webSockets(options: Partial<ReverseProxyOptions> = {}): Promise<ProxyFixture> {
    const server = await SmallServer.http(respondWith('page'));
    const sockets = new WebSocketServer({ noServer: true });
    sockets.on('connection', (socket, { headers }) => {
      socket.send(`from ${headers['x-forwarded-for'] as string}`);
      socket.on('message', (data: Buffer) => socket.send(data.toString().toUpperCase()));
    });
    server.onUpgrade((request, socket, head) =>
      sockets.handleUpgrade(request, socket, head, (client) => sockets.emit('connection', client, request)),
    );
    return await ProxyFixture.start([`127.0.0.1:${await freePort()}`, server], options);
  }

  it('carry messages both ways, and count as in flight until they close', async () => {
    const bench = await webSockets();
    const socket = new WebSocket(`ws://127.0.0.1:${bench.port}/chat`);
    const [greeting] = (await once(socket, 'message')) as [Buffer];
    expect(greeting.toString()).toBe('from 127.0.0.1');
    socket.send('hello');
    const [answer] = (await once(socket, 'message')) as [Buffer];
    expect(answer.toString()).toBe('HELLO');
    expect(bench.proxy.status()[1]!.inFlight).toBe(1);
    socket.close();
    await once(socket, 'close');
    while (bench.proxy.status()[1]!.inFlight > 0) await new Promise((resolve) => setImmediate(resolve));
  });

  it("receive the server's own response when it refuses the upgrade", async () => {
    const bench = await ProxyFixture.inFrontOf((_, response) => response.writeHead(403).end('no'));
    const socket = new WebSocket(`ws://127.0.0.1:${bench.port}/`);
    const [, response] = (await once(socket, 'unexpected-response')) as [unknown, IncomingMessage];
    expect(response.statusCode).toBe(403);
    expect((await response.toArray()).join('')).toBe('no');
  });

  it('are retried on another server after a 503, which counts as a server failure', async () => {
    const busy = await SmallServer.http((_, response) => response.writeHead(503).end());
    const bench = await ProxyFixture.start([
      busy,
      await SmallServer.http((_, response) => response.writeHead(500).end()),
    ]);
    const answer = await bench.raw('GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n');
    expect(answer).toMatch(/^HTTP\/1.1 500/);
    await expect.poll(() => bench.proxy.status()).toMatchObject([{ failures: 1 }, { failures: 1 }]);
  });

  it('get a 502 when no server is reachable', async () => {
    const bench = await ProxyFixture.start([`127.0.0.1:${await freePort()}`]);
    const socket = new WebSocket(`ws://127.0.0.1:${bench.port}/`);
    const [, response] = (await once(socket, 'unexpected-response')) as [unknown, IncomingMessage];
    expect(response.statusCode).toBe(502);
    response.resume();
  });
});

describe('an upgrade request', () => {
  it('is aborted upstream if the client disconnects before the response', async () => {
    const [arrived, arrive] = createLatch();
    const server = await SmallServer.tcp((socket) => void socket.once('data', arrive));
    const bench = await ProxyFixture.start([server]);
    const client = bench.connect();
    client.write(upgrade);
    await arrived;
    client.destroy();
    expect(await becomesTrue(() => bench.proxy.status()[0]!.inFlight === 0)).toBe(true);
    await server.idle();
    await bench.ended();
    expect(bench.proxy.status()[0]).toMatchObject({ requests: 1, failures: 0 });
    expect(bench.errors).toEqual([]);
  });

  it('is never forwarded if the client disconnects before the first server list', async () => {
    const server = await SmallServer.tcp();
    let list = (_: string[]): void => {};
    async function* source(): AsyncGenerator<string[]> {
      yield await new Promise<string[]>((resolve) => (list = resolve));
    }
    const bench = await ProxyFixture.start([], { servers: source() });
    const client = bench.connect();
    client.write(upgrade);
    await once(bench.server, 'upgrade');
    client.destroy();
    await bench.ended();
    list([server.node]);
    while (bench.proxy.status().length === 0) await new Promise((resolve) => setImmediate(resolve));
    expect(bench.proxy.status()[0]).toMatchObject({ requests: 0 });
  });

  it.each([
    ['there is no server', [] as SmallServer[], 503],
    ['the server refuses', undefined, 403],
  ])('is closed when %s, even if the client has already sent data', async (_, servers, status) => {
    servers ??= [await SmallServer.http((_, response) => response.writeHead(403).end())];
    const bench = await ProxyFixture.start(servers);
    const client = bench.connect();
    client.write(upgrade);
    await once(bench.server, 'upgrade');
    client.write('early');
    expect((await client.toArray()).join('')).toContain(`HTTP/1.1 ${status} `);
    await bench.ended();
  });

  it('is aborted upstream if the client sends early data and then disconnects', async () => {
    const [arrived, arrive] = createLatch();
    const server = await SmallServer.tcp((socket) => void socket.once('data', arrive));
    const bench = await ProxyFixture.start([server]);
    const client = bench.connect();
    client.write(upgrade);
    await arrived;
    client.end('early');
    await server.idle();
    await bench.ended();
  });

  it("has its connection closed when the server's refusal stalls mid-body", async () => {
    const clock = new VirtualClock();
    const bench = await ProxyFixture.inFrontOf((_, response) => void response.writeHead(403).write('no'), {
      clock,
      silenceTimeoutMs: 5000,
    });
    const client = bench.connect();
    client.write(upgrade);
    while (!String((await once(client, 'data'))[0]).endsWith('no\r\n'));
    await clock.run(5000);
    expect(bench.proxy.status()[0]).toMatchObject({ failures: 1, inFlight: 0 });
    await bench.ended();
  });
});

describe('closing the proxy', () => {
  it('waits for in-flight responses, and sends them with `Connection: close`', async () => {
    const [arrived, arrive] = createLatch();
    let end = (): void => {};
    const bench = await ProxyFixture.inFrontOf((_, response) => {
      end = () => void response.end('all');
      arrive();
    });
    const agent = new Agent({ keepAlive: true });
    const answer = bench.ask({ agent });
    await arrived;
    let closed = false;
    const closing = bench.proxy.close().then(() => (closed = true));
    await new Promise((resolve) => setImmediate(resolve));
    expect(closed).toBe(false);
    end();
    expect(await answer).toMatchObject({ body: 'all', headers: { connection: 'close' } });
    await closing;
    expect(await bench.ask()).toMatchObject({ status: 503 });
    agent.destroy();
  });
});

describe('reverseProxy', () => {
  it.each<[string, unknown]>([
    ['servers is undefined', {}],
    ['trustedProxies[0] is "10.1.0.0/8"', { servers: [], trustedProxies: ['10.1.0.0/8'] }],
    ['silenceTimeoutMs is 0', { servers: [], silenceTimeoutMs: 0 }],
    ['connectTimeoutMs is 0', { servers: [], connectTimeoutMs: 0 }],
    ['idleTimeoutMs is -1', { servers: [], idleTimeoutMs: -1 }],
    ['maxHeaderBytes is 0', { servers: [], maxHeaderBytes: 0 }],
    ['requestHeaders is "a"', { servers: [], requestHeaders: 'a' }],
    ['x-user in requestHeaders has the character U+010D', { servers: [], requestHeaders: { 'x-user': 'Kovač' } }],
    [
      'Content-Length in responseHeaders is managed by the proxy',
      { servers: [], responseHeaders: { 'Content-Length': 1 } },
    ],
    ['sticky is an object', { servers: [], sticky: {} }],
    ['length of secret is 5', { servers: [], sticky: { cookie: 'a', secret: 'short' } }],
  ])('throws for invalid options: %s', (message, options) => {
    expect(() => reverseProxy(options as ReverseProxyOptions)).toThrow(message);
  });

  it('leaves no health checks running when its cookie options are invalid', async () => {
    const clock = new VirtualClock();
    let checks = 0;
    const check = (): Promise<void> => Promise.resolve(void checks++);
    const options = { servers: ['a:80'], checks: { path: '/', check }, clock };
    expect(() => reverseProxy({ ...options, sticky: { cookie: 'a', secret: 'short' } })).toThrow('length of secret');
    await clock.run(60_000);
    expect(checks).toBe(0);
  });
});

it("the proxy's `close` lets all in-flight requests finish", async () => {
  const [arrived, arrive] = createLatch();
  const ends = new Map<string | undefined, () => void>();
  const bench = await ProxyFixture.inFrontOf(({ url }, response) => {
    ends.set(url, () => void response.end(url));
    if (ends.size === 3) arrive();
  });
  const requests = ['/a', '/b', '/c'].map((path) => ({ path, answer: bench.ask({ path }) }));
  await arrived;
  const closing = bench.proxy.close();
  for (const { path, answer } of requests) {
    ends.get(path)!();
    expect(await answer).toMatchObject({ status: 200, body: path });
  }
  await closing;
});

describe('the proxy', () => {
  const answering = (text: string): Promise<SmallServer> =>
    SmallServer.tcp((socket) => socket.once('data', () => socket.end(text)));

  it.each([
    ['200 OK\r\nTransfer-Encoding: gzip', 502],
    ['200 OK\r\nContent-Length: 2, 3', 502],
    ['200 OK\r\nContent-Length: 2, 2', 502],
    ['101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket', 502],
  ])('turns the upstream response %j into a %d', async (head, status) => {
    const proxy = await ProxyFixture.start([await answering(`HTTP/1.1 ${head}\r\n\r\nok`)]);
    expect((await proxy.ask()).status).toBe(status);
  });

  it('does not retry a bodyless POST that the server may have received', async () => {
    const proxy = await ProxyFixture.start([
      await answering(''),
      await SmallServer.http((_, response) => response.end()),
    ]);
    expect((await proxy.ask({ method: 'POST' })).status).toBe(502);
  });

  it('forwards the bodies of two consecutive POST requests', async () => {
    const proxy = await ProxyFixture.inFrontOf((request, response) => request.pipe(response));
    for (const body of ['one', 'two']) expect((await proxy.ask({ method: 'POST' }, body)).body).toBe(body);
  });

  it('reports a truncated response as `connection-lost`', async () => {
    const proxy = await ProxyFixture.start([await answering('HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf')]);
    await expect(proxy.ask()).rejects.toThrow();
    expect(proxy.errors).toMatchObject([{ code: 'connection-lost' }]);
  });

  it('rejects a malformed request with 400, releases the server and logs no warning', async () => {
    const warnings = catchWarnings();
    const proxy = await ProxyFixture.inFrontOf(() => {}, { onError: undefined as never });
    expect((await proxy.ask({ path: 'ftp://server/' })).status).toBe(400);
    expect(proxy.proxy.status()).toMatchObject([{ inFlight: 0, failures: 0 }]);
    expect(warnings).toEqual([]);
  });

  it('sends no requests to a draining server until it is resumed', async () => {
    const server = await SmallServer.http((_, response) => response.end());
    const proxy = await ProxyFixture.start([server]);
    await proxy.proxy.drain(server.node);
    expect((await proxy.ask()).status).toBe(503);
    proxy.proxy.resume(server.node);
    expect((await proxy.ask()).status).toBe(200);
  });

  it('closes itself and its idle connections when its signal aborts', async () => {
    const controller = new AbortController();
    let closed!: Promise<unknown>;
    const proxy = await ProxyFixture.inFrontOf(
      ({ socket }, response) => ((closed = once(socket, 'close')), response.end()),
      { signal: controller.signal, clock: new VirtualClock() },
    );
    await proxy.ask();
    controller.abort();
    await closed;
    expect((await proxy.ask()).status).toBe(503);
  });

  it('refuses a misspelt `secret` option of the sticky cookie', async () => {
    const sticky = { cookie: 'SRV', secrets: 'x'.repeat(16) } as never;
    await expect(ProxyFixture.start([], { sticky })).rejects.toThrow('did you mean secret?');
  });
});
