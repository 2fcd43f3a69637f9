import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { Duplex } from 'node:stream';
import { describe, expect, it, onTestFinished } from 'vitest';
import { VirtualClock } from 'quorate/testing';
import { ProxyHost } from '../../../src/traffic/http/node/proxy-host.ts';
import { spinUntil } from '../../support/until.ts';
import { SmallServer } from '../health/node/small-server.ts';
import { useMiddleware, ProxyFixture, serveRaw } from './proxy-fixture.ts';
import { respondWith, upgrade } from './reverse-proxy-fixtures.ts';

const SWITCHING = 'HTTP/1.1 101 Switching\r\nConnection: Upgrade\r\nUpgrade: chat\r\n\r\n';
const failing = (error: string) => serveRaw(`HTTP/1.1 503 No\r\nQuorate-Error: ${error}\r\nContent-Length: 0\r\n\r\n`);

describe('a Quorate-Error header from an RPC server', () => {
  it('lets a POST be retried on another server if the outcome is `failed`', async () => {
    const bench = await ProxyFixture.start([
      await failing('draining; failed'),
      await SmallServer.http(respondWith('b')),
    ]);
    expect((await bench.ask({ method: 'POST' })).body).toBe('b');
  });

  it('does not count as a server failure if it names an application error', async () => {
    const bench = await ProxyFixture.start([await failing('sold-out; failed')]);
    await bench.ask();
    expect(bench.proxy.status()).toMatchObject([{ requests: 1, failures: 0 }]);
  });

  it('reaches the client with the outcome `unknown` if an earlier attempt may have had an effect', async () => {
    const bench = await ProxyFixture.start([await failing('draining; unknown'), await failing('draining; failed')]);
    expect((await bench.ask()).headers['quorate-error']).toBe('draining; unknown');
  });
});

describe('an upgrade', () => {
  it.each([
    ['is granted although it has a body', 502, upgrade.replace('Host: a', 'Host: a\r\nContent-Length: 3'), SWITCHING],
    ['is granted although it was not forwarded', 502, upgrade.replace(': chat', ': h2c'), SWITCHING],
    ['is granted with an invalid status line', 502, upgrade, SWITCHING.replace('Switching', '\x7f')],
  ])('an upgrade that %s gets %i', async (_, status, request, answer) => {
    const bench = await ProxyFixture.start([await serveRaw(answer)]);
    expect(await bench.raw(request)).toContain(`HTTP/1.1 ${status}`);
  });

  it.each([SWITCHING, 'HTTP/1.1 403 No\r\nContent-Length: 0\r\n\r\n'])(
    'gets 502 if responseHeaders fails for %j',
    async (answer) => {
      const bench = await ProxyFixture.start([await serveRaw(answer)], { responseHeaders: () => ({ a: '\n' }) });
      expect(await bench.raw(upgrade)).toMatch(/^HTTP\/1.1 502/);
      expect(bench.proxy.status()).toMatchObject([{ inFlight: 0, failures: 0 }]);
    },
  );

  it('buffers up to 64 KiB until the server accepts, then forwards the data in order', async () => {
    let received = '';
    const server = await SmallServer.tcp((socket) => {
      socket.once('data', () => socket.on('data', (data) => (received += String(data))).write(SWITCHING));
    });
    const { proxy } = await ProxyFixture.start([server]);
    const client = new Duplex({ read() {}, write: (_data, _encoding, done) => done() });
    const request = { method: 'GET', url: '/', headers: { upgrade: 'chat' }, socket: {} } as IncomingMessage;
    proxy.upgrade(request, client, Buffer.from('first'));
    const chunks = ['a'.repeat(65_534), 'b', 'c'];
    const paused = chunks.map((chunk) => {
      client.emit('data', Buffer.from(chunk));
      return client.isPaused();
    });
    expect(paused).toEqual([false, false, true]);
    client.push('last');
    await spinUntil(() => received.endsWith('last'));
    expect(received).toBe(`first${chunks.join('')}last`);
  });
});

describe('a proxy that closes', () => {
  it('aborts all remaining requests and upgrades after `timeoutMs`', async () => {
    const clock = new VirtualClock();
    const server = await SmallServer.tcp((socket) => {
      socket.on('data', (data) => socket.write(data.includes('chat') ? SWITCHING : 'HTTP/1.1 200 OK\r\n\r\n'));
    });
    const bench = await ProxyFixture.start([server], { clock, timeoutMs: 100 });
    const get = 'GET / HTTP/1.1\r\nHost: a\r\n\r\n';
    for (const request of [get, get, upgrade, upgrade]) {
      const client = bench.connect();
      client.write(request);
      await once(client, 'data');
    }
    void bench.proxy.close();
    await clock.run(99);
    expect(bench.proxy.status()).toMatchObject([{ inFlight: 4 }]);
    await clock.run(1);
    expect(bench.proxy.status()).toMatchObject([{ inFlight: 0 }]);
  });

  it('responds with 503 from the start if its signal is already aborted', async () => {
    const bench = await ProxyFixture.inFrontOf(respondWith('a'), { signal: AbortSignal.abort() });
    expect([(await bench.ask()).status, bench.errors]).toMatchObject([503, [{ code: 'closed' }]]);
  });
});

it('no request is forwarded if the client disconnected while middleware was running', async () => {
  const bench = await ProxyFixture.inFrontOf(respondWith('a'));
  const passed = Promise.withResolvers<void>();
  bench.server.removeAllListeners('request').on('request', (request, response) => {
    response.destroy().once('close', () => passed.resolve(bench.proxy(request, response)));
  });
  await Promise.all([bench.raw('GET / HTTP/1.0\r\n\r\n'), passed.promise]);
  expect(bench.proxy.status()).toMatchObject([{ requests: 0 }]);
});

it("middleware response headers override the upstream server's headers, except Content-Type", async () => {
  const bench = await ProxyFixture.inFrontOf((_, response) =>
    response.writeHead(200, { 'content-type': 'text/server', 'x-by': 'server' }).end(),
  );
  useMiddleware(bench, (_, response) => response.setHeader('content-type', 'text/own').setHeader('x-by', 'own'));
  expect((await bench.ask()).headers).toMatchObject({ 'content-type': 'text/server', 'x-by': 'own' });
});

it.each([
  [{}, 'unknown', 'http'],
  [{ remoteAddress: 'fe80::1%eth0', encrypted: true }, 'fe80::1', 'https'],
])('the socket %j yields the client address %s and the protocol %s', (socket, address, proto) => {
  const host = new ProxyHost({ servers: ['a.test'] });
  onTestFinished(() => host.close());
  expect(host.clientOf({ socket } as never)).toEqual({ address, proto, isTrusted: false });
});

it('a canary keeps its share if it answers 404 at once, while the main server is busy and slower', async () => {
  const clock = new VirtualClock();
  const held = Promise.withResolvers<() => void>();
  const main = await SmallServer.http((request, response) => {
    if (request.url === '/held') return held.resolve(() => response.end());
    clock.advance(300);
    response.end();
  });
  const canary = await serveRaw('HTTP/1.1 404 No\r\nContent-Length: 0\r\n\r\n');
  const servers = [
    { url: main.node, weight: 4 },
    { url: canary.node, weight: 1 },
  ];
  const bench = await ProxyFixture.start([], { servers, clock });
  const heldAnswer = bench.ask({ path: '/held' });
  const release = await held.promise;
  let refused = 0;
  for (let request = 0; request < 15; request++) refused += Number((await bench.ask()).status === 404);
  release();
  expect([refused, (await heldAnswer).status]).toEqual([3, 200]);
});
