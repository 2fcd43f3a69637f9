// Runs one server for servers.mjs, and removes it when the parent process exits or is killed.
import { once } from 'node:events';
import { isInstalled } from '../../support/servers/installed.js';

// Imported lazily, because each server module loads a driver.
const KINDS = {
  postgres: {
    start: async () => await (await import('../../support/servers/postgres.js')).startPostgres(),
    url: 'postgres://postgres@127.0.0.1:PORT/postgres',
  },
  redis: {
    start: async () => await (await import('../../support/servers/redis.js')).startRedis(),
    url: 'redis://127.0.0.1:PORT',
  },
  nats: {
    start: async () => await (await import('../../support/servers/nats.js')).startNats(),
    url: 'nats://127.0.0.1:PORT',
  },
  mariadb: {
    start: async () => await (await import('../../support/servers/mariadb.js')).startMariadb(),
    url: 'mysql://root@127.0.0.1:PORT/test',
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
