import { getMaxListeners, once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { LeastConnections } from 'quorate/balancer';
import { ConnectionLimits } from 'quorate/balancer/layers';
import { balancedFetch } from 'quorate/http';
import type { ReverseProxyOptions } from 'quorate/http/node';
import { VirtualClock } from 'quorate/testing';
import { spinUntil } from '../../support/until.ts';
import { SmallServer } from '../health/node/small-server.ts';
import { dial, sendByte, startListener, startProxy } from '../tcp/loopback.ts';
import { fakeFetch } from './fake-fetch.ts';
import { start as startGracefulServer } from './graceful-server-fixtures.ts';
import { ProxyFixture } from './proxy-fixture.ts';
import { upgrade } from './reverse-proxy-fixtures.ts';

/** Servers a and b, which accept upgrades, and never finish their responses to `/stream` and `/download`. */
async function startWithOpenEnds(options: Partial<ReverseProxyOptions> = {}) {
  const start = async (name: string) => {
    const server = await SmallServer.http(({ url }, response) => {
      if (url === '/') response.end(name);
      else response.writeHead(200, url === '/download' ? { 'content-length': 9 } : {}).write(name);
    });
    server.onUpgrade((_, socket) => socket.write('HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: chat\r\n\r\n'));
    return server;
  };
  const [a, b] = [await start('a'), await start('b')];
  const bench = await ProxyFixture.start([a], options);
  const open = async (path: string, cookie = '') => {
    const socket = bench.connect().on('error', () => {});
    onTestFinished(() => void socket.destroy());
    socket.write(path === '/chat' ? upgrade : `GET ${path} HTTP/1.1\r\nHost: a\r\nCookie: ${cookie}\r\n\r\n`);
    await once(socket, 'data');
  };
  const addServerAndAsk = async () => {
    bench.proxy.setServers([a.node, b.node]);
    let names = '';
    for (let i = 0; i < 4; i++) names += (await bench.ask()).body;
    return [...names].sort().join('');
  };
  return { bench, open, addServerAndAsk };
}

describe('the default strategy', () => {
  it.each([
    ['/chat', 'aabb'],
    ['/stream', 'aabb'],
    ['/download', 'bbbb'],
  ])('of the proxy, with open requests for %s on server a, sends requests to %s', async (path, names) => {
    const { bench, open, addServerAndAsk } = await startWithOpenEnds();
    for (let i = 0; i < 3; i++) await open(path);
    expect(await addServerAndAsk()).toBe(names);
    expect(bench.proxy.status()[0]!.inFlight).toBe(3);
  });

  it('ignores the open streams of cookie sessions', async () => {
    const { bench, open, addServerAndAsk } = await startWithOpenEnds({
      sticky: { cookie: 'SRV', secret: 'a secret of sixteen bytes' },
    });
    await open('/stream', (await bench.ask()).headers['set-cookie']![0]!.split(';')[0]);
    expect(await addServerAndAsk()).toBe('aabb');
  });

  it('of balancedFetch ignores open streams', async () => {
    const { fetch, sent } = fakeFetch(() => new Response(new ReadableStream()));
    await using api = balancedFetch({ servers: ['a'], fetch, clock: new VirtualClock() });
    for (let i = 0; i < 4; i++) await api.fetch('/');
    api.setServers(['a', 'b']);
    for (let i = 0; i < 4; i++) await api.fetch('/');
    expect(sent.filter(({ server }) => server === 'b')).toHaveLength(2);
  });

  it('avoids a server whose streams do not end, until they are a minute old', async () => {
    const clock = new VirtualClock();
    let isSlow = true;
    const { fetch, sent } = fakeFetch((server) => new Response(isSlow && server === 'a' ? new ReadableStream() : 'ok'));
    await using api = balancedFetch({ servers: ['a', 'b'], fetch, clock });
    const countForA = async () => {
      for (let i = 0; i < 10; i++) {
        const response = await api.fetch('/');
        if (!isSlow || sent.at(-1)!.server === 'b') await response.text();
      }
      return sent.splice(0).filter(({ server }) => server === 'a').length;
    };
    expect(await countForA()).toBe(1);
    isSlow = false;
    await clock.run(60_000);
    expect(await countForA()).toBe(5);
  });
});

it("a user's balancer counts open WebSockets", async () => {
  const { open, addServerAndAsk } = await startWithOpenEnds({ balancer: new LeastConnections() });
  await open('/chat');
  expect(await addServerAndAsk()).toBe('bbbb');
});

it('a WebSocket that opens between failed requests does not delay the ejection of its server', async () => {
  const failing = await SmallServer.http((_, response) => response.writeHead(500).end());
  failing.onUpgrade((_, socket) => socket.write('HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: chat\r\n\r\n'));
  const standby = await SmallServer.http((_, response) => response.end());
  const servers = [failing, standby].map(({ node }, priority) => ({ node, priority }));
  const bench = await ProxyFixture.start([], { servers });
  for (let i = 0; i < 5; i++) {
    const socket = bench.connect().on('error', () => {});
    onTestFinished(() => void socket.destroy());
    socket.write(upgrade);
    await once(socket, 'data');
    await bench.ask();
  }
  expect(bench.proxy.status()[0]!.state).toBe('ejected');
});

it('both sockets of a tunnel have TCP keep-alive', async () => {
  const { open } = await startWithOpenEnds();
  const setKeepAlive = vi.spyOn(Socket.prototype, 'setKeepAlive');
  onTestFinished(() => setKeepAlive.mockRestore());
  await open('/chat');
  expect(setKeepAlive.mock.calls.filter(([isOn, ms]) => isOn && ms === 60_000)).toHaveLength(2);
});

it('the TCP proxy does not count refusals as consecutive if connections opened between them', async () => {
  const [primary, standby] = [await startListener(), await startListener()];
  const servers = [primary, standby].map(({ address }, priority) => ({ node: address, priority }));
  const { proxy, port } = await startProxy({ servers });
  for (let i = 0; i < 6; i++) {
    const client = dial(port);
    await sendByte(await primary.next(), client);
    primary.server.close();
    const refused = dial(port);
    await sendByte(await standby.next(), refused);
    expect(proxy.status()[0]).toMatchObject({ state: 'up', failures: i + 1 });
    await once(primary.server.listen(primary.port, '127.0.0.1'), 'listening');
  }
});

describe('with `ignoreClientAbort`, the request of a client that has left', () => {
  async function leave() {
    const responses: ServerResponse[] = [];
    const clock = new VirtualClock();
    const balancer = new ConnectionLimits(new LeastConnections(), { maxPerNode: 1 });
    const options = { balancer, clock, ignoreClientAbort: true };
    const bench = await ProxyFixture.inFrontOf((_, response) => void responses.push(response), options);
    const client = bench.open().on('error', () => {});
    client.end();
    const [, response] = (await once(bench.server, 'request')) as [IncomingMessage, ServerResponse];
    await spinUntil(() => responses.length === 1);
    client.destroy();
    await once(response, 'close');
    return { bench, clock, responses };
  }

  it('keeps its place until the server responds', async () => {
    const { bench, responses } = await leave();
    expect(bench.proxy.status()[0]!.inFlight).toBe(1);
    const next = bench.ask();
    responses[0]!.end();
    await spinUntil(() => responses.length === 2);
    responses[1]!.end('next');
    expect([(await next).body, bench.errors]).toEqual(['next', []]);
  });

  it.each(['times out', 'breaks'])('ends without a retry when it %s', async (how) => {
    const { bench, clock, responses } = await leave();
    if (how === 'breaks') responses[0]!.destroy();
    else clock.advance(30_000);
    await spinUntil(() => bench.proxy.status()[0]!.inFlight === 0);
    expect([bench.proxy.status()[0]!.requests, bench.errors]).toEqual([1, []]);
  });
});

it('the signal of a GracefulServer takes a listener for each open stream', async () => {
  expect(getMaxListeners((await startGracefulServer()).web.signal)).toBe(Infinity);
});
