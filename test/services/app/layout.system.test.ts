import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { createPool } from 'mysql2/promise';
import pg from 'pg';
import postgres from 'postgres';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { openApp } from '../../../src/entries/app.ts';
import { Mutex } from '../../../src/entries/coordination.ts';
import { connectPostgres } from '../../../src/entries/coordination/postgres.ts';
import { sqlJobs } from '../../../src/entries/jobs/sql.ts';
import { SqlRateLimiter } from '../../../src/entries/resilience.ts';
import { mysqlDatabase, postgresDatabase, type Database } from '../../../src/entries/sql.ts';
import { sqlStreams } from '../../../src/entries/stream/sql.ts';
import { Outbox, TransactionTable } from '../../../src/entries/transaction.ts';
import { isInstalled } from '../../support/servers/installed.ts';
import { startMariadb } from '../../support/servers/mariadb.ts';
import { administer, startPostgres, type PostgresServer } from '../../support/servers/postgres.ts';
import { doubling, RULE } from './all-parts.ts';
import { expectJoinsUserTransactions } from './user-transactions.ts';

const log = vi.fn();
const warnings = (): string => JSON.stringify(log.mock.calls);
const open = (target: string | Database) => openApp(target as string, { log });
beforeEach(() => void log.mockClear());

/** Writes one item to each of the five parts, and returns how many of the items already existed. */
async function touchAllParts(target: string | Database): Promise<number> {
  await using app = await open(target);
  const found = [
    await app.store.get('key'),
    await app.jobs.queue('mails').get('job'),
    ...(await app.sagas.operator.list()),
  ];
  let records = 0;
  for await (const _ of app.streams.stream('sales').read()) records = 1;
  const isLimited = !(await app.rateLimiter('visits', { ...RULE, limit: 1 }).allow('ann'));
  await app.store.put('key', 'value');
  await app.jobs.queue('mails').add(1, { id: 'job' });
  await app.streams.stream('sales').append({ data: 1 });
  await app.sagas.start(doubling, 'saga', 1);
  return found.filter(Boolean).length + records + Number(isLimited);
}

