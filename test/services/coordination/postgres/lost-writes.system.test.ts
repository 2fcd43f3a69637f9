import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { connectPostgres } from '../../../../src/entries/coordination/postgres.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { administer, postgresUrl, startPostgres, type PostgresServer } from '../../../support/servers/postgres.ts';

describe.runIf(isInstalled('postgres'))('a store on PostgreSQL', () => {
  let server: PostgresServer;
  let schemas = 0;
  beforeAll(async () => void (server = await startPostgres()));
  afterAll(() => server.stop());

  function setUp() {
    const schema = `store_${++schemas}`;
    const errors: unknown[] = [];
    const open = async () => {
      const url = postgresUrl(server.port);
      const store = await connectPostgres({ url, schema, log() {}, onError: (error) => errors.push(error) });
      onTestFinished(() => store.close());
      return store;
    };
    /** Replaces the table of the revision, as the restore of a dump does. */
    const restore = (revision: bigint) =>
      administer(
        server.port,
        `DO $$ DECLARE id text := obj_description('${schema}.store'::regclass); BEGIN
          DROP TABLE ${schema}.store;
          CREATE TABLE ${schema}.store AS SELECT 1 AS format, ${revision}::bigint AS revision;
          EXECUTE format('COMMENT ON TABLE ${schema}.store IS %L', id);
        END $$`,
      );
    return { schema, errors, open, restore };
  }

  it('reports lost writes once, although other processes wrote first after the restore', async () => {
    const { errors, open, restore } = setUp();
    const store = await open();
    const kept = await store.put('kept', '');
    await store.put('lost', '');
    await restore(kept);
    let latest = 0n;
    for (let i = 0; i < 3; i++) latest = await (await open()).put('other', '');
    await store.delete('missing');
    expect(errors).toMatchObject([{ code: 'went-back' }]);
    await restore(latest + 10n ** 9n);
    await store.get('kept');
    expect(errors).toHaveLength(1);
  });

  it('reports lost writes in each process that saw them', async () => {
    const { errors, open, restore } = setUp();
    const [first, second] = [await open(), await open()];
    const kept = await first.put('kept', '');
    await first.put('lost', '');
    await second.get('lost');
    await restore(kept);
    await first.get('kept');
    await second.get('kept');
    expect(errors).toMatchObject([{ code: 'went-back' }, { code: 'went-back' }]);
  });

  it('accepts the writes of a role that may not create sessions', async () => {
    const { schema, open } = setUp();
    await open();
    await administer(
      server.port,
      `DO $$ BEGIN
        CREATE ROLE writer LOGIN;
        GRANT USAGE ON SCHEMA ${schema} TO writer;
        GRANT ALL ON ALL TABLES IN SCHEMA ${schema} TO writer;
        REVOKE INSERT ON ${schema}.sessions FROM writer;
      END $$`,
    );
    const url = Object.assign(new URL(postgresUrl(server.port)), { username: 'writer' }).href;
    await using store = await connectPostgres({ url, schema, log() {} });
    expect(await store.put('key', '')).toBeGreaterThan(0n);
  });

  it('reports nothing after a restore that kept every revision', async () => {
    const { errors, open, restore } = setUp();
    const [before, after] = [await open(), await open()];
    await restore(await before.put('kept', ''));
    await after.delete('missing'); // raises the revision, and writes nothing
    await restore((await after.list('')).revision);
    await Promise.all([before.get('kept'), after.get('kept')]);
    expect(errors).toEqual([]);
  });

  it('does not add a row to the sessions table each time a process starts', async () => {
    const { schema, open } = setUp();
    for (let i = 0; i < 3; i++) await (await open()).put('key', '');
    expect(await administer(server.port, `SELECT FROM ${schema}.sessions`)).toHaveLength(1);
  });
});
