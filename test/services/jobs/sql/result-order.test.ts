import { DatabaseSync } from 'node:sqlite';
import { expect, it } from 'vitest';
import { sqlJobs } from '../../../../src/entries/jobs/sql.ts';
import { sqliteDatabase } from '../../../../src/entries/sql.ts';

it("a local worker has reported a job's failure by the time that `result` rejects", async () => {
  await using jobs = sqlJobs({ database: sqliteDatabase(new DatabaseSync(':memory:')) });
  const queue = jobs.queue('q', { maxAttempts: 1 });
  const reported: unknown[] = [];
  for (const id of 'abc') await queue.add(0, { id, key: 'k' });
  queue.work(() => Promise.reject(new Error('down')), { onError: (_, job) => reported.push(job?.id) });
  for (const id of 'abc') expect(await queue.result(id).catch(() => [...reported])).toContain(id);
});
