import { EventEmitter } from 'node:events';
import { DatabaseSync } from 'node:sqlite';
import { expect, it } from 'vitest';
import { Slots } from '../../../src/core/waiting/index.ts';
import { handlerTransaction } from '../../../src/engines/sql/handler-share.ts';
import { scopeToCall } from '../../../src/engines/sql/pool-share.ts';
import { openApp } from '../../../src/entries/app.ts';
import { postgresDatabase, sqliteDatabase } from '../../../src/entries/sql.ts';
import { memoryStreams } from '../../../src/entries/stream.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { Inbox } from '../../../src/entries/transaction.ts';

import { Traffic } from '../../stress/traffic/harness.ts';

/** A database on a mock `pg` pool that never answers the statement `unanswered`. */
function setUp(max: number, unanswered = 'UPDATE') {
  const { clock } = new Traffic();
  const server = { isRunning: true, isConnected: false, canKill: true, held: 0, closed: 0 };
  async function query(text: string): Promise<object[]> {
    if (text.includes('pg_terminate_backend')) return server.canKill ? [{}] : [];
    if (text.includes('backend_start')) return server.isConnected ? [] : [{}];
    if (text.includes('pg_stat_activity')) return server.isRunning ? [] : [{}];
    return text === unanswered ? Promise.withResolvers<object[]>().promise : [];
  }
  class Pool extends EventEmitter {
    readonly options = { max };
    readonly #slots = new Slots(max);
    async connect() {
      await this.#slots.acquire();
      server.held++;
      const release = (isBroken?: boolean) => (
        server.held--,
        (server.closed += Number(isBroken)),
        this.#slots.release()
      );
      return { query, release, processID: 7 };
    }
    async end() {}
  }
  async function outcomeAfter(ms: number, call: Promise<unknown>): Promise<string> {
    let outcome = 'waiting';
    call.then(
      () => (outcome = 'done'),
      (error: NodeJS.ErrnoException) => (outcome = error.code ?? error.message),
    );
    await clock.run(ms);
    return outcome;
  }
  return { database: postgresDatabase(new Pool(), { clock }), server, outcomeAfter };
}

const times = (length: number, call: () => Promise<unknown>) => Promise.all(Array.from({ length }, call));

it.each([1, 10])(
  'transactions that hold every connection of a pool of size %i can still await engine calls',
  async (max) => {
    const { database, server, outcomeAfter } = setUp(max);
    const order = () => database.transaction(() => scopeToCall(database).connection((query) => query('SELECT 1')));
    expect([await outcomeAfter(6000, times(20, order)), server.held]).toEqual(['done', 0]);
  },
);

it('handlers that wait for a lock use at most four fifths of the pool, and keep their connections', async () => {
  const { database, server, outcomeAfter } = setUp(10);
  const handlers = times(12, () => handlerTransaction(database, (query) => query('UPDATE')));
  expect([await outcomeAfter(100_500, handlers), server.held, server.closed]).toEqual(['waiting', 8, 0]);
});

it.each([1, 2, 10])('%i handlers that wait for each other may hold the whole pool', async (max) => {
  const { database, outcomeAfter } = setUp(max);
  const all = Promise.withResolvers<void>();
  let started = 0;
  const meet = () => handlerTransaction(database, () => (++started === max ? all.resolve() : all.promise));
  expect(await outcomeAfter(1500, times(max, meet))).toBe('done');
});

it.each([
  ['BEGIN', 'database-unavailable'],
  ['UPDATE', 'database-unavailable'],
  ['COMMIT', 'commit-unknown'],
])('an unanswered %s fails with %s if the server is not running that statement', async (text, code) => {
  const { database, server, outcomeAfter } = setUp(1, text);
  server.isRunning = false;
  const transaction = database.transaction((query) => query('UPDATE'));
  expect([await outcomeAfter(15_000, transaction), server.closed]).toEqual([code, 1]);
});

it("a transaction whose ROLLBACK gets no response rejects with its callback's error", async () => {
  const { database, outcomeAfter } = setUp(1, 'ROLLBACK');
  const transaction = database.transaction(() => Promise.reject(new Error('refused')));
  expect(await outcomeAfter(3000, transaction)).toBe('refused');
});

