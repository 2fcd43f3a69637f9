import { build } from 'esbuild';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { missingPackageError } from '../../../src/core/optional-package.ts';
import { openApp } from '../../../src/entries/app.ts';
import { Mutex } from '../../../src/entries/coordination.ts';
import { connectPostgres } from '../../../src/entries/coordination/postgres.ts';
import { sqlStore } from '../../../src/entries/coordination/sql.ts';
import { postgresDatabase } from '../../../src/entries/sql.ts';
import { drivers } from '../../../src/services/app/node/databases.ts';
import { isThorough } from '../../support/budget.ts';
import { Relay } from '../../support/relay.ts';
import { isInstalled } from '../../support/servers/installed.ts';
import { startMariadb } from '../../support/servers/mariadb.ts';
import { administer, postgresUrl, startPostgres, type PostgresServer } from '../../support/servers/postgres.ts';
import { startRedis, startRedisCluster } from '../../support/servers/redis.ts';
import { expectSharedParts, expectSharedSagas, SAGA_OPTIONS } from './all-parts.ts';

/** Opens two apps concurrently, so that they race to create the tables, and checks that they share all parts. */
async function expectAllParts(url: string): Promise<void> {
  const onError = vi.fn();
  const opened = await Promise.all([
    openApp(url, { ...SAGA_OPTIONS, onError }),
    openApp(url, { poolSize: 4, onError }),
  ]);
  await using one = opened[0];
  await using other = opened[1];
  await expectSharedParts(one, other);
  await expectSharedSagas(one, other);
  expect(onError.mock.calls).toEqual([]);
}

/** Breaks the connection of an app that has a worker, and checks that `status()` shows the outage and its end. */
async function expectStatusOfOutage(port: number, urlAt: (port: number) => string): Promise<void> {
  let isDown = false;
  const filter = () => (): boolean => {
    if (isDown) relay.cut();
    return !isDown;
  };
  const relay = await Relay.open(port, { filter });
  onTestFinished(() => relay.close());
  await using app = await openApp(urlAt(relay.port), { pollMs: 50, timeoutMs: 3000, onError() {} });
  app.jobs.queue('status').work(() => {});
  expect(app.status()).toEqual({ state: 'open', failed: null, problems: [] });
  isDown = true;
  relay.cut();
  await expect.poll(() => app.status().problems).toEqual([expect.stringMatching(/^jobs: /)]);
  isDown = false;
  await expect.poll(() => app.status().problems).toEqual([]);
}

describe.runIf(isInstalled('postgres'))('an app on PostgreSQL', () => {
  let server: PostgresServer;
  let url: string;
  beforeAll(async () => {
    server = await startPostgres();
    url = postgresUrl(server.port);
  });
  afterAll(() => server.stop());

  function poolAt(connectionString: string): pg.Pool {
    const pool = new pg.Pool({ connectionString });
    onTestFinished(() => pool.end());
    return pool;
  }

  const connections = async (which = 'true'): Promise<number> =>
    (
      await administer(
        server.port,
        `SELECT FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid() AND ${which}`,
      )
    ).length;

  it.each(['postgres', 'pg'])('supports all parts with the %s driver, and leaks no connection', async (name) => {
    const first = vi.spyOn(drivers['postgres:']!, 'postgres');
    onTestFinished(() => first.mockRestore());
    if (name === 'pg')
      first.mockRejectedValue(missingPackageError('postgres', 'it', new Error("Cannot find package 'postgres'")));
    await expectAllParts(`${url}?prefix=by_${name}`);
    await expect.poll(() => connections()).toBe(0);
  });

  it.each(['connectpostgres', 'sqlstore'])('shares locks with a store created by %s', async (name) => {
    await administer(server.port, `CREATE DATABASE ${name}`);
    const own = url.replace(/postgres$/, name);
    const database = postgresDatabase(poolAt(own));
    await using old = name === 'sqlstore' ? sqlStore({ database }) : await connectPostgres({ database });
    await new Mutex(old, 'billing').lock();
    await using app = await openApp(own);
    expect(await new Mutex(app.store, 'billing').tryLock()).toBeNull();
  });

  it('`status()` shows an outage until it ends', () => expectStatusOfOutage(server.port, postgresUrl));

  it('is notified of a released lock', async () => {
    await using one = await openApp(url);
    await using other = await openApp(url, { pollMs: 3_600_000 });
    let next: Promise<unknown> | undefined;
    await new Mutex(one.store, 'next').run(async () => {
      next = new Mutex(other.store, 'next').lock();
      await expect.poll(() => connections("query ILIKE 'listen%'")).toBeGreaterThan(0);
    });
    await next;
  });

  it('renews a lock while job and saga calls block all other connections', async () => {
    await using app = await openApp(url, { poolSize: 5 });
    const lock = await new Mutex(app.store, 'kept', { ttlMs: 1500 }).lock();
    const calls = await postgresDatabase(poolAt(url)).transaction(async (query) => {
      await query('LOCK quorate.quorate_jobs_jobs, quorate.quorate_transactions');
      const hanging = Array.from({ length: 20 }, () => [app.jobs.queue('q').get('a'), app.sagas.operator.list()]);
      await query('SELECT pg_sleep(1.7)');
      expect(await connections("wait_event_type = 'Lock'")).toBe(4);
      return hanging.flat();
    });
    await Promise.all(calls);
    expect(lock.signal.aborted).toBe(false);
  });

  it('rejects with `unauthorized` when the login fails', async () => {
    await expect(openApp(postgresUrl(server.port, 'nobody'))).rejects.toMatchObject({ code: 'unauthorized' });
  });
});

it.runIf(isThorough && isInstalled('mariadb'))('an app on MariaDB supports all services', async () => {
  const server = await startMariadb();
  onTestFinished(() => server.stop());
  await expectAllParts(`mariadb://root@127.0.0.1:${server.port}/test`);
});

describe.runIf(isInstalled('redis'))('an app on Redis', () => {
  async function expectAllButSagas(url: string): Promise<void> {
    await using one = await openApp(url, { log() {} });
    await using other = await openApp(url, { log() {} });
    await expectSharedParts(one, other);
    expect(() => one.sagas).toThrow('Redis cannot keep sagas');
  }

  it('`status()` shows an outage until it ends', async () => {
    const server = await startRedis('appendonly yes');
    onTestFinished(() => server.stop());
    await expectStatusOfOutage(server.port, (port) => `redis://127.0.0.1:${port}`);
  });

  it('supports all parts except sagas, with or without a prefix', async () => {
    const server = await startRedis();
    onTestFinished(() => server.stop());
    for (const query of ['', '?prefix=shop:']) await expectAllButSagas(`redis://127.0.0.1:${server.port}${query}`);
  });

  it.runIf(isThorough)('supports all parts except sagas on Redis Cluster', async () => {
    const cluster = await startRedisCluster();
    onTestFinished(() => cluster.stop());
    await expectAllButSagas(`redis+cluster://127.0.0.1:${cluster.second.port}`);
  });
});

it('importing openApp loads no engine', async () => {
  const options = { bundle: true, write: false, metafile: true, format: 'esm', packages: 'external' } as const;
  const { metafile } = await build({ ...options, entryPoints: ['src/entries/app.ts'] });
  const loaded = new Set(['src/entries/app.ts']);
  for (const file of loaded)
    for (const { path, kind } of metafile.inputs[file]?.imports ?? [])
      if (kind === 'import-statement') loaded.add(path);
  expect(loaded).toContain('src/services/app/create-app.ts');
  expect([...loaded].filter((file) => /\/(raft|redis|transport|jobs|stream)\//.test(file))).toEqual([]);
});
