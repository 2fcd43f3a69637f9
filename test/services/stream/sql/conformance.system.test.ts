import { afterAll, beforeAll, describe } from 'vitest';
import { connectPostgresStreams, sqlStreams } from '../../../../src/entries/stream/sql.ts';
import { streamEngineCases } from '../../../../src/entries/testing.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { postgresUrl, startPgbouncer, startPostgres, type PostgresServer } from '../../../support/servers/postgres.ts';
import { runCases, sampleOf } from '../../../tools/testing/conformance/run-cases.ts';
import { isHeavy } from '../../jobs/sql/fixtures.ts';
import { onEachServer, onSqlite } from '../../transaction/databases.ts';

onSqlite('the SQL stream engine', (here) => {
  const open = () => sqlStreams({ database: here.database }).engine;
  runCases(streamEngineCases({ place: () => ({ open }) }).filter(isHeavy));
});

onEachServer('the SQL stream engine', (here) => {
  const open = () => sqlStreams({ database: here.database }).engine;
  runCases(streamEngineCases({ place: () => ({ open }) }));
});

describe.runIf(isInstalled('postgres'))('connectPostgresStreams with serializable isolation, behind PgBouncer', () => {
  let server: PostgresServer;
  let pooler: PostgresServer;
  beforeAll(async () => {
    server = await startPostgres(false, { settings: ['default_transaction_isolation = serializable'] });
    pooler = await startPgbouncer(server.port);
  });
  afterAll(() => pooler.stop().then(() => server.stop()));
  const open = async () => (await connectPostgresStreams({ url: postgresUrl(pooler.port) })).engine;
  runCases(sampleOf(streamEngineCases({ place: () => ({ open }) })));
});
