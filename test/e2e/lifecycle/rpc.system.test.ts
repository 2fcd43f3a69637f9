import { once } from 'node:events';
import { createServer } from 'node:http';
import { expect } from 'vitest';
import { memoryStore } from 'quorate/coordination';
import { balancedFetch } from 'quorate/http';
import { fetchListener } from 'quorate/http/node';
import {
  defineService,
  idempotencyKeys,
  implement,
  method,
  rpcClient,
  rpcServer,
  type,
  type RpcClient,
  type RpcServer,
} from 'quorate/rpc';
import { grpcClient, openGrpcServer } from 'quorate/rpc/grpc';
import { httpClient, httpHandler } from 'quorate/rpc/http';
import { openTcpTransport } from 'quorate/transport/tcp';
import { freePorts } from '../process/free-ports.ts';
import type { Deployment, Instance, World } from './deployment.ts';
import { describeLifecycle } from './scenarios.ts';

const shop = defineService('shop', { pay: method({ input: type<number>(), output: type<{ charge: number }>() }) });
const [host, log] = ['127.0.0.1', () => {}];
type Close = () => unknown;
type Servers = AsyncIterable<string[]>;

interface Transport {
  serve(server: RpcServer, port: number): Promise<Close>;
  connect(servers: Servers): Promise<[Pick<RpcClient, 'service'>, Close]>;
}

const TRANSPORTS: Record<string, Transport> = {
  TCP: {
    async serve(server, port) {
      const transport = await openTcpTransport({ id: `${host}:${port}`, cluster: 'shop', listen: { host, port } });
      server.listen(transport);
      return () => server.close().then(() => transport.close());
    },
    async connect(servers) {
      const transport = await openTcpTransport({ cluster: 'shop', listen: null });
      const client = rpcClient({ transport, servers, log });
      return [client, async () => (await client.close(), transport.close())];
    },
  },
  HTTP: {
    async serve(server, port) {
      const http = createServer(fetchListener(httpHandler(server)));
      await once(http.listen(port, host), 'listening');
      return () => server.close().then(() => http.close().closeAllConnections());
    },
    async connect(servers) {
      const pool = balancedFetch({ servers, log });
      return [httpClient({ fetch: pool.fetch }), () => pool.close()];
    },
  },
  gRPC: {
    async serve(server, port) {
      const grpc = await openGrpcServer(server, { listen: { host, port } });
      return () => grpc.close();
    },
    async connect(servers) {
      const client = grpcClient({ servers, log });
      return [client, () => client.close()];
    },
  },
};

/**
 * Uses real sockets; the virtual clock only expires idempotency keys. The model: each payment is charged once, however
 * often it is sent.
 */
async function deploy({ serve, connect }: Transport, world: World): Promise<Deployment> {
  const [spare, ports] = [await freePorts(12), new Map<string, number>()];
  const portOf = ({ address }: Instance) => ports.get(address) ?? ports.set(address, spare.pop()!).get(address)!;
  const store = memoryStore();
  const lists = new TransformStream();
  const discovery = lists.writable.getWriter();
  const [client, close] = await connect(lists.readable as unknown as Servers);
  const running = new Map<string, Close>();
  let [sent, charges, keys] = [0, 0, 0];
  const pay = (order: number) => {
    const attempt = () => client.service(shop).pay(order, { metadata: { 'idempotency-key': `${order}` } });
    return expect.poll(attempt, { interval: 5 }).toMatchObject({ charge: order });
  };
  async function stop(id: string): Promise<void> {
    const closing = running.get(id)?.();
    running.delete(id);
    await closing;
  }
  return {
    async start(instance) {
      const middleware = [idempotencyKeys({ store, clock: world.clock, owner: () => 'ann' })];
      const services = [implement(shop, { pay: () => ({ charge: ++charges, version: instance.version }) })];
      running.set(instance.id, await serve(rpcServer({ services, middleware }), portOf(instance)));
    },
    stop,
    crash: stop,
    discover: (all) => discovery.write(all.map(portOf).map((port) => `${host}:${port}`)),
    async work() {
      for (const id of world.isolated) await stop(id); // simulate a partition by refusing connections
      for (const order of [++sent, Math.max(sent - 5, 1)]) await pay(order);
      keys = (await store.list('')).entries.length;
    },
    verify: async () => expect(charges).toBe(sent),
    verifyBounds: () => expect(keys).toBeLessThan((2 * 86_400) / world.scale + 10),
    async [Symbol.asyncDispose]() {
      await Promise.all([discovery.close(), close()]);
      await Promise.all([...running.keys()].map(stop));
      await store.close();
    },
  };
}

for (const [name, transport] of Object.entries(TRANSPORTS))
  describeLifecycle(`RPC over ${name}`, (world) => deploy(transport, world), {
    'a restore from backup': 'a restored store forgets keys, as the guide says',
  });
