// Runs one server for servers.mjs, and removes it when the parent process exits or is killed.
import { once } from 'node:events';
import { isInstalled } from '../../support/servers/installed.ts';

/**
 * etcd derives its cluster id, which fencing tokens carry, from the advertised peer URL. So the URL is fixed, and
 * data/parts/store-etcd.js restores with the same one. A single member never connects to it.
 */
const ETCD_MEMBER = ['--initial-cluster=t=http://127.0.0.1:0', '--initial-advertise-peer-urls=http://127.0.0.1:0'];

/** A restored snapshot replaces the catalog, which refuses a known node name with another id. */
const CONSUL_NODE = { node_id: '00000000-0000-4000-8000-000000000001' };

/** ZooKeeper would otherwise shorten a session of one day to ten seconds. */
const LONG_SESSIONS = { maxSessionTimeout: 86_400_000 };

// Imported lazily, because each server module loads a driver.
const KINDS = {
  postgres: {
    start: async () => await (await import('../../support/servers/postgres.ts')).startPostgres(),
    url: 'postgres://postgres@127.0.0.1:PORT/postgres',
  },
  redis: {
    start: async () => await (await import('../../support/servers/redis.ts')).startRedis(),
    url: 'redis://127.0.0.1:PORT',
  },
  nats: {
    start: async () => await (await import('../../support/servers/nats.ts')).startNats(),
    url: 'nats://127.0.0.1:PORT',
  },
  mariadb: {
    start: async () => await (await import('../../support/servers/mariadb.ts')).startMariadb(),
    url: 'mysql://root@127.0.0.1:PORT/test',
  },
  mysql: {
    start: async () => await (await import('../../support/servers/mysql.ts')).startMysql(),
    url: 'mysql://root@127.0.0.1:PORT/test',
  },
  etcd: {
    start: async () => await (await import('../../support/servers/etcd.ts')).startEtcd({ args: ETCD_MEMBER }),
    url: 'http://127.0.0.1:PORT',
  },
  consul: {
    start: async () => await (await import('../../support/servers/consul.ts')).startConsul({ settings: CONSUL_NODE }),
    url: 'http://127.0.0.1:PORT',
  },
  zookeeper: {
    start: async () => await (await import('../../support/servers/zookeeper.ts')).startZooKeeper(LONG_SESSIONS),
    url: '127.0.0.1:PORT',
  },
};

const kind = process.argv[2] as keyof typeof KINDS;
if (!isInstalled(kind))
  throw new Error(`${kind} is not installed; test/support/servers/installed.ts names its packages`);
const parentEnded = new Promise((resolve) => {
  for (const event of ['disconnect', 'SIGINT', 'SIGTERM']) process.on(event, resolve);
});

const server = await KINDS[kind].start();
const { port, folder } = server;
const url = KINDS[kind].url.replace('PORT', `${port}`);
const announce = (): void => void process.send!({ url, port, folder, program: server.process.spawnfile }, () => {});
const halt = async (): Promise<void> => {
  server.process.kill('SIGINT');
  await once(server.process, 'exit');
};
process.on('message', (order) => void (order === 'halt' ? halt() : server.restart()).then(announce));
announce();
if (process.connected) await parentEnded;
await server.stop();
process.exit(0);
