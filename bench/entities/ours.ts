import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout } from 'node:timers/promises';
import type { CoordinationStore } from 'quorate/coordination';
import { sqlStore } from 'quorate/coordination/sql';
import { openEntities, type Entities, type EntityContext } from 'quorate/shards';
import { sqliteDatabase } from 'quorate/sql';
import { openTcpTransport } from 'quorate/transport/tcp';
import { openServer } from '../rpc/transport.ts';
import { keyOf, TEXT, type Contender } from './contender.ts';

/** An entity whose only field is its context. */
class Echo {
  readonly #context: EntityContext<string>;

  constructor(context: EntityContext<string>) {
    this.#context = context;
  }

  sync(text: string): string {
    return text;
  }

  async async(text: string): Promise<string> {
    return text;
  }

  publish(text: string, count: number): void {
    for (let i = 0; i < count; i++) this.#context.publish(text);
  }
}

/** The requests that this process has made to its store. The store's own polls and renewals are not counted. */
export let storeRequests = 0;

let entities: Entities<Echo, string>;

function openStore(folder: string): CoordinationStore {
  const store = sqlStore({ database: sqliteDatabase(new DatabaseSync(join(folder, 'store.db'), { timeout: 5000 })) });
  for (const name of ['get', 'list', 'put', 'delete', 'enqueue', 'watch', 'openSession'] as const) {
    const request = store[name].bind(store) as (...args: unknown[]) => unknown;
    Object.assign(store, { [name]: (...args: unknown[]) => (storeRequests++, request(...args)) });
  }
  return store;
}

/** Entities on a SQLite store, with default options except for the limits that would close them. */
export const ours: Contender = {
  async serve() {
    const folder = mkdtempSync(join(tmpdir(), 'quorate-bench-'));
    process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
    entities = await openEntities<Echo, string>(openStore(folder), {
      name: 'echo',
      transport: (await openServer()).transport,
      open: (_key, context) => new Echo(context),
      maxOpen: 1_000_000,
      idleMs: Infinity,
    });
    while (entities.status().shards.owners.includes(null)) await setTimeout(20);
    return folder;
  },
  async connect(folder) {
    const transport = await openTcpTransport({ id: 'client', cluster: 'bench', listen: null });
    entities = await openEntities<Echo, string>(openStore(folder), { name: 'echo', transport });
    return (key, method, text) => entities.get(key)[method](text);
  },
};

/** Returns the messages per second that all subscribers receive together. Each batch is published by one call. */
export async function receive(keys: number, subscribersPerKey: number, seconds: number): Promise<number> {
  const batch = Math.ceil(100 / keys);
  let count = 0;
  await using all = new AsyncDisposableStack();
  const topics = Array.from({ length: keys }, (_, index) => {
    const key = keyOf(index);
    return { key, subscribers: Array.from({ length: subscribersPerKey }, () => all.use(entities.subscribe(key))) };
  });
  await Promise.all(topics.flatMap(({ subscribers }) => subscribers.map((subscriber) => subscriber.next())));
  const read = async (subscriber: (typeof topics)[0]['subscribers'][0]): Promise<void> => {
    for (let i = 0; i < batch; i++, count++)
      if ((await subscriber.next()).value?.type !== 'message') throw new Error('a subscriber has missed a message');
  };
  const start = performance.now();
  const end = start + 1000 * seconds;
  await Promise.all(
    topics.map(async ({ key, subscribers }) => {
      while (performance.now() < end)
        await Promise.all([entities.get(key).publish(TEXT, batch), ...subscribers.map(read)]);
    }),
  );
  return (1000 * count) / (performance.now() - start);
}
