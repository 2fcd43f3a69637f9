import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect as connectHttp2, createServer as createHttp2Server } from 'node:http2';
import { connect, type AddressInfo, type Server } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { hedged, PriorityLevels, retrying } from 'quorate/balancer/layers';
import { balancedFetch, type BalancedFetchOptions } from 'quorate/http';
import { reverseProxy } from 'quorate/http/node';
import { VirtualClock } from 'quorate/testing';
import { spinUntil } from '../../support/until.ts';
import { SmallServer } from '../health/node/small-server.ts';
import { dial, startListener, sendByte, startProxy, readToEnd, refusingAddress, tunnel } from '../tcp/loopback.ts';
import { fakeFetch, refused, type Reply } from './fake-fetch.ts';
import { ProxyFixture, serveRaw } from './proxy-fixture.ts';

function client(options: Partial<BalancedFetchOptions>, reply: (server: string) => Reply = () => 200) {
  const clock = new VirtualClock();
  const { fetch, sent } = fakeFetch(reply);
  const api = balancedFetch({ servers: ['a', 'b'], fetch, clock, random: () => 0, onError() {}, ...options });
  onTestFinished(() => void api.close());
  const ask = async (init?: RequestInit) => (await (await api.fetch('/', init)).text()).slice(3);
  return { api, clock, sent, ask, askThrice: async () => (await Promise.all([ask(), ask(), ask()])).join('') };
}

describe('server priorities', () => {
  const levels = (...priorities: number[]) => priorities.map((priority, i) => ({ node: 'abcde'[i]!, priority }));

  it("keep requests on the servers with the lowest priority number in a source's list", async () => {
    const servers = (async function* () {
      yield levels(10, 2, 2);
    })();
    expect(await client({ servers }).askThrice()).toMatch(/^bc[bc]$/);
  });

  it('send a retry to the next level', async () => {
    const { askThrice } = client({ servers: levels(0, 2, 1) }, (server) => (server === 'a' ? refused : 200));
    expect(await askThrice()).toBe('ccc');
  });

  it('allow failover to a standby server even if that requires ejecting most servers', async () => {
    const { ask } = client({ servers: levels(0, 0, 0, 0, 1) }, (server) => (server === 'e' ? 200 : 500));
    for (let i = 0; i < 20; i++) await ask();
    expect(await ask()).toBe('e');
  });

  it('are updated by setServers()', async () => {
    const { api, askThrice } = client({ servers: levels(0, 1) });
    api.setServers(levels(1, 0));
    expect(await askThrice()).toBe('bbb');
  });

  it('are refused with a balancer that cannot follow them', () => {
    expect(() => client({ servers: levels(0, 1, 2), balancer: new RoundRobin() })).toThrow('priorities 0, 1, 2');
  });
});

it.each([0.01, 1, 65_535])('two clients map sticky sessions to the same servers, at weight %d', async (weight) => {
  const assign = (names: string[]) => {
    const { ask } = client({ servers: names.map((url) => ({ url, weight })), sticky: { header: 'user' } });
    return Promise.all(Array.from({ length: 30 }, (_, i) => ask({ headers: { user: `${i}` } })));
  };
  const assignments = await assign(['a', 'b', 'c']);
  expect(new Set(assignments).size).toBe(3);
  expect(await assign(['c', 'a', 'b'])).toEqual(assignments);
});

