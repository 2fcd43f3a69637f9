import { once } from 'node:events';
import { createServer, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';
import { balancedFetch, type BalancedFetch } from '../../../../src/entries/http.ts';
import { fetchListener, reverseProxy } from '../../../../src/entries/http/node.ts';
import { rpcClient, type RpcClient, type RpcClientOptions, type RpcServer } from '../../../../src/entries/rpc.ts';
import { httpClient, httpHandler } from '../../../../src/entries/rpc/http.ts';
import { openTcpTransport } from '../../../../src/entries/transport/tcp.ts';
import { openWebSocketTransport } from '../../../../src/entries/transport/websocket/node.ts';
import { RoundRobin } from '../../../../src/entries/balancer.ts';
import { startNginx } from '../../../support/servers/nginx.ts';

/** The maximum input size on every transport, in bytes. */
export const MAX_BYTES = 100_000;

export type ClientOptions = Pick<RpcClientOptions, 'codecs' | 'middleware'>;

export interface ConnectedRpcClient {
  readonly client: Pick<RpcClient, 'service'>;
  /** The number of attempts counted as server failures, if the transport does load balancing. */
  readonly failures?: () => number;
}

/** A way to connect a client to servers. Everything that it opens is closed after the test. */
export interface RpcTestTransport {
  /** Whether it balances and retries across all servers. Otherwise it calls only the first. */
  readonly balances: boolean;
  /** Whether it uses HTTP, which does not limit the size of outputs. */
  readonly isHttp: boolean;
  connect(servers: readonly RpcServer[], options: ClientOptions): Promise<ConnectedRpcClient>;
}

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function stop(server: Server): void {
  server.close().closeAllConnections();
}

/** Serves a listener until the test ends, and returns its URL. */
export function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  onTestFinished(() => stop(server));
  return listen(server);
}

const listenerOf = (server: RpcServer): RequestListener =>
  fetchListener(httpHandler(server, { maxBodyBytes: MAX_BYTES }));

export const clientOf = (url: string, options: ClientOptions = {}): ConnectedRpcClient['client'] =>
  httpClient({ fetch: (path, init) => fetch(url + (path as string), init), ...options });

const failuresOf = (pool: Pick<BalancedFetch, 'status'>) => (): number =>
  pool.status().reduce((sum, { failures }) => sum + failures, 0);

function overTransport(open: typeof openTcpTransport | typeof openWebSocketTransport): RpcTestTransport {
  const common = { cluster: 'test', maxFrameBytes: MAX_BYTES };
  async function connect(servers: readonly RpcServer[], options: ClientOptions): Promise<ConnectedRpcClient> {
    const addresses: Record<string, string> = {};
    for (const [i, server] of servers.entries()) {
      const serverTransport = await open({ ...common, id: `s${i}`, listen: { host: '127.0.0.1', port: 0 } });
      onTestFinished(() => serverTransport.close());
      server.listen(serverTransport);
      addresses[serverTransport.id] = serverTransport.address!;
    }
    const transport = await open({ ...common, id: 'client', listen: null, addresses });
    onTestFinished(() => transport.close());
    await Promise.all(Object.keys(addresses).map((id) => transport.connected(id)));
    let failures = 0;
    const balancer = new RoundRobin([]);
    const pick = balancer.pick.bind(balancer);
    balancer.pick = () => {
      const lease = pick();
      return {
        node: lease.node,
        done: (result) => ((failures += Number(result?.failed === true)), lease.done(result)),
      };
    };
    const client = rpcClient({ transport, servers: Object.keys(addresses), balancer, ...options });
    onTestFinished(() => client.close());
    return { client, failures: () => failures };
  }
  return { balances: true, isHttp: false, connect };
}

export const TRANSPORTS: Readonly<Record<string, RpcTestTransport>> = {
  TCP: overTransport(openTcpTransport),
  WebSocket: overTransport(openWebSocketTransport),
  fetch: {
    balances: false,
    isHttp: true,
    connect: async ([server], options) => ({ client: clientOf(await serve(listenerOf(server!)), options) }),
  },
  balancedFetch: {
    balances: true,
    isHttp: true,
    async connect(servers, options) {
      const api = balancedFetch({ servers: await Promise.all(servers.map((one) => serve(listenerOf(one)))) });
      onTestFinished(() => void api.close());
      return { client: httpClient({ fetch: api.fetch, ...options }), failures: failuresOf(api) };
    },
  },
  reverseProxy: {
    balances: true,
    isHttp: true,
    async connect(servers, options) {
      const urls = await Promise.all(servers.map((one) => serve(listenerOf(one))));
      const proxy = reverseProxy({ servers: urls, onError: () => {} });
      onTestFinished(() => void proxy.close());
      return { client: clientOf(await serve(proxy), options), failures: failuresOf(proxy) };
    },
  },
};

/** One nginx shared by many tests, with a plain `proxy_pass`. Paths under `/impatient` have a 50 ms read timeout. */
export class BehindNginx implements RpcTestTransport {
  readonly balances = false;
  readonly isHttp = true;
  url = '';
  /** Indexed by the first path segment, so that one test can have several services. */
  readonly #listeners: RequestListener[] = [];

  /** @returns a function that stops nginx and its upstream server */
  async start(): Promise<() => Promise<void>> {
    const upstream = createServer((request, response) => {
      const [, number, path] = /^\/(\d+)(.*)$/.exec(request.url!)!;
      this.#listeners[Number(number)]!(Object.assign(request, { url: path }), response);
    });
    const url = await listen(upstream);
    const impatient = `location /impatient/ { proxy_pass ${url}/; proxy_read_timeout 50ms; }`;
    const nginx = await startNginx(`location / { proxy_pass ${url}; } ${impatient}`);
    this.url = nginx.url;
    return () => nginx.stop().finally(() => stop(upstream));
  }

  /** Registers a listener, and returns the path prefix that nginx forwards to it. */
  add(listener: RequestListener): string {
    return `/${this.#listeners.push(listener) - 1}`;
  }

  async connect([server]: readonly RpcServer[], options: ClientOptions): Promise<ConnectedRpcClient> {
    return { client: clientOf(this.url + this.add(listenerOf(server!)), options) };
  }
}
