import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { Relay } from '../relay.ts';
import { until } from '../until.ts';
import { findProgram } from './installed.ts';
import { startServer, type EngineServer } from './server.ts';

export interface NatsServer extends EngineServer {
  readonly port: number;
  /** Reads a monitoring endpoint, such as `varz`. */
  monitor<Page>(name: string): Promise<Page>;
  /** Restarts the server without its data. */
  replace(): Promise<void>;
}

/** Starts NATS with JetStream for tests. @param options - extra server arguments */
export function startNats(...options: readonly string[]): Promise<NatsServer> {
  return startNatsWith('', { options });
}

/**
 * Like {@link startNats}, with extra configuration file content.
 *
 * @param page - the monitoring endpoint that signals readiness
 */
export async function startNatsWith(
  config: string,
  { options = [] as readonly string[], page = 'healthz' } = {},
): Promise<NatsServer> {
  const [port, monitorPort] = (await freePorts(2)) as [number, number];
  const ask = (name: string): Promise<Response> => fetch(`http://127.0.0.1:${monitorPort}/${name}`);
  let keepsData = true;
  const server = await startServer({
    command: findProgram('nats-server')!,
    args(folder) {
      if (!keepsData) rmSync(join(folder, 'jetstream'), { recursive: true });
      keepsData = true;
      const file = join(folder, 'nats.conf');
      writeFileSync(file, `listen: 127.0.0.1:${port}\nhttp: 127.0.0.1:${monitorPort}\n${config}\n`);
      return ['-c', file, '-js', '-sd', folder, ...options];
    },
    isReady: async () => (await ask(page)).ok,
  });
  return Object.assign(server, {
    port,
    monitor: async <Page>(name: string) => (await (await ask(name)).json()) as Page,
    replace: () => ((keepsData = false), server.restart()),
  });
}

/** Starts three servers named `0`, `1` and `2`. Each pair is connected through its own relay. */
export async function startNatsCluster() {
  const ports = await freePorts(3);
  const pairs = [[0, 1] as const, [0, 2] as const, [1, 2] as const];
  const relays = await Promise.all(pairs.map(([, to]) => Relay.open(ports[to]!)));
  const [unusedPort] = await freePorts(1); // advertise an unused port, or the servers would bypass the relays
  const start = (port: number, at: number): Promise<NatsServer> => {
    const routes = relays.filter((_, n) => pairs[n]![0] === at).map((relay) => relay.port);
    const urls = [...routes, unusedPort].map((each) => `"nats://127.0.0.1:${each}"`).join();
    const cluster = `name: test, listen: 127.0.0.1:${port}, advertise: "127.0.0.1:${unusedPort}", routes: [${urls}]`;
    return startNatsWith(`server_name: "${at}"\ncluster { ${cluster} }`, { page: 'varz' });
  };
  const servers = await Promise.all(ports.map(start));
  for (const server of servers)
    await until(async () => (await server.monitor<{ status: string }>('healthz')).status === 'ok');
  return {
    servers,
    /** Silently partitions a server from the others, or heals the partition. */
    isolate(at: number, isIsolated: boolean): void {
      for (const [n, relay] of relays.entries())
        if (pairs[n]!.some((end) => end === at)) relay[isIsolated ? 'stall' : 'resume']();
    },
    async stop(): Promise<void> {
      for (const server of servers) server.process.kill('SIGKILL');
      await Promise.all([...servers.map((server) => server.stop()), ...relays.map((relay) => relay.close())]);
    },
  };
}
