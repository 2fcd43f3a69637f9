import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { connectPostgres, type PostgresOptions } from '../../../../src/entries/coordination/postgres.ts';
import { isQuorateError } from '../../../../src/entries/core.ts';
import { postgresDatabase } from '../../../../src/entries/transaction.ts';
import { Relay } from '../../../support/relay.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { administer, postgresUrl, startReplicated } from '../../../support/servers/postgres.ts';
import { until } from '../../../support/until.ts';

const WAITING = "FROM pg_stat_activity WHERE wait_event = 'SyncRep'";

describe.runIf(isInstalled('postgres'))('a store on PostgreSQL with a synchronous standby', () => {
  let servers: Awaited<ReturnType<typeof startReplicated>>;
  beforeAll(async () => void (servers = await startReplicated('sync')), 60_000);
  afterAll(() => servers.stop());

  const url = (): string => postgresUrl(servers.primary.port);
  const open = (options: PostgresOptions) => connectPostgres({ callTimeoutMs: 1000, log: () => {}, ...options });
  const countWaiting = async (): Promise<number> =>
    (await administer(servers.primary.port, `SELECT ${WAITING}`)).length;

  function onPool(): PostgresOptions {
    const pool = new pg.Pool({ connectionString: url() });
    onTestFinished(() => pool.end());
    return { database: postgresDatabase(pool) };
  }

  async function disconnectStandby(): Promise<void> {
    await servers.setAway(true);
    onTestFinished(async () => {
      await servers.setAway(false);
      await until(async () => (await countWaiting()) === 0);
    });
  }

  it.each([
    ['a url', () => ({ url: url() })],
    ['a user-supplied pool', onPool],
  ])('stops sending writes while the standby is down, even from new clients (with %s)', async (_, optionsOf) => {
    const options = optionsOf();
    await using store = await open(options);
    await disconnectStandby();
    await until(() =>
      store.openSession().then(
        () => false,
        (error: Error) => error.message.includes('synchronous standby'),
      ),
    );
    const waiting = await countWaiting();
    await using later = await open(options);
    for (const each of [store, later, store])
      await expect(each.openSession()).rejects.toMatchObject({ code: 'unavailable', outcome: 'failed' });
    expect(await countWaiting()).toBe(waiting);
  });

  it('does not expose a timed-out write before the standby has received it', async () => {
    await using store = await open({ url: url() });
    await disconnectStandby();
    await expect(store.put('given up', '')).rejects.toMatchObject({ code: 'timeout', outcome: 'unknown' });
    await until(() =>
      store.put('next', '').then(
        () => false,
        (error) => isQuorateError(error, 'unavailable'),
      ),
    );
    expect(await store.get('given up')).toBeNull();
  });

  it("reports an unknown outcome when an operator cancels a commit's wait for the standby", async () => {
    await using store = await open({ url: url(), callTimeoutMs: 60_000 });
    await disconnectStandby();
    const writing = store.put('cancelled', '').catch((error: unknown) => error);
    await until(
      async () => (await administer(servers.primary.port, `SELECT pg_cancel_backend(pid) ${WAITING}`)).length > 0,
    );
    expect(await writing).toMatchObject({ code: 'unavailable', outcome: 'unknown' });
  });

  it('fails over to the next host when a host stops responding', async () => {
    await using relay = await Relay.open(servers.primary.port);
    await using store = await open({ url: postgresUrl([relay.port, servers.standby.port, servers.primary.port]) });
    relay.stall();
    await until(async () => (await store.put('moved', '')) > 0n);
  });

  it('reports an unknown outcome when a `Database` connection breaks during a write', async () => {
    await using store = await open({ ...onPool(), callTimeoutMs: 60_000 });
    await disconnectStandby();
    const writing = store.put('ended', '').catch((error: unknown) => error);
    await until(
      async () => (await administer(servers.primary.port, `SELECT pg_terminate_backend(pid) ${WAITING}`)).length > 0,
    );
    expect(await writing).toMatchObject({ code: 'unavailable', outcome: 'unknown' });
  });
});

describe.runIf(isInstalled('postgres'))('a store on PostgreSQL with an asynchronous standby', () => {
  it('warns about the standby, and keeps revisions increasing after a failover that loses writes', async () => {
    const servers = await startReplicated('async');
    onTestFinished(servers.stop);
    const [warnings, reported]: [string[], unknown[]] = [[], []];
    await using store = await connectPostgres({
      url: postgresUrl([servers.primary.port, servers.standby.port]),
      log: (_, message) => void warnings.push(message),
      onError: (error) => reported.push(error),
    });
    expect(warnings).toEqual([expect.stringContaining('fsync'), expect.stringContaining('asynchronous')]);
    await until(async () => (await administer(servers.standby.port, 'SELECT FROM quorate.store')).length === 1);
    await servers.setAway(true);
    const lost = await store.put('lost', '');
    await servers.failOver();
    let next = 0n;
    await until(async () => (next = await store.put('next', '', { ifRevision: 0n })) > 0n);
    expect(next).toBeGreaterThan(lost);
    expect(reported).toMatchObject([{ code: 'went-back' }]);
  });
});
