import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it } from 'vitest';
import { openApp } from '../../../src/entries/app.ts';
import { SqlRateLimiter } from '../../../src/entries/resilience.ts';
import { sqliteDatabase } from '../../../src/entries/sql.ts';
import { Inbox } from '../../../src/entries/transaction.ts';
import { RULE } from './all-parts.ts';

describe.each(['jobs_jobs', 'stream_records', 'transactions', 'store_head'])('an app without quorate_%s', (table) => {
  async function setUp() {
    const handle = new DatabaseSync(':memory:');
    const restart = async () => (await openApp(sqliteDatabase(handle))).close();
    await restart();
    handle.exec(`DROP TABLE quorate_${table}`);
    return { handle, restart };
  }

  it('is refused at every start', async () => {
    const { restart } = await setUp();
    const refusal = { code: 'missing-table', message: expect.stringContaining(table) as unknown };
    for (const _ of [1, 2]) await expect(restart()).rejects.toMatchObject(refusal);
  });

  it('opens after the statement that the error names', async () => {
    const { handle, restart } = await setUp();
    await restart().catch((error: Error) => handle.exec(/DELETE FROM .*/.exec(error.message)![0]));
    await expect(restart()).resolves.toBeUndefined();
  });
});

it('`createTable` refuses to replace a lost inbox', async () => {
  const handle = new DatabaseSync(':memory:');
  const inbox = new Inbox(sqliteDatabase(handle), { table: 'seen' });
  await inbox.createTable();
  handle.exec('DROP TABLE seen');
  await expect(inbox.createTable()).rejects.toMatchObject({ code: 'missing-table' });
});

it('a rate limiter replaces its lost table', async () => {
  const handle = new DatabaseSync(':memory:');
  const limiter = new SqlRateLimiter({ ...RULE, name: 'visits', database: sqliteDatabase(handle) });
  await limiter.createTable();
  handle.exec('DROP TABLE quorate_rate_limits');
  await expect(limiter.createTable()).resolves.toBeUndefined();
});
