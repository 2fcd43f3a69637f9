import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { NginxIpHash, parseProxyHeader, RoundRobin } from 'quorate/balancer';
import { ConnectionLimits } from 'quorate/balancer/layers';
import type { TcpProxyOptions } from 'quorate/balancer/node';
import { hasIpv6 } from '../../transport/ipv6.ts';
import { dial, startListener, sendByte, startProxy, readToEnd, refusingAddress, tunnel } from './loopback.ts';

const RESET = 'ECONNRESET';
const SIGNATURE = '\r\n\r\n\0\r\nQUIT\n';
const DIRECTIONS = [
  ['client', 'server'],
  ['server', 'client'],
] as const;
const IPV6_LISTENERS: [host: string, address: string][] = [
  ['::ffff:127.0.0.1', '127.0.0.1'],
  ['::1', '::1'],
];
const three = <T>(make: () => Promise<T>): Promise<T[]> => Promise.all([make(), make(), make()]);

/** Starts a server that sends its own address to each client and closes. Returns that address. */
async function startNamedServer(): Promise<string> {
  const { server, address } = await startListener();
  server.on('connection', (socket) => socket.end(address));
  return address;
}

/** Starts a proxy whose server list arrives only when `release` is called. */
async function proxyAwaitingServers() {
  const back = await startListener();
  const listed = Promise.withResolvers<void>();
  async function* servers(): AsyncGenerator<string[]> {
    await listed.promise;
    yield [back.address];
  }
  return { ...(await startProxy({ servers: servers() })), back, release: listed.resolve };
}

describe.each(DIRECTIONS)('from the %s to the %s', (from, to) => {
  it('forwards a half-close, and keeps the other direction open', async () => {
    const scene = await tunnel();
    scene[from].end('question');
    expect(await readToEnd(scene[to])).toBe('question');
    scene[to].end('answer');
    expect(await readToEnd(scene[from])).toBe('answer');
    await expect.poll(scene.open).toEqual([0]);
    expect(scene.errors).toEqual([]);
  });

  it('forwards a reset, and reports it only if it came from the server', async () => {
    const scene = await tunnel();
    scene[from].resetAndDestroy();
    expect(await readToEnd(scene[to])).toBe(RESET);
    expect(scene.proxy.status()).toMatchObject([{ inFlight: 0, failures: 0 }]);
    expect(scene.errors).toMatchObject(from === 'server' ? [{ code: 'connection-lost' }] : []);
  });

  it('applies backpressure to a fast sender without losing data', async () => {
    const scene = await tunnel();
    const accepted = await scene.front.next();
    const data = randomBytes(16 << 20);
    scene[to].pause().end();
    scene[from].end(data);
    await expect.poll(() => accepted.isPaused() || accepted.writableNeedDrain).toBe(true);
    expect(accepted.readableLength + accepted.writableLength).toBeLessThan(1 << 20);
    expect((await readToEnd(scene[to])) === data.toString('latin1')).toBe(true);
  });

  it.each(['idleTimeoutMs', 'silenceTimeoutMs'])(
    'restarts the `%s` timer whenever data is forwarded',
    async (option) => {
      const scene = await tunnel({ [option]: 1000 });
      if (option === 'silenceTimeoutMs') {
        scene.clock.advance(5000);
        scene[to].end();
        await readToEnd(scene[from]);
      }
      scene.clock.advance(700);
      await sendByte(scene[from], scene[to]);
      scene.clock.advance(999);
      expect(scene.open()).toEqual([1]);
      scene.clock.advance(1);
      expect(await readToEnd(scene[to])).toBe(RESET);
      expect(scene.errors).toMatchObject([{ code: 'timeout', message: expect.stringContaining(option) }]);
    },
  );
});

