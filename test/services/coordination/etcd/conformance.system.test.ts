import { afterAll, beforeAll, describe, it } from 'vitest';
import { connectEtcd } from '../../../../src/entries/coordination/etcd.ts';
import { startEtcd } from '../../../support/servers/etcd.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { allStoreCases } from '../store-cases.ts';

describe.runIf(isInstalled('etcd'))('a store on etcd', () => {
  let server: Awaited<ReturnType<typeof startEtcd>>;
  beforeAll(async () => (server = await startEtcd()), 60_000);
  afterAll(() => server.stop());

  let places = 0;
  const cases = allStoreCases({
    place() {
      const options = { endpoints: `http://127.0.0.1:${server.port}`, prefix: `place-${++places}/` };
      return { open: (clock) => connectEtcd({ ...options, ...(clock && { clock }) }) };
    },
  });
  for (const { name, run } of cases) it.concurrent(name, run);
});
