import pg from 'pg';
import postgres from 'postgres';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { connectionOf } from '../../../../src/engines/sql/orm-connection.ts';
import { markPrepared } from '../../../../src/engines/sql/prepared.ts';
import { systemClock } from '../../../../src/entries/core.ts';
import { connectPostgresJobs, sqlJobs } from '../../../../src/entries/jobs/sql.ts';
import { postgresDatabase } from '../../../../src/entries/sql.ts';
import { claimInPostgres } from '../../../../src/services/jobs/sql/postgres-claim.ts';
import { JobSession } from '../../../../src/services/jobs/sql/session.ts';
import type { SqlEngine } from '../../../../src/services/jobs/sql/sql-engine.ts';
import { JobFixture } from '../../../../src/tools/testing/conformance/job-fixture.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { postgresUrl, startPgbouncer, startPostgres, type PostgresServer } from '../../../support/servers/postgres.ts';
import { claimOf } from '../embedded/job-builders.ts';
import { range } from '../world.ts';

describe.runIf(isInstalled('postgres'))("the job engine's prepared statements", () => {
  const DRIVERS = ['url', 'pg', 'postgres'];
  let server: PostgresServer;
  let pooler: PostgresServer;
  let serial = 0;
  beforeAll(async () => {
    const counting = ["shared_preload_libraries = 'pg_stat_statements'", 'pg_stat_statements.track_planning = on'];
    server = await startPostgres(false, { settings: [...counting, 'autovacuum = off'] });
    pooler = await startPgbouncer(server.port);
  });
  afterAll(() => pooler.stop().then(() => server.stop()));

  function connect(driver: string, url: string, prefix: string) {
    if (driver === 'url') return connectPostgresJobs({ url, prefix, maxConnections: 1 });
    const pool =
      driver === 'pg' ? new pg.Pool({ connectionString: url, max: 1 }) : postgres(url, { max: 1, onnotice() {} });
    onTestFinished(() => pool.end());
    return sqlJobs({ database: postgresDatabase(pool), prefix });
  }

  async function open(driver: string, { port } = server) {
    const prefix = `p${serial++}`;
    const jobs = await connect(driver, postgresUrl(port), prefix);
    onTestFinished(() => jobs.close());
    const engine = jobs.engine as SqlEngine;
    const { database } = engine.access;
    const bench = new JobFixture(engine, engine, 'q', { clock: systemClock, timeoutMs: 20_000 });
    const ask = (text: string) => database.connection((query) => query(text));
    await jobs.createTables();
    await ask('CREATE EXTENSION IF NOT EXISTS pg_stat_statements');

    /** Adds, claims and finishes jobs one by one. */
    async function runJobs(count: number): Promise<void> {
      for (const at of range(count)) {
        await bench.add(`j${serial++}`);
        const { id, claim } = (await bench.claim({ maxJobs: 1 + at })).jobs[0]!;
        await engine.exchange('q', [{ id, claim, type: 'done' }], claimOf(`c${serial++}`, { maxJobs: 1 }));
      }
    }
    async function costOf(count: number) {
      await ask('SELECT pg_stat_statements_reset()');
      await runJobs(count);
      const [cost] = await ask(`SELECT sum(calls)::int AS statements, sum(plans)::int AS plans,
        sum(shared_blks_hit + shared_blks_read)::int AS blocks FROM pg_stat_statements WHERE query ~ '${prefix}_jobs|amount'`);
      return cost!;
    }
    return { jobs, database, prefix, ask, pass: runJobs, costOf };
  }

  it.each(DRIVERS)('adds, claims and completes a job in three statements without replanning (%s)', async (driver) => {
    const { pass: runJobs, costOf } = await open(driver);
    await runJobs(8);
    expect(await costOf(3)).toMatchObject({ statements: 9, plans: 0 });
  });

  it('reads few blocks for a page of a large backlog', async () => {
    const { jobs, prefix, ask } = await open('url');
    for (const part of range(20))
      await jobs.queue('q').addMany(range(1000).map((input) => ({ input, priority: part % 2 })));
    const { jobs: first } = await jobs.queue('q').list('waiting', { limit: 1 });
    await jobs.queue('q').whyWaiting(first); // the first plan also reads the catalog
    await ask('SELECT pg_stat_statements_reset()');
    const { next } = await (jobs.engine as SqlEngine).browse('q', { state: 'waiting', after: null, limit: 5 });
    await (jobs.engine as SqlEngine).browse('q', { state: 'waiting', after: next, limit: 5 });
    expect(await jobs.queue('q').whyWaiting(first)).toEqual(['worker']);
    const [cost] = await ask(
      `SELECT sum(shared_blks_hit + shared_blks_read)::int AS blocks FROM pg_stat_statements WHERE query ~ '${prefix}_jobs'`,
    );
    expect(cost!['blocks']).toBeLessThan(100);
  });

  it('avoids table scans after a burst, even if VACUUM shrank the table beforehand', async () => {
    const { jobs, prefix, ask, pass: runJobs, costOf } = await open('url');
    const burst = range(1000).map(() => ({ input: 'x'.repeat(1800) }));
    for (let round = 0; round < 2; round++) {
      await ask(`TRUNCATE ${prefix}_jobs, ${prefix}_sizes`);
      await ask(`VACUUM ANALYZE ${prefix}_jobs`);
      await runJobs(8);
      for (let part = 0; part < 3; part++) await jobs.queue('q').addMany(burst);
      await runJobs(8);
      expect((await costOf(1))['blocks']).toBeLessThan(500); // the table has 750 blocks
    }
  });

  it.each([0, 1])('reads `rates` at most once per claim after ANALYZE (tombstones: %i)', async (tombstones) => {
    const { jobs, database, prefix, ask } = await open('url');
    const receipts = 50;
    await jobs.queue('q').addMany(range(64).map((input) => ({ input })));
    await ask(`INSERT INTO ${prefix}_rates SELECT 'claim:q/' || n, 'q', 0 FROM generate_series(1, ${receipts}) n
      UNION ALL SELECT 'token:q/' || n, 'q', 2e12 FROM generate_series(1, ${tombstones}) n`);
    await ask(`ANALYZE ${prefix}_jobs, ${prefix}_rates`);
    const rowsRead = await database.transaction(async (query) => {
      const countRows = async () => {
        const [row] = await query(`SELECT (seq_tup_read + idx_tup_fetch)::int AS count
          FROM pg_stat_xact_user_tables WHERE relname = '${prefix}_rates'`);
        return Number(row!['count']);
      };
      const before = await countRows();
      const claim = claimOf('c', { maxJobs: 64 });
      const request = { queue: 'q', claim, settlements: [], withKeys: false, floor: undefined };
      const { served } = await claimInPostgres(new JobSession('postgres', prefix, query), request);
      expect(served).toHaveProperty('claimed.jobs.length', 64);
      return (await countRows()) - before;
    });
    expect(rowsRead).toBeLessThanOrEqual(receipts + tombstones + 1); // with the claim's own receipt
  });

  it.each(DRIVERS)('works when PgBouncer loses prepared statements, even inside transactions (%s)', async (driver) => {
    const { jobs, database, ask, pass: runJobs } = await open(driver, pooler);
    for (const input of range(3)) {
      await database.transaction(async (query) => {
        await query('DEALLOCATE ALL'); // as if the pooler had chosen another session
        await jobs.queue('other').add(input, { query });
        await query(markPrepared('SELECT $1::text'), ['ours']);
        if (driver === 'url') await connectionOf<postgres.Sql>(query)`SELECT ${'of the user'}::text`;
      });
    }
    expect(await jobs.queue('other').counts()).toMatchObject({ waiting: 3 });
    await runJobs(2);
    await ask('DEALLOCATE ALL');
    await runJobs(2);
    expect(await ask('SELECT name FROM pg_prepared_statements')).toHaveLength(0);
  });

  it.each(DRIVERS)('caps the number of prepared statements (%s)', async (driver) => {
    const { database, ask } = await open(driver);
    for (const at of range(120))
      await database.connection((query) => query(markPrepared(`SELECT $1::text, ${at}`), ['']));
    expect((await ask('SELECT name FROM pg_prepared_statements')).length).toBeLessThanOrEqual(101);
  });
});