describe('unreachable servers', () => {
  const servers = ['a', 'b', 'c', 'd', 'e'];
  const reply = (server: string) => (server === 'e' ? 200 : refused);

  it('do not count against the default retry limits', async () => {
    const { ask } = client({ servers }, reply);
    expect(new Set(await Promise.all(Array.from({ length: 300 }, () => ask())))).toEqual(new Set('e'));
  });

  it('count against an explicit `maxAttempts`', async () => {
    const { ask, sent } = client({ servers, maxAttempts: 3 }, reply);
    await expect(ask()).rejects.toMatchObject({ code: 'no-answer' });
    expect(sent).toHaveLength(3);
  });

  it('do not count against the default limits of retrying() and hedged()', async () => {
    const unknown = (hostname: string) => Object.assign(new Error('no'), { code: 'ENOTFOUND', hostname });
    const send = (node: string) => (node === 'e' ? node : Promise.reject(unknown(node)));
    expect(await retrying(new RoundRobin(servers), send, { idempotent: true })).toBe('e');
    expect(await hedged(new RoundRobin(servers), send, { idempotent: true, delayMs: 60_000 })).toBe('e');
  });

  it('count against the limits of `retrying` if the error does not identify the server', async () => {
    const send = (node: string) => (node === 'e' ? node : Promise.reject(refused));
    await expect(retrying(new RoundRobin(servers), send, { idempotent: true })).rejects.toBe(refused);
  });

  it('do not count against the default limits of a TCP proxy', async () => {
    const back = await startListener();
    back.server.on('connection', (socket) => socket.end('hello'));
    const { port } = await startProxy({
      servers: [...(await Promise.all(servers.map(refusingAddress))), back.address],
    });
    expect(await readToEnd(dial(port))).toBe('hello');
  });
});

it('an ejected server receives requests again when the only other server is drained', async () => {
  let down = 'a';
  const { api, ask } = client({}, (server) => (server === down ? refused : 200));
  while (api.status()[0]!.state !== 'ejected') await ask();
  down = '';
  await api.drain('b');
  expect(await ask()).toBe('a');
});

it('a TCP proxy does not favour a server that closes connections, and rebalances once it recovers', async () => {
  const [good, bad] = [await startListener(), await startListener()];
  let isClosing = true;
  good.server.on('connection', (socket) => socket.write('hello'));
  bad.server.on('connection', (socket) => (isClosing ? socket.end('bye') : socket.write('hello')));
  const { port, open, clock } = await startProxy({ servers: [good.address, bad.address] });
  const connectMany = async (count: number) => {
    for (let i = 0; i < count; i++) {
      const socket = dial(port).on('end', () => socket.end());
      await once(socket, 'data');
      await spinUntil(() => !isClosing || open()[1] === 0);
      clock.advance(2000);
    }
  };
  await connectMany(20);
  expect(open()).toEqual([10, 0]);
  isClosing = false;
  await connectMany(12);
  expect(open()).toEqual([11, 11]);
});

describe('the body of a Request', () => {
  const origin = 'http://api';
  const upload = (body: ReadableStream) => new Request(origin, { method: 'PUT', body, duplex: 'half' } as RequestInit);

  it.each([
    [200, 'POST order'],
    [303, 'GET '],
    [307, 'POST order'],
  ])('is resent after a refused connection when the next server responds with %d', async (status, expected) => {
    const { node } = await SmallServer.http((request, response) => {
      response.writeHead(request.url === '/' ? status : 200, { location: '/next' }).write(`${request.method} `);
      request.pipe(response);
    });
    await using api = balancedFetch({ servers: [await refusingAddress(), node], origin, random: () => 0 });
    expect(await (await api.fetch(new Request(origin, { method: 'POST', body: 'order' }))).text()).toBe(expected);
  });

  it.each([
    [16, 2],
    [17, 1],
  ])('is retried only up to 1 MiB: %d chunks of 64 KiB are sent %d times', async (chunks, times) => {
    const sizes: number[] = [];
    const fetch = async (request: unknown) => {
      sizes.push((await (request as Request).arrayBuffer()).byteLength);
      return new Response(null, { status: 503 });
    };
    let left = chunks;
    const body = new ReadableStream({ pull: (to) => (left-- > 0 ? to.enqueue(new Uint8Array(65_536)) : to.close()) });
    await client({ origin, fetch }).api.fetch(upload(body));
    expect(sizes).toEqual(Array(times).fill(chunks * 65_536));
  });

  it('is not interrupted by attemptTimeoutMs', async () => {
    const { api, clock, sent } = client({ origin, attemptTimeoutMs: 100 }, () => 'never');
    const failed = api.fetch(upload(new ReadableStream())).catch(() => clock.now());
    await clock.run(40_000);
    expect([sent.length, await failed]).toEqual([1, 30_000]);
  });
});