describe.runIf(isInstalled('postgres'))('an app on PostgreSQL', () => {
  let server: PostgresServer;
  let count = 0;
  beforeAll(async () => {
    server = await startPostgres(true);
    await administer(server.port, ...['shop', 'web'].map((role) => `CREATE ROLE ${role} LOGIN`));
  });
  afterAll(() => server.stop());
  beforeEach(async () => void (await administer(server.port, `CREATE DATABASE d${++count} OWNER shop`)));

  const urlFor = (role: string, query = ''): string => `postgres://${role}@127.0.0.1:${server.port}/d${count}?${query}`;
  const path = (schemas: string): string => `options=${encodeURIComponent(`-c search_path=${schemas}`)}`;
  function poolOf(role: string, max = 10): pg.Pool {
    const pool = new pg.Pool({ connectionString: urlFor(role), max });
    pool.on('error', () => {}); // `end` resolves before the connections close, so the server's shutdown may reach them
    onTestFinished(() => pool.end());
    return pool;
  }
  const run = (text: string, role = 'postgres') => poolOf(role).query(text.replace('$db', `d${count}`));
  const GRANT =
    'GRANT USAGE ON SCHEMA quorate TO web; GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA quorate TO web';
  const schemasWithTables = async () =>
    (await run("SELECT DISTINCT schemaname FROM pg_tables WHERE tableowner = 'shop' ORDER BY 1")).rows.flatMap(
      Object.values,
    );
  /** Creates an app whose tables are in `public`, and whose store is in `quorate`. */
  const createInPublic = () => touchAllParts(urlFor('shop', 'prefix=public.quorate'));
  const schema = (name: string): string => `CREATE SCHEMA "${name}" AUTHORIZATION shop;`;

  it('completes a store call made inside a transaction that holds the only connection of a `postgres` pool', async () => {
    const sql = postgres(urlFor('shop'), { max: 1, onnotice() {} });
    onTestFinished(() => sql.end());
    await using app = await openApp(postgresDatabase(sql));
    await app.database.transaction(() => app.store.put('key', 'value'));
    expect(await app.store.get('key')).toBeTruthy();
  });

  it.each(['URL', 'pool'])('keeps all tables in the schema quorate if it is first opened by %s', async (by) => {
    await touchAllParts(by === 'URL' ? urlFor('shop') : postgresDatabase(poolOf('shop')));
    expect(await schemasWithTables()).toEqual(['quorate']);
  });

  it('stays in the schema public', async () => {
    await createInPublic();
    expect([await touchAllParts(postgresDatabase(poolOf('shop'))), warnings()]).toEqual([5, '[]']);
  });

  it("is refused if its role's search path begins with another schema, until the schema is named", async () => {
    await createInPublic();
    await run(`${schema('a')} ALTER ROLE shop IN DATABASE $db SET search_path = a, public`);
    await expect(open(urlFor('shop'))).rejects.toThrow('the search path of the connection begins with a');
    expect(await touchAllParts(urlFor('shop', 'prefix=public.quorate'))).toBe(5);
  });

  it("is refused on a connection that is switched to a tenant's schema", async () => {
    const pool = poolOf('shop', 1);
    await pool.query(`${schema('acme')} SET search_path = acme`);
    await expect(open(postgresDatabase(pool))).rejects.toThrow('has switched the connection to acme');
  });

  it('opens on a switched connection that has the only copy of its tables on the path', async () => {
    await createInPublic();
    const pool = poolOf('shop', 1);
    await pool.query(`${schema('acme')} SET search_path = acme, public`);
    expect(await touchAllParts(postgresDatabase(pool))).toBe(5);
  });

  it("keeps a consumer's positions in its own schema when a connection is switched later", async () => {
    const pool = poolOf('shop', 1);
    await using app = await open(postgresDatabase(pool));
    await pool.query(`${schema('acme')} SET search_path = acme`);
    const sales = app.streams.stream('sales', { partitions: 1 });
    await sales.append({ data: 1 });
    await sales.consume('g', () => {}, { database: app.database! }).group.untilCaughtUp();
    expect(await schemasWithTables()).toEqual(['quorate']);
  });

  it('shares its jobs with `sqlJobs`, and its locks with `connectPostgres`', async () => {
    const database = postgresDatabase(poolOf('shop'));
    await touchAllParts(database);
    await using jobs = sqlJobs({ database });
    await using store = await connectPostgres({ url: urlFor('shop') });
    expect([(await jobs.queue('mails').counts()).waiting, (await store.get('key'))?.text]).toEqual([1, 'value']);
  });

  it('shares its rate limits with a `SqlRateLimiter`', async () => {
    const database = postgresDatabase(poolOf('shop'));
    await touchAllParts(database);
    const limiter = new SqlRateLimiter({ ...RULE, limit: 1, name: 'visits', database });
    expect([await limiter.allow('ann'), await schemasWithTables()]).toEqual([false, ['quorate']]);
  });

  it('keeps a `TransactionTable` from creating a second table of sagas', async () => {
    await using app = await open(urlFor('shop'));
    await expect(new TransactionTable(app.database!).createTables()).rejects.toThrow('as in quorate.NAME');
  });

  it("lets another process read a consumer's positions", async () => {
    await using app = await open(urlFor('shop'));
    const [sales, database] = [app.streams.stream('sales'), postgresDatabase(poolOf('shop'))];
    await sales.append({ data: 1 });
    await using consumer = sales.consume('revenue', () => {}, { database: app.database! });
    await consumer.group.untilCaughtUp();
    expect([(await sales.group('revenue', { database }).status()).lag, await schemasWithTables()]).toEqual([
      0,
      ['quorate'],
    ]);
  });

  it('commits jobs synchronously if `synchronous_commit` is off', async () => {
    await run('ALTER DATABASE $db SET synchronous_commit = off');
    await using app = await open(urlFor('shop'));
    await run("ALTER TABLE quorate.quorate_jobs_jobs ADD sync text DEFAULT current_setting('synchronous_commit')");
    await app.jobs.queue('mails').add(1);
    expect((await run('SELECT sync FROM quorate.quorate_jobs_jobs')).rows).toEqual([{ sync: 'on' }]);
  });

  it.each([
    ['its role has the same name as its prefix', 'prefix=shop', '', ''],
    ['its prefix is on the search path', `prefix=work&${path('work,public')}`, '', ''],
    ['its prefix is the schema of a table named store', 'prefix=public', 'CREATE TABLE store (id int)', ''],
    ['its role gets a schema', '', '', schema('shop')],
    ['its role gets the search path public', '', '', 'ALTER ROLE shop IN DATABASE $db SET search_path = public'],
    ['its database gets a search path', '', schema('a'), 'ALTER DATABASE $db SET search_path = a, public'],
    ['its schema needs quotes', 'schema=My-Shop', schema('My-Shop'), ''],
    ['it may not create schemas', '', 'REVOKE CREATE ON DATABASE $db FROM shop', 'GRANT ALL ON DATABASE $db TO shop'],
  ])('finds its data again if %s', async (_, query, before, between) => {
    await run(before);
    await touchAllParts(urlFor('shop', query));
    await run(between);
    expect([await touchAllParts(urlFor('shop', query)), warnings()]).toEqual([5, '[]']);
  });

  it.each(['', 'CREATE SCHEMA AUTHORIZATION web'])(
    'needs only read and write privileges once the tables exist: %s',
    async (more) => {
      await (await open(postgresDatabase(poolOf('shop')))).close();
      await run(`${GRANT}; ${more}`);
      await touchAllParts(urlFor('web'));
      expect([await touchAllParts(urlFor('shop')), warnings()]).toEqual([5, '[]']);
    },
  );

  it.each([path('staging'), 'schema=staging'])('shares nothing with an app at %s', async (query) => {
    await run(schema('staging'));
    await touchAllParts(urlFor('shop'));
    expect([
      await touchAllParts(urlFor('shop', query)),
      await touchAllParts(urlFor('shop', query)),
      warnings(),
    ]).toEqual([0, 5, '[]']);
  });

  it("does not shadow the user's tables", async () => {
    await run('CREATE TABLE sessions AS SELECT 1 AS own', 'shop');
    await touchAllParts(urlFor('shop', 'prefix=shop'));
    expect((await run('SELECT * FROM sessions', 'shop')).rows).toEqual([{ own: 1 }]);
  });

  it.each([
    ['is free', 1, 'prefix=work', ''],
    ['is an empty schema', 1, 'prefix=work', schema('work')],
    ['is a schema with a table', 0, 'prefix=work', `${schema('work')} CREATE TABLE work.own ()`],
    ['is a schema of another role', 0, 'prefix=work', 'CREATE SCHEMA work'],
    ['is the name of another role', 0, 'prefix=web', ''],
    ['is on the search path', 0, `prefix=work&${path('work,public')}`, ''],
    ['is part of a name on the search path', 1, `prefix=work&${path('network,works,public')}`, ''],
  ])('with a prefix that %s, creates %i store schemas', async (_, schemas, query, before) => {
    await run(before);
    await (await open(urlFor('shop', query))).close();
    expect((await run("SELECT FROM pg_proc WHERE proname = 'next_revision'")).rowCount).toBe(schemas);
  });

  it('creates a single store when first opened concurrently by URL and by pool', async () => {
    const apps = await Promise.all([urlFor('shop'), postgresDatabase(poolOf('shop')), urlFor('shop')].map(open));
    const locks = await Promise.all(apps.map(({ store }) => new Mutex(store, 'books').tryLock()));
    await Promise.all(apps.map((app) => app.close()));
    expect(locks.filter(Boolean).length).toBeLessThanOrEqual(1);
  });

  it.each([true, false])(
    "keeps a consumer's offsets across pools (starting on the app's own pool: %s)",
    async (isOwn) => {
      await run(schema('staging'));
      const [pool, handle] = [postgresDatabase(poolOf('shop')), vi.fn()];
      for (const round of [1, 2, 3]) {
        await using app = await (round === 2
          ? openApp(pool, { prefix: 'staging.quorate' })
          : open(urlFor('shop', 'schema=staging')));
        const [sales, database] = [app.streams.stream('sales'), round === 1 && !isOwn ? pool : app.database!];
        await sales.append({ data: round });
        sales.consume('revenue', handle, { database });
        await sales.group('revenue', { database }).untilCaughtUp();
      }
      expect(handle).toHaveBeenCalledTimes(3);
    },
  );

  it("keeps an outbox in the URL's schema whatever the search path is", async () => {
    await run(schema('My-Shop'));
    await using app = await open(urlFor('shop', 'schema=My-Shop'));
    const [outbox, send] = [new Outbox(app.database!), vi.fn()];
    await outbox.createTable();
    await app.database!.transaction((query) =>
      query('SET LOCAL search_path = public').then(() => outbox.add(query, { key: 'a', body: 1 })),
    );
    await using _ = outbox.relay(send);
    await expect.poll(() => send).toHaveBeenCalledOnce();
  });

  it.each([
    ['its store', 'DROP SCHEMA quorate CASCADE'],
    ['all but its store', `DROP SCHEMA public CASCADE; ${schema('public')}`],
    ['one table of its sagas', 'DROP TABLE quorate_transactions_steps'],
  ])('is refused when it has lost %s', async (_, drop) => {
    await createInPublic();
    await run(drop);
    for (const _ of [1, 2]) await expect(open(urlFor('shop'))).rejects.toMatchObject({ code: 'missing-table' });
  });

  it('adopts standalone tables of jobs, streams and sagas without a warning', async () => {
    const database = postgresDatabase(poolOf('shop'));
    await using jobs = sqlJobs({ database });
    await using streams = sqlStreams({ database });
    for (const part of [jobs, streams, new TransactionTable(database)]) await part.createTables();
    await (await open(database)).close();
    expect(log).not.toHaveBeenCalled();
  });

  it('reports the name of a schema that does not exist', async () => {
    await expect(open(urlFor('shop', 'schema=typo'))).rejects.toThrow('the schema typo does not exist');
  });

  it('joins user transactions on a single-connection pool, and leaves the pool open', async () => {
    const pool = poolOf('shop', 1);
    const app = await open(postgresDatabase(pool));
    await expectJoinsUserTransactions(app);
    await app.close();
    expect((await pool.query('SELECT FROM orders')).rowCount).toBe(3);
  });

  it('exposes its pool as app.database, which binds array and JSON parameters correctly', async () => {
    await using app = await open(urlFor('shop'));
    await expectJoinsUserTransactions(app);
    const [row] = await app.database!.connection((query) =>
      query('SELECT $1::int[] AS ids, $2::jsonb AS json', [[1, 2], '[3]']),
    );
    expect(row).toEqual({ ids: [1, 2], json: [3] });
  });

  it("renews a lock while the user's queries occupy the whole pool", async () => {
    await using app = await openApp(urlFor('shop'), { poolSize: 4 });
    const lock = await new Mutex(app.store, 'kept', { ttlMs: 2000 }).lock();
    await Promise.all([1, 2, 3, 4].map(() => app.database!.connection((query) => query('SELECT pg_sleep(2.2)'))));
    expect(lock.signal.aborted).toBe(false);
  });

  describe('with the store in a schema named after the role', () => {
    beforeEach(async () => {
      await (await connectPostgres({ url: urlFor('shop'), schema: 'shop' })).close();
      await touchAllParts(urlFor('shop', 'prefix=public.shop'));
    });

    it('keeps using existing tables in a schema that comes later in the search path', async () => {
      expect([await touchAllParts(urlFor('shop', 'prefix=shop')), warnings()]).toEqual([5, '[]']);
    });

    it("warns of tables split across two schemas, and recovers with the guide's procedure", async () => {
      const [oldUrl, newUrl] = [urlFor('shop', 'prefix=public.shop'), urlFor('shop', 'prefix=shop&schema=shop')];
      await (await open(newUrl)).close();
      await run('DROP TABLE shop.shop_store_head');
      await using split = await open(urlFor('shop', 'prefix=shop'));
      expect(warnings()).toMatch(/uses those in shop, and does not see .* in public/);
      await split.jobs.queue('mails').add(2);
      log.mockClear();

      const command = ['--conditions=quorate-source', 'src/tools/cli/main.ts', 'jobs', 'move', '--to', newUrl];
      await promisify(execFile)(process.execPath, command, { env: { ...process.env, QUORATE_URL: oldUrl } });
      const old = await open(oldUrl);
      old.sagas.work([doubling]);
      await old.sagas.send('saga', 'more', 10);
      expect(await old.sagas.result('saga')).toBe(12);
      const handle = vi.fn();
      old.streams.stream('sales').consume('revenue', handle);
      await old.streams.stream('sales').group('revenue').untilCaughtUp();
      await old.close();
      await run('DROP TABLE public.shop_transactions, public.shop_transactions_steps');

      await using app = await open(urlFor('shop', 'prefix=shop'));
      const { waiting } = await app.jobs.queue('mails').counts();
      expect([waiting, handle.mock.calls.length, (await app.store.get('key'))?.text, warnings()]).toEqual([
        2,
        1,
        'value',
        '[]',
      ]);
    });
  });
});

it.runIf(isInstalled('mariadb'))(
  'an app on a MariaDB pool shares data with an app opened by URL, and joins transactions',
  async () => {
    const server = await startMariadb();
    onTestFinished(() => server.stop());
    const url = `mysql://root@127.0.0.1:${server.port}/test`;
    const pool = createPool(url);
    onTestFinished(() => pool.end());
    expect([await touchAllParts(url), await touchAllParts(mysqlDatabase(pool))]).toEqual([0, 5]);
    await using app = await open(mysqlDatabase(pool));
    await expectJoinsUserTransactions(app);
  },
);