describe('an open connection', () => {
  it('may be idle for a month by default', async () => {
    const { clock, open } = await tunnel();
    clock.advance(30 * 86_400_000);
    expect(open()).toEqual([1]);
  });

  it('stays open when its server is removed from the list', async () => {
    const { proxy, port, client, server } = await tunnel();
    const other = await startNamedServer();
    proxy.setServers([other]);
    expect(await readToEnd(dial(port))).toBe(other);
    await sendByte(client, server);
  });

  it('closes without an error report when the client writes to a closed server', async () => {
    const { client, server, open, errors } = await tunnel();
    server.end('bye').destroySoon();
    expect(await readToEnd(client)).toBe('bye');
    client.write(Buffer.alloc(1 << 20));
    await expect.poll(open).toEqual([0]);
    expect(errors).toEqual([]);
  });
});

describe('connecting', () => {
  it('delivers early client data to the server that finally accepts', async () => {
    const back = await startListener();
    const servers = [await refusingAddress(), await refusingAddress(), back.address];
    const { port, proxy } = await startProxy({ servers, balancer: new RoundRobin() });
    dial(port).end('early');
    expect(await readToEnd(await back.next())).toBe('early');
    expect(proxy.status()[0]).toMatchObject({ inFlight: 0, failures: 1, lastError: { code: 'ECONNREFUSED' } });
  });

  it.each([
    [2, 2],
    [5, 3],
  ])('with `maxAttempts` %i, tries %i of three servers that refuse connections', async (maxAttempts, length) => {
    const { port, errors, open } = await startProxy({ servers: await three(refusingAddress), maxAttempts });
    expect(await readToEnd(dial(port))).toBe(RESET);
    expect(errors).toMatchObject([{ code: 'no-answer', outcome: 'failed' }]);
    expect(errors[0]).toHaveProperty('attempts.length', length);
    expect(open()).toEqual([0, 0, 0]);
  });

  it.each([
    [999, 0],
    [1000, 1],
    [3000, -1],
  ])('when the first connection attempt takes %i ms, uses the server at index %i (-1 for none)', async (ms, index) => {
    const servers = [await startNamedServer(), await startNamedServer()];
    const { port, front, clock } = await startProxy({ servers, connectTimeoutMs: 1000, timeoutMs: 3000 });
    front.server.on('connection', () => clock.advance(ms));
    expect(await readToEnd(dial(port))).toBe(servers[index] ?? RESET);
  });

  it.each([
    [3000, 1499, 0],
    [3000, 1500, 1],
    [60_000, 4999, 0],
    [60_000, 5000, 1],
  ])(
    'with `timeoutMs` %i and a first connection attempt of %i ms, uses the server at index %i',
    async (timeoutMs, ms, index) => {
      const servers = [await startNamedServer(), await startNamedServer()];
      const { port, front, clock } = await startProxy({ servers, timeoutMs });
      front.server.on('connection', () => clock.advance(ms));
      expect(await readToEnd(dial(port))).toBe(servers[index]);
    },
  );

  it('serves many concurrent clients that all try a dead server first', async () => {
    const alive = await startNamedServer();
    const { port } = await startProxy({
      servers: [{ url: await refusingAddress(), weight: 1000 }, alive],
      ejection: false,
    });
    const answers = await Promise.all(Array.from({ length: 150 }, () => readToEnd(dial(port))));
    expect(new Set(answers)).toEqual(new Set([alive]));
  });

  it('does not count a client disconnect as a server failure', async () => {
    const { port, front, proxy, errors } = await startProxy({ servers: [await startNamedServer()] });
    front.server.on('connection', (accepted) => accepted.destroy());
    await readToEnd(dial(port));
    await expect.poll(() => proxy.status()).toMatchObject([{ requests: 1, inFlight: 0, failures: 0 }]);
    expect(errors).toEqual([]);
  });

  it('picks no server for a client that disconnects before the first server list', async () => {
    const { port, front, proxy, back, release } = await proxyAwaitingServers();
    const client = dial(port);
    const accepted = await front.next();
    client.resetAndDestroy();
    await new Promise((resolve) => accepted.on('close', resolve));
    release();
    dial(port).end('second');
    expect(await readToEnd(await back.next())).toBe('second');
    expect(proxy.status()).toMatchObject([{ requests: 1 }]);
  });

  it('forwards a half-close that the client sent before the server list arrived', async () => {
    const { port, front, back, release, clock, open } = await proxyAwaitingServers();
    dial(port).end();
    await once(await front.next(), 'end');
    release();
    expect(await readToEnd(await back.next())).toBe('');
    clock.advance(300_000);
    expect(open()).toEqual([0]);
  });

  it.each([
    ['maxConnections', { maxConnections: 3 }],
    ['maxPerNode', { balancer: new ConnectionLimits(new RoundRobin(), { maxPerNode: 3, maxQueued: 0 }) }],
  ])('refuses clients beyond %s, until one leaves', async (_, options) => {
    const { port, back, client, server, errors } = await tunnel(options);
    for (let i = 0; i < 2; i++) await sendByte(dial(port), await back.next());
    expect(await readToEnd(dial(port))).toBe(RESET);
    expect(errors).toMatchObject([{ code: 'overloaded' }]);
    client.resetAndDestroy();
    await readToEnd(server);
    await sendByte(dial(port), await back.next());
  });
});

