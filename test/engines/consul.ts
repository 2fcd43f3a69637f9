import { freePorts } from '../process/free-ports.js';
import { findProgram } from './installed.js';
import { startServer, type EngineServer } from './server.js';

/** The shortest TTL of sessions that the server of {@link startConsul} takes, in milliseconds. */
export const MIN_TTL_MS = 100;

/** Starts one server of Consul for tests, which talks to nobody else. */
export async function startConsul(): Promise<EngineServer & { readonly port: number }> {
  const [port, serverPort, gossipPort] = (await freePorts(3)) as [number, number, number];
  const settings = [
    `ports { http = ${port}, server = ${serverPort}, serf_lan = ${gossipPort}, serf_wan = -1, dns = -1 }`,
    `session_ttl_min = "${MIN_TTL_MS}ms"`,
    'disable_update_check = true',
    'performance { raft_multiplier = 1 }',
  ].flatMap((setting) => ['-hcl', setting]);
  const server = await startServer({
    command: findProgram('consul')!,
    args: (folder) => [
      'agent',
      '-server',
      '-bootstrap',
      '-node=test',
      '-bind=127.0.0.1',
      '-data-dir',
      folder,
      ...settings,
    ],
    // Sessions need a node in the catalog, which comes after the election.
    isReady: async () => (await (await fetch(`http://127.0.0.1:${port}/v1/catalog/nodes`)).text()).includes('"test"'),
  });
  return Object.assign(server, { port });
}
