import { DatabaseSync } from 'node:sqlite';
import { expect, it, onTestFinished, vi } from 'vitest';
import { sqliteQuery } from '../../../../src/engines/sql/sqlite-query.ts';
import { systemClock } from '../../../../src/entries/core.ts';
import { Jobs } from '../../../../src/entries/jobs.ts';
import { memoryJobs } from '../../../../src/entries/jobs/embedded.ts';
import { sqlJobs } from '../../../../src/entries/jobs/sql.ts';
import { sqliteDatabase } from '../../../../src/entries/sql.ts';
import { until } from '../../../support/until.ts';
import { onSqlite } from '../../transaction/databases.ts';
import { ModelEngine } from '../model-engine.ts';
import { transactionCases } from './transaction-cases.ts';

onSqlite("jobs in the user's transaction", transactionCases);

it('refuses `query` on an engine without SQL, and on a custom engine that can only add in a transaction', async () => {
  const custom = new ModelEngine(systemClock);
  Object.assign(custom, { caps: { ...custom.caps, transactions: true } });
  for (const jobs of [memoryJobs(), new Jobs(custom)]) {
    const [queue, query] = [jobs.queue('mails'), vi.fn()];
    await queue.add('', { id: 'a' });
    await expect(queue.remove('a', { query })).rejects.toThrow(/query.*cannot remove jobs in your transaction/);
    await expect(queue.cancel('a', { query })).rejects.toThrow(/query.*cannot cancel jobs/);
    await expect(queue.complete({ id: 'a', token: 1 }, { query })).rejects.toThrow(/query.*cannot complete jobs/);
    expect((await queue.get('a'))?.state).toBe('waiting');
    await jobs.close();
  }
});

it.each([
  ['ROLLBACK', 'returned'],
  ['COMMIT', 'completed'],
])("gives `result` no completion from an ORM's open transaction on SQLite, which ends in %s", async (end, result) => {
  const handle = new DatabaseSync(':memory:');
  const jobs = sqlJobs({ database: sqliteDatabase(handle), pollMs: 20, onError: () => {} });
  onTestFinished(() => jobs.close());
  const queue = jobs.queue<string, string>('mails');
  const states = vi.spyOn(jobs.engine, 'states');
  let hasResult = false;
  queue.work(async (job) => {
    handle.exec('BEGIN');
    await queue.complete(job, { query: sqliteQuery(handle), result: 'completed' });
    const polls = states.mock.calls.length;
    await until(async () => hasResult || states.mock.calls.length > polls + 1);
    handle.exec(end);
    return 'returned';
  });
  expect(await queue.result((await queue.add('')).id).finally(() => (hasResult = true))).toBe(result);
});
