import pg from 'pg';
import { expect, it, onTestFinished } from 'vitest';
import type { NewJob } from '../../../../src/entries/jobs.ts';
import { postgresDatabase, type Database } from '../../../../src/entries/sql.ts';
import { onEachServer } from '../../transaction/databases.ts';
import { jobFixtureOn } from './fixtures.ts';

/** Large enough that PostgreSQL does not prefer a sequential scan. */
const BACKLOGS = process.env['TEST_LOAD'] === 'full' ? [200_000, 200_000] : [12_000, 3000];

const SHAPES: Readonly<Record<string, (at: number) => Partial<NewJob>>> = {
  waiting: () => ({}),
  delayed: () => ({ delayMs: 3_600_000 }),
  priorities: (at) => ({ priority: -(at % 1000) }),
  hot: () => ({ key: 'hot' }),
};

/** The number of rows and index entries that the server has read. */
function rowsRead(database: Database): Promise<number> {
  return database.connection(async (query) => {
    if (database.dialect === 'mysql')
      return (await query("SHOW GLOBAL STATUS LIKE 'Handler_read%'")).reduce(
        (sum, row) => sum + Number(row['Value']),
        0,
      );
    await query('SELECT pg_stat_force_next_flush()');
    const [row] = await query(`SELECT (SELECT sum(seq_tup_read) FROM pg_stat_user_tables WHERE relname LIKE '%jobs') +
      (SELECT sum(idx_tup_read) FROM pg_stat_user_indexes) AS n`);
    return Number(row!['n']);
  });
}

onEachServer('a backlog', (here) => {
  it.each(Object.keys(SHAPES))('is not scanned by claims and settlements: %s', async (shape) => {
    const pool = new pg.Pool({ connectionString: here.address, max: 1 }); // each connection has its own statistics
    onTestFinished(() => pool.end());
    const database = here.dialect === 'postgres' ? postgresDatabase(pool) : here.database;
    const bench = await jobFixtureOn(database, database, `${shape}_jobs`);
    const analyze = () =>
      database.connection((query) => query(`ANALYZE ${here.dialect === 'mysql' ? 'TABLE' : ''} ${shape}_jobs_jobs`));
    await bench.withQueue('-other').add('a');
    await analyze();
    for (let from = 0; from < BACKLOGS[here.dialect === 'postgres' ? 0 : 1]!; from += 1000)
      await bench.add(...Array.from({ length: 1000 }, (_, at) => ({ id: `${from + at}`, ...SHAPES[shape]!(at) })));
    for (const statistics of ['stale', 'fresh']) {
      const before = await rowsRead(database);
      for (const [at, limits] of [{}, {}, { concurrency: 9, keyConcurrency: 2 }].entries()) {
        const id = `${statistics}${at}`;
        await bench.add({ id, priority: 1, key: at === 0 ? null : id }, { id: `${id}-due`, delayMs: at });
        const { jobs } = await bench.claim({ maxJobs: 3, limits });
        expect(jobs[0]!.id).toBe(id);
        for (const job of jobs) await bench.settle(job, { type: 'done' });
      }
      expect((await rowsRead(database)) - before, statistics).toBeLessThan(2000);
      await analyze();
    }
  });
});
