import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { connectPostgres } from '../../../src/entries/coordination/postgres.ts';
import { sqlStore } from '../../../src/entries/coordination/sql.ts';
import { postgresDatabase } from '../../../src/entries/sql.ts';
import { sqlStreams } from '../../../src/entries/stream/sql.ts';
import { isInstalled } from '../../support/servers/installed.ts';
import { postgresUrl, startPostgres, type PostgresServer } from '../../support/servers/postgres.ts';

describe.runIf(isInstalled('postgres'))('two kinds of store in one database', () => {
  let server: PostgresServer;
  beforeAll(async () => void (server = await startPostgres()));
  afterAll(() => server.stop());

  async function emptyDatabase() {
    const pool = new pg.Pool({ connectionString: postgresUrl(server.port) });
    onTestFinished(() => pool.end());
    await pool.query('DROP SCHEMA IF EXISTS quorate, public CASCADE; CREATE SCHEMA public');
    const log = vi.fn();
    const warnings = () => log.mock.calls.flatMap(([, text]) => /a store of (.*?),/.exec(text as string)?.[1] ?? []);
    return { warnings, options: { database: postgresDatabase(pool), log, callTimeoutMs: 60_000 } };
  }

  it('`connectPostgres` issues higher revisions than an existing `sqlStore`', async () => {
    const { options } = await emptyDatabase();
    await using old = sqlStore(options);
    const last = await old.put('a', '');
    await using store = await connectPostgres({ ...options, schema: 'quorate' });
    expect(await store.put('a', '')).toBeGreaterThan(last);
  });

  it("`sqlStore` and `connectPostgres` each warn about the other's tables if both exist", async () => {
    const { options, warnings } = await emptyDatabase();
    await (await connectPostgres(options)).close();
    await sqlStore({ ...options, prefix: 'quorate_store' }).createTables();
    await using store = sqlStore(options);
    await store.put('a', '');
    await (await connectPostgres(options)).close();
    expect(warnings()).toEqual([
      'connectPostgres in the schema quorate',
      'sqlStore in the tables public.quorate_store_*',
    ]);
  });

  it('`sqlStore` refuses to create a store beside that of `connectPostgres`', async () => {
    const { options } = await emptyDatabase();
    await (await connectPostgres(options)).close();
    await using store = sqlStore(options);
    await expect(store.createTables()).rejects.toThrow('a store of connectPostgres in the schema quorate');
  });

  it('`connectPostgres` is refused beside a `sqlStore` with a custom prefix, and ignores stream tables', async () => {
    const { options } = await emptyDatabase();
    await using streams = sqlStreams({ database: options.database });
    await streams.createTables();
    await using store = sqlStore({ ...options, prefix: 'shop' });
    await store.createTables();
    await expect(connectPostgres(options)).rejects.toThrow('a store of sqlStore in the tables public.shop_*');
  });
});
