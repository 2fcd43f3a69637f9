import pg from 'pg';
import postgres from 'postgres';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { postgresDatabase } from '../../../../src/entries/sql.ts';
import { connectPostgresStreams, sqlStreams } from '../../../../src/entries/stream/sql.ts';
import type { RecordPage } from '../../../../src/services/stream/engine.ts';
import { SqlStreamEngine } from '../../../../src/services/stream/sql/sql-engine.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { administer, postgresUrl, startPostgres, type PostgresServer } from '../../../support/servers/postgres.ts';
import { begin, dataOf, intercepted, newName, streamOn } from './fixtures.ts';

describe.runIf(isInstalled('postgres'))('streams on PostgreSQL', () => {
  let server: PostgresServer;
  beforeAll(async () => {
    server = await startPostgres(false, { settings: ['synchronous_commit = off', 'wal_writer_delay = 10s'] });
  });
  afterAll(() => server.stop());

  function open(driver: string, max: number, user?: string) {
    const url = postgresUrl(server.port, user);
    const pool =
      driver === 'pg' ? new pg.Pool({ connectionString: url, max }) : postgres(url, { max, onnotice: () => {} });
    onTestFinished(() => pool.end());
    return postgresDatabase(pool);
  }

  it.each(['pg', 'postgres'])('works with a single-connection %s pool, and wakes another process', async (driver) => {
    const [database, name] = [open(driver, 1), newName()];
    const stream = await streamOn(database, name, { versioned: true });
    await database.transaction((query) => stream.append({ key: 'k', data: 'a' }, { query }));
    const others = sqlStreams({ database: open(driver, 1), pollMs: 3_600_000 });
    onTestFinished(() => others.close());
    const consumer = others.stream(name).consume('g', () => {}, { database });
    await stream.group('g').untilCaughtUp();
    await database.transaction((query) => stream.append({ key: 'k', data: 'b' }, { query }));
    await stream.group('g').untilCaughtUp();
    await consumer.close();
    expect(await dataOf(stream)).toEqual(['a', 'b']);
  });

  it.each(['pg', 'postgres'])('prepares one statement for all pages after a full page, with %s', async (driver) => {
    const database = open(driver, 1);
    const stream = await streamOn(database);
    const listPrepared = () =>
      database.transaction((query) =>
        query("SELECT name FROM pg_prepared_statements WHERE statement LIKE '%turns AS%'", []),
      );
    const data = Array.from({ length: 3100 }, (_, index) => String(index));
    const append = (values: string[]) => Promise.all(values.map((value) => stream.append({ data: value })));
    await append(data.slice(0, 3));
    for (let round = 0; round < 2; round++) await dataOf(stream);
    expect(await listPrepared()).toHaveLength(0);
    await append(data.slice(3));
    const read = vi.spyOn(SqlStreamEngine.prototype, 'read');
    onTestFinished(() => read.mockRestore());
    expect(await dataOf(stream)).toEqual(data);
    expect(await listPrepared()).toHaveLength(1);
    // A reader's pages overlap by one record, which would hide a page that starts one record late.
    const firstOffsets = read.mock.settledResults.map(({ value }) => (value as RecordPage).records[0]?.offset);
    expect(firstOffsets).toEqual(read.mock.calls.map(([, , from]) => from));
  });

  it('avoids a deadlock with a transaction that locks the same keys in another order', async () => {
    const database = open('pg', 4);
    const stream = await streamOn(database, newName(), { versioned: true });
    const { query, commit } = await begin(database);
    await stream.append({ key: 'b', data: 'b' }, { query });
    const direct = stream.append(['a', 'b'].map((key) => ({ key, data: 'direct' }))).catch((error: unknown) => error);
    await stream.append({ key: 'a', data: 'a' }, { query });
    expect(await direct).toMatchObject({ code: 'conflict' });
    await commit();
    expect(await dataOf(stream)).toEqual(['b', 'a']);
  });

  it.each([0, 2])(
    'writes nothing if another append changes expected version %i between read and write',
    async (expected) => {
      const database = open('pg', 2);
      const other = await streamOn(database, newName(), { versioned: true });
      await other.status();
      const draft = { key: 'k', data: 'other' };
      for (let version = 0; version < expected; version++) await other.append(draft);
      const overtaken = intercepted(open('pg', 2), (text, send) =>
        text.includes('swapped AS') ? other.append(draft).then(send) : send(),
      );
      const late = (await streamOn(overtaken, other.name)).append({ key: 'k', data: 'late' }, { expected });
      await expect(late).rejects.toMatchObject({ code: 'conflict' });
      expect(await dataOf(other)).toEqual(Array(expected + 1).fill('other'));
    },
  );

  it('works in a custom schema with only SELECT, INSERT, UPDATE and DELETE privileges', async () => {
    const prefix = 'work.log';
    const { schema } = sqlStreams({ database: open('pg', 1), prefix });
    const grants = [
      'GRANT USAGE ON SCHEMA work TO few',
      'GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA work TO few',
    ];
    await administer(server.port, 'CREATE USER few', 'CREATE SCHEMA work', ...schema, ...grants);
    const database = open('pg', 2, 'few');
    const streams = sqlStreams({ database, prefix });
    onTestFinished(() => streams.close());
    const stream = streams.stream<string>('few');
    await database.transaction((query) => stream.append({ data: 'a' }, { query }));
    stream.consume('g', () => {}, { database, table: `${prefix}_positions` });
    await stream.group('g').untilCaughtUp();
    expect(await dataOf(stream)).toEqual(['a']);
  });

  it('keeps acknowledged records through a crash, even with synchronous_commit off', async () => {
    const streams = await connectPostgresStreams({ url: postgresUrl(server.port), onError: () => {} });
    onTestFinished(() => streams.close());
    const stream = streams.stream<string>('crash');
    await stream.append({ data: 'before' });
    await server.restart();
    await stream.append({ data: 'after' });
    expect(await dataOf(stream)).toEqual(['before', 'after']);
  });
});
