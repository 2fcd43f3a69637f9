/** Both proxies on loopback sockets. Their clock is virtual, and the scenarios count requests. */
import { createServer, get, type ServerResponse } from 'node:http';
import { describe, expect, it, onTestFinished } from 'vitest';
import { LeastConnections, type Balancer } from 'quorate/balancer';
import { ConnectionLimits, HealthGate, PriorityLevels } from 'quorate/balancer/layers';
import { VirtualClock } from 'quorate/testing';
import { budget } from '../../support/budget.ts';
import { ProxyFixture } from '../../traffic/http/proxy-fixture.ts';
import { listen } from '../../traffic/http/serve-listener.ts';
import { refusingAddress, startProxy } from '../../traffic/tcp/loopback.ts';

interface Options {
  readonly servers: { url: string; weight?: number }[];
  readonly balancer?: Balancer;
}

const PROXIES = {
  async reverseProxy(options: Options) {
    const clock = new VirtualClock();
    const { port, proxy } = await ProxyFixture.start([], { ...options, clock });
    onTestFinished(() => void clock.advance(30_000));
    return { port, proxy, clock };
  },
  tcpProxy: (options: Options) => startProxy(options),
};

async function startServer() {
  const state = { url: '', received: 0, respond: (response: ServerResponse): unknown => response.end() };
  const server = createServer((_, response) => {
    state.received++;
    state.respond(response);
  });
  state.url = `127.0.0.1:${await listen(server)}`;
  return state;
}

const startServers = (length: number) => Promise.all(Array.from({ length }, startServer));

/**
 * Sends each request on a new connection, and returns how many succeeded. The client closes the connection, because
 * `tcpProxy` gives only a round robin share to a server that closes connections at once.
 */
async function load(port: number, requests: number, inFlight: number, onFailure?: () => void): Promise<number> {
  const request = (): Promise<boolean> =>
    new Promise((resolve) => {
      get({ host: '127.0.0.1', port, agent: false, headers: { connection: 'keep-alive' } }, (response) => {
        response.resume().on('close', () => resolve(response.statusCode === 200));
      }).on('error', () => resolve(false));
    });
  let [started, succeeded] = [0, 0];
  const client = async (): Promise<void> => {
    while (started++ < requests) {
      if (await request()) succeeded++;
      else onFailure?.();
    }
  };
  await Promise.all(Array.from({ length: inFlight }, client));
  return succeeded;
}

describe.each(Object.entries(PROXIES))('%s', (_, start) => {
  it.each(budget([10], [1, 2, 10, 200]))('gives a canary its share with %i requests in flight', async (inFlight) => {
    const [stable, canary] = [await startServer(), await startServer()];
    const { port } = await start({
      servers: [
        { url: stable.url, weight: 95 },
        { url: canary.url, weight: 5 },
      ],
    });
    expect(await load(port, 200, inFlight)).toBe(200);
    expect(stable.received + canary.received).toBe(200);
    expect(Math.abs(canary.received - 10)).toBeLessThanOrEqual(2);
  });

  describe.each(budget([2], [2, 10, 200]))('with %i servers', (size) => {
    it('answers all requests while a server refuses connections, and tries it again after 30 s', async () => {
      const servers = [{ url: await refusingAddress() }, ...(await startServers(size - 1))];
      const { port, proxy, clock } = await start({ servers });
      const requests = Math.max(30, 8 * size);
      expect(await load(port, requests, 4)).toBe(requests);
      const { failures } = proxy.status()[0]!;
      expect(failures).toBeLessThan(10);
      clock.advance(30_000);
      expect(await load(port, 3 * size, 1)).toBe(3 * size);
      expect(proxy.status()[0]!.failures).toBeGreaterThan(failures);
    });

    it('avoids a hung server, and gives it its share once it responds', async () => {
      const servers = await startServers(size);
      const hung = servers[0]!;
      const held: ServerResponse[] = [];
      hung.respond = (response) => held.push(response);
      const { port } = await start({ servers });
      const requests = Math.max(40, 4 * size);
      const succeeded = load(port, requests, 10);
      // If the hung server took all ten clients, the other requests would never be sent.
      await expect.poll(() => servers.reduce((sum, { received }) => sum + received, 0)).toBe(requests);
      hung.respond = (response) => response.end();
      for (const response of held) response.end();
      expect(await succeeded).toBe(requests);
      expect(await load(port, requests, 1)).toBe(requests);
      expect(hung.received - held.length).toBeGreaterThanOrEqual(requests / size / 2);
    });
  });

  it.each([2, 10])(
    'sends requests only to healthy servers, up to their limit, in a burst of %i times their capacity',
    async (factor) => {
      const servers = await startServers(4);
      const held: ServerResponse[] = [];
      for (const server of servers) server.respond = (response) => held.push(response);
      const gate = new HealthGate(
        new PriorityLevels({ make: (): Balancer => new LeastConnections(), priorityOf: () => 0 }),
      );
      const balancer = new ConnectionLimits(gate, { maxPerNode: 2, maxQueued: 6, clock: new VirtualClock() });
      const { port, proxy } = await start({ servers, balancer });
      gate.setHealthy(proxy.status()[0]!.url, false);
      let refused = 0;
      const succeeded = load(port, 6 * factor, 6 * factor, () => refused++);
      await expect.poll(() => held.length + balancer.queued + refused).toBe(6 * factor);
      const received = servers.map((server) => server.received);
      for (const server of servers) server.respond = (response) => response.end();
      for (const response of held) response.end();
      expect([await succeeded, received]).toEqual([12, [0, 2, 2, 2]]);
      expect(await load(port, 12, 3)).toBe(12);
    },
  );
});
