import { join } from 'node:path';
import { createPool } from 'mysql2/promise';
import type { Jobs } from '../../../src/entries/jobs.ts';
import { connectJobs, openJobs } from '../../../src/entries/jobs/node.ts';
import { connectRedisJobs } from '../../../src/entries/jobs/redis.ts';
import { connectPostgresJobs, sqlJobs } from '../../../src/entries/jobs/sql.ts';
import { mysqlDatabase } from '../../../src/entries/sql.ts';
import type { KillSetup } from '../../e2e/process/replicas.ts';

export const SLOT_MS = 2000;
export const QUEUE = {
  ...{ maxAttempts: Infinity, backoffMs: 10, maxBackoffMs: 50 },
  keep: { done: { maxCount: Infinity } },
};

/** @param id - the replica's id, or `null` for an observing client */
export async function openReplica({ engine, folder }: KillSetup, id: string | null): Promise<Jobs> {
  const options = { onError: () => {}, timeoutMs: 120_000 };
  if ('members' in engine) {
    if (id === null) return connectJobs({ ...options, ...engine });
    return openJobs({ ...options, ...engine, id, directory: join(folder, id), electionTimeoutMs: 300 });
  }
  if (engine.url.startsWith('redis')) return connectRedisJobs({ ...options, ...engine });
  if (engine.url.startsWith('postgres')) return connectPostgresJobs({ ...options, ...engine });
  const pool = createPool(engine.url);
  const jobs = sqlJobs({ ...options, database: mysqlDatabase(pool) });
  const close = jobs.close.bind(jobs);
  return Object.assign(jobs, { close: () => close().then(() => pool.end()) });
}
