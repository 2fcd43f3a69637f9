import { expect, it, vi } from 'vitest';
import { Jobs } from '../../../../src/entries/jobs.js';
import { memoryJobs } from '../../../../src/entries/jobs/embedded.js';
import { systemClock } from '../../../../src/entries/core.js';
import { onSqlite } from '../../transaction/databases.js';
import { ModelEngine } from '../model-engine.js';
import { transactionCases } from './transaction-cases.js';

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
