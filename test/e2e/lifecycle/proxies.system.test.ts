import { once } from 'node:events';
import { createServer } from 'node:http';
import { createServer as createTcpServer, type AddressInfo, type Server } from 'node:net';
import { expect } from 'vitest';
import { tcpProxy } from 'quorate/balancer/node';
import type { Clock } from 'quorate/core';
import { balancedFetch } from 'quorate/http';
import { reverseProxy, type ReverseProxy } from 'quorate/http/node';
import { freePorts } from '../process/free-ports.ts';
import { INITIAL, type Deployment, type Instance, type World } from './deployment.ts';
import { describeLifecycle } from './scenarios.ts';

type Pool = Pick<ReverseProxy, 'setServers' | 'status' | 'close'>;
type OpenBalancer = (options: {
  servers: string[];
  clock: Clock;
}) => Promise<{ pool: Pool; post(path: string): Promise<Response>; front?: Server }>;

const POST = { method: 'POST', body: 'order' };

/**
 * Uses real sockets and a virtual clock. The model: each POST runs exactly once, and every reachable server receives
 * traffic.
 */
async function deploy(open: OpenBalancer, world: World): Promise<Deployment> {
  const [spare, ports] = [await freePorts(12), new Map<string, number>()];
  const portOf = ({ address }: Instance) => ports.get(address) ?? ports.set(address, spare.pop()!).get(address)!;
  const hostOf = (instance: Instance) => `127.0.0.1:${portOf(instance)}`;
  const client = await open({ servers: INITIAL.map(hostOf), clock: world.clock });
  const running = new Map<string, Instance & { server: Server }>();
  const handled: string[] = [];
  let [sent, listed] = [0, 0];
  let requests: Promise<unknown> = Promise.resolve();

  /** Simulates a partition by refusing connections, like a firewall that rejects them. */
  async function applyPartition(): Promise<void> {
    for (const { server, ...instance } of running.values()) {
      if (world.isolated.has(instance.id)) server.close();
      else if (!server.listening) await once(server.listen(portOf(instance), '127.0.0.1'), 'listening');
    }
  }

  /** Sends one order, and resolves with the id and version of the server that handled it. */
  async function sendOrder(): Promise<string> {
    const response = await client.post(`/${++sent}`);
    expect(response.status).toBe(200);
    return response.text();
  }

  async function stop(id: string): Promise<void> {
    await requests; // closing a listener resets the connections that it has not accepted yet
    running.get(id)!.server.close();
    running.delete(id);
  }

  return {
    async start(instance) {
      const server = createServer((request, response) => {
        handled.push(request.url!);
        request
          .resume()
          .on('end', () => response.setHeader('connection', 'close').end(`${instance.id}${instance.version}`));
      });
      running.set(instance.id, { ...instance, server });
      await applyPartition();
    },
    stop,
    crash: stop,
    async discover(instances) {
      listed = instances.length;
      client.pool.setServers(instances.map(hostOf));
    },
    work: async () => void (await (requests = applyPartition().then(() => Promise.all([sendOrder(), sendOrder()])))),
    async verify() {
      await world.clock.run(600_000); // let ejections expire
      const reachable = [...running.values()].filter(({ id }) => !world.isolated.has(id));
      const answered = new Set<string>();
      for (let i = 0; i < 200 && answered.size < reachable.length; i++) answered.add(await sendOrder());
      expect(answered).toEqual(new Set(reachable.map(({ id, version }) => `${id}${version}`)));
      expect([handled.length, new Set(handled).size]).toEqual([sent, sent]);
      await expect.poll(() => client.pool.status().filter(({ inFlight }) => inFlight > 0)).toEqual([]);
    },
    verifyBounds: () => expect(client.pool.status()).toHaveLength(listed),
    async [Symbol.asyncDispose]() {
      for (const { server } of running.values()) server.close();
      client.front?.close();
      await client.pool.close();
    },
  };
}

async function listenWith(front: Server, pool: Pool): ReturnType<OpenBalancer> {
  await once(front.listen(0, '127.0.0.1'), 'listening');
  const { port } = front.address() as AddressInfo;
  return { pool, front, post: (path) => fetch(`http://127.0.0.1:${port}${path}`, POST) };
}

const BALANCERS: Record<string, OpenBalancer> = {
  async balancedFetch(options) {
    const pool = balancedFetch(options);
    return { pool, post: (path) => pool.fetch(path, POST) };
  },
  reverseProxy(options) {
    const proxy = reverseProxy(options);
    return listenWith(createServer(proxy), proxy);
  },
  tcpProxy(options) {
    const proxy = tcpProxy(options);
    return listenWith(createTcpServer(proxy), proxy);
  },
};

for (const [name, open] of Object.entries(BALANCERS))
  describeLifecycle(name, (world) => deploy(open, world), { 'a restore from backup': 'it stores nothing' });
