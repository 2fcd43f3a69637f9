import { DatabaseSync } from 'node:sqlite';
import { sqlStore } from '../../../../src/entries/coordination/sql.ts';
import { sqlJobs } from '../../../../src/entries/jobs/sql.ts';
import { Database, sqliteDatabase } from '../../../../src/entries/sql.ts';
import { sqlStreams } from '../../../../src/entries/stream/sql.ts';
import * as t from '../../../../src/entries/transaction.ts';
import type { Row, Scene, Table } from '../driver.ts';
import { CLOSED, SOCKET_FAULTS } from '../faults.ts';
import type { Trial } from '../trial.ts';

/** Opens a database whose statements are steps, and the same database without faults. */
export type OpenDatabases = (trial: Trial) => Promise<readonly [faulty: Database, direct: Database]>;

interface Fixture {
  readonly database: Database;
  readonly direct: Database;
  /** A name that no other trial uses. */
  readonly id: string;
  /** Adds a row to the application's table. */
  readonly insert: (query: t.Query) => Promise<unknown>;
  /** Counts those rows. */
  readonly inserted: () => Promise<number>;
  readonly trial: Trial;
}

let lastId = 0;

export const withDatabases =
  (open: OpenDatabases, row: (fixture: Fixture) => Scene | Promise<Scene>): Row =>
  async (trial) => {
    const [database, direct] = await open(trial);
    const id = `id${++lastId}`;
    await direct.connection((query) => query('CREATE TABLE IF NOT EXISTS orders (id VARCHAR(20))'));
    await database.connection((query) => query('SELECT 1'));
    const insert: Fixture['insert'] = (query) => query(`INSERT INTO orders VALUES ('${id}')`);
    const inserted = async (): Promise<number> =>
      (await direct.connection((query) => query(`SELECT 1 FROM orders WHERE id = '${id}'`))).length;
    return row({ database, direct, id, insert, inserted, trial });
  };

/** The rows whose statements differ between SQLite and the servers. */
export function databaseRows(open: OpenDatabases): Table['rows'] {
  const row = withDatabases.bind(null, open);
  const onOutbox = (call: (outbox: t.Outbox, id: string) => unknown): Row =>
    row(async ({ database, direct, id }) => {
      const [outbox, own] = [new t.Outbox(database), new t.Outbox(direct)];
      await outbox.createTable();
      await direct.transaction((query) => own.add(query, { id, key: id, body: 0 }));
      const ofId = `WHERE message_id = '${id}'`;
      await direct.connection((query) => query(`UPDATE quorate_outbox SET attempts = 1, due = 4000000000000 ${ofId}`));
      return [
        () => call(outbox, id),
        () => direct.connection((query) => query(`SELECT due FROM quorate_outbox ${ofId}`)),
      ];
    });
  return {
    'Database.connection': row(({ database, insert, inserted }) => [
      () => database.connection((query) => insert(query).then(() => query('SELECT 1'))),
      inserted,
    ]),
    'Database.connection, with its own transaction': row(({ database, insert, inserted }) => [
      () =>
        database.connection((query) =>
          query('BEGIN')
            .then(() => insert(query))
            .then(() => query('COMMIT')),
        ),
      inserted,
    ]),
    'Database.transaction': row(({ database, insert, inserted }) => [() => database.transaction(insert), inserted]),
    'Database.transaction, with a statement that commits': row(({ database, insert, inserted }) => {
      database.ownerLogging = { log() {} };
      const work = (query: t.Query): unknown =>
        insert(query)
          .then(() => query('COMMIT'))
          .then(() => insert(query));
      return [() => database.transaction(work), inserted];
    }),
    'Outbox.retry': onOutbox((outbox, id) => outbox.retry(id)),
    'Outbox.drop': onOutbox((outbox, id) => outbox.drop(id)),
    'BranchFence.clean': row(async ({ database, direct, id }) => {
      const fence = new t.BranchFence(database);
      await fence.createTable();
      await fence.run({ transaction: id, branch: 'b', operation: 'run' }, () => {});
      const select = `SELECT 1 FROM quorate_fence WHERE transaction_id = '${id}'`;
      const view = async (): Promise<number> => (await direct.connection((query) => query(select))).length;
      // The database's clock decides the age of a row.
      const clean = async (): Promise<void> => void ((await fence.clean(0)) > 0 || (await clean()));
      return [clean, view];
    }),
    'TransactionTable.create': row(async ({ database, direct, id }) => {
      const table = new t.TransactionTable(database);
      await table.createTables();
      const view = async (): Promise<unknown> => (await new t.TransactionTable(direct).get(id))?.state;
      return [() => table.create({ id, name: 'n', input: '{}', owner: 'o', dueInMs: 3_600_000 }), view];
    }),
    'CoordinationStore.put, on SQL': row(async ({ database, direct, id, trial }) => {
      const store = trial.subject(sqlStore({ database, ...trial.options }));
      const other = trial.keep(sqlStore({ database: direct, ...trial.options }));
      await store.put('old', '');
      return [() => store.put(id, '', { signal: trial.signal }), () => other.get(id)];
    }),
    'Queue.add, on SQL': row(async ({ database, direct, id, trial }) => {
      const queue = trial.subject(sqlJobs({ database, ...trial.options })).queue(id);
      const other = trial.keep(sqlJobs({ database: direct, ...trial.options })).queue(id);
      await queue.add(0);
      return [() => queue.add(0, { signal: trial.signal }), async () => (await other.counts()).waiting];
    }),
    'Stream.append, on SQL': row(async ({ database, direct, id, trial }) => {
      const stream = trial.subject(sqlStreams({ database, ...trial.options })).stream(id);
      const other = trial.keep(sqlStreams({ database: direct, ...trial.options })).stream(id);
      await stream.append({ data: 0 });
      return [() => stream.append({ data: 0 }, { signal: trial.signal }), async () => (await other.status()).end];
    }),
  };
}

