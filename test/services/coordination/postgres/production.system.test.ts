import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { connectPostgres, type PostgresOptions } from '../../../../src/entries/coordination/postgres.ts';
import type { Clock } from '../../../../src/entries/core.ts';
import { productionCases } from '../../../../src/entries/testing.ts';
import { postgresDatabase } from '../../../../src/entries/transaction.ts';
import { Relay } from '../../../support/relay.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import {
  administer,
  postgresUrl,
  startPgbouncer,
  startPostgres,
  startReplicated,
  type PostgresServer,
} from '../../../support/servers/postgres.ts';
import { until } from '../../../support/until.ts';
import { runCases } from '../../../tools/testing/conformance/run-cases.ts';
import { Authority } from '../../../transport/certificates.ts';
import { hasClusters, selectProductionCases } from '../production.ts';
import { putViaCli } from '../put-via-cli.ts';

const QUIET = { pollMs: 100, log: () => {} };

/**
 * Settings that an operator might choose: asynchronous commit, serializable isolation, logical replication of all
 * tables, and TLS for the user `secure`.
 */
const SETTINGS = [
  'synchronous_commit = off',
  "default_transaction_isolation = 'serializable'",
  'wal_level = logical',
  'ssl = on',
  "ssl_ca_file = 'ca'",
];
const ACCESS =
  'hostssl all secure all scram-sha-256 clientcert=verify-ca\nhost all secure all reject\nhost all all all trust\n';

