import pg from 'pg';
import postgres from 'postgres';
import { expect, it } from 'vitest';
import {
  BranchFence,
  FinalError,
  inDatabase,
  openCoordinator,
  Outbox,
  postgresDatabase,
  saga,
  TransactionTable,
  type Query,
  type Step,
} from '../../../src/entries/transaction.ts';
import { onEachServer } from './databases.ts';

onEachServer('connections', (here) => {
  it('drops a connection to a server that has become read-only, as after a failover', async () => {
    const { database } = here;
    const run = (text: string) => database.connection((query) => query(text));
    await run('CREATE TABLE writes (number integer)');
    const [on, off] =
      here.dialect === 'postgres'
        ? ['ALTER ROLE postgres SET default_transaction_read_only = on', 'ALTER ROLE postgres RESET ALL']
        : [1, 0].map((value) => `SET GLOBAL ${here.name === 'mysql' ? 'transaction' : 'tx'}_read_only = ${value}`);
    await run(on!);
    const other = here.open();
    const write = () => other.transaction((query) => query('INSERT INTO writes VALUES (1)'));
    await expect(write()).rejects.toMatchObject({ code: 'database-unavailable', outcome: 'failed' });
    await run(off!);
    await write();
  });

  // Only the `pg` pool emits an error when an idle connection dies.
  it.runIf(here.dialect === 'postgres')('survives the termination of an idle connection', async () => {
    const pool = new pg.Pool({ host: '127.0.0.1', port: here.server!.port, user: 'postgres', max: 1 });
    const database = postgresDatabase(pool);
    const idOf = async () => {
      const [row] = await database.connection((query) => query('SELECT pg_backend_pid() AS id'));
      return Number(row!['id']);
    };
    const first = await idOf();
    const removed = new Promise((resolve) => pool.once('remove', resolve));
    await here.database.connection((query) => query('SELECT pg_terminate_backend($1)', [first]));
    await removed; // without a listener the pool has thrown by now
    expect(await idOf()).not.toBe(first);
    await pool.end();
  });

  it.runIf(here.dialect === 'postgres')(
    'supports pools that transform column names, and keeps the transform for user queries',
    async () => {
      for (const transform of [postgres.camel, postgres.pascal, postgres.kebab]) {
        const sql = postgres({
          host: '127.0.0.1',
          port: here.server!.port,
          user: 'postgres',
          transform,
          onnotice() {},
        });
        const database = postgresDatabase(sql);
        const fence = new BranchFence(database);
        await fence.createTable();
        const operation = { transaction: 't1', branch: transform.column.from('the_branch'), operation: 'try' };
        const work = async (query: Query) => Object.keys((await query('SELECT 1 AS my_column'))[0]!);
        const result = [transform.column.from('my_column')];
        expect(await fence.run(operation, work)).toEqual({ verdict: 'first', result });
        expect(await fence.run(operation, work)).toEqual({ verdict: 'repeated', result });
        await sql.end();
      }
    },
  );

  it.runIf(here.dialect === 'postgres')(
    'runs parallel sagas and an outbox relay on a pool of one connection',
    async () => {
      const pool = new pg.Pool({ host: '127.0.0.1', port: here.server!.port, user: 'postgres', max: 1 });
      const database = postgresDatabase(pool);
      const [store, fence] = [new TransactionTable(database), new BranchFence(database)];
      const outbox = new Outbox(database);
      await Promise.all([store.createTables(), fence.createTable(), outbox.createTable()]);
      const tell = (body: string) => (query: Query) => outbox.add(query, { key: 'all', body });
      const kind = saga('parallel', async (step: Step, isRefused: boolean) => {
        const branch = inDatabase(fence, { run: tell('done'), cancel: tell('undone') });
        await Promise.all(['a', 'b', 'c'].map((name) => step(name, branch)));
        if (isRefused) throw new FinalError('no');
      });
      const sent: string[] = [];
      const relay = outbox.relay<string>(({ body }) => void sent.push(body));
      const coordinator = openCoordinator({ store });
      coordinator.work([kind]);
      await Promise.allSettled([false, true, false, true].map((no, i) => coordinator.run(kind, `t${i}`, no)));
      await relay.idle();
      expect([sent.length, sent.filter((body) => body === 'undone').length]).toEqual([18, 6]);
      await coordinator.close();
      await relay.close();
      await pool.end();
    },
  );
});