describe('drain', () => {
  it('waits for a quiet stream that is being read', async () => {
    const { api, clock } = client({}, () => new Response(new ReadableStream()));
    void (await api.fetch('/')).body!.getReader().read();
    const drained = api.drain('a', { timeoutMs: 60_000 }).then(() => clock.now());
    await clock.run(70_000);
    expect(await drained).toBe(60_000);
  });

  it('closes a WebSocket after timeoutMs', async () => {
    const server = await serveRaw('HTTP/1.1 101 OK\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n');
    const bench = await ProxyFixture.start([server]);
    const socket = bench.connect();
    socket.write('GET / HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n');
    await once(socket, 'data');
    await Promise.all([bench.proxy.drain(server.node, { timeoutMs: 0 }), once(socket, 'close')]);
    expect(bench.proxy.status()).toMatchObject([{ inFlight: 0, failures: 0 }]);
  });

  it('retries a proxied GET on another server if it is still unanswered after `timeoutMs`', async () => {
    const hung = await startListener();
    const bench = await ProxyFixture.start([hung.address, await SmallServer.http((_, response) => response.end('b'))]);
    const answer = bench.ask();
    await once(await hung.next(), 'data');
    await bench.proxy.drain(hung.address, { timeoutMs: 0 });
    expect((await answer).body).toBe('b');
  });

  it('accepts a removed server, with or without connections', async () => {
    const { proxy, clock, back, client: socket } = await tunnel();
    proxy.setServers([]);
    await Promise.all([proxy.drain(back.address, { timeoutMs: 100 }), clock.run(100)]);
    expect(await readToEnd(socket)).toBe('ECONNRESET');
    await proxy.drain(back.address);
  });
});

describe('autoDrainMs', () => {
  it('retries an in-flight request elsewhere when health checks mark its server as down', async () => {
    const checks = { isHealthy: (url: string) => url !== 'http://a' };
    const { ask, clock } = client({ checks, autoDrainMs: 0 }, (server) => (server === 'a' ? 'never' : 200));
    expect((await Promise.all([ask(), clock.run(40_000)]))[0]).toBe('b');
  });

  it('restarts its timer when a server is added back and removed again', async () => {
    const { proxy, clock, back, client: socket, server } = await tunnel({ autoDrainMs: 100 });
    for (const servers of [[], [back.address], []]) {
      proxy.setServers(servers);
      await clock.run(99);
      await sendByte(server, socket);
    }
    await clock.run(1);
    expect(await readToEnd(socket)).toBe('ECONNRESET');
  });
});

it.each([new URLSearchParams(), new FormData(), Buffer.alloc(3)])(
  'a retry ignores later changes to the arguments (%#)',
  async (body) => {
    const headers = { user: '' };
    const fill = (user: string) =>
      Buffer.isBuffer(body) ? body.write((headers.user = user)) : body.set('u', (headers.user = user));
    const fetch = async (url: unknown, init?: RequestInit) =>
      url === 'http://a/' ? Promise.reject(refused) : new Response(init!.body, { headers: init!.headers! });
    fill('ann');
    const call = client({ fetch }).api.fetch('/', { method: 'PUT', headers, body });
    fill('bob');
    const response = await call;
    expect([response.headers.get('user'), await response.text()]).toEqual(['ann', expect.stringContaining('ann')]);
  },
);

describe('a POST Request', () => {
  const origin = 'http://shop';
  const order = () => new Request(origin, { method: 'POST', body: 'order' });

  it('is retried through a custom fetch if its server refuses the connection', async () => {
    const { api } = client({ origin }, (server) => (server === 'a' ? refused : 200));
    expect(await (await api.fetch(order())).text()).toBe('by b');
  });

  it('keeps its body unread if there is no server', async () => {
    const request = order();
    await expect(client({ origin, servers: [] }).api.fetch(request)).rejects.toMatchObject({ code: 'no-server' });
    expect(await request.text()).toBe('order');
  });
});