it.each([
  ['UPDATE', true, 'database-unavailable'],
  ['UPDATE', false, 'waiting'],
  ['COMMIT', true, 'waiting'],
])(
  'a handler transaction is aborted during %s (statement can be killed: %s, result: %s)',
  async (text, canKill, outcome) => {
    const { database, server, outcomeAfter } = setUp(4, text);
    server.canKill = canKill;
    const attempt = handlerTransaction(database, (query) => query('UPDATE'), { signal: AbortSignal.abort() });
    expect(await outcomeAfter(3000, attempt)).toBe(outcome);
  },
);

it('a SQLite rollback does not undo the writes of code that was already running', async () => {
  const handle = new DatabaseSync(':memory:');
  handle.exec('CREATE TABLE sent (id integer)');
  await using app = await openApp(sqliteDatabase(handle));
  const refused = app.database.transaction((query) => query('SELECT * FROM missing')).catch(() => {});
  for (let id = 0; id < 100; id++) await Promise.resolve(handle.exec(`INSERT INTO sent VALUES (${id})`));
  await refused;
  expect(handle.prepare('SELECT * FROM sent').all()).toHaveLength(100);
});

it("a consumer with slow handlers does not yield to the event loop inside SQLite's transaction", async () => {
  const [handle, clock] = [new DatabaseSync(':memory:'), new VirtualClock()];
  const [yields, done] = [new Set<boolean>(), Promise.withResolvers<void>()];
  let now = 0;
  clock.now = () => now;
  clock.soon = (callback) => void setImmediate(() => (yields.add(handle.isTransaction), callback()));
  await using streams = memoryStreams({ clock });
  const stream = streams.stream<number>('sales', { partitions: 1 });
  await stream.append([{ data: 1 }, { data: 2 }]);
  const database = sqliteDatabase(handle, { clock });
  stream.consume('sum', ({ data }) => (data === 1 ? (now += 20) : done.resolve()), { database });
  await done.promise;
  expect([...yields]).toEqual([false]);
});

it("a BEGIN may wait for two minutes in a pooler's queue", async () => {
  const { database, outcomeAfter } = setUp(4, 'BEGIN');
  const transaction = database.transaction(() => {});
  expect(await outcomeAfter(120_000, transaction)).toBe('waiting');
  expect(await outcomeAfter(60_000, transaction)).toBe('database-unavailable');
});

it('a handler eventually runs even if blocked handlers use the whole connection quota, and one connection stays free', async () => {
  const { database, server, outcomeAfter } = setUp(10);
  const block = () => times(8, () => handlerTransaction(database, (query) => query('UPDATE')));
  void block();
  const awaited = handlerTransaction(database, () => {});
  void block();
  expect([await outcomeAfter(300_500, awaited), server.held]).toEqual(['done', 9]);
});

it("an inbox's rollback on SQLite does not undo the writes of code that was already running", async () => {
  const handle = new DatabaseSync(':memory:');
  handle.exec('CREATE TABLE sent (id integer)');
  const inbox = new Inbox(sqliteDatabase(handle));
  await inbox.createTable();
  const refused = inbox.run({ id: 'a', consumer: 'b' }, (query) => query('SELECT * FROM missing')).catch(() => {});
  for (let id = 0; id < 100; id++) await Promise.resolve(handle.exec(`INSERT INTO sent VALUES (${id})`));
  await refused;
  expect(handle.prepare('SELECT * FROM sent').all()).toHaveLength(100);
});

it('an unanswered statement on a live session fails after a minute in a handler, but keeps waiting outside handlers', async () => {
  const { database, server, outcomeAfter } = setUp(4);
  [server.isRunning, server.isConnected] = [false, true];
  const own = database.transaction((query) => query('UPDATE'));
  const handler = handlerTransaction(database, (query) => query('UPDATE'));
  expect(await outcomeAfter(55_000, handler)).toBe('waiting');
  expect(await outcomeAfter(10_000, handler)).toBe('database-unavailable');
  expect(await outcomeAfter(100_000, own)).toBe('waiting');
});
