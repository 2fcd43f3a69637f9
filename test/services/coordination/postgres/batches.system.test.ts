import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { Mutex } from '../../../../src/entries/coordination.ts';
import { connectPostgres } from '../../../../src/entries/coordination/postgres.ts';
import { sqlStore } from '../../../../src/entries/coordination/sql.ts';
import { postgresDatabase } from '../../../../src/entries/sql.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import {
  administer,
  postgresUrl,
  startPgbouncer,
  startPostgres,
  type PostgresServer,
} from '../../../support/servers/postgres.ts';
import { until } from '../../../support/until.ts';

const outcomesOf = (calls: Promise<unknown>[]) =>
  Promise.all(calls.map((call) => call.catch((error: { code: string }) => error.code)));

describe.runIf(isInstalled('postgres'))('concurrent writes on PostgreSQL', () => {
  let server: PostgresServer;
  let places = 0;
  // Autovacuum would add transactions of its own.
  beforeAll(async () => void (server = await startPostgres(false, { settings: ['autovacuum = off'] })), 60_000);
  afterAll(() => server.stop());

  async function transactions(): Promise<number> {
    const [row] = await administer(server.port, 'SELECT pg_snapshot_xmax(pg_current_snapshot())::text AS next');
    return Number(row!['next']);
  }

  it('use the index during a burst, although the table was analyzed while nearly empty', async () => {
    const pool = new pg.Pool({ connectionString: postgresUrl(server.port), max: 1 });
    const query = async (text: string, values?: unknown[]) => (await pool.query(text, values)).rows;
    const store = await connectPostgres({ query, callTimeoutMs: 60_000, log: () => {} });
    onTestFinished(() => store.close().then(() => pool.end()));
    await store.put('first', '');
    await query('ANALYZE quorate.entries');
    await query('BEGIN'); // the counter is reset between transactions
    const scans = () => query("SELECT pg_stat_get_xact_numscans('quorate.entries'::regclass)");
    const before = await scans();
    await Promise.all(Array.from({ length: 500 }, (_, at) => store.put(`${at}`, '')));
    expect(await scans()).toEqual(before);
  });

  it('use prepared statements on a direct connection', async () => {
    await using store = await connectPostgres({ url: postgresUrl(server.port), schema: 'planned', log: () => {} });
    await store.put('first', '');
    await administer(
      server.port,
      `CREATE FUNCTION is_prepared() RETURNS boolean LANGUAGE sql
      AS 'SELECT current_query() IN (SELECT statement FROM pg_prepared_statements)';
      ALTER TABLE planned.entries ADD CHECK (is_prepared()) NOT VALID`,
    );
    await expect(store.put('second', '')).resolves.toBeTypeOf('bigint');
  });

  it.runIf(isInstalled('pgbouncer')).each(['url', 'database'])(
    'are applied exactly once behind PgBouncer, with the %s option',
    async (option) => {
      const pooler = await startPgbouncer(server.port);
      const url = postgresUrl(pooler.port);
      const pool = new pg.Pool({ connectionString: url });
      onTestFinished(() => pool.end().then(() => pooler.stop()));
      const place = option === 'url' ? { url } : { database: postgresDatabase(pool) };
      const writer = async (name: string) => {
        await using store = await connectPostgres({
          ...place,
          schema: `pooled_${option}`,
          callTimeoutMs: 60_000,
          log: () => {},
        });
        for (let at = 0; at < 20; at++) await store.put(name + at, '', { ifRevision: 0n });
        return (await store.list(name)).entries.length;
      };
      expect(await Promise.all([...'abcd'].map(writer))).toEqual([20, 20, 20, 20]);
    },
  );

  describe.each(['connectPostgres', 'sqlStore'])('through %s', (opener) => {
    async function open() {
      const name = `store${places++}`;
      const pool = new pg.Pool({ connectionString: postgresUrl(server.port), max: 1 });
      const options = { database: postgresDatabase(pool), callTimeoutMs: 60_000, log: () => {} };
      const [store, table, column] =
        opener === 'sqlStore'
          ? [sqlStore({ ...options, prefix: name }), `${name}_entries`, 'path']
          : [await connectPostgres({ ...options, schema: name }), `${name}.entries`, 'key'];
      onTestFinished(() => store.close().then(() => pool.end()));
      await store.list('');
      const contents = async () => (await store.list('')).entries.map(({ key, text }) => key + text);
      return { store, pool, table, column, contents };
    }

    it('64 callers share one commit for each round of puts', async () => {
      const { store } = await open();
      const before = await transactions();
      const caller = async (key: string) => [await store.put(key, ''), await store.put(key, '')];
      const revisions = await Promise.all(Array.from({ length: 64 }, (_, at) => caller(`${at}`)));
      expect((await transactions()) - before).toBe(2);
      expect(new Set(revisions.flat()).size).toBe(128);
    });

    it('64 locks take at most 8 commits', async () => {
      const { store } = await open();
      const before = await transactions();
      await Promise.all(
        Array.from({ length: 64 }, (_, at) => new Mutex(store, `${at}`, { ttlMs: 600_000 }).run(() => {})),
      );
      expect((await transactions()) - before).toBeLessThanOrEqual(8);
    });

    it('batched writes apply in order, each with its own conditions and session', async () => {
      const { store, contents } = await open();
      const session = await store.openSession({ ttlMs: 600_000 });
      const guard = { key: 'lock', token: await store.put('lock', '') };
      const writes: [Promise<unknown>, unknown][] = [
        [store.put('a"\\é', '\0', { ifRevision: 0n, guard }), expect.any(BigInt)],
        [store.put('a"\\é', '\0', { ifRevision: 0n, guard }), 'conflict'],
        [store.delete('lock', { ifRevision: 1n }), 'conflict'],
        [store.delete('lock'), true],
        [store.delete('lock'), false],
        [store.put('b', '', { guard }), 'not-held'],
        [store.put('c', '', { session }), expect.any(BigInt)],
        [store.put('lock', ''), expect.any(BigInt)],
      ];
      expect(await outcomesOf(writes.map(([call]) => call))).toEqual(writes.map(([, outcome]) => outcome));
      await session.close();
      expect(await contents()).toEqual(['a"\\é\0', 'lock']);
    });

    it('a batched delete applies only while its guard holds', async () => {
      const { store, contents } = await open();
      const token = await store.put('lock', '');
      for (const key of 'abc') await store.put(key, '');
      const deletes = Object.entries({ a: token, b: token + 1n, c: token }).map(([key, given]) =>
        store.delete(key, { guard: { key: 'lock', token: given } }),
      );
      expect(await outcomesOf(deletes)).toEqual([true, 'not-held', true]);
      expect(await contents()).toEqual(['b', 'lock']);
    });

    it('each batched `enqueue` returns the preceding entry', async () => {
      const { store } = await open();
      const queued = await Promise.all([...'cab'].map((name) => store.enqueue('q/', name, name)));
      expect(queued.map(({ previous }) => previous)).toMatchObject([
        null,
        { key: 'q/c', text: 'c', revision: queued[0]!.revision },
        { key: 'q/a', text: 'a', revision: queued[1]!.revision },
      ]);
    });

    it('a write that the database rejects does not fail the rest of its batch', async () => {
      const { store, pool, table, column, contents } = await open();
      await pool.query(`ALTER TABLE ${table} ADD CHECK (${column} NOT IN ('b', 'e'))`);
      const writes = await Promise.allSettled([...'abcde'].map((key) => store.put(key, '', { ifRevision: 0n })));
      expect(writes.map(({ status }) => status === 'fulfilled')).toEqual([true, false, true, true, false]);
      expect(await contents()).toEqual(['a', 'c', 'd']);
    });

    it('a write that is aborted while its batch waits for a connection is left out', async () => {
      const { store, pool, contents } = await open();
      const held = await pool.connect();
      const caller = new AbortController();
      const writes = [store.put('a', ''), store.put('b', '', { signal: caller.signal }), store.put('c', '')];
      await until(async () => pool.waitingCount > 0);
      caller.abort(new Error('given up'));
      await expect(writes[1]).rejects.toThrow('given up');
      held.release();
      expect(await writes[2]).toBe((await store.get('c'))!.revision);
      expect(await contents()).toEqual(['a', 'c']);
    });
  });

  it('a batch sent after a server restart is applied exactly once', async () => {
    await using store = await connectPostgres({
      async query(text, values) {
        const client = new pg.Client(postgresUrl(server.port));
        await client.connect();
        return (await client.query<Record<string, unknown>>(text, values).finally(() => client.end())).rows;
      },
      schema: 'restarted',
      callTimeoutMs: 60_000,
      log: () => {},
    });
    await server.restart();
    const writes = [...'abc'].map((key) => store.put(key, '', { ifRevision: 0n }));
    expect(await outcomesOf(writes)).toEqual(Array(3).fill(expect.any(BigInt)));
  });
});