describe('framing', () => {
  async function portOf(server: Server): Promise<number> {
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    return (server.address() as AddressInfo).port;
  }

  it.each(['order', new Blob(['or', 'der'])])('keeps the Content-Length of a Request with %o', async (body) => {
    const { node } = await SmallServer.http((request, response) => response.end(request.headers['content-length']));
    await using api = balancedFetch({ servers: [node], origin: 'http://shop' });
    expect(await (await api.fetch(new Request('http://shop', { method: 'POST', body }))).text()).toBe('5');
  });

  it('resets an HTTP/1.0 client whose response breaks off', async () => {
    let cut = (): unknown => null;
    const { node } = await SmallServer.http((_, response) => {
      response.write('half');
      cut = () => response.destroy();
    });
    await using proxy = reverseProxy({ servers: [node], onError() {} });
    const socket = connect(await portOf(createServer(proxy)), '127.0.0.1');
    socket.on('data', (data) => data.includes('half') && cut()).write('GET / HTTP/1.0\r\n\r\n');
    await expect(once(socket, 'end')).rejects.toMatchObject({ code: 'ECONNRESET' });
  });

  it('passes a repeated single-value header to an HTTP/2 client', async () => {
    const { node } = await SmallServer.http((_, response) =>
      response.setHeader('x-content-type-options', ['nosniff', 'nosniff']).end(),
    );
    await using proxy = reverseProxy({ servers: [node] });
    const session = connectHttp2(`http://127.0.0.1:${await portOf(createHttp2Server(proxy))}`);
    onTestFinished(() => session.destroy());
    expect((await once(session.request().resume(), 'response'))[0]).toMatchObject({
      ':status': 200,
      'x-content-type-options': 'nosniff',
    });
  });
});

describe('a balancer in panic mode', () => {
  const inLevels = (priorityOf: (url: string) => number) => ({
    servers: ['a', 'b', 'c'],
    balancer: new PriorityLevels({ make: () => new RoundRobin(), priorityOf, random: () => 0 }),
  });

  it('gives drained servers no request until they resume', async () => {
    const { api, askThrice } = client(inLevels(() => 0));
    await Promise.all([api.drain('a'), api.drain('b')]);
    expect(await askThrice()).toBe('ccc');
    api.resume('a');
    expect(await askThrice()).toContain('a');
  });

  it('skips a level whose servers are all drained', async () => {
    const { api, askThrice } = client({ ...inLevels((url) => (url === 'http://a' ? 0 : 1)), servers: [...'abcd'] });
    await Promise.all([api.drain('a'), api.drain('b'), api.drain('c')]);
    expect(await askThrice()).toBe('ddd');
  });

  it('moves the sessions of a drained server', async () => {
    const { api, ask } = client({ ...inLevels(() => 0), sticky: { header: 'x-user' } });
    expect(await ask({ headers: { 'x-user': 'ada' } })).toBe('a');
    await Promise.all([api.drain('a'), api.drain('b')]);
    expect(await ask({ headers: { 'x-user': 'ada' } })).toBe('c');
  });
});

describe("a sticky cookie with whenUnavailable: 'refuse'", () => {
  async function start() {
    const a = await SmallServer.http(({ url, socket }, response) => {
      if (url === '/crash') socket.destroy();
      else response.writeHead(url === '/busy' ? 503 : 200).end('a');
    });
    const b = await SmallServer.http((_, response) => response.end('b'));
    return await ProxyFixture.start([a, b], {
      sticky: { cookie: 'SRV', secret: 'a secret of sixteen bytes', whenUnavailable: 'refuse' },
    });
  }

  it.each([
    ['/crash', 502],
    ['/busy', 503],
  ])('prevents a failed request for %s from being retried on another server', async (path, status) => {
    const bench = await start();
    const cookie = (await bench.ask()).headers['set-cookie']![0]!.split(';')[0]!;
    expect((await bench.ask({ path, headers: { cookie } })).status).toBe(status);
    expect(bench.proxy.status()[1]!.requests).toBe(0);
  });

  it('lets a request without a session try another server', async () => {
    expect((await (await start()).ask({ path: '/crash' })).body).toBe('b');
  });
});
