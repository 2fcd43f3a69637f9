import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { until } from '../until.ts';
import { findProgram } from './installed.ts';
import { startServer, type EngineServer } from './server.ts';

export interface RedisServer extends EngineServer {
  readonly port: number;
  /** Sends a command as the default user, on a new connection. */
  call(command: string, ...args: readonly (string | number)[]): Promise<unknown>;
}

/** Starts Redis for tests, without persistence. @param config - extra configuration lines */
export async function startRedis(...config: readonly string[]): Promise<RedisServer> {
  const [port] = (await freePorts(1)) as [number];
  const isSentinel = config.some((line) => line.startsWith('sentinel '));
  const defaults = isSentinel ? [] : ['save ""', 'repl-diskless-sync-delay 0'];
  const call: RedisServer['call'] = async (command, ...args) => {
    const options = { lazyConnect: true, retryStrategy: null, disconnectTimeout: 0 };
    const redis = new Redis(port, '127.0.0.1', options).on('error', () => {});
    try {
      await redis.connect();
      return await redis.call(command, ...args);
    } finally {
      redis.disconnect();
    }
  };
  const server = await startServer({
    command: findProgram('redis-server')!,
    prepare: (folder) =>
      writeFile(
        join(folder, 'redis.conf'),
        [`port ${port}`, 'bind 127.0.0.1', `dir ${folder}`, ...defaults, ...config].join('\n'),
      ),
    args: (folder) => [join(folder, 'redis.conf'), ...(isSentinel ? ['--sentinel'] : [])],
    stopSignal: 'SIGKILL',
    isReady: async () => (await call('PING')) === 'PONG',
  });
  return Object.assign(server, { port, call });
}

/** Waits until a replica has reached its primary's current offset. */
export async function untilReplicated(primary: RedisServer, replica: RedisServer): Promise<void> {
  const offsetOf = async (server: RedisServer): Promise<number> =>
    Number(/master_repl_offset:(\d+)/.exec(String(await server.call('INFO', 'replication')))![1]);
  await until(async () => String(await replica.call('INFO', 'replication')).includes('master_link_status:up'));
  const offset = await offsetOf(primary);
  await until(async () => (await offsetOf(replica)) >= offset);
}

/**
 * Starts a primary named `main`, its replica, and three sentinels.
 *
 * @param config - extra configuration lines for the sentinels
 */
export async function startSentinels(...config: readonly string[]) {
  const primary = await startRedis();
  const replica = await startRedis(`replicaof 127.0.0.1 ${primary.port}`);
  await untilReplicated(primary, replica);
  const settings = [
    `monitor main 127.0.0.1 ${primary.port} 1`,
    'down-after-milliseconds main 2000',
    'failover-timeout main 3000',
  ];
  const sentinels = await Promise.all(
    [0, 1, 2].map(() => startRedis(...settings.map((line) => `sentinel ${line}`), ...config)),
  );
  for (const sentinel of sentinels)
    await until(async () => String(await sentinel.call('INFO')).includes('slaves=1,sentinels=3'));
  return {
    primary,
    replica,
    sentinels,
    hosts: sentinels.map(({ port }) => `127.0.0.1:${port}`).join(),
    stop: async () => void (await Promise.all([primary, replica, ...sentinels].map((server) => server.stop()))),
  };
}

/** Starts a cluster of three primaries. The first has all slots but two, and a replica. */
export async function startRedisCluster() {
  const buses = await freePorts(4);
  const start = (bus: number) =>
    startRedis('cluster-enabled yes', `cluster-port ${bus}`, 'cluster-node-timeout 2000', 'repl-ping-replica-period 1');
  const nodes = (await Promise.all(buses.map(start))) as [RedisServer, RedisServer, RedisServer, RedisServer];
  const [primary, second, third, replica] = nodes;
  await primary.call('CLUSTER', 'ADDSLOTSRANGE', 2, 16_383);
  await second.call('CLUSTER', 'ADDSLOTS', 0);
  await third.call('CLUSTER', 'ADDSLOTS', 1);
  for (const [at, node] of nodes.entries()) {
    await node.call('CLUSTER', 'SET-CONFIG-EPOCH', at + 1);
  }
  for (const [at, node] of nodes.entries()) {
    for (const other of nodes.slice(0, at)) await other.call('CLUSTER', 'MEET', '127.0.0.1', node.port, buses[at]!);
  }
  const id = String(await primary.call('CLUSTER', 'MYID'));
  await until(async () => (await replica.call('CLUSTER', 'REPLICATE', id)) === 'OK');
  for (const node of nodes) {
    await until(async () => String(await node.call('CLUSTER', 'INFO')).includes('cluster_state:ok'));
    await until(async () => String(await node.call('CLUSTER', 'SLOTS')).includes(`,${replica.port},`));
  }
  await untilReplicated(primary, replica);
  return {
    nodes,
    primary,
    second,
    replica,
    stop: async () => void (await Promise.all(nodes.map((node) => node.stop()))),
  };
}
