import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { connect, createServer, type Socket } from 'node:net';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { until } from '../until.ts';
import { findProgram } from './installed.ts';
import { startServer, type EngineServer } from './server.ts';

/** The minimum session TTL that the {@link startConsul} server accepts, in milliseconds. */
export const MIN_TTL_MS = 100;

/** The management token, for use with {@link ACL}. */
export const ADMIN = '11111111-2222-3333-4444-555555555555';

/** Settings that enable ACLs with a default policy of deny. */
export const ACL = {
  primary_datacenter: 'dc1',
  acl: { enabled: true, default_policy: 'deny', tokens: { master: ADMIN, agent: ADMIN } },
};

/** A Consul agent, in client or server mode. */
export interface Consul extends EngineServer {
  readonly port: number;
  readonly url: string;
  readonly gossipPort: number;
  /** Sends a request with the management token. Uses PUT if there is a body. */
  ask(path: string, body?: object): Promise<unknown>;
}

/** Options for {@link startConsul}. The default is a standalone server. */
export interface ConsulSetup {
  /** Configuration file settings. `FOLDER` in a string is replaced by the folder that holds `files`. */
  readonly settings?: Readonly<Record<string, unknown>>;
  readonly ports?: Readonly<Record<string, number>>;
  readonly files?: Readonly<Record<string, string>>;
}

/** Starts a Consul agent for tests. */
export async function startConsul({ settings, ports, files }: ConsulSetup = {}): Promise<Consul> {
  const [http, server, gossip] = (await freePorts(3)) as [number, number, number];
  const all = {
    ...{ server: true, bootstrap: true, node_name: 'test', bind_addr: '127.0.0.1', disable_update_check: true },
    ...{ session_ttl_min: `${MIN_TTL_MS}ms`, performance: { raft_multiplier: 1 }, ...settings },
    ports: { http, server, serf_lan: gossip, serf_wan: -1, dns: -1, ...ports },
  };
  const url = `http://127.0.0.1:${all.ports.http}`;
  const ask = async (path: string, body?: object): Promise<unknown> => {
    const put = body && { method: 'PUT', body: JSON.stringify(body) };
    const response = await fetch(`${url}/v1/${path}`, { headers: { 'x-consul-token': ADMIN }, ...put });
    if (!response.ok) throw new Error(await response.text());
    return response.json();
  };
  const agent = await startServer({
    command: findProgram('consul')!,
    args: (folder) => ['agent', '-data-dir', `${folder}/data`, '-config-file', `${folder}/consul.json`],
    async prepare(folder) {
      const config = JSON.stringify(all).replaceAll('FOLDER', folder);
      for (const [name, text] of Object.entries({ ...files, 'consul.json': config }))
        await writeFile(`${folder}/${name}`, text);
    },
    // The node appears in the catalog once a leader is elected.
    isReady: async () => JSON.stringify(await ask('catalog/nodes?consistent')).includes(`"${all.node_name}"`),
  });
  return Object.assign(agent, { port: all.ports.http, url, gossipPort: all.ports.serf_lan, ask });
}

/** Creates a token whose policy has the given rules. */
export async function createToken(consul: Consul, rules: string): Promise<string> {
  const { ID } = (await consul.ask('acl/policy', { Name: crypto.randomUUID(), Rules: rules })) as { ID: string };
  return ((await consul.ask('acl/token', { Policies: [{ ID }] })) as { SecretID: string }).SecretID;
}

/** A three-server Consul cluster. */
export interface ConsulCluster {
  readonly servers: readonly Consul[];
  /** The index of the leader, once there is one. */
  leader(): Promise<number>;
  /** Silently drops Raft and RPC traffic between one server and the others. `null` heals the partition. */
  cutOff(index: number | null): void;
  stop(): Promise<void>;
}

/** Starts three servers. Each binds to one loopback address and advertises another, where a relay listens. */
export async function startConsulCluster(): Promise<ConsulCluster> {
  const [server, gossip] = (await freePorts(2)) as [number, number];
  const [bindHosts, advertisedHosts] = [1, 2].map((net) => [1, 2, 3].map((n) => `127.0.${net}.${n}`)) as [
    string[],
    string[],
  ];
  const sockets = new Set<Socket>();
  let isolatedHost: string | undefined;
  const relays = bindHosts.map((host, at) =>
    createServer((socket) => {
      const [target, ends] = [connect(server, host), [host, socket.remoteAddress]];
      for (const [from, to] of [[socket, target] as const, [target, socket] as const]) {
        sockets.add(from);
        from.on('data', (data) => void ((isolatedHost !== undefined && ends.includes(isolatedHost)) || to.write(data)));
        from.on('error', () => {}).on('close', () => (sockets.delete(from), to.destroy()));
      }
    }).listen(server, advertisedHosts[at]),
  );
  await Promise.all(relays.map((relay) => once(relay, 'listening')));
  const httpPorts = await freePorts(3);
  const start = (host: string, at: number): Promise<Consul> =>
    startConsul({
      ports: { server, serf_lan: gossip, http: httpPorts[at]! },
      settings: {
        ...{ node_name: `server-${at}`, bootstrap: false, bootstrap_expect: 3, retry_interval: '200ms' },
        ...{
          bind_addr: host,
          advertise_addr: advertisedHosts[at],
          serf_lan: advertisedHosts[at],
          retry_join: [`${advertisedHosts[0]}:${gossip}`],
        },
      },
    });
  const servers = await Promise.all(bindHosts.map(start));
  const cutOff = (index: number | null): void => {
    isolatedHost = bindHosts[index ?? -1];
    if (index === null) for (const socket of sockets) socket.destroy(); // some of these connections have lost bytes
  };
  return {
    servers,
    cutOff,
    async leader() {
      let index = -1;
      await until(async () => {
        await servers[0]!.ask('catalog/nodes?consistent');
        index = advertisedHosts.indexOf(((await servers[0]!.ask('status/leader')) as string).split(':')[0]!);
        return index >= 0;
      });
      return index;
    },
    async stop() {
      await Promise.all(servers.map((each) => each.stop()));
      cutOff(null);
      for (const relay of relays) relay.close();
    },
  };
}
