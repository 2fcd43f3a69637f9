import { setTimeout } from 'node:timers/promises';
import type { Jobs, WorkerOptions } from 'quorate/jobs';
import { atEnd, closeAtEnd, durablePostgres, durableRedis, createPool } from '../compare/servers.ts';

/** The number of concurrent producers, of concurrent handlers, and of jobs per fetch. */
export const CONCURRENCY = 64;
/** 128 bytes as JSON. */
export const INPUT = { body: 'x'.repeat(117) };

/** The job queue operations that the loads need. */
export interface JobQueue {
  add(): Promise<unknown>;
  /** Adds `count` jobs in one call. */
  addMany(count: number): Promise<unknown>;
  /** Starts a worker, and returns a function that stops it. */
  work(handler: () => void): Promise<() => Promise<unknown>>;
  /** Whether the server has jobs whose completion is not committed yet. */
  hasRunning(): Promise<boolean>;
  /** Removes finished jobs, unless completing a job does that. */
  removeFinished?(): Promise<unknown>;
  /** Updates the query planner's statistics, as autovacuum would for a lasting backlog. */
  analyze?(): Promise<unknown>;
}

export const repeat = <Item>(length: number, item: Item): Item[] => new Array<Item>(length).fill(item);

/** @param workers - the client that the worker uses */
export function ours(jobs: Jobs, options: WorkerOptions = {}, workers = jobs): JobQueue {
  const queue = jobs.queue('q');
  return {
    add: () => queue.add(INPUT),
    addMany: (count) => queue.addMany(repeat(count, { input: INPUT })),
    async work(handler) {
      const worker = workers.queue('q').work(handler, { concurrency: CONCURRENCY, ...options });
      return () => worker.close();
    },
    hasRunning: async () => (await queue.list('running', { limit: 1 })).jobs.length > 0,
    async removeFinished() {
      while ((await jobs.engine.sweep('q', { state: 'done', maxAgeMs: 0, maxCount: 0 })) > 0);
    },
  };
}

export async function bullmq(): Promise<JobQueue> {
  const { Queue, Worker } = await import('bullmq');
  const { hostname: host, port } = new URL(await durableRedis());
  const connection = { host, port: Number(port) };
  const queue = closeAtEnd(new Queue('q', { connection, defaultJobOptions: { removeOnComplete: true } }));
  return {
    add: () => queue.add('job', INPUT),
    addMany: (count) => queue.addBulk(repeat(count, { name: 'job', data: INPUT })),
    async work(handler) {
      const worker = new Worker('q', async () => handler(), { connection, concurrency: CONCURRENCY });
      await worker.waitUntilReady();
      return () => worker.close();
    },
    hasRunning: async () => (await queue.getActiveCount()) > 0,
  };
}

export async function pgBoss(): Promise<JobQueue> {
  const { PgBoss } = await import('pg-boss');
  const boss = await new PgBoss(await durablePostgres()).start();
  atEnd(() => boss.stop({ graceful: false }));
  await boss.createQueue('q');
  const run = (sql: string) => boss.getDb().executeSql(sql, []);
  return {
    add: () => boss.send('q', INPUT),
    addMany: (count) => boss.insert('q', repeat(count, { data: INPUT })),
    // Fetches in a loop, because pg-boss's own worker sleeps for at least 500 ms after each batch.
    async work(handler) {
      let isStopped = false;
      const fetching = (async () => {
        while (!isStopped) {
          const ids = (await boss.fetch('q', { batchSize: CONCURRENCY })).map(({ id }) => (handler(), id));
          await (ids.length > 0 ? boss.complete('q', ids) : setTimeout(10));
        }
      })();
      return () => ((isStopped = true), fetching);
    },
    hasRunning: async () => (await run("SELECT FROM pgboss.job WHERE state = 'active' LIMIT 1")).rows.length > 0,
    removeFinished: () => run("DELETE FROM pgboss.job WHERE state = 'completed'"),
    analyze: () => run('ANALYZE pgboss.job'),
  };
}

/** @param isTuned - whether the worker fetches and completes jobs in batches, which it does not by default */
export async function graphileWorker(isTuned: boolean): Promise<JobQueue> {
  const { Logger, makeWorkerUtils, run } = await import('graphile-worker');
  const pgPool = createPool(await durablePostgres());
  const options = { pgPool, logger: new Logger(() => () => {}), noHandleSignals: true };
  const utils = await makeWorkerUtils(options);
  await utils.migrate();
  return {
    add: () => utils.addJob('job', INPUT),
    addMany: (count) => utils.addJobs(repeat(count, { identifier: 'job', payload: INPUT })),
    async work(handler) {
      const batching = { localQueue: { size: CONCURRENCY }, completeJobBatchDelay: 0, failJobBatchDelay: 0 };
      const preset = isTuned ? { worker: batching } : {};
      const runner = await run({ ...options, concurrency: CONCURRENCY, taskList: { job: handler }, preset });
      return () => runner.stop();
    },
    hasRunning: async () => (await pgPool.query('SELECT FROM graphile_worker._private_jobs LIMIT 1')).rowCount !== 0,
    analyze: () => pgPool.query('ANALYZE graphile_worker._private_jobs'),
  };
}
