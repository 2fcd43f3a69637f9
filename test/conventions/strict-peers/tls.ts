// Routers and hosted services choose a certificate or a backend by the server name (SNI). Strict ones close the
// connection if it is missing, or is an IP address (RFC 6066).
import { once } from 'node:events';
import { expect, onTestFinished } from 'vitest';
import { connectConsul } from 'quorate/coordination/consul';
import { connectEtcd } from 'quorate/coordination/etcd';
import { connectNats } from 'quorate/coordination/nats';
import { connectPostgres } from 'quorate/coordination/postgres';
import { connectRedis } from 'quorate/coordination/redis';
import { connectZooKeeper } from 'quorate/coordination/zookeeper';
import { httpCheck } from 'quorate/health/node';
import { reverseProxy } from 'quorate/http/node';
import { connectRedisJobs } from 'quorate/jobs/redis';
import { connectKubernetes } from 'quorate/kubernetes';
import { defineService, method } from 'quorate/rpc';
import { grpcClient } from 'quorate/rpc/grpc';
import { connectNatsStreams } from 'quorate/stream/nats';
import { connectRedisStreams } from 'quorate/stream/redis';
import { VirtualClock } from 'quorate/testing';
import { openWebSocketTransport } from 'quorate/transport/websocket/node';
import { spinUntil } from '../../support/until.ts';
import { authority } from '../../transport/tls-setup.ts';
import type { Rows } from '../parts.ts';
import { httpPeer, identity, tlsPeer, type Protocol } from './peers.ts';

const { ca } = identity;
const quiet = { onError() {} };

function keep<Handle extends { close(): unknown }>(handle: Handle): Handle {
  onTestFinished(async () => void (await handle.close()));
  return handle;
}

type Dial = (address: string, clock: VirtualClock) => Promise<unknown>;

/** Returns the hello of a client that dials `host`. The peer then closes the connection, and the client gives up. */
async function helloOf(host: string, dial: Dial, protocol?: Protocol) {
  const [{ port, hello }, clock] = [await tlsPeer(protocol), new VirtualClock()];
  let hasEnded = false;
  void Promise.allSettled([dial(`${host}:${port}`, clock)]).then(() => (hasEnded = true));
  await hello;
  await spinUntil(() => (clock.advance(1000), hasEnded));
  return hello;
}

function sendsServerName(client: string, dial: Dial, protocol?: Protocol): Rows[string] {
  return {
    async [`${client} sends a host name as the TLS server name, but not an IP address`]() {
      const hellos = [await helloOf('localhost', dial, protocol), await helloOf('127.0.0.1', dial, protocol)];
      expect(hellos.map(({ name }) => name)).toEqual(['localhost', false]);
    },
  };
}

/** The Redis clients send a server name only if it is among their options. */
function sendsGivenServerName(
  client: string,
  connect: (options: { url: string; tls: { ca: string; servername: string } }) => Promise<unknown>,
): Rows[string] {
  return {
    async [`${client} sends \`tls.servername\` as the TLS server name`]() {
      const dial: Dial = (address) => connect({ url: `rediss://${address}`, tls: { ca, servername: 'stock.test' } });
      expect(await helloOf('127.0.0.1', dial)).toMatchObject({ name: 'stock.test' });
    },
  };
}

async function throughProxy(address: string): Promise<void> {
  const { url } = await httpPeer(keep(reverseProxy({ servers: [`https://${address}`], tls: { ca }, ...quiet })));
  await (await fetch(url, { method: 'POST' })).text();
}

const service = defineService('shop', { run: method() });
const overGrpc =
  (options: object): Dial =>
  (address, clock) =>
    keep(grpcClient({ servers: [address], tls: { ca }, clock, ...quiet, ...options }))
      .service(service)
      .run(undefined);

const NATS: Protocol = {
  startTls: (socket) => socket.write('INFO {"version":"2.10.0","tls_required":true}\r\n'),
  refusal: "-ERR 'Authorization Violation'\r\n",
};
const POSTGRES: Protocol = { startTls: (socket) => once(socket, 'data').then(() => socket.pause().write('S')) };
const node = { id: 'a', cluster: 'test', listen: null, tls: await authority.identity('a'), ...quiet };

export default {
  'http/node': {
    ...sendsServerName('`reverseProxy`', throughProxy),

    async '`reverseProxy` offers only HTTP/1.1 to a server that prefers HTTP/2'() {
      expect(await helloOf('localhost', throughProxy)).toMatchObject({ protocol: 'http/1.1' });
    },
  },

  'rpc/grpc': {
    ...sendsServerName('`grpcClient`', overGrpc({})),

    async '`grpcClient` sends the host of `authority` as the TLS server name, and offers HTTP/2'() {
      for (const host of ['localhost', '127.0.0.1'])
        expect(await helloOf(host, overGrpc({ authority: 'stock.test:443' }))).toEqual({
          name: 'stock.test',
          protocol: 'h2',
        });
    },
  },

  'health/node': sendsServerName('`httpCheck`', async (address) =>
    httpCheck({ tls: { ca } })(address, new AbortController()),
  ),
  kubernetes: sendsServerName('`connectKubernetes`', async (address) => {
    const client = keep(await connectKubernetes({ url: `https://${address}`, ca, token: 't' }));
    const resource = { group: 'coordination.k8s.io', version: 'v1', plural: 'leases' };
    await client.request({ verb: 'list', resource, namespace: 'default' });
  }),
  'transport/websocket/node': sendsServerName('`openWebSocketTransport`', async (address) =>
    keep(await openWebSocketTransport({ ...node, addresses: { b: `wss://${address}` } })),
  ),
  'coordination/etcd': sendsServerName('`connectEtcd`', (address) =>
    connectEtcd({ endpoints: `https://${address}`, tls: { ca } }),
  ),
  'coordination/consul': sendsServerName('`connectConsul`', (address) =>
    connectConsul({ endpoints: `https://${address}`, tls: { ca } }),
  ),
  'coordination/zookeeper': sendsServerName('`connectZooKeeper`', (servers, clock) =>
    connectZooKeeper({ servers, clock, tls: { ca } }),
  ),
  'coordination/nats': sendsServerName(
    '`connectNats`',
    (servers, clock) => connectNats({ servers, clock, tls: { ca } }),
    NATS,
  ),
  'stream/nats': sendsServerName(
    '`connectNatsStreams`',
    (servers, clock) => connectNatsStreams({ servers, clock, tls: { ca } }),
    NATS,
  ),
  'coordination/postgres': sendsServerName(
    '`connectPostgres`',
    (address, clock) => connectPostgres({ clock, url: `postgres://u@${address}/db`, tls: { ca } }),
    POSTGRES,
  ),
  'coordination/redis': sendsGivenServerName('`connectRedis`', connectRedis),
  'jobs/redis': sendsGivenServerName('`connectRedisJobs`', connectRedisJobs),
  'stream/redis': sendsGivenServerName('`connectRedisStreams`', connectRedisStreams),
} satisfies Rows;
