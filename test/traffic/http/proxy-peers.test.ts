import { once } from 'node:events';
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { describe, expect, it, onTestFinished } from 'vitest';
import { VirtualClock } from 'quorate/testing';
import { spinUntil } from '../../support/until.ts';
import { SmallServer } from '../health/node/small-server.ts';
import { answerTo, headOf, useMiddleware, ProxyFixture, serveRaw, utf8 } from './proxy-fixture.ts';

const OK = 'HTTP/1.1 200 OK\r\n';
const CHUNKED = `${OK}Transfer-Encoding: chunked\r\n`;

const mirror: RequestListener = (request, response) => void request.pipe(response);

describe('proxied response headers', () => {
  it.each([
    ['chunked', CHUNKED],
    ['close-delimited', OK],
  ])('arrive before the first event of a %s stream', async (_, head) => {
    const bench = await ProxyFixture.start([await serveRaw(`${head}X-Name: ${utf8('é')}\r\n\r\n`)]);
    expect((await headOf(bench)).headers['x-name']).toBe(utf8('é'));
  });

  it('keep the bytes of a UTF-8 file name that follows Content-Length', async () => {
    const value = utf8('attachment; filename="文à.txt"');
    const server = await serveRaw(`${OK}Content-Length: 1\r\nContent-Disposition: ${value}\r\n\r\na`);
    expect((await (await ProxyFixture.start([server])).ask()).headers['content-disposition']).toBe(value);
  });

  it('keep a trailing UTF-8 "à", whose last byte (0xA0) looks like whitespace', async () => {
    const server = await serveRaw(`${OK}Location: \t${utf8('/voilà')} \t\r\nContent-Length: 0\r\n\r\n`);
    expect((await (await ProxyFixture.start([server])).ask()).headers.location).toBe(utf8('/voilà'));
  });
});

describe('an answer that announces trailers', () => {
  it.each([
    ['has a Content-Length', 'GET / HTTP/1.1', `${OK}Content-Length: 1\r\nTrailer: X-Sum\r\n\r\na`],
    ['answers a HEAD', 'HEAD / HTTP/1.1', `${CHUNKED}Trailer: X-Sum\r\n\r\n`],
    ['goes to an HTTP/1.0 client', 'GET / HTTP/1.0', `${CHUNKED}Trailer: X-Sum\r\n\r\n1\r\na\r\n0\r\nX-Sum: 1\r\n\r\n`],
  ])('is forwarded even if it %s', async (_, line, answer) => {
    const bench = await ProxyFixture.start([await serveRaw(answer)]);
    expect(await bench.raw(`${line}\r\nHost: a\r\nConnection: close\r\n\r\n`)).toMatch(/^HTTP\/1.1 200 /);
  });
});

describe('an upstream response with a control character', () => {
  const bad = 'Set-Cookie: a=\x01\r\n';

  it.each([200, 204, 304])('becomes a 502 with a body if the character is in a header of a %i', async (status) => {
    const bench = await ProxyFixture.start([await serveRaw(`HTTP/1.1 ${status} X\r\n${bad}Content-Length: 0\r\n\r\n`)]);
    expect(JSON.parse((await bench.ask()).body)).toMatchObject({ status: 502 });
  });

  it.each([
    ['a header', `${OK}Content-Encoding: gzip\r\n${bad}\r\n`],
    ['the status line', 'HTTP/1.1 200 \x01\r\nContent-Encoding: gzip\r\n\r\n'],
  ])('leaks none of its headers into the 502 if the character is in %s', async (_, answer) => {
    const bench = await ProxyFixture.start([await serveRaw(answer)]);
    useMiddleware(bench, (_, response) => response.setHeader('x-front', '1'));
    const { status, headers } = await bench.ask();
    expect([status, headers['x-front'], headers['content-encoding']]).toEqual([502, '1', undefined]);
  });

  it.each(['X-Sum: \x01', 'X\x01Sum: 1'])(
    'resets the connection if the character is in the trailer %j',
    async (trailer) => {
      const bench = await ProxyFixture.start([await serveRaw(`${CHUNKED}\r\n1\r\na\r\n0\r\n${trailer}\r\n\r\n`)]);
      await expect(bench.ask()).rejects.toMatchObject({ code: 'ECONNRESET' });
    },
  );
});

describe('early hints', () => {
  const hinting = async (link: string): Promise<ProxyFixture> =>
    await ProxyFixture.start([
      await serveRaw(`HTTP/1.1 103 Hints\r\nLink: ${link}\r\n\r\n${OK}Content-Length: 0\r\n\r\n`),
    ]);

  it('may have several links in one field', async () => {
    const link = '</a,b.css>; rel="preload", </c.js>; rel=preload';
    const request = (await hinting(link)).open().end();
    const hints: unknown[] = [];
    await answerTo(request.on('information', ({ headers }) => hints.push(headers['link'])));
    expect(hints).toEqual([link]);
  });

  it("do not break the response when Node.js's writeEarlyHints() would reject them", async () => {
    const bench = await hinting('</a.png>; rel=preload; imagesrcset="a.png 1x, b.png 2x"');
    expect((await bench.ask()).status).toBe(200);
  });

  it('are not sent to HTTP/1.0 clients, which would mistake them for the response', async () => {
    const bench = await hinting('</a.css>; rel=preload');
    expect(await bench.raw('GET / HTTP/1.0\r\n\r\n')).toMatch(/^HTTP\/1.1 200 /);
  });
});