describe.runIf(isInstalled('postgres'))(
  'a store on PostgreSQL',
  { timeout: hasClusters ? 1_800_000 : 120_000 },
  async () => {
    const authority = await Authority.create('postgres');
    let server: PostgresServer;
    beforeAll(async () => {
      const { cert, key, ca } = await authority.issue('db', { names: [{ type: 'ip', value: '127.0.0.1' }] });
      const files = { 'server.crt': cert, 'server.key': key, ca, 'pg_hba.conf': ACCESS };
      server = await startPostgres(false, { settings: SETTINGS, files });
      await admin('CREATE PUBLICATION everything FOR ALL TABLES');
    }, 60_000);
    afterAll(() => server.stop());

    let schemas = 0;
    const newSchema = (): string => `store_${++schemas}`;
    const admin = (...statements: string[]) => administer(server.port, ...statements);
    const open = (options: PostgresOptions) => connectPostgres({ url: postgresUrl(server.port), ...QUIET, ...options });
    const fixtureWith = (options: PostgresOptions) => ({
      open: (clock?: Clock) => connectPostgres({ ...QUIET, ...options, ...(clock && { clock }) }),
    });

    /** Creates a schema, and returns it with the URL of a role that may only read and write its rows. */
    async function createSchemaAndRole(): Promise<{ schema: string; url: string }> {
      const schema = newSchema();
      await (await open({ schema })).close();
      await admin(
        `CREATE ROLE ${schema} LOGIN`,
        `GRANT USAGE ON SCHEMA ${schema} TO ${schema}`,
        `GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA ${schema} TO ${schema}`,
      );
      return { schema, url: postgresUrl(server.port, schema) };
    }

    /** Opens a connection, begins a transaction and runs `statement` in it. */
    async function beginTransaction(statement: string): Promise<pg.Client> {
      const client = new pg.Client(postgresUrl(server.port));
      onTestFinished(() => client.end());
      await client.connect();
      await client.query(`BEGIN; ${statement}`);
      return client;
    }

    async function lostData() {
      let own = await startPostgres();
      async function disrupt(): Promise<void> {
        await own.stop();
        own = await startPostgres(false, { port: own.port });
      }
      return { ...fixtureWith({ url: postgresUrl(own.port) }), disrupt, remove: () => own.stop() };
    }

    async function withStandby() {
      const servers = await startReplicated('sync');
      const url = postgresUrl([servers.standby.port, servers.primary.port]);
      return { ...servers, ...fixtureWith({ url, callTimeoutMs: 2000 }), remove: servers.stop };
    }

    async function load() {
      let requests = 0;
      const relay = await Relay.open(server.port, {
        filter: () => (data) => ((requests += data.toString('latin1').split('LATERAL (SELECT').length - 1), true),
      });
      await admin(
        'CREATE ROLE busy LOGIN SUPERUSER',
        "ALTER ROLE busy SET default_transaction_isolation = 'read committed'",
      ).catch(() => {}); // the role already exists
      const options = {
        url: postgresUrl(relay.port, 'busy'),
        schema: newSchema(),
        pollMs: 1000,
        callTimeoutMs: 15_000,
      };
      return { ...fixtureWith(options), requests: () => requests, remove: () => relay.close() };
    }

    const times = { ttlMs: 3000, maxExpiryDelayMs: 1000 };
    const cases = selectProductionCases({
      lostData,
      load,
      absentStandby: () =>
        withStandby().then((place) => ({
          ...place,
          disrupt: () => place.setAway(true),
          heal: () => place.setAway(false),
        })),
      promotedStandby: () => withStandby().then((place) => ({ ...place, disrupt: place.failOver })),
      leastRights: async () => fixtureWith(await createSchemaAndRole()),
      operatorSettings: () => fixtureWith({ url: postgresUrl(server.port), schema: newSchema() }),
      ...times,
      waiters: 60,
      tasks: 200,
      timeoutMs: 120_000,
    });
    runCases(cases, it.concurrent);

    describe.runIf(isInstalled('pgbouncer'))('behind a transaction pooler', () => {
      async function operatorSettings() {
        const pooler = await startPgbouncer(server.port);
        return { ...fixtureWith({ url: postgresUrl(pooler.port), schema: newSchema() }), remove: () => pooler.stop() };
      }
      runCases(productionCases({ operatorSettings, ...times }), it.concurrent);
    });

    describe('on a Database', () => {
      function operatorSettings() {
        const pool = new pg.Pool({ connectionString: postgresUrl(server.port) });
        return { ...fixtureWith({ database: postgresDatabase(pool), schema: newSchema() }), remove: () => pool.end() };
      }
      runCases(productionCases({ operatorSettings, ...times }), it.concurrent);
    });

    it('commits synchronously, and leaves the settings of a connection as they were', async () => {
      const schema = newSchema();
      const client = await beginTransaction('COMMIT');
      const query = async (text: string, values: unknown[]) =>
        (await client.query<Record<string, unknown>>(text, values)).rows;
      await using store = await connectPostgres({ query, schema, ...QUIET });
      for (const table of ['entries', 'sessions'])
        await admin(`ALTER TABLE ${schema}.${table} ADD CHECK (current_setting('synchronous_commit') = 'on')`);
      await store.put('a', '', { session: await store.openSession() });
      const settings =
        "SELECT current_setting('synchronous_commit') AS commit, current_setting('lock_timeout') AS lock";
      expect(await query(settings, [])).toEqual([{ commit: 'off', lock: '0' }]);
    });

    it('times out writes that are blocked by a row lock, but keeps renewing sessions', async () => {
      const schema = newSchema();
      await using store = await open({ schema, callTimeoutMs: 1500 });
      const session = await store.openSession({ ttlMs: 3000 });
      await beginTransaction(`SELECT FROM ${schema}.store FOR UPDATE`);
      const before = session.validUntil;
      const writes = await Promise.allSettled(['a', 'b', 'c', 'd'].map((key) => store.put(key, '')));
      expect(writes.filter(({ status }) => status === 'rejected')).toHaveLength(4);
      const waiting = `SELECT FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query LIKE '%"${schema}"%'`;
      await until(async () => (await admin(waiting)).length === 0);
      expect(session.validUntil).toBeGreaterThan(before);
    });

    describe('with old tables that have no replica identity or cluster id', () => {
      async function oldTables(): Promise<{ schema: string; url: string }> {
        const { schema, url } = await createSchemaAndRole();
        await admin(`ALTER TABLE ${schema}.store REPLICA IDENTITY DEFAULT`, `COMMENT ON TABLE ${schema}.store IS NULL`);
        return { schema, url };
      }

      it('assigns a single cluster id when several processes start concurrently', { repeats: 9 }, async () => {
        const { schema } = await oldTables();
        const stores = await Promise.all([1, 2, 3, 4].map(() => open({ schema })));
        await Promise.all(stores.map((store) => store.put('a', '').finally(() => store.close())));
        await using last = await open({ schema });
        expect(new Set([...stores, last].flatMap(({ cluster }) => cluster ?? [])).size).toBe(1);
      });

      it('opens while the tables are in use, and upgrades them when a write requires it', async () => {
        const { schema } = await oldTables();
        const reader = await beginTransaction(`SELECT FROM ${schema}.store`);
        await using store = await open({ schema });
        await reader.query('COMMIT');
        expect(await store.put('a', '')).toBeGreaterThan(0n);
      });

      it('suggests REPLICA IDENTITY FULL when the role may not upgrade the tables', async () => {
        await using store = await open(await oldTables());
        expect(await store.get('a')).toBeNull();
        await expect(store.put('a', '')).rejects.toMatchObject({
          code: 'not-supported',
          message: expect.stringContaining('IDENTITY FULL'),
        });
      });
    });

    describe('with TLS', () => {
      beforeAll(() => admin("CREATE ROLE secure LOGIN SUPERUSER PASSWORD 'secret'"));

      it('accepts a write from the CLI with a client certificate and a password', async () => {
        const [schema, tls] = [newSchema(), await authority.identity('client')];
        await putViaCli(`${postgresUrl(server.port, 'secure')}?prefix=${schema}`, { ...tls, password: 'secret' });
        await using store = await open({ url: postgresUrl(server.port, 'secure:secret'), tls, schema });
        expect((await store.get('greeting'))?.text).toBe('hello');
      });

      it('verifies the server certificate, even with `sslmode=require` in the URL', async () => {
        const connecting = open({ url: `${postgresUrl(server.port)}?sslmode=require`, tls: true });
        await expect(connecting).rejects.toMatchObject({
          outcome: 'failed',
          message: expect.stringContaining('certificate'),
        });
      });
    });
  },
);
