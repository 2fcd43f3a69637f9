import pg from 'pg';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { openApp } from '../../../../src/entries/app.ts';
import { sqlJobs } from '../../../../src/entries/jobs/sql.ts';
import { postgresDatabase } from '../../../../src/entries/sql.ts';
import { openCoordinator, TransactionTable } from '../../../../src/entries/transaction.ts';
import { wakeChannelOf } from '../../../../src/services/transaction/store/wakes.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { postgresUrl, startPostgres } from '../../../support/servers/postgres.ts';
import { quorate } from '../../../tools/cli/transaction-command-cases.ts';
import { approval, expectWakes, RARE_POLLS } from './wake-cases.ts';

describe.runIf(isInstalled('postgres'))('on PostgreSQL', () => {
  it('an app and a coordinator on its table wake each other', async () => {
    const server = await startPostgres();
    const pool = new pg.Pool({ connectionString: postgresUrl(server.port) }).on('error', () => {});
    onTestFinished(() => pool.end().then(() => server.stop()));
    await using app = await openApp(postgresUrl(server.port), { coordinator: RARE_POLLS });
    const store = new TransactionTable(postgresDatabase(pool), { table: 'quorate.quorate_transactions' });
    await using worker = openCoordinator({ store, ...RARE_POLLS });
    await expectWakes(app.sagas, worker, async () => {});
    await store.create({ id: 'open', name: 'other', input: '', dueInMs: 0 });
    expect(await store.endedAmong(['first', 'open', 'unknown'])).toEqual(['first']);
  });

  it.each(['a URL', 'a pool'])(
    'all parts of an app on %s listen on one connection, and again after its loss',
    async (kind) => {
      const server = await startPostgres();
      const url = postgresUrl(server.port);
      const pool = new pg.Pool({ connectionString: url }).on('error', () => {});
      onTestFinished(() => pool.end().then(() => server.stop()));
      const options = { coordinator: RARE_POLLS, onError() {} };
      await using app = await (kind === 'a URL' ? openApp(url, options) : openApp(postgresDatabase(pool), options));
      await using jobs = sqlJobs({ database: app.database!, prefix: 'other', onError() {} });
      await jobs.createTables();
      for (const each of [jobs, app.jobs]) each.queue('mails').work(() => {});
      app.streams.stream('orders').consume('billing', () => {});
      const store = new TransactionTable(app.database!, { table: 'quorate.quorate_transactions' });
      await using worker = openCoordinator({ store, ...RARE_POLLS, onError() {} });
      await expectWakes(app.sagas, worker, async () => {});
      const listeners = "FROM pg_stat_activity WHERE query ILIKE 'listen%'";
      const [lost, ...others] = (await pool.query(`SELECT pid, pg_terminate_backend(pid) ${listeners}`)).rows;
      expect(others).toEqual([]);
      const countNew = async () => (await pool.query(`SELECT ${listeners} AND pid <> ${lost.pid}`)).rowCount;
      await expect.poll(countNew).toBe(1);
    },
  );

  it('tables that share a pool listen on one connection, and a CLI command wakes only the table that it changes', async () => {
    const server = await startPostgres();
    const url = postgresUrl(server.port);
    const pool = new pg.Pool({ connectionString: url }).on('error', () => {});
    onTestFinished(() => pool.end().then(() => server.stop()));
    const watch = (table: string) => {
      const [store, onWake] = [new TransactionTable(postgresDatabase(pool), { table }), vi.fn()];
      onTestFinished(wakeChannelOf(store).watchAll(onWake));
      return { store, onWake };
    };
    const [own, ...others] = [watch('public.a'), watch('tenant.a'), watch('b')];
    await own.store.createTables();
    await own.store.create({ id: 'x', name: approval.name, input: '', dueInMs: 0 });
    for (const { onWake } of [own, ...others]) await vi.waitFor(() => expect(onWake).toHaveBeenCalled(), 10_000);
    await quorate('abort', 'x', '--database', url, '--table', 'public.a');
    await vi.waitFor(() => expect(own.onWake).toHaveBeenCalledWith('changed x'), 10_000);
    expect((await pool.query("SELECT 1 FROM pg_stat_activity WHERE query LIKE 'LISTEN%'")).rowCount).toBe(1);
    for (const { onWake } of others) expect(onWake).not.toHaveBeenCalledWith('changed x');
  });
});
