import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, it } from 'vitest';
import { etcdGateway } from '../../../../src/entries/coordination/etcd-gateway.ts';
import { connectEtcd } from '../../../../src/entries/coordination/etcd.ts';
import { fetchListener } from '../../../../src/entries/http/node.ts';
import { type StorePlace } from '../../../../src/entries/testing.ts';
import { embeddedFixture } from '../embedded/store-fixture.ts';
import { allStoreCases } from '../store-cases.ts';

describe("the etcd client, against an embedded store's gateway", () => {
  let place: StorePlace;
  let server: Server;
  beforeAll(async () => {
    place = await embeddedFixture(['a']);
    server = createServer(fetchListener(etcdGateway(await place.open())));
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
  });
  afterAll(async () => {
    server.closeAllConnections();
    server.close();
    await place.remove!();
  });

  let places = 0;
  const cases = allStoreCases({
    place() {
      const { port } = server.address() as AddressInfo;
      const options = { endpoints: `http://127.0.0.1:${port}`, prefix: `place-${++places}/` };
      return { open: (clock) => connectEtcd({ ...options, ...(clock && { clock }) }) };
    },
  });
  for (const { name, run } of cases) it.concurrent(name, run);
});
