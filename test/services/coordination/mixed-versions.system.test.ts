import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import * as Coordination from '../../../src/entries/coordination.js';
import * as Postgres from '../../../src/entries/coordination/postgres.js';
import * as Redis from '../../../src/entries/coordination/redis.js';
import { WatchRecorder } from '../../../src/tools/testing/conformance/store-fixture.js';
import { releaseForTests } from '../../support/released-package.js';
import { isInstalled } from '../../support/servers/installed.js';
import { administer, postgresUrl, startPostgres, type PostgresServer } from '../../support/servers/postgres.js';
import { startRedis } from '../../support/servers/redis.js';
import { until } from '../../support/until.js';

const released = releaseForTests('07e9253e');
const OPTIONS = { callTimeoutMs: 60_000, pollMs: 100, log: () => {} };

/** Contends for a lock from both stores, and checks that each store's watch follows the writes of both. */
async function expectCooperation(old: Coordination.CoordinationStore, current: Coordination.CoordinationStore) {
  const { Mutex: OldMutex } = await released<typeof Coordination>('./coordination');
  const options = { unsafe: true, ttlMs: 60_000 };
  const mutexes = [new OldMutex(old, 'a', options), new Coordination.Mutex(current, 'a', options)];
  const stores = [old, current];
  await old.put('counter', '0');
  const watches = stores.map((store) => new WatchRecorder(store.watch('counter')));
  const untilSeen = (text: string): Promise<void> =>
    until(async () => watches.every(({ events }) => events.some((it) => it.type === 'put' && it.entry.text === text)));
  const tokens: bigint[] = [];
  const increment = (side: number): Promise<void> =>
    mutexes[side]!.run(async ({ token }) => {
      tokens.push(token);
      await stores[side]!.put('counter', `${Number((await stores[side]!.get('counter'))!.text) + 1}`);
    });
  await Promise.all(Array.from({ length: 100 }, (_, index) => increment(index % 2)));
  await untilSeen('100');
  expect(tokens.filter((token, index) => token <= (tokens[index - 1] ?? 0n))).toEqual([]);
  for (const [side, store] of stores.entries())
    await store.put('counter', `by ${side}`).then(() => untilSeen(`by ${side}`));
}

it.runIf(isInstalled('redis'))('1.0.0 shares locks and watches with this version on Redis', async () => {
  const server = await startRedis();
  onTestFinished(() => server.stop());
  const options = { ...OPTIONS, url: `redis://127.0.0.1:${server.port}` };
  await using old = await (await released<typeof Redis>('./coordination/redis')).connectRedis(options);
  await using current = await Redis.connectRedis(options);
  await expectCooperation(old, current);
});

describe.runIf(isInstalled('postgres'))('on PostgreSQL', () => {
  let server: PostgresServer;
  beforeAll(async () => void (server = await startPostgres()));
  afterAll(() => server.stop());
  const admin = (...statements: string[]) => administer(server.port, ...statements);
  const optionsOf = (schema: string, role?: string) => ({ ...OPTIONS, schema, url: postgresUrl(server.port, role) });
  const openOld = async (schema: string) =>
    (await released<typeof Postgres>('./coordination/postgres')).connectPostgres(optionsOf(schema));
  const isIndexed = async (schema: string): Promise<boolean> =>
    (await admin(`SELECT FROM pg_index WHERE indrelid = '${schema}.store'::regclass`)).length > 0;

  it('the owner upgrades the tables of 1.0.0 while it runs, and can roll back', async () => {
    await using old = await openOld('upgraded');
    await old.put('a', '');
    await using current = await Postgres.connectPostgres(optionsOf('upgraded'));
    expect(await isIndexed('upgraded')).toBe(true);
    await expectCooperation(old, current);
    await using rolledBack = await openOld('upgraded');
    await expectCooperation(rolledBack, current);
  });

  it('1.0.0 works on tables that this version has created', async () => {
    await using current = await Postgres.connectPostgres(optionsOf('created'));
    await using old = await openOld('created');
    await expectCooperation(old, current);
  });

  it('a role that cannot run DDL works on the tables of 1.0.0, and keeps its privileges in the upgrade', async () => {
    await using old = await openOld('limited');
    await admin(
      'CREATE ROLE app LOGIN',
      'GRANT USAGE ON SCHEMA limited TO app',
      'GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA limited TO app',
      'REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA limited FROM PUBLIC',
      'GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA limited TO app',
    );
    await using current = await Postgres.connectPostgres(optionsOf('limited', 'app'));
    await expectCooperation(old, current);
    expect(await isIndexed('limited')).toBe(false);
    await (await Postgres.connectPostgres(optionsOf('limited'))).close();
    expect(await isIndexed('limited')).toBe(true);
    await expectCooperation(old, current);
  });

  it('functions that an administrator has altered are not replaced', async () => {
    await (await openOld('altered')).close();
    await admin("ALTER FUNCTION altered.look SET search_path = ''");
    await (await Postgres.connectPostgres(optionsOf('altered'))).close();
    expect(await isIndexed('altered')).toBe(false);
  });
});