describe('server selection', () => {
  const sources = Array.from({ length: 20 }, (_, i) => `127.0.${i}.1`);
  async function picks(options: TcpProxyOptions, host?: string): Promise<string[]> {
    const { port } = await startProxy(options, host);
    return Promise.all(sources.map((source) => readToEnd(dial(port, '127.0.0.1', source))));
  }

  it('distributes connections by weight', async () => {
    const servers = (await three(startNamedServer)).map((url, i) => ({ url, weight: i + 1 }));
    const { port, open } = await startProxy({ servers });
    for (let i = 0; i < 12; i++) await readToEnd(dial(port));
    expect(open()).toEqual([2, 4, 6]);
  });

  it.runIf(process.platform === 'linux' && hasIpv6).each([
    ['sticky', () => ({ sticky: true })],
    ['NginxIpHash', () => ({ balancer: new NginxIpHash<Socket>([], { address: (client) => client.remoteAddress }) })],
  ])('with %s, all proxies pick the same server, even for IPv4-mapped addresses', async (_, affinity) => {
    const servers = await three(startNamedServer);
    const first = await picks({ servers, ...affinity() });
    expect(new Set(first).size).toBeGreaterThan(1);
    expect(await picks({ servers, random: () => 0.5, ...affinity() }, '::ffff:127.0.0.1')).toEqual(first);
  });

  it('skips a server that fails its health checks', async () => {
    const servers = [await refusingAddress(), await startNamedServer()];
    const { port, proxy, clock, errors } = await startProxy({ servers, checks: { unhealthyThreshold: 1 } });
    clock.advance(1);
    await expect.poll(() => errors).toHaveLength(1);
    expect(await readToEnd(dial(port))).toBe(servers[1]);
    expect(proxy.status()[0]).toMatchObject({ state: 'down', requests: 0 });
  });
});

describe.each([
  [1, 'PROXY UNKNOWN\r\n'],
  [2, `${SIGNATURE}\x20\0\0\0`],
] as const)('the PROXY header of version %i', (proxyProtocol, local) => {
  it.each([['127.0.0.1', '127.0.0.1'], ...(hasIpv6 ? IPV6_LISTENERS : [])])(
    'precedes the data and, for a listener on %s, contains the address %s',
    async (host, address) => {
      const back = await startListener(address);
      const { port } = await startProxy({ servers: [await refusingAddress(), back.address], proxyProtocol }, host);
      const client = dial(port, address).end('data');
      const text = await readToEnd(await back.next());
      const isIpv6 = address === '::1';
      expect(text).toContain(
        proxyProtocol === 1 ? `PROXY TCP${isIpv6 ? 6 : 4}` : `${SIGNATURE}\x21${isIpv6 ? '\x21' : '\x11'}`,
      );
      expect(parseProxyHeader(Buffer.from(text, 'latin1'))).toEqual({
        source: { address, port: client.localPort },
        destination: { address, port },
        length: text.length - 'data'.length,
      });
    },
  );

  it('is sent by health checks', async () => {
    const back = await startListener();
    const { clock } = await startProxy({ servers: [back.address], proxyProtocol, checks: true });
    clock.advance(1);
    expect(await readToEnd(await back.next())).toBe(local);
  });

  it('has no address for a client on a UNIX socket', async () => {
    const back = await startListener();
    const { proxy } = await startProxy({ servers: [back.address], proxyProtocol });
    const path = join(tmpdir(), `quorate-${randomBytes(8).toString('hex')}`);
    const front = createServer(proxy).listen(path);
    onTestFinished(() => void front.close());
    connect(path).end();
    expect(await readToEnd(await back.next())).toBe(local);
  });
});

