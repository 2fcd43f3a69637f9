import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { Mutex, type CoordinationStore } from '../../../../src/entries/coordination.ts';
import { connectPostgres } from '../../../../src/entries/coordination/postgres.ts';
import { WatchRecorder } from '../../../../src/tools/testing/conformance/store-fixture.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { administer, postgresUrl, startPostgres, type PostgresServer } from '../../../support/servers/postgres.ts';
import { until } from '../../../support/until.ts';

/** The frozen data of 1.0.0. The dump has a store with one key, and no index on the table `store`. */
const ARCHIVE = 'test/compat/data/archives/07e9253e.tar.xz';
const DUMP = 'postgres-gaps/dump.sql';

/** Checks the stored key, contends for a lock, and checks that a watch follows the writes. */
async function expectWorking(store: CoordinationStore): Promise<void> {
  const stored = (await store.get('key'))!;
  expect(stored.text).toBe('kept');
  await store.put('counter', '0');
  const { events } = new WatchRecorder(store.watch('counter'));
  const tokens: bigint[] = [];
  const increment = (): Promise<void> =>
    new Mutex(store, 'a', { ttlMs: 60_000 }).run(async ({ token }) => {
      tokens.push(token);
      await store.put('counter', `${Number((await store.get('counter'))!.text) + 1}`);
    });
  await Promise.all(Array.from({ length: 20 }, increment));
  await until(async () => events.some((event) => event.type === 'put' && event.entry.text === '20'));
  expect(tokens.filter((token, index) => token <= (tokens[index - 1] ?? stored.revision))).toEqual([]);
}

describe.runIf(isInstalled('postgres'))('the tables that 1.0.0 created on PostgreSQL', () => {
  let server: PostgresServer;
  beforeAll(async () => void (server = await startPostgres()));
  afterAll(() => server.stop());
  const admin = (...statements: string[]) => administer(server.port, ...statements);
  const connect = (role?: string) =>
    connectPostgres({ url: postgresUrl(server.port, role), callTimeoutMs: 60_000, pollMs: 100, log: () => {} });
  const isIndexed = async (): Promise<boolean> =>
    (await admin("SELECT FROM pg_index WHERE indrelid = 'quorate.store'::regclass")).length > 0;

  beforeEach(async () => {
    const dump = execFileSync('tar', ['-xOf', ARCHIVE, DUMP], { encoding: 'utf8' });
    await admin('DROP SCHEMA IF EXISTS quorate CASCADE', dump);
  });

  it('are upgraded when their owner connects', async () => {
    expect(await isIndexed()).toBe(false);
    await using store = await connect();
    expect(await isIndexed()).toBe(true);
    await expectWorking(store);
  });

  it('serve a role that cannot run DDL, which keeps its privileges in the upgrade', async () => {
    await admin(
      'CREATE ROLE app LOGIN',
      'GRANT USAGE ON SCHEMA quorate TO app',
      'GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA quorate TO app',
      'REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA quorate FROM PUBLIC',
      'GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA quorate TO app',
    );
    await using store = await connect('app');
    await expectWorking(store);
    expect(await isIndexed()).toBe(false);
    await (await connect()).close();
    expect(await isIndexed()).toBe(true);
    await expectWorking(store);
  });

  it('are not upgraded if an administrator has altered one of their functions', async () => {
    await admin("ALTER FUNCTION quorate.look SET search_path = ''");
    await using store = await connect();
    expect(await isIndexed()).toBe(false);
    await expectWorking(store);
  });
});
