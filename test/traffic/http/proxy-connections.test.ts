import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import type { ClientRequest, RequestListener } from 'node:http';
import type { Socket } from 'node:net';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { ReverseProxyOptions } from 'quorate/http/node';
import { VirtualClock } from 'quorate/testing';
import { spinUntil } from '../../support/until.ts';
import { Authority } from '../../transport/certificates.ts';
import { freePort, SmallServer } from '../health/node/small-server.ts';
import { answerTo, headOf, useMiddleware, ProxyFixture, serveRaw } from './proxy-fixture.ts';

const mirror: RequestListener = (request, response) => void request.pipe(response);
const EMPTY = 'HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n';

describe('connection failures', () => {
  it.each<[number, Partial<ReverseProxyOptions>]>([
    [5000, {}],
    [700, { connectTimeoutMs: 700 }],
    [300, { attemptTimeoutMs: 300 }],
    [1000, { timeoutMs: 2000 }],
  ])('a connection attempt times out after %i ms with %j, and the POST goes to another server', async (ms, options) => {
    const clock = new VirtualClock();
    const silent = await SmallServer.tcp(); // it never answers the handshake
    const servers = [`https://${silent.node}`, await SmallServer.http(mirror)];
    const bench = await ProxyFixture.start(servers, { clock, ...options });
    const answer = bench.ask({ method: 'POST' }, 'body');
    await spinUntil(() => silent.accepted === 1);
    await clock.run(ms - 1);
    expect(bench.proxy.status()).toMatchObject([{ inFlight: 1 }, { requests: 0 }]);
    await clock.run(1);
    expect(await answer).toMatchObject({ status: 200, body: 'body' });
    expect(bench.proxy.status()).toMatchObject([{ failures: 1 }, { failures: 0 }]);
  });

  it('a connect timeout on the only server yields 504 with the outcome `failed`', async () => {
    const clock = new VirtualClock();
    const silent = await SmallServer.tcp();
    const bench = await ProxyFixture.start([`https://${silent.node}`], { clock, maxAttempts: 2 });
    const answer = bench.ask({ method: 'POST' }, 'body');
    for (const attempts of [1, 2]) {
      await spinUntil(() => silent.accepted === attempts);
      await clock.run(5000);
    }
    expect((await answer).status).toBe(504);
    expect(bench.errors).toMatchObject([{ outcome: 'failed', message: expect.stringContaining('to connect') }]);
  });

  it('a POST is retried on another server after a refused connection or a certificate name mismatch', async () => {
    const authority = await Authority.create('test');
    const misnamed = await SmallServer.https(await authority.identity('shop'), (_, response) => response.end('wrong'));
    const servers = [
      `https://127.0.0.1:${await freePort()}`,
      `https://${misnamed.node}`,
      `http://${(await SmallServer.http(mirror)).node}`,
    ];
    const bench = await ProxyFixture.start(servers, { tls: { ca: authority.pem } });
    expect((await bench.ask({ method: 'POST', headers: { host: 'shop' } }, 'body')).body).toBe('body');
    const codes = ['ECONNREFUSED', 'ERR_TLS_CERT_ALTNAME_INVALID'];
    expect(bench.proxy.status()).toMatchObject([...codes.map((code) => ({ lastError: { code } })), { failures: 0 }]);
  });

  it('invalid TLS options leak no socket', async () => {
    const bench = await ProxyFixture.start([`https://127.0.0.1:${await freePort()}`], { tls: { key: 'a', cert: 'b' } });
    // A leaked socket would raise an uncaught error when its connection is refused.
    for (let i = 0; i < 2; i++) expect((await bench.ask()).status).toBe(503);
    expect(String(bench.errors[0])).toContain('PEM');
  });

  it('a slow response does not trigger the connect timeout', async () => {
    const clock = new VirtualClock();
    let answerNow: (() => void) | undefined;
    const bench = await ProxyFixture.inFrontOf((_, response) => (answerNow = () => response.end()), { clock });
    const answer = bench.ask({ method: 'POST' });
    await spinUntil(() => answerNow !== undefined);
    await clock.run(29_000);
    answerNow!();
    expect((await answer).status).toBe(200);
  });
});

