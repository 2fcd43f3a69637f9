import postgres from 'postgres';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connectPostgres, type PostgresOptions } from '../../../../src/entries/coordination/postgres.ts';
import type { Clock } from '../../../../src/entries/core.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { startPostgres } from '../../../support/servers/postgres.ts';
import { until } from '../../../support/until.ts';
import { runCases } from '../../../tools/testing/conformance/run-cases.ts';
import { testFaults } from '../faults.ts';
import { allStoreCases } from '../store-cases.ts';

describe.runIf(isInstalled('postgres'))('a store on PostgreSQL', () => {
  let server: Awaited<ReturnType<typeof startPostgres>>;
  beforeAll(async () => void (server = await startPostgres()), 60_000);
  afterAll(() => server.stop());

  let schemas = 0;
  const newSchema = (): string => `store_${++schemas}`;
  const urlOf = (port: number, user = 'postgres'): string => `postgres://${user}@127.0.0.1:${port}/postgres`;
  const open = (options: PostgresOptions = {}) => connectPostgres({ url: urlOf(server.port), pollMs: 100, ...options });
  const admin = () => postgres(urlOf(server.port), { max: 1 });

  /** Waits until a connection in `pg_stat_activity` matches `condition`. */
  const untilActive = async (condition: string): Promise<void> => {
    const sql = admin();
    const connections = `SELECT FROM pg_stat_activity WHERE pid <> pg_backend_pid() AND ${condition}`;
    await until(async () => (await sql.unsafe(connections)).length > 0);
    await sql.end();
  };

  const place = () => {
    const schema = newSchema();
    return { open: (clock?: Clock) => open({ schema, ...(clock && { clock }) }) };
  };
  runCases(allStoreCases({ place }), it.concurrent);

  testFaults({
    port: () => server.port,
    open: (port, options) => open({ url: urlOf(port), schema: 'faults', ...options }),
    program: (port) => `
      import { connectPostgres } from './src/entries/coordination/postgres.ts';
      const store = await connectPostgres({ url: '${urlOf(port)}' });`,
  });

  it.concurrent('keeps revisions increasing after a restore that no client observed', async () => {
    const schema = newSchema();
    const write = async () => {
      await using store = await open({ schema });
      return await store.put('a', '');
    };
    const lost = await write();
    const sql = admin();
    await sql.unsafe(`UPDATE ${schema}.store SET revision = revision - 20`).finally(() => sql.end());
    expect(await write()).toBeGreaterThan(lost);
  });

  it.concurrent('creates its tables once when many processes start', async () => {
    const schema = newSchema();
    const stores = await Promise.all(Array.from({ length: 8 }, () => open({ schema })));
    const revisions = await Promise.all(stores.map((store) => store.put('a', '1')));
    expect(new Set(revisions).size).toBe(8);
    await Promise.all(stores.map((store) => store.close()));
  });

  it.concurrent('blocks a write until earlier writes commit, so that revisions appear in order', async () => {
    const schema = newSchema();
    await using store = await open({ schema });
    const sql = admin();
    let second!: Promise<bigint>;
    await sql.begin(async (transaction) => {
      await transaction.unsafe(`SELECT ${schema}.put('first', '', NULL, NULL, NULL, NULL)`);
      second = store.put('second', '');
      await untilActive(`wait_event_type = 'Lock' AND query LIKE '%${schema}%'`);
      expect((await store.list('')).entries).toEqual([]);
    });
    expect((await store.get('first'))!.revision).toBeLessThan(await second);
    await sql.end();
  });

  it.concurrent('notifies watches immediately, without waiting for the next poll', async () => {
    const schema = newSchema();
    await using store = await open({ schema, pollMs: 86_400_000 });
    await using other = await open({ schema });
    const events = store.watch('a')[Symbol.asyncIterator]();
    await events.next();
    const next = events.next();
    await untilActive(`query = 'listen "${schema}"'`);
    await other.put('a', '1');
    expect((await next).value).toMatchObject({ type: 'put', entry: { key: 'a' } });
  });

  it.concurrent('works on a user-supplied pool, even with serializable isolation', async () => {
    const sql = postgres(urlOf(server.port), { connection: { default_transaction_isolation: 'serializable' } });
    const schema = newSchema();
    const own = {
      schema,
      query: (text: string, values: (string | Uint8Array | null)[]) => sql.unsafe(text, values as string[]),
    };
    const stores = await Promise.all([connectPostgres(own), connectPostgres(own)]);
    const writes = Array.from({ length: 20 }, (_, i) => stores[i % 2]!.put(`${i}`, Uint8Array.of(i)));
    expect(new Set(await Promise.all(writes)).size).toBe(20);
    expect((await stores[0].get('19'))!.bytes).toEqual(Uint8Array.of(19));
    await Promise.all(stores.map((store) => store.close()));
    await sql.end();
  });

  it.concurrent('has distinct errors for a missing database, missing permissions and an unknown format', async () => {
    await expect(open({ url: `${urlOf(server.port)}s` })).rejects.toMatchObject({ code: 'wrong-server' });
    const sql = admin();
    await sql`CREATE ROLE guest LOGIN`;
    const url = urlOf(server.port, 'guest');
    await expect(open({ url, schema: newSchema() })).rejects.toMatchObject({ code: 'unauthorized' });
    const schema = newSchema();
    await (await open({ schema })).close();
    await sql.unsafe(`UPDATE ${schema}.store SET format = 2`);
    await expect(open({ schema })).rejects.toMatchObject({ code: 'unknown-format' });
    await sql.end();
  });

  it.concurrent('rejects invalid options without revealing passwords', async () => {
    const wrong = connectPostgres({ url: 'mysql://me:secret@host/db' });
    await expect(wrong).rejects.toMatchObject({ code: 'invalid-option', option: 'url' });
    await expect(wrong).rejects.not.toThrow(/secret/);
    await expect(connectPostgres({})).rejects.toMatchObject({ option: 'url' });
    await expect(open({ schema: 'a-b' })).rejects.toMatchObject({ option: 'schema' });
    await expect(open({ maxConnections: 1 })).rejects.toMatchObject({ option: 'maxConnections' });
  });

  it('keeps entries, sessions and watches when the server restarts', async () => {
    await using store = await open({ schema: newSchema() });
    const session = await store.openSession({ ttlMs: 20_000 });
    await store.put('a', 'mine', { session });
    const events = store.watch('')[Symbol.asyncIterator]();
    await events.next();
    await server.restart();
    const next = events.next();
    await until(async () => (await store.put('b', '', { session })) > 0n);
    expect((await next).value).toMatchObject({ type: 'put', entry: { key: 'b' } });
    expect((await store.list('')).entries).toHaveLength(2);
  });
});
