import { expect, it, onTestFinished } from 'vitest';
import { memoryStore, type CoordinationStore } from '../../../src/entries/coordination.ts';
import { connectEtcd } from '../../../src/entries/coordination/etcd.ts';
import { connectNats } from '../../../src/entries/coordination/nats.ts';
import { connectPostgres } from '../../../src/entries/coordination/postgres.ts';
import { connectRedis } from '../../../src/entries/coordination/redis.ts';
import { defineService, method, rpcServer, type } from '../../../src/entries/rpc.ts';
import { implementSharded, openShards, shardClient, type Shards } from '../../../src/entries/shards.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { openTcpTransport } from '../../../src/entries/transport/tcp.ts';
import { budget, isThorough } from '../../support/budget.ts';
import { startEtcd } from '../../support/servers/etcd.ts';
import { isInstalled, type EngineName } from '../../support/servers/installed.ts';
import { startNats } from '../../support/servers/nats.ts';
import { postgresUrl, startPostgres } from '../../support/servers/postgres.ts';
import { startRedis } from '../../support/servers/redis.ts';
import { embeddedFixture } from '../coordination/embedded/store-fixture.ts';
import { expectRoomsToMove } from './entities/moving-rooms.ts';

const COUNT = budget(48, 1024);

type Open = () => CoordinationStore | Promise<CoordinationStore>;

async function withServer(
  starting: Promise<{ port: number; stop(): unknown }>,
  connect: (port: number) => ReturnType<Open>,
) {
  const server = await starting;
  onTestFinished(async () => void (await server.stop()));
  return () => connect(server.port);
}

const engines: Readonly<Record<string, () => Promise<Open>>> = {
  async embedded() {
    const place = await embeddedFixture(['a', 'b', 'c']);
    onTestFinished(async () => void (await place.remove!()));
    return () => place.open();
  },
  etcd: () => withServer(startEtcd(), (port) => connectEtcd({ endpoints: `http://127.0.0.1:${port}` })),
  postgres: () => withServer(startPostgres(), (port) => connectPostgres({ url: postgresUrl(port) })),
  redis: () => withServer(startRedis(), (port) => connectRedis({ url: `redis://127.0.0.1:${port}` })),
  nats: () => withServer(startNats(), (port) => connectNats({ servers: `nats://127.0.0.1:${port}` })),
};

async function untilOwned(shards: Shards, count: number): Promise<void> {
  for await (const { owned } of shards.watch()) if (owned.length === count) return;
}

const installed = Object.keys(engines).filter((name) => name === 'embedded' || isInstalled(name as EngineName));

it.each(installed)(
  `${COUNT} shards on %s are acquired, rebalanced and handed back without needless moves`,
  async (engine) => {
    const open = await engines[engine]!();
    let [starts, writes, since] = [0, 0, performance.now()];
    const join = async (): Promise<Shards> => {
      const store = await open();
      onTestFinished(() => store.close());
      const [put, remove] = [store.put.bind(store), store.delete.bind(store)];
      store.put = (...all) => (writes++, put(...all));
      store.delete = (...all) => (writes++, remove(...all));
      return openShards(store, {
        name: 'many',
        count: COUNT,
        ttlMs: 60_000,
        unsafe: engine === 'redis',
        run: () => starts++,
      });
    };
    const settled = async (step: string, shards: Shards, count: number): Promise<void> => {
      await untilOwned(shards, count);
      if (isThorough) console.info(`${engine}, ${step}: ${Math.round(performance.now() - since)} ms, ${writes} writes`);
      [writes, since] = [0, performance.now()];
    };
    const a = await join();
    await settled('start', a, COUNT);
    const b = await join();
    await settled('join', b, COUNT / 2);
    await Promise.all([a.close(), settled('leave', b, COUNT)]);
    await b.close();
    expect(starts).toBe(2 * COUNT);
  },
);

it.each(installed)('entities on %s answer, publish, and keep their state when they move', async (engine) => {
  const [open, network] = [await engines[engine]!(), new MemoryNetwork()];
  await expectRoomsToMove(async (id) => {
    const store = await open();
    onTestFinished(() => store.close());
    return { store, transport: network.transport(id), unsafe: engine === 'redis' };
  });
});

it('calls over TCP find their owners through the store, and none fails as members join and leave', async () => {
  await using store = memoryStore();
  const service = defineService('rooms', { say: method({ input: type<number>(), output: type<string>() }) });
  const [layout, heard] = [{ name: 'rooms', count: 8 }, [] as number[]];
  const start = async (id: string) => {
    const transport = await openTcpTransport({ id, cluster: 'chat', listen: { host: '127.0.0.1', port: 0 } });
    const shards = await openShards(store, { ...layout, id, address: transport.status().address! });
    const server = rpcServer({ services: [implementSharded(shards, service, { say: (n) => (heard.push(n), id) })] });
    server.listen(transport);
    return () => shards.close().then(() => server.close().then(() => transport.close()));
  };
  await using transport = await openTcpTransport({ id: 'gateway', cluster: 'chat', listen: null });
  await using shards = await openShards(store, { ...layout, owns: false });
  await using client = shardClient(shards, { transport });
  const rooms = client.service(service);
  let sent = 0;
  const callUntil = async (id: string): Promise<void> => {
    while ((await rooms.say(`room ${sent}`, sent++)) !== id);
  };
  const stopA = await start('a');
  await callUntil('a');
  const stopB = await start('b');
  await callUntil('b');
  await Promise.all([stopA(), start('c').then((stopC) => callUntil('c').then(stopC))]);
  await stopB();
  expect(heard).toEqual([...Array(sent).keys()]);
});