describe('a keep-alive connection', () => {
  it.each([
    [500, { idleTimeoutMs: 500 }, ''],
    [2000, {}, 'Keep-Alive: max=9, timeout=3\r\n'],
    [4000, {}, 'Keep-Alive: timeout=60\r\n'],
  ])('is closed after %i ms idle, given the options %j and the response header %j', async (ms, options, hint) => {
    const clock = new VirtualClock();
    const server = await serveRaw(`HTTP/1.1 200 OK\r\n${hint}Content-Length: 0\r\n\r\n`);
    const bench = await ProxyFixture.start([server], { clock, ...options });
    await bench.ask();
    await clock.run(ms - 1);
    await bench.ask();
    expect(server.accepted).toBe(1);
    await clock.run(ms);
    await server.idle();
  });

  it('is not reused when `idleTimeoutMs` is 0', async () => {
    const server = await serveRaw(EMPTY);
    const bench = await ProxyFixture.start([server], { idleTimeoutMs: 0 });
    for (let i = 0; i < 2; i++) await bench.ask();
    expect(server.accepted).toBe(2);
  });

  it('is closed when its server sends unsolicited data', async () => {
    let kept!: Socket;
    // An HTTP server would close the idle connection by itself.
    const server = await SmallServer.tcp((socket) => (kept = socket).on('data', () => socket.write(EMPTY)));
    await (await ProxyFixture.start([server], { clock: new VirtualClock() })).ask();
    kept.write('HTTP/1.1 200 OK\r\n');
    await server.idle();
  });

  it.each(['', 'HTTP/1.1 408 Timeout\r\n\r\n'])(
    'does not cause a POST to fail when the server has just sent %j and closed the connection',
    async (last) => {
      let kept: Socket | undefined;
      const server = await SmallServer.http(
        (request, response) => ((kept = request.socket), mirror(request, response)),
      );
      const bench = await ProxyFixture.start([server], { maxAttempts: 1 });
      await bench.ask();
      bench.server.prependListener('request', () => (kept!.write(last), kept!.destroy()));
      expect(await bench.ask({ method: 'POST' }, 'body')).toMatchObject({ status: 200, body: 'body' });
      expect(bench.proxy.status()).toMatchObject([{ requests: 2, failures: 0 }]);
    },
  );
});

describe('a client that waits for 100 Continue, with the proxy as the listener for checkContinue', () => {
  async function expecting(server: SmallServer, clock = new VirtualClock()) {
    const bench = await ProxyFixture.start([server], { clock });
    bench.server.on('checkContinue', bench.proxy);
    const request: ClientRequest = bench.open({
      method: 'POST',
      headers: { expect: '100-continue', 'content-length': 4 },
    });
    const heard = { continues: 0 };
    request.on('continue', () => (heard.continues++, request.end('body'))).on('error', () => {});
    return { bench, heard, answer: answerTo(request) };
  }

  it("receives the server's 100 Continue", async () => {
    const { heard, answer } = await expecting(await SmallServer.http(mirror));
    expect([(await answer).body, heard.continues]).toEqual(['body', 1]);
  });

  it('never sends the body if the server rejects the request', async () => {
    const server = await serveRaw('HTTP/1.1 413 Too Large\r\nContent-Length: 0\r\n\r\n');
    const { heard, answer } = await expecting(server);
    expect([(await answer).status, heard.continues]).toEqual([413, 0]);
    await server.idle();
  });

  it('receives 100 Continue from the proxy after a second if the server sends none', async () => {
    const clock = new VirtualClock();
    let received = '';
    const server = await SmallServer.tcp((socket) =>
      socket.on('data', (data) => (received += String(data)).endsWith('body') && socket.write(EMPTY)),
    );
    const { heard, answer } = await expecting(server, clock);
    await spinUntil(() => received.includes('expect: 100-continue'));
    await clock.run(1000);
    expect([(await answer).status, heard.continues]).toEqual([200, 1]);
  });
});

