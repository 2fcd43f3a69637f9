import { createPool, type PoolOptions } from 'mysql2/promise';
import pg from 'pg';
import { expect, it, onTestFinished } from 'vitest';
import { sqlJobs } from '../../../../src/entries/jobs/sql.ts';
import { mysqlDatabase, postgresDatabase, type Database } from '../../../../src/entries/sql.ts';
import { onDatabases } from '../../transaction/databases.ts';
import { jobFixtureOn } from './fixtures.ts';

const createTables = (database: Database) => sqlJobs({ database, prefix: 'refused' }).createTables();
const refusal = (code: string, words: string) => ({ code, message: expect.stringContaining(words) as string });

onDatabases(['mariadb', 'mysql'], 'database settings for jobs', (here) => {
  const administer = (text: string) => here.database.connection((query) => query(text));
  function open(options: PoolOptions, settings?: string): Database {
    const pool = createPool({ uri: here.address, ...options });
    if (settings !== undefined) pool.pool.on('connection', (connection) => connection.query(`SET ${settings}`));
    onTestFinished(() => pool.end());
    return mysqlDatabase(pool);
  }

  it.each(['latin1', 'utf8_general_ci'])('preserves all Unicode characters on a %s connection', async (charset) => {
    const bench = await jobFixtureOn(open({ charset }), here.database);
    const ids = ['é😀', 'é😁'];
    expect(await bench.add(...ids.map((id) => ({ id, input: id })))).toEqual([true, true]);
    for (const job of await bench.claimOnly(ids)) await bench.settle(job, { type: 'done', outcome: job.input });
    for (const engine of [bench.engine, bench.other])
      expect(await engine.get(bench.queue, 'é😁')).toMatchObject({ state: 'done', input: 'é😁', outcome: 'é😁' });
  });

  it('works with `sql_safe_updates`, and leaves it enabled', async () => {
    const database = open({ connectionLimit: 1 }, 'sql_safe_updates = 1');
    const bench = await jobFixtureOn(database, database, 'safe');
    await bench.add('a', 'b', 'c');
    for (const job of await bench.claimOnly(['a', 'b', 'c'])) await bench.settle(job, { type: 'done' });
    expect(await bench.engine.sweep(bench.queue, { state: 'done', maxAgeMs: 0, maxCount: 0 })).toBe(3);
    expect(await database.connection((query) => query('SELECT @@sql_safe_updates AS safe'))).toEqual([{ safe: 1 }]);
  });

  it('rejects connections with `rowsAsArray` or `sql_select_limit`', async () => {
    await expect(createTables(open({ rowsAsArray: true }))).rejects.toMatchObject(
      refusal('wrong-server', 'rowsAsArray'),
    );
    const limited = createTables(open({}, 'sql_select_limit = 1000'));
    await expect(limited).rejects.toMatchObject(refusal('wrong-server', 'sql_select_limit'));
  });

  it('requires a `max_allowed_packet` of at least 16 MiB', async () => {
    await administer(`SET GLOBAL max_allowed_packet = ${2 ** 24 - 1024}`);
    await expect(createTables(open({}))).rejects.toMatchObject(refusal('wrong-server', 'max_allowed_packet'));
    await administer(`SET GLOBAL max_allowed_packet = ${2 ** 24}`);
    const bench = await jobFixtureOn(open({}));
    const jobs = ['a', 'b', 'c', 'd'].map((id) => ({ id, input: 'é'.repeat(2 ** 19) }));
    expect(await bench.add(...jobs)).toEqual([true, true, true, true]);
  });
});

onDatabases(['postgres'], 'database settings for jobs', (here) => {
  const administer = (text: string) => here.database.connection((query) => query(text));
  function open(options: pg.PoolConfig) {
    const pool = new pg.Pool({ host: '127.0.0.1', port: here.server!.port, user: 'postgres', ...options });
    onTestFinished(() => pool.end());
    return { pool, database: postgresDatabase(pool) };
  }

  it('rejects a database with LATIN1 encoding', async () => {
    await administer("CREATE DATABASE latin ENCODING 'LATIN1' TEMPLATE template0");
    const { database } = open({ database: 'latin' });
    await expect(createTables(database)).rejects.toMatchObject(refusal('wrong-server', 'LATIN1'));
  });

  it('suggests `jobs.schema` when the user may not create tables', async () => {
    await administer('REVOKE CREATE ON SCHEMA public FROM PUBLIC');
    await administer('CREATE USER few');
    const { database } = open({ user: 'few', database: 'postgres' });
    await expect(createTables(database)).rejects.toMatchObject(refusal('no-permission', 'jobs.schema'));
  });

  it("discards a connection after the driver's query timeout", async () => {
    const { pool, database } = open({ query_timeout: 500 });
    const slow = database.transaction((query) => query('SELECT pg_sleep(60)'));
    await expect(slow).rejects.toMatchObject({ code: 'database-unavailable' });
    expect(pool.totalCount).toBe(0); // its transaction is still open, and would swallow later jobs
  });
});
