import { afterAll, beforeAll, describe, it } from 'vitest';
import { connectPostgresJobs, sqlJobs } from '../../../../src/entries/jobs/sql.ts';
import { jobEngineCases } from '../../../../src/entries/testing.ts';
import { budget, isThorough } from '../../../support/budget.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { postgresUrl, startPgbouncer, startPostgres, type PostgresServer } from '../../../support/servers/postgres.ts';
import { runCases, sampleOf } from '../../../tools/testing/conformance/run-cases.ts';
import { onEachServer, onSqlite } from '../../transaction/databases.ts';
import { compareWithModel } from '../model-comparison.ts';
import { isHeavy } from './fixtures.ts';

onSqlite('the SQL job engine', (here) => {
  const open = () => sqlJobs({ database: here.database }).engine;
  runCases(jobEngineCases({ place: () => ({ open }) }).filter(isHeavy));
});

onEachServer('the SQL job engine', (here) => {
  const open = () => sqlJobs({ database: here.database }).engine;
  const cases = jobEngineCases({ place: () => ({ open }) });
  // The comparison below makes random calls too.
  runCases(cases.filter(({ name }) => isThorough || here.name === 'postgres' || !name.includes('random calls')));

  it('matches the model for random calls', async () => {
    await using jobs = sqlJobs({ database: here.database });
    await compareWithModel(jobs.engine, budget(3, 200));
  });
});

describe.runIf(isInstalled('postgres'))('`connectPostgresJobs` with serializable isolation, behind PgBouncer', () => {
  let server: PostgresServer;
  let pooler: PostgresServer;
  beforeAll(async () => {
    server = await startPostgres(false, { settings: ['default_transaction_isolation = serializable'] });
    pooler = await startPgbouncer(server.port);
  });
  afterAll(() => pooler.stop().then(() => server.stop()));
  const open = async () => (await connectPostgresJobs({ url: postgresUrl(pooler.port) })).engine;
  runCases(sampleOf(jobEngineCases({ place: () => ({ open }) })));
});
