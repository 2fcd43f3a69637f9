import { afterAll, beforeAll, describe } from 'vitest';
import { startDatabase } from '../../services/transaction/databases.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { isInstalled } from '../../support/servers/installed.ts';
import { startRedis } from '../../support/servers/redis.ts';
import { freePorts } from '../process/free-ports.ts';
import { describeAppLifecycle } from './app.ts';

const SERVERS = {
  postgres: () => startDatabase('postgres'),
  mariadb: () => startDatabase('mysql'),
  async redis() {
    const server = await startRedis();
    return { address: `redis://127.0.0.1:${server.port}`, stop: () => server.stop() };
  },
};

for (const name of ['postgres', 'mariadb', 'redis'] as const)
  describe.runIf(isInstalled(name))('with a database server', () => {
    let server: Awaited<ReturnType<(typeof SERVERS)[typeof name]>>;
    let apps = 0;
    beforeAll(async () => void (server = await SERVERS[name]()));
    afterAll(() => server.stop());
    describeAppLifecycle(name, async () => {
      const url = `${server.address}?prefix=shop${++apps}`;
      // Ten pools of the default size would exceed the server's default connection limit.
      return { argumentsOf: () => [url, { poolSize: 4 }] };
    });
  });

// Not a quick test: the last member to stop cannot release its leases, so the second start waits until they expire.
describeAppLifecycle('members', async () => {
  const [folder, ports] = [await temporaryDirectory(), await freePorts(10)];
  // The URL names the members, so each keeps its address through a deploy.
  const addressOf = (id: string) => `127.0.0.1:${ports['abcdefghij'.indexOf(id)]}`;
  return {
    addressOf,
    argumentsOf(id) {
      const members = [...new Set(`abc${id}`)].map((member) => `${member}=${addressOf(member)}`);
      return [`quorate://${members.join()}`, { id, directory: `${folder}/${id}`, join: members.length > 3 }];
    },
  };
});
