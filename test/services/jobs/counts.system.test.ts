import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Jobs } from '../../../src/entries/jobs.ts';
import { memoryJobs } from '../../../src/entries/jobs/embedded.ts';
import { connectRedisJobs } from '../../../src/entries/jobs/redis.ts';
import { sqlJobs } from '../../../src/entries/jobs/sql.ts';
import { sqliteDatabase } from '../../../src/entries/sql.ts';
import { isInstalled } from '../../support/servers/installed.ts';
import { startRedis } from '../../support/servers/redis.ts';
import { claimOf } from './embedded/job-builders.ts';

/** Adds a delayed job to a full key and to a key with a free slot, and returns the count of delayed jobs. */
async function countDelayed(jobs: Jobs): Promise<number> {
  const limits = { keyConcurrency: 2 };
  const queue = jobs.queue('q', { limits });
  await queue.addMany(['full', 'full', 'free'].map((key) => ({ input: 0, key })));
  await jobs.engine.claim('q', claimOf('c', { maxJobs: 3, limits }));
  await queue.addMany(['full', 'free'].map((key) => ({ input: 0, key, delayMs: 3_600_000 })));
  return (await queue.counts()).delayed;
}

describe('`counts().delayed` includes the next job of a key with a free slot, before any claim sees it', () => {
  it('in memory', async () => {
    await using jobs = memoryJobs();
    expect(await countDelayed(jobs)).toBe(1);
  });

  it('on SQL', async () => {
    await using jobs = sqlJobs({ database: sqliteDatabase(new DatabaseSync(':memory:')) });
    expect(await countDelayed(jobs)).toBe(1);
  });

  it.runIf(isInstalled('redis'))('on Redis', async () => {
    const server = await startRedis();
    onTestFinished(() => server.stop());
    await using jobs = await connectRedisJobs({ url: `redis://127.0.0.1:${server.port}`, log: () => {} });
    expect(await countDelayed(jobs)).toBe(1);
  });
});