describe('an upstream response that arrives faster than it can be forwarded', () => {
  const burst = `${CHUNKED}\r\n${`64\r\n${'x'.repeat(100)}\r\n`.repeat(100)}`;
  const narrow = { highWaterMark: 1024 };

  it('leaves its connection ready for the next request', async () => {
    const server = await serveRaw(`${burst}0\r\n\r\n`);
    const bench = await ProxyFixture.start([server], {}, narrow);
    for (let i = 0; i < 2; i++) expect((await bench.ask()).body).toHaveLength(10_000);
    expect(server.accepted).toBe(1);
  });

  it('adds only one `drain` listener, however many chunks arrive', async () => {
    const bench = await ProxyFixture.start([await serveRaw(burst)], {}, narrow);
    bench.server.on('connection', (socket: Socket) => socket.cork()); // simulates a full send buffer
    bench.connect().write('GET / HTTP/1.1\r\nHost: a\r\n\r\n');
    const [, response] = (await once(bench.server, 'request')) as [unknown, ServerResponse];
    await spinUntil(() => response.writableNeedDrain);
    expect(response.listenerCount('drain')).toBe(1);
    response.destroy();
  });
});

describe('proxy timeouts', () => {
  it('a timeout caused by a client that does not read is not a server failure', async () => {
    const clock = new VirtualClock();
    const server = await serveRaw(`${CHUNKED}\r\n800\r\n${'x'.repeat(2048)}\r\n`);
    const bench = await ProxyFixture.start([server], { clock, silenceTimeoutMs: 5000 }, { highWaterMark: 1024 });
    bench.server.on('connection', (socket: Socket) => socket.cork()); // simulates a full send buffer
    bench.connect().write('GET / HTTP/1.1\r\nHost: a\r\n\r\n');
    const [, response] = (await once(bench.server, 'request')) as [unknown, ServerResponse];
    await spinUntil(() => response.writableNeedDrain);
    await clock.run(5000);
    expect(bench.proxy.status()[0]).toMatchObject({ inFlight: 0, failures: 0 });
    expect(String(bench.errors)).toContain('a slow client');
  });

  it.each([
    ['half of the body is not', 'ab', 0],
    ['all of the body is', 'abcd', 1],
  ])('a timeout after the client has sent %s a server failure', async (_, body, failures) => {
    const clock = new VirtualClock();
    let received = '';
    const bench = await ProxyFixture.inFrontOf(
      (request) => void request.on('data', (data) => (received += String(data))),
      {
        clock,
      },
    );
    const request = bench.open({ method: 'POST', headers: { 'content-length': 4 } });
    const answer = answerTo(request);
    request.write(body);
    await spinUntil(() => received === body);
    await clock.run(30_000);
    expect([(await answer).status, bench.proxy.status()[0]!.failures]).toEqual([504, failures]);
  });

  it('`silenceTimeoutMs` applies once the response has begun, even while the upload continues', async () => {
    const clock = new VirtualClock();
    let received = '';
    const bench = await ProxyFixture.inFrontOf(
      (request, response) => {
        response.write('begun');
        request.on('data', (data) => (received += String(data)));
      },
      { clock },
    );
    const request = bench.open({ method: 'POST' });
    request.write('a');
    const [message] = (await once(request, 'response')) as [IncomingMessage];
    message.on('error', () => {});
    request.write('b');
    await spinUntil(() => received === 'ab');
    await clock.run(299_000);
    expect(bench.proxy.status()[0]!.inFlight).toBe(1);
  });
});

describe('a request body', () => {
  it.each([
    ['fixed length', {}],
    ['chunked', { 'transfer-encoding': 'chunked' }],
  ])('is refused with advice if middleware has already read it (%s)', async (_, headers) => {
    const bench = await ProxyFixture.inFrontOf(mirror);
    useMiddleware(bench, (request) => once(request.resume(), 'end'));
    expect((await bench.ask({ method: 'POST', headers }, 'body')).status).toBe(503);
    expect(String(bench.errors[0])).toContain('before any body parser');
  });

  it.each<[string, (request: IncomingMessage) => void]>([
    ['has paused', (request) => void request.pause()],
    ['listens to', (request) => void request.on('data', () => {})],
  ])('arrives complete if middleware %s it', async (_, step) => {
    const bench = await ProxyFixture.inFrontOf(mirror);
    bench.server.prependListener('request', step);
    expect((await bench.ask({ method: 'POST' }, 'body')).body).toBe('body');
  });

  it('survives the wait for the first server list even if middleware listens to it', async () => {
    const server = await SmallServer.http(mirror);
    async function* servers(): AsyncGenerator<string[]> {
      await once(await started, 'request');
      await new Promise((resolve) => setImmediate(resolve));
      yield [server.node];
    }
    let start = (_: NodeJS.EventEmitter): void => {};
    const started = new Promise<NodeJS.EventEmitter>((resolve) => (start = resolve));
    const bench = await ProxyFixture.start([], { servers: servers() });
    start(bench.server.prependListener('request', (request: IncomingMessage) => request.on('data', () => {})));
    expect((await bench.ask({ method: 'POST' }, 'body')).body).toBe('body');
  });
});

