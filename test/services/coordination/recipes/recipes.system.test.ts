import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  IdBlocks,
  NodeNumbers,
  Registry,
  Settings,
  Tasks,
  type CoordinationStore,
} from '../../../../src/entries/coordination.ts';
import { connectConsul } from '../../../../src/entries/coordination/consul.ts';
import { connectEtcd } from '../../../../src/entries/coordination/etcd.ts';
import { connectPostgres } from '../../../../src/entries/coordination/postgres.ts';
import { connectRedis } from '../../../../src/entries/coordination/redis.ts';
import { connectZooKeeper } from '../../../../src/entries/coordination/zookeeper.ts';
import { isThorough } from '../../../support/budget.ts';
import { startConsul } from '../../../support/servers/consul.ts';
import { startEtcd } from '../../../support/servers/etcd.ts';
import { FakeConsul } from '../../../support/servers/fake-consul.ts';
import { isInstalled, type EngineName } from '../../../support/servers/installed.ts';
import { startPostgres } from '../../../support/servers/postgres.ts';
import { startRedis } from '../../../support/servers/redis.ts';
import { startZooKeeper } from '../../../support/servers/zookeeper.ts';
import { until } from '../../../support/until.ts';
import { embeddedFixture } from '../embedded/store-fixture.ts';

interface EngineFixture {
  /** Opens a new client of the store. */
  open(): CoordinationStore | Promise<CoordinationStore>;
  stop(): unknown;
}

const engines: Readonly<
  Record<string, { readonly engine?: EngineName; readonly start: () => Promise<EngineFixture> }>
> = {
  'an embedded store': {
    async start() {
      const fixture = await embeddedFixture(['a', 'b', 'c']);
      return { open: () => fixture.open(), stop: () => fixture.remove!() };
    },
  },
  etcd: {
    engine: 'etcd',
    async start() {
      const server = await startEtcd();
      return { open: () => connectEtcd({ endpoints: `http://127.0.0.1:${server.port}` }), stop: () => server.stop() };
    },
  },
  ZooKeeper: {
    engine: 'zookeeper',
    async start() {
      const server = await startZooKeeper();
      return { open: () => connectZooKeeper({ servers: `127.0.0.1:${server.port}` }), stop: () => server.stop() };
    },
  },
  'a fake Consul': {
    async start() {
      const server = new FakeConsul();
      const endpoints = await server.start();
      return { open: () => connectConsul({ endpoints }), stop: () => server.stop() };
    },
  },
  Consul: {
    engine: 'consul',
    async start() {
      const server = await startConsul();
      return { open: () => connectConsul({ endpoints: `http://127.0.0.1:${server.port}` }), stop: () => server.stop() };
    },
  },
  Redis: {
    engine: 'redis',
    async start() {
      const server = await startRedis();
      return { open: () => connectRedis({ url: `redis://127.0.0.1:${server.port}` }), stop: () => server.stop() };
    },
  },
  PostgreSQL: {
    engine: 'postgres',
    async start() {
      const server = await startPostgres();
      const url = `postgres://postgres@127.0.0.1:${server.port}/postgres`;
      return { open: () => connectPostgres({ url }), stop: () => server.stop() };
    },
  },
};

/** Resolves with the first value from `source` that satisfies `matches`. */
async function firstMatch<Value>(source: AsyncIterable<Value>, matches: (value: Value) => boolean): Promise<Value> {
  for await (const value of source) if (matches(value)) return value;
  throw new Error('the source has ended');
}

const quick = ['an embedded store'];

describe.each(Object.entries(engines).filter(([name]) => isThorough || quick.includes(name)))(
  'recipes on %s',
  (_, { engine, start }) => {
    const isAvailable = engine === undefined || isInstalled(engine);
    let fixture: EngineFixture;
    let stores: readonly [CoordinationStore, CoordinationStore];
    beforeAll(async () => {
      if (!isAvailable) return;
      fixture = await start();
      stores = [await fixture.open(), await fixture.open()];
    });
    afterAll(async () => {
      if (!isAvailable) return;
      for (const store of [...stores].reverse()) await store.close(); // the first store may be the cluster member
      await fixture.stop();
    });

    describe.runIf(isAvailable)('two processes', () => {
      it.concurrent('discover a service, and see it removed when it deregisters', async () => {
        const [a, b] = stores;
        const registration = await new Registry(a).register('api', { address: 'a:1' });
        await firstMatch(new Registry(b).endpoints('api'), ([endpoint]) => endpoint?.node === 'a:1');
        await registration.deregister();
        await firstMatch(new Registry(b).watch('api'), (list) => list.length === 0);
      });

      it.concurrent('get distinct node numbers and ids', async () => {
        const numbers = await Promise.all(
          stores.map((store) => new NodeNumbers(store, 'shop', { unsafe: true }).take()),
        );
        expect(numbers.map(({ number }) => number).sort()).toEqual([0, 1]);
        const blocks = stores.map((store) => new IdBlocks(store, 'orders', { size: 2 }));
        const ids = await Promise.all(Array.from({ length: 10 }, (_, call) => blocks[call % 2]!.next()));
        expect(new Set(ids).size).toBe(10);
      });

      it.concurrent('see the same settings and history after a rollback', async () => {
        const [a, b] = stores.map((store) => new Settings(store, 'shop', { initial: { limit: 1 } }));
        for (const limit of [2, 3, 4]) await a!.set({ limit });
        await a!.rollback(2);
        expect(await firstMatch(b!.watch(), ({ version }) => version === 4)).toMatchObject({ value: { limit: 3 } });
        expect((await b!.history()).map(({ version }) => version)).toEqual([4, 3, 2, 1]);
      });

      it.concurrent('share the subtasks of a split task', async () => {
        const controller = new AbortController();
        const [a, b] = stores.map((store) => new Tasks<number[] | number, number>(store, 'sums', { unsafe: true }));
        const working = [a!, b!].map((tasks) =>
          tasks.work(
            async (task) => {
              if (typeof task.input === 'number') return task.input;
              const parts = await task.gather();
              if (parts === null) return task.split(task.input);
              return parts.reduce((sum, part) => sum + (part.status === 'fulfilled' ? part.value : NaN), 0);
            },
            { concurrency: 4, signal: controller.signal },
          ),
        );
        await a!.add(
          'sum',
          Array.from({ length: 20 }, (_, number) => number),
        );
        await until(async () => (await b!.get('sum'))?.state === 'done');
        expect((await b!.get('sum'))?.result).toBe(190);
        controller.abort();
        await Promise.all(working);
      });
    });
  },
);