describe('drain', () => {
  it('gives the server no new clients, and waits for its connections', async () => {
    const { proxy, port, back, client, server, clock, errors, open } = await tunnel();
    const drained = proxy.drain(back.address).then(open);
    expect(await readToEnd(dial(port))).toBe(RESET);
    expect(errors).toMatchObject([{ code: 'no-server' }]);
    clock.advance(86_400_000);
    await sendByte(client, server);
    client.end();
    server.end();
    expect(await drained).toEqual([0]);
  });

  it('resets the connections of only that server after timeoutMs', async () => {
    const servers = await three(startNamedServer);
    const { proxy, port, clock, open } = await startProxy({ servers });
    for (let i = 0; i < 9; i++) await readToEnd(dial(port));
    const drained = proxy.drain(servers[1]!, { timeoutMs: 1000 });
    clock.advance(999);
    expect(open()).toEqual([3, 3, 3]);
    clock.advance(1);
    await drained;
    expect(open()).toEqual([3, 0, 3]);
  });

  it('includes connections from before the server was removed and re-added', async () => {
    const { proxy, back, client, server, clock } = await tunnel();
    proxy.setServers([await startNamedServer()]);
    proxy.setServers([back.address]);
    void proxy.drain(back.address, { timeoutMs: 1000 });
    await sendByte(client, server);
    clock.advance(1000);
    expect(await readToEnd(client)).toBe(RESET);
  });

  it('resume() cancels the drain timeout', async () => {
    const { proxy, port, back, clock, open } = await tunnel();
    void proxy.drain(back.address, { timeoutMs: 1000 });
    proxy.resume(back.address);
    await sendByte(dial(port), await back.next());
    clock.advance(1000);
    expect(open()).toEqual([2]);
  });
});

describe('close', () => {
  it('refuses new clients, and resets open connections after `closeTimeoutMs`', async () => {
    const { proxy, port, client, server, clock } = await tunnel({ closeTimeoutMs: 1000 });
    const closed = proxy.close();
    expect(await readToEnd(dial(port))).toBe(RESET);
    clock.advance(999);
    await sendByte(client, server);
    clock.advance(1);
    await closed;
    expect([await readToEnd(client), await readToEnd(server)]).toEqual([RESET, RESET]);
  });

  it('resolves as soon as the last connection ends', async () => {
    const { proxy, client, open } = await tunnel();
    const closed = proxy.close().then(open);
    client.resetAndDestroy();
    expect(await closed).toEqual([0]);
  });

  it.each(['close', Symbol.asyncDispose] as const)(
    '%s waits 5 seconds for open connections by default',
    async (method) => {
      const { proxy, client, server, clock, open } = await tunnel();
      const closed = proxy[method]().then(open);
      clock.advance(4999);
      await sendByte(client, server);
      clock.advance(1);
      expect(await closed).toEqual([0]);
    },
  );

  it('closes the proxy when its signal aborts', async () => {
    const stop = new AbortController();
    const { port, errors } = await tunnel({ signal: stop.signal });
    stop.abort();
    await readToEnd(dial(port));
    expect(errors).toMatchObject([{ code: 'closed' }]);
  });
});
