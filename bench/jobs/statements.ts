import { setTimeout } from 'node:timers/promises';
import pg from 'pg';
import { connectPostgresJobs } from 'quorate/jobs/sql';
import { postgresUrl, startPostgres } from '../../test/engines/postgres.js';

const WORKERS = 10;
const JOBS = 20;
const GAP_MS = 200;

/**
 * How many statements PostgreSQL counts for each job with a key, at five jobs a second. Ten idle workers have a client
 * each. `BEGIN`, `COMMIT`, polls and sweeps count too.
 */
export async function statementsPerKeyedJob(): Promise<number> {
  const server = await startPostgres(false, { settings: ["shared_preload_libraries = 'pg_stat_statements'"] });
  await using _ = { [Symbol.asyncDispose]: () => server.stop() };
  const url = postgresUrl(server.port);
  await using adder = await connectPostgresJobs({ url });
  const clients = await Promise.all(Array.from({ length: WORKERS }, () => connectPostgresJobs({ url })));
  const observer = new pg.Pool({ connectionString: url });
  const run = async (count: number): Promise<void> => {
    for (let job = 0; job < count; job++) {
      await adder.queue('q').add(job, { key: `key-${job % 3}` });
      await setTimeout(GAP_MS);
    }
  };
  try {
    for (const jobs of clients) jobs.queue('q').work(() => {});
    await run(5); // until all are connected
    await observer.query('CREATE EXTENSION pg_stat_statements; SELECT pg_stat_statements_reset()');
    await run(JOBS);
    const { rows } = await observer.query<{ sum: string }>('SELECT sum(calls) FROM pg_stat_statements');
    return Number(rows[0]!.sum) / JOBS;
  } finally {
    await Promise.all([observer.end(), ...clients.map((jobs) => jobs.close())]);
  }
}