describe('a message whose body is delayed', () => {
  it('response headers reach the client before the body', async () => {
    const bench = await ProxyFixture.start([await serveRaw('HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\n')]);
    expect((await headOf(bench)).statusCode).toBe(200);
  });

  it('request headers reach the server before the body', async () => {
    const bench = await ProxyFixture.inFrontOf((_, response) => response.end('early'));
    const request = bench.open({ method: 'POST', headers: { 'content-length': 4 } }).on('error', () => {});
    request.flushHeaders();
    expect((await answerTo(request)).body).toBe('early');
  });
});

describe('a connection that the proxy destroys', () => {
  const UPGRADE = 'GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: chat\r\n\r\n';
  const AGREED = 'HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: chat\r\n\r\n';

  it('is reported as `malformed` when a chunk is invalid', async () => {
    const server = await serveRaw('HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nxyz\r\n');
    const bench = await ProxyFixture.start([server]);
    await expect(bench.ask()).rejects.toThrow();
    expect(bench.errors).toMatchObject([{ code: 'malformed' }]);
  });

  it('is reported when the server resets a tunnel', async () => {
    const server = await SmallServer.tcp((socket) =>
      socket.once('data', () => socket.once('data', () => socket.resetAndDestroy()).write(AGREED)),
    );
    const bench = await ProxyFixture.start([server]);
    const client = bench.connect();
    client.write(UPGRADE);
    await once(client, 'data');
    client.write('hello');
    await once(client, 'close');
    expect(bench.errors).toMatchObject([{ code: 'ECONNRESET' }]);
  });

  it('is reported as `closed` when an event stream outlasts close() by `timeoutMs`', async () => {
    const clock = new VirtualClock();
    const server = await SmallServer.http((_, response) => void response.write('data: 1\n\n'));
    const bench = await ProxyFixture.start([server], { clock, timeoutMs: 1000 });
    const stream = await headOf(bench);
    const closed = bench.proxy.close();
    await clock.run(999);
    expect(bench.errors).toEqual([]);
    await clock.run(1);
    await closed;
    await expect(stream.toArray()).rejects.toThrow('aborted');
    await server.idle();
    expect(bench.errors).toMatchObject([{ code: 'closed' }]);
  });
});

describe('a request with an empty chunked body', () => {
  it('is retried like a request without a body', async () => {
    const full = await SmallServer.http((request, response) =>
      request.resume().on('end', () => response.writeHead(503).end()),
    );
    const bench = await ProxyFixture.start([full, await SmallServer.http(mirror)]);
    expect((await bench.ask({ method: 'PUT', headers: { 'transfer-encoding': 'chunked' } })).status).toBe(200);
  });
});

describe('a request body on which middleware called setEncoding()', () => {
  it('is refused, since its bytes would change', async () => {
    const bench = await ProxyFixture.inFrontOf(mirror);
    useMiddleware(bench, (request) => request.setEncoding('utf8'));
    expect((await bench.ask({ method: 'POST' }, Buffer.of(255))).status).toBe(503);
  });
});

it('the proxy forwards the whole body when `read()` returns only one chunk per call', async () => {
  const server = await serveRaw('HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n1\r\nb\r\n0\r\n\r\n');
  const bench = await ProxyFixture.start([server], {
    responseHeaders(answer) {
      const read = answer.read.bind(answer);
      answer.read = (size = 1): unknown => read(size);
      return {};
    },
  });
  expect((await bench.ask()).body).toBe('ab');
});

it('the proxy does not pool a connection twice when the request finishes after its response', async () => {
  const sent: ClientRequest[] = [];
  const note = (message: unknown) => void sent.push((message as { request: ClientRequest }).request);
  subscribe('http.client.response.finish', note);
  onTestFinished(() => void unsubscribe('http.client.response.finish', note));
  const bench = await ProxyFixture.start([await SmallServer.http(mirror)]);
  await bench.ask({ method: 'POST' }, 'body');
  const toServer = sent[0]!;
  const pooledAgain = vi.fn();
  toServer.socket!.on('free', pooledAgain);
  toServer.emit('finish');
  await new Promise(setImmediate);
  expect(pooledAgain).not.toHaveBeenCalled();
});
