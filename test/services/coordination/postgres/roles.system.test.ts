import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { Mutex } from '../../../../src/entries/coordination.ts';
import { connectPostgres } from '../../../../src/entries/coordination/postgres.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { administer, postgresUrl, startPostgres, type PostgresServer } from '../../../support/servers/postgres.ts';
import { until } from '../../../support/until.ts';
import { renewalClock } from '../renewal-clock.ts';

const LONG_TIMEOUT = { callTimeoutMs: 60_000, log: () => {} };

describe.runIf(isInstalled('postgres'))('a PostgreSQL store with role-specific settings', () => {
  let server: PostgresServer;
  beforeAll(async () => void (server = await startPostgres()));
  afterAll(() => server.stop());
  const admin = (...statements: string[]) => administer(server.port, ...statements);

  async function createRole(name: string, setting: string) {
    const create = [`CREATE ROLE ${name} LOGIN`, `CREATE SCHEMA AUTHORIZATION ${name}`];
    await admin(...create, `ALTER ROLE ${name} ${setting}`);
    return { ...LONG_TIMEOUT, url: postgresUrl(server.port, name), schema: name };
  }

  it("renews sessions when the role's connection limit is reached", async () => {
    const { clock, ttlMs, renew } = renewalClock();
    await using store = await connectPostgres({ ...(await createRole('single', 'CONNECTION LIMIT 1')), clock });
    const grant = await new Mutex(store, 'a', { ttlMs }).lock();
    const { validUntil } = grant;
    await renew(grant);
    expect(grant.validUntil).toBeGreaterThan(validUntil);
  });

  it('reads values under `bytea_output = escape` with a hex-only driver', async () => {
    const { url, ...options } = await createRole('escaped', 'SET bytea_output = escape');
    const client = new pg.Client(url);
    client.setTypeParser(pg.types.builtins.BYTEA, (text: string) => Buffer.from(text.slice(2), 'hex'));
    onTestFinished(() => client.end());
    await client.connect();
    const query = async (text: string, values: unknown[]) =>
      (await client.query<Record<string, unknown>>(text, values)).rows;
    await using store = await connectPostgres({ ...options, query });
    await store.put('a', 'value');
    expect((await store.get('a'))?.text).toBe('value');
    expect(await query('SHOW bytea_output', [])).toEqual([{ bytea_output: 'escape' }]);
  });

  it('notices a cancelled wait for the standby although warnings are turned off', async () => {
    await using store = await connectPostgres(await createRole('quiet', 'SET client_min_messages = error'));
    const waitFor = (name: string) =>
      admin(`ALTER SYSTEM SET synchronous_standby_names = '${name}'`, 'SELECT pg_reload_conf()');
    onTestFinished(async () => void (await waitFor('')));
    await waitFor('away');
    const cancel = "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
    let result: unknown;
    // Writes succeed until the server has reloaded the setting.
    for (let isCancelled = false; !isCancelled;) {
      result = undefined;
      const keep = (ending: unknown): void => void (result = ending);
      const writing = store.put('a', '').then(keep, keep);
      await until(async () => (isCancelled = (await admin(cancel)).length > 0) || result !== undefined);
      await writing;
    }
    expect(result).toMatchObject({ code: 'unavailable', outcome: 'unknown' });
  });
});
