import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Fetch } from '../../../src/entries/coordination/etcd.ts';
import { createTlsFetch } from '../../../src/services/coordination/requests/tls-fetch.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import type { Identity } from '../../transport/certificates.ts';
import { Relay } from '../relay.ts';
import { findProgram } from './installed.ts';
import { startServer, type EngineServer } from './server.ts';

/** Options for {@link startEtcd}. */
export interface EtcdSetup {
  /** The client port and the peer port. */
  readonly ports?: readonly number[];
  /** Extra arguments, which override the defaults. */
  readonly args?: readonly string[];
  /** Enables TLS, and requires client certificates from the same CA. */
  readonly tls?: Identity;
}

export interface EtcdServer extends EngineServer {
  readonly port: number;
  readonly ports: readonly number[];
  readonly url: string;
  /** Calls the JSON gateway. Rejects on an error status. */
  post<Answer>(path: string, body?: object): Promise<Answer>;
}

/** Starts etcd for tests. */
export async function startEtcd({ args = [], tls, ...setup }: EtcdSetup = {}): Promise<EtcdServer> {
  const ports = setup.ports ?? (await freePorts(2));
  const url = `${tls ? 'https' : 'http'}://127.0.0.1:${ports[0]}`;
  const peerUrl = `http://127.0.0.1:${ports[1]}`;
  const files = tls ? { 'cert-file': tls.cert, 'key-file': tls.key, 'trusted-ca-file': tls.ca } : {};
  const send: Fetch = tls ? createTlsFetch({ cert: tls.cert, key: tls.key, ca: tls.ca }).fetch : fetch;
  const server = await startServer({
    command: findProgram('etcd')!,
    args: (folder) => [
      ...['--name', 't', '--data-dir', `${folder}/data`, '--log-level', 'error', '--bcrypt-cost', '4'],
      ...['--listen-client-urls', url, '--advertise-client-urls', url],
      ...['--listen-peer-urls', peerUrl, '--initial-advertise-peer-urls', peerUrl, '--initial-cluster', `t=${peerUrl}`],
      ...Object.keys(files).flatMap((name) => [`--${name}`, join(folder, name)]),
      ...(tls ? ['--client-cert-auth'] : []),
      ...args,
    ],
    stopSignal: 'SIGKILL', // on SIGTERM, a leader would wait to transfer leadership
    async prepare(folder) {
      for (const [name, text] of Object.entries(files)) await writeFile(join(folder, name), text);
    },
    isReady: async () => (await (await send(`${url}/health`, {})).text()).includes('"health":"true"'),
  });
  async function post<Answer>(path: string, body = {}): Promise<Answer> {
    const response = await send(`${url}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()) as Answer;
  }
  return Object.assign(server, { port: ports[0]!, ports, url, post });
}

/** The user that {@link enableUsers} creates. It can access only keys under its prefix. */
export const ETCD_USER = { username: 'app', password: 'secret', prefix: 'mine/' };

/** Turns on authentication. */
export async function enableUsers(server: EtcdServer): Promise<void> {
  for (const name of ['root', 'app']) {
    await server.post('auth/user/add', { name, password: 'secret' });
    await server.post('auth/role/add', { name });
    await server.post('auth/user/grant', { user: name, role: name });
  }
  const perm = { permType: 'READWRITE', key: btoa('mine/'), range_end: btoa('mine0') };
  await server.post('auth/role/grant', { name: 'app', perm });
  await server.post('auth/enable');
}

/** Starts three members. The leader is the first of `members`. */
export async function startEtcdCluster() {
  const ports = await freePorts(6);
  /**
   * The id of a member whose messages are dropped. Each connection between peers names both ends in its first request.
   */
  let isolated: string | null = null;
  const filter = () => {
    let request: string | undefined;
    return (data: Buffer): boolean => {
      request ??= data.toString('latin1');
      return isolated === null || !request.includes(isolated);
    };
  };
  const relays = await Promise.all(ports.slice(3).map((port) => Relay.open(port, { filter })));
  const peers = relays.map(({ port }) => `http://127.0.0.1:${port}`);
  const common = ['--initial-cluster', peers.map((peer, n) => `m${n}=${peer}`).join(), '--pre-vote'];
  const started = await Promise.all(
    peers.map(async (peer, n) => {
      const args = [...common, '--name', `m${n}`, '--initial-advertise-peer-urls', peer];
      const server = await startEtcd({ ports: [ports[n]!, ports[n + 3]!], args });
      const { header, leader } = await server.post<{ header: { member_id: string }; leader: string }>(
        'maintenance/status',
      );
      return Object.assign(server, { id: BigInt(header.member_id).toString(16), leads: leader === header.member_id });
    }),
  );
  return {
    members: started.sort((a, b) => Number(b.leads) - Number(a.leads)),
    /** Silently cuts a member off from its peers. */
    isolate: ({ id }: { readonly id: string }): void => void (isolated = id),
    async stop(): Promise<void> {
      await Promise.all([...started.map((server) => server.stop()), ...relays.map((relay) => relay.close())]);
    },
  };
}
