import { startConsul } from '../support/servers/consul.ts';
import { startEtcd } from '../support/servers/etcd.ts';
import { isInstalled, type EngineName } from '../support/servers/installed.ts';
import { buildKafkaMock } from '../support/servers/kafka.ts';
import { startKubernetes } from '../support/servers/kubernetes.ts';
import { startMariadb } from '../support/servers/mariadb.ts';
import { startNats } from '../support/servers/nats.ts';
import { startPostgres } from '../support/servers/postgres.ts';
import { startRabbitMq } from '../support/servers/rabbitmq.ts';
import { startRedis } from '../support/servers/redis.ts';
import { startZooKeeper } from '../support/servers/zookeeper.ts';
import { freePorts } from '../e2e/process/free-ports.ts';

interface Server {
  readonly port: number;
  /** Environment variables needed to connect to the server. */
  readonly env?: NodeJS.ProcessEnv;
  stop(): Promise<void>;
}

/** The servers that an example may need, identified by their default ports. */
const SERVERS: readonly (readonly [port: number, name: EngineName, start: () => Promise<Server>])[] = [
  [2181, 'zookeeper', startZooKeeper],
  [2379, 'etcd', startEtcd],
  [3306, 'mariadb', startMariadb],
  [4222, 'nats', startNats],
  [5432, 'postgres', () => startPostgres(true)],
  [5672, 'rabbitmq', startRabbitMq],
  [6379, 'redis', () => startRedis('appendonly yes')],
  [6443, 'kubernetes', startKubernetesWithService],
  [8500, 'consul', startConsul],
  [9092, 'kafka', startKafka],
];

/** Matches the ports that an example itself listens on. */
const OWN_PORT = /\b41\d\d\b/g;

const neededBy = (code: string) => SERVERS.filter(([port]) => new RegExp(`\\b${port}\\b`).test(code));

/** Whether an example mentions a server's default port. */
export function needsServer(code: string): boolean {
  return neededBy(code).length > 0;
}

/** Whether all servers that an example needs are installed. */
export function canRun(code: string): boolean {
  return neededBy(code).every(([, name]) => isInstalled(name));
}

/**
 * Starts the servers that an example needs, and calls `use` with the code rewritten to use their ports and free
 * listening ports.
 */
export async function withServers<Result>(
  code: string,
  use: (code: string, env: NodeJS.ProcessEnv) => Promise<Result>,
): Promise<Result> {
  const own = [...new Set(code.match(OWN_PORT))];
  const ports = new Map((await freePorts(own.length)).map((port, at) => [own[at], port]));
  const servers: Server[] = [];
  try {
    for (const [port, , start] of neededBy(code)) {
      servers.push(await start());
      ports.set(String(port), servers.at(-1)!.port);
    }
    const env = Object.fromEntries(servers.flatMap(({ env = {} }) => Object.entries(env)));
    return await use(
      code.replace(/\b\d{4}\b/g, (number) => String(ports.get(number) ?? number)),
      env,
    );
  } finally {
    await Promise.all(servers.map((server) => server.stop()));
  }
}

/**
 * Starts Kubernetes with a Service `stock` that has two pods. Their addresses are reserved for documentation, and no
 * example connects to them.
 */
async function startKubernetesWithService(): Promise<Server> {
  const server = await startKubernetes();
  try {
    await server.request('POST', '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices', {
      metadata: { name: 'stock-1', labels: { 'kubernetes.io/service-name': 'stock' } },
      addressType: 'IPv4',
      ports: [{ name: 'http', port: 80 }],
      endpoints: [{ addresses: ['192.0.2.1'] }, { addresses: ['192.0.2.2'] }],
    });
  } catch (error) {
    await server.stop();
    throw error;
  }
  return { port: server.port, env: { KUBE_TOKEN: server.token, KUBE_CA: server.ca }, stop: () => server.stop() };
}

async function startKafka(): Promise<Server> {
  const program = await buildKafkaMock();
  const mock = await program.start();
  return { port: Number(mock.brokers[0]!.split(':')[1]), stop: () => mock.stop().then(() => program.remove()) };
}
