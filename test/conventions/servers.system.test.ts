import { createPool } from 'mysql2/promise';
import pg from 'pg';
import postgres from 'postgres';
import { describe, expect, it, onTestFinished } from 'vitest';
import { markAsMaintenance } from '../../src/engines/client/engine-calls.ts';
import type { CoordinationStore } from '../../src/entries/coordination.ts';
import { connectPostgres } from '../../src/entries/coordination/postgres.ts';
import { sqlStore } from '../../src/entries/coordination/sql.ts';
import type { Jobs } from '../../src/entries/jobs.ts';
import { connectPostgresJobs, sqlJobs } from '../../src/entries/jobs/sql.ts';
import { mysqlDatabase, postgresDatabase, type Database } from '../../src/entries/sql.ts';
import type { Streams } from '../../src/entries/stream.ts';
import { connectPostgresStreams, sqlStreams } from '../../src/entries/stream/sql.ts';
import { onEachServer } from '../services/transaction/databases.ts';
import { until } from '../support/until.ts';

// The conventions for using a database server (cancellation, renewals, tenants), for each SQL service and driver.

type Call = (signal?: AbortSignal) => Promise<unknown>;
type Open = (options: { database: Database; prefix: string }) => Call | Promise<Call>;

function jobsCall(jobs: Jobs): Call {
  onTestFinished(() => jobs.close());
  return (signal) => jobs.engine.setPaused('mails', true, { signal });
}

function streamsCall(streams: Streams): Call {
  onTestFinished(() => streams.close());
  return (signal) => streams.engine.list({ signal });
}

function storeCall(store: CoordinationStore): Call {
  onTestFinished(() => store.close());
  return (signal) => store.put('key', 'value', { signal });
}

/** Each SQL service, with the suffix of a table that its call uses. */
const SERVICES: readonly (readonly [string, table: string, Open])[] = [
  ['sqlJobs', '_queues', (options) => jobsCall(sqlJobs(options))],
  ['sqlStreams', '_streams', (options) => streamsCall(sqlStreams(options))],
  ['sqlStore', '_head', (options) => storeCall(sqlStore(options))],
];

onEachServer('SQL server conventions', (server) => {
  const isPostgres = server.dialect === 'postgres';
  const run = (text: string) => server.database.connection((query) => query(text));
  let prefixes = 0;
  const endAfterTest = <Pool extends { end(): Promise<void> }>(pool: Pool): Pool => {
    onTestFinished(() => pool.end());
    return pool;
  };
  const poolOfOne = (): Database =>
    isPostgres
      ? postgresDatabase(endAfterTest(new pg.Pool({ connectionString: server.address, max: 1 })))
      : mysqlDatabase(endAfterTest(createPool({ uri: server.address, connectionLimit: 1 })));
  const byUrl = (prefix: string) => ({ url: `${server.address}?schema=public&connection_limit=3`, prefix });
  const onlyPostgres: typeof SERVICES = [
    ['connectPostgresJobs', '_queues', async ({ prefix }) => jobsCall(await connectPostgresJobs(byUrl(prefix)))],
    [
      'connectPostgresStreams',
      '_streams',
      async ({ prefix }) => streamsCall(await connectPostgresStreams(byUrl(prefix))),
    ],
    [
      'connectPostgres',
      '.store',
      async ({ database, prefix }) =>
        storeCall(await connectPostgres({ database, schema: prefix, callTimeoutMs: 600_000, log() {} })),
    ],
    [
      'the package postgres',
      '_queues',
      ({ prefix }) =>
        jobsCall(sqlJobs({ database: postgresDatabase(endAfterTest(postgres(server.address, { max: 1 }))), prefix })),
    ],
  ];
  const lockWaitsQuery = isPostgres
    ? "SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock'"
    : "SELECT 1 FROM information_schema.processlist WHERE state LIKE 'Waiting for table%'";

  it.each([...SERVICES, ...(isPostgres ? onlyPostgres : [])])(
    '%s cancels its blocked query on the server when the caller aborts',
    async (_, table, open) => {
      const prefix = `p${prefixes++}`;
      const call = await open({ database: poolOfOne(), prefix });
      await call();
      await server.database.connection(async (query, discard) => {
        discard();
        await query(isPostgres ? `BEGIN; LOCK ${prefix}${table}` : `LOCK TABLES ${prefix}${table} WRITE`);
        const caller = new AbortController();
        const result = call(caller.signal).catch((error: unknown) => error);
        await until(async () => (await run(lockWaitsQuery)).length === 1);
        caller.abort();
        expect(await result).toBe(caller.signal.reason);
        await until(async () => (await run(lockWaitsQuery)).length === 0);
      });
      await call();
    },
  );

  describe.each(SERVICES)('%s', (_, table, open) => {
    it('runs a maintenance call while the application holds every pooled connection', async () => {
      const database = poolOfOne();
      const call = await open({ database, prefix: `p${prefixes++}` });
      await call();
      const renewal = database.connection(() => call(markAsMaintenance(new AbortController().signal)));
      await expect(renewal.then(() => 'answered')).resolves.toBe('answered');
    });

    it('refuses to open on a connection that is switched to a tenant', async () => {
      const options = { database: poolOfOne(), prefix: `p${prefixes++}` };
      const { database, prefix } = options;
      await run(`CREATE SCHEMA ${prefix}`);
      await database.connection((query) => query(isPostgres ? `SET search_path = ${prefix}` : `USE ${prefix}`));
      await expect((await open(options))()).rejects.toThrow(`has switched the connection to ${prefix}`);
    });

    it('keeps its tables when the connection switches to a tenant that has a copy', async () => {
      const options = { database: poolOfOne(), prefix: `p${prefixes++}` };
      const { database, prefix } = options;
      const call = await open(options);
      await Promise.all([call(), run(`CREATE SCHEMA ${prefix}`)]);
      await (
        await open({ database, prefix: `${prefix}.${prefix}` })
      )();
      await run(`DROP TABLE ${prefix}.${prefix}${table}`); // so the next call fails if it uses the copy
      await database.connection((query) => query(isPostgres ? `SET search_path = ${prefix}` : `USE ${prefix}`));
      await expect(call().then(() => 'answered')).resolves.toBe('answered');
    });

    it("creates no tables in a tenant's schema when the connection switches to it", async () => {
      const options = { database: poolOfOne(), prefix: `p${prefixes++}` };
      const { database, prefix } = options;
      const call = await open(options);
      await Promise.all([call(), run(`CREATE SCHEMA ${prefix}`)]);
      await database.connection((query) => query(isPostgres ? `SET search_path = ${prefix}` : `USE ${prefix}`));
      await call();
      if (isPostgres) {
        await database.connection((query) => query(`SET search_path = ${prefix}, public`));
        const reopenedCall = await open(options);
        await reopenedCall();
      }
      expect(await run(`SELECT 1 FROM information_schema.tables WHERE table_schema = '${prefix}'`)).toEqual([]);
    });
  });

  it.runIf(isPostgres)('`connectPostgresJobs` creates its tables in the schema named in the URL', async () => {
    await run('CREATE SCHEMA "Shop"');
    for (let starts = 0; starts < 2; starts++)
      await jobsCall(await connectPostgresJobs({ url: `${server.address}?schema=Shop` }))();
    expect(await run('SELECT queue FROM "Shop".quorate_jobs_queues')).toEqual([{ queue: 'mails' }]);
  });
});
