import { afterAll, beforeAll, describe, it } from 'vitest';
import { connectZooKeeper } from '../../../../src/entries/coordination/zookeeper.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { startZooKeeper } from '../../../support/servers/zookeeper.ts';
import { allStoreCases } from '../store-cases.ts';

describe.runIf(isInstalled('zookeeper'))('a store on ZooKeeper', () => {
  let server: Awaited<ReturnType<typeof startZooKeeper>>;
  beforeAll(async () => (server = await startZooKeeper()), 60_000);
  afterAll(() => server.stop());

  let places = 0;
  const cases = allStoreCases({
    place() {
      const options = { servers: `127.0.0.1:${server.port}`, root: `/place-${++places}` };
      return { open: (clock) => connectZooKeeper({ ...options, ...(clock && { clock }) }) };
    },
  });
  for (const { name, run } of cases) it.concurrent(name, run);
});
