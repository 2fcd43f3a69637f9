import pg from 'pg';
import postgres from 'postgres';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { connectPostgresJobs, sqlJobs } from '../../../../src/entries/jobs/sql.ts';
import { postgresDatabase } from '../../../../src/entries/sql.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { administer, postgresUrl, startPostgres, type PostgresServer } from '../../../support/servers/postgres.ts';
import { until } from '../../../support/until.ts';
import { range } from '../world.ts';
import { begin, jobFixtureOn } from './fixtures.ts';

describe.runIf(isInstalled('postgres'))('the PostgreSQL job engine', () => {
  let server: PostgresServer;
  beforeAll(async () => void (server = await startPostgres()));
  afterAll(() => server.stop());

  function open(driver: string, max: number, settings = {}, user?: string) {
    const url = postgresUrl(server.port, user);
    const pool =
      driver === 'pg' ? new pg.Pool({ connectionString: url, max }) : postgres(url, { max, onnotice: () => {} });
    onTestFinished(() => pool.end());
    return postgresDatabase(pool, settings);
  }

  it.each([1, 4])('runs each job of a backlog once, with claims beside results on %i connections', async (max) => {
    await using jobs = sqlJobs({ database: open('pg', max), prefix: `backlog${max}` });
    const queue = jobs.queue<number>('q');
    await queue.addMany(range(300).map((input) => ({ input })));
    const inputs: number[] = [];
    await using worker = queue.work(({ input }) => void inputs.push(input), { concurrency: 32 });
    await until(async () => worker.status().done === 300);
    expect(inputs).toEqual(range(300));
    expect(await queue.counts()).toMatchObject({ waiting: 0, running: 0, done: 300 });
  });

  it.each(['pg', 'postgres'])(
    'wakes watchers by NOTIFY on a one-connection %s pool, even after a disconnect',
    async (driver) => {
      const clock = new VirtualClock(); // so nothing polls
      const bench = await jobFixtureOn(open(driver, 1), open(driver, 1, { clock }));
      const listeners = "FROM pg_stat_activity WHERE query ILIKE 'listen%'";
      let wakes = 0;
      expect(bench.other.caps.wakes).toBe(true);
      bench.other.watch(bench.queue, 'ready', () => wakes++);
      for (const id of ['a', 'b']) {
        await until(
          async () => (clock.advance(100), (await administer(server.port, `SELECT ${listeners}`)).length === 1),
        );
        wakes = 0;
        await bench.add(id);
        await until(async () => wakes > 0);
        await administer(server.port, `SELECT pg_terminate_backend(pid, 10000) ${listeners}`);
      }
    },
  );

  it('lets two serializable transactions add jobs with the same key', async () => {
    const database = open('pg', 4);
    const bench = await jobFixtureOn(database);
    const both = [await begin(database), await begin(database)];
    for (const { query } of both) await query('SET TRANSACTION ISOLATION LEVEL SERIALIZABLE');
    for (const [at, { query }] of [...both, ...both].entries())
      await bench.engine.add(bench.jobs({ id: `${at}`, key: 'k' }), { query });
    for (const { commit } of both) await commit();
    expect(await bench.engine.counts(bench.queue)).toMatchObject({ waiting: 4 });
  });

  it('does not deadlock with a transaction that adds the same ids in a different order', async () => {
    const database = open('pg', 4, { maxRetries: 0 });
    const bench = await jobFixtureOn(database);
    const { query, commit } = await begin(database);
    await bench.engine.add(bench.jobs('a'), { query });
    const adding = bench.add('b', 'a').catch((error: unknown) => error);
    await until(
      async () =>
        (await administer(server.port, "SELECT FROM pg_stat_activity WHERE query LIKE 'WITH %added%'")).length > 1,
    );
    await bench.engine.add(bench.jobs('b'), { query });
    await commit();
    expect(await adding).not.toMatchObject({ cause: { code: '40P01' } });
  });

  it('works in a custom schema with only DML privileges', async () => {
    const prefix = 'work.jobs';
    const { schema } = sqlJobs({ database: open('pg', 1), prefix });
    const grants = [
      'GRANT USAGE ON SCHEMA work TO few',
      'GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA work TO few',
    ];
    await administer(server.port, 'CREATE USER few', 'CREATE SCHEMA work', ...schema, ...grants);
    const jobs = await connectPostgresJobs({ url: postgresUrl(server.port, 'few'), prefix });
    onTestFinished(() => jobs.close());
    const queue = jobs.queue('q', { limits: { rate: { limit: 9, windowMs: 9 } } });
    queue.work(() => 'done');
    expect(await queue.result((await queue.add(1, { key: 'k' })).id)).toBe('done');
  });

  it('has distinct errors for an unknown user, a missing database and a wrong URL scheme', async () => {
    const connect = (url: string) => connectPostgresJobs({ url });
    await expect(connect(postgresUrl(server.port, 'nobody'))).rejects.toMatchObject({ code: 'unauthorized' });
    await expect(connect(`${postgresUrl(server.port)}x`)).rejects.toMatchObject({ code: 'wrong-server' });
    await expect(connect('mysql://127.0.0.1')).rejects.toMatchObject({ code: 'invalid-option' });
  });

  it('reports outcome `failed` for an add only if it never got a connection', async () => {
    const pool = new pg.Pool({ connectionString: postgresUrl(server.port) });
    const bench = await jobFixtureOn(postgresDatabase(pool));
    const reset = Object.assign(new Error('reset'), { code: 'ECONNRESET' });
    const broken = { query: () => Promise.reject(reset), release() {} };
    await pool.end();
    await expect(bench.add('a')).rejects.toMatchObject({ code: 'unavailable', outcome: 'failed' });
    Object.assign(pool, { connect: async () => broken });
    await expect(bench.add('a')).rejects.toMatchObject({ code: 'unavailable', outcome: 'unknown' });
  });

  it('recovers from a server crash when connected by URL', async () => {
    const jobs = await connectPostgresJobs({ url: postgresUrl(server.port), onError: () => {} });
    onTestFinished(() => jobs.close());
    const queue = jobs.queue<string>('crash');
    queue.work(({ input }) => input);
    await queue.add('before', { id: 'a', delayMs: 200 });
    await server.restart();
    await queue.add('after', { id: 'b' });
    expect([await queue.result('a'), await queue.result('b')]).toEqual(['before', 'after']);
  });
});