describe('a request without Host', () => {
  it("is sent with the server's host, since many servers refuse an empty Host", async () => {
    const server = await SmallServer.http(({ headers }, response) => response.end(headers.host));
    const answer = await (await ProxyFixture.start([server])).raw('GET / HTTP/1.0\r\n\r\n');
    expect(answer.split('\r\n\r\n')[1]).toBe(server.node);
  });
});

describe('a client that offers an h2c upgrade', () => {
  const offer = { connection: 'Upgrade, HTTP2-Settings', upgrade: 'h2c', 'http2-settings': 'AAEAAEAA' };

  it('has its POST served', async () => {
    const bench = await ProxyFixture.inFrontOf(mirror);
    expect((await bench.ask({ method: 'POST', headers: offer }, 'body')).body).toBe('body');
  });

  it('has its POST served when the HTTP server has no `upgrade` listener', async () => {
    const bench = await ProxyFixture.inFrontOf(mirror);
    bench.server.removeAllListeners('upgrade');
    expect((await bench.ask({ method: 'POST', headers: offer }, 'body')).body).toBe('body');
  });

  it('has its Upgrade header removed, so that no tunnel is opened', async () => {
    const bench = await ProxyFixture.inFrontOf(({ headers }, response) => response.end(headers.upgrade ?? 'none'));
    expect((await bench.ask({ headers: offer })).body).toBe('none');
  });
});

describe('a tunnel', () => {
  const upgrade = 'GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: chat\r\n';
  const agreed = 'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: chat\r\n\r\n';
  const closing = (): Promise<SmallServer> =>
    SmallServer.tcp((socket) => void socket.once('data', () => socket.end(`${agreed}last words`)));

  /** Sets up a tunnel whose server has sent everything and closed, while the client has read nothing yet. */
  async function closedBeforeSlowClient() {
    const clock = new VirtualClock();
    const server = await closing();
    const bench = await ProxyFixture.start([server], { clock, silenceTimeoutMs: 5000 });
    let read = (): void => {};
    const reading = new Promise<void>((resolve) => (read = resolve));
    const received: string[] = [];
    const client = new Duplex({
      read() {},
      write: (data, _, done) => void reading.then(() => done(void received.push(String(data)))),
    });
    bench.server
      .removeAllListeners('upgrade')
      .on('upgrade', (request: IncomingMessage, socket: Socket, first: Buffer) => {
        onTestFinished(() => void socket.destroy());
        bench.proxy.upgrade(request, client, first);
      });
    bench.connect().write(`${upgrade}\r\n`);
    await spinUntil(() => client.writableEnded);
    await server.idle();
    // The proxy's side closes in the same turn.
    for (let i = 0; i < 2; i++) await new Promise((resolve) => setImmediate(resolve));
    return { clock, client, read, received };
  }

  it('delivers everything that the server sent before closing to a slow client', async () => {
    const { client, read, received } = await closedBeforeSlowClient();
    read();
    await spinUntil(() => client.destroyed);
    expect(received.join('')).toMatch(/last words$/);
  });

  it('waits at most `silenceTimeoutMs` for a slow client after the server closes', async () => {
    const { clock, client } = await closedBeforeSlowClient();
    await clock.run(5000);
    expect(client.destroyed).toBe(true);
  });

  it('stays open after the client half-closes, until the server is silent for `silenceTimeoutMs`', async () => {
    const clock = new VirtualClock();
    let tunnel!: Socket;
    const server = await SmallServer.tcp((socket) => {
      tunnel = Object.assign(socket, { allowHalfOpen: true });
      socket.once('data', () => socket.write('HTTP/1.1 101 Go\r\nConnection: Upgrade\r\nUpgrade: chat\r\n\r\n'));
    });
    const bench = await ProxyFixture.start([server], { clock, silenceTimeoutMs: 5000 });
    const client = bench.connect();
    client.write(`${upgrade}\r\n`);
    await once(client, 'data');
    client.end();
    await once(tunnel, 'end');
    await clock.run(4999);
    tunnel.write('more');
    await once(client, 'data');
    await clock.run(4999);
    expect(bench.errors).toEqual([]);
    await clock.run(1);
    expect(bench.errors).toMatchObject([{ code: 'timeout' }]);
    tunnel.destroy();
  });

  it('may be requested with a Content-Length of 0', async () => {
    const bench = await ProxyFixture.start([await closing()]);
    expect(await bench.raw(`${upgrade}Content-Length: 0\r\n\r\n`)).toMatch(/last words$/);
  });
});
