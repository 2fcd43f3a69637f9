import pg from 'pg';
import { describe, expect, it, onTestFinished } from 'vitest';
import { openApp } from '../../../../src/entries/app.js';
import { postgresDatabase } from '../../../../src/entries/sql.js';
import { openCoordinator, TransactionTable } from '../../../../src/entries/transaction.js';
import { isInstalled } from '../../../support/servers/installed.js';
import { postgresUrl, startPostgres } from '../../../support/servers/postgres.js';
import { expectWakes, RARE_POLLS } from './wake-cases.js';

describe.runIf(isInstalled('postgres'))('on PostgreSQL', () => {
  it('an app and a coordinator on its table wake each other', async () => {
    const server = await startPostgres();
    const pool = new pg.Pool({ connectionString: postgresUrl(server.port) }).on('error', () => {});
    onTestFinished(() => pool.end().then(() => server.stop()));
    await using app = await openApp(postgresUrl(server.port), { coordinator: RARE_POLLS });
    const store = new TransactionTable(postgresDatabase(pool));
    await using worker = openCoordinator({ store, ...RARE_POLLS });
    await expectWakes(app.sagas, worker, async () => {});
    await store.create({ id: 'open', name: 'other', input: '', dueInMs: 0 });
    expect(await store.endedAmong(['first', 'open', 'unknown'])).toEqual(['first']);
  });
});