/** A connection that is released in a transaction rolls it back, as a server would. */
const openSqlite: OpenDatabases = async (trial) => {
  const handle = trial.keep(new DatabaseSync(':memory:'));
  const direct = sqliteDatabase(handle, { clock: trial.clock });
  const connect = async (): Promise<t.SqlConnection> => {
    await trial.step(() => {});
    const connection = await direct.reserve();
    return {
      query: (...statement) => trial.step(() => connection.query(...statement)),
      release() {
        if (handle.isTransaction) handle.exec('ROLLBACK');
        return connection.release(false);
      },
    };
  };
  return [new Database({ dialect: 'sqlite', connect, clock: trial.clock }), direct];
};

const onSqlite = withDatabases.bind(null, openSqlite);
const operation = { transaction: 't', branch: 'b', operation: 'run' };

/** Stores a half message whose transaction has committed. The view includes the outbox. */
const onHalfMessages = (call: (halves: t.HalfMessages, fixture: Fixture) => unknown): Row =>
  onSqlite(async (fixture) => {
    const { database, direct, inserted } = fixture;
    const [outbox, fence] = [new t.Outbox(database), new t.BranchFence(database)];
    const halves = new t.HalfMessages({ producer: 'p', outbox, fence, log() {} });
    for (const part of [outbox, fence, halves]) await part.createTable();
    return [() => call(halves, fixture), async () => [await inserted(), (await new t.Outbox(direct).failing()).length]];
  });

export const sqlite: Table = {
  faults: [...SOCKET_FAULTS, CLOSED],
  rows: {
    ...databaseRows(openSqlite),
    'BranchFence.run': onSqlite(async ({ database, insert, inserted }) => {
      const fence = new t.BranchFence(database);
      await fence.createTable();
      return [() => fence.run(operation, insert), inserted];
    }),
    'Inbox.run': onSqlite(async ({ database, insert, inserted }) => {
      const inbox = new t.Inbox(database);
      await inbox.createTable();
      return [() => inbox.run({ consumer: 'c', id: 'm' }, insert), inserted];
    }),
    'HalfMessages.send': onHalfMessages((halves, { insert }) => halves.send({ key: 'k', body: 0 }, insert)),
    'Coordinator.run, on SQL': onSqlite(async ({ database, direct, insert, trial }) => {
      const [store, fence] = [new t.TransactionTable(database), new t.BranchFence(database)];
      await store.createTables().then(() => fence.createTable());
      const definition = t.saga('s', async (step) => {
        await step('local', t.inDatabase(fence, { run: async (query) => void (await insert(query)) }));
      });
      const options = { store, clock: trial.clock, onProblem() {} };
      const coordinator = trial.subject(t.openCoordinator(options));
      coordinator.work([definition]);
      const view = async (): Promise<boolean> => (await new t.TransactionTable(direct).get('id')) !== null;
      return [() => coordinator.run(definition, 'id'), view];
    }),
  },
};
