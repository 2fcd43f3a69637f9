// The child process that runs one coordination store under load.
import { Mutex, type CoordinationStore } from 'quorate/coordination';
import { connectPostgres } from 'quorate/coordination/postgres';
import { sqlStore } from 'quorate/coordination/sql';
import { postgresDatabase } from 'quorate/sql';
import { Child } from '../child.ts';
import { loadOptionsFor, type Subject } from '../cluster/cases.ts';
import { Cluster } from '../cluster/cluster.ts';
import { atEnd, closeAtEnd, durablePostgres, createPool } from '../compare/servers.ts';
import { closedLoop, serve, type Load } from '../compare/subject.ts';
import { Etcd } from '../peers/etcd-load/run.ts';
import type { Puts } from './writer.ts';

export type Setup = keyof typeof SETUPS;

const VALUE = 'v'.repeat(128);
const LONGEST_ROUND_SECONDS = 3600;

function clusterLoads(cluster: Subject): Record<string, Load> {
  atEnd(() => cluster.stop());
  const load = (does: 'put' | 'lock', clients: number): Load => ({
    run: (puts) => cluster.load({ ...loadOptionsFor(clients), does, puts, seconds: LONGEST_ROUND_SECONDS }),
  });
  return {
    'put, 1 client': load('put', 1),
    'put, 64 clients': load('put', 64),
    'lock and unlock, 1 client': load('lock', 1),
    'lock and unlock, 16 clients': load('lock', 16),
  };
}

function storeLoads(store: CoordinationStore): Record<string, Load> {
  const put = (number: number) => store.put(`key-${number % 1000}`, VALUE);
  return {
    'put, 1 caller': closedLoop(1, put),
    'put, 64 callers': closedLoop(64, put),
    'lock and unlock, 64 callers': closedLoop(64, (number) => new Mutex(store, `lock-${number % 1000}`).run(() => {})),
  };
}

/** With one caller in each process, no puts can share a request. */
function fromProcesses(length: number, url: string): Load {
  const writers = Array.from({ length }, () =>
    closeAtEnd(new Child<Puts, void>(new URL('writer.ts', import.meta.url))),
  );
  const put = (count: number) => Promise.all(writers.map((writer) => writer.ask({ url, value: VALUE, count })));
  return {
    before: () => put(1),
    async run(count) {
      const each = Math.ceil(count / length);
      await put(each);
      return { count: each * length };
    },
  };
}

const SETUPS = {
  embedded: async () => clusterLoads(await Cluster.start(3, { engine: 'store' })),
  etcd: async () => clusterLoads((await Etcd.start())!),
  sqlStore: async () =>
    storeLoads(closeAtEnd(sqlStore({ database: postgresDatabase(createPool(await durablePostgres())) }))),
  async connectPostgres() {
    const url = await durablePostgres();
    return { ...storeLoads(closeAtEnd(await connectPostgres({ url }))), 'put, 8 processes': fromProcesses(8, url) };
  },
};

serve((setup: Setup) => SETUPS[setup]());
