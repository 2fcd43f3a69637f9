import { setTimeout } from 'node:timers/promises';
import { Queue as BullQueue, Worker as BullWorker } from 'bullmq';
import { Logger, makeWorkerUtils, run } from 'graphile-worker';
import PgBoss from 'pg-boss';
import type { Jobs } from 'quorate/jobs';
import { connectJobs } from 'quorate/jobs/node';
import { connectRedisJobs } from 'quorate/jobs/redis';
import { connectPostgresJobs } from 'quorate/jobs/sql';

/** How many callers add, and how many handlers run. */
export const AT_ONCE = 64;
/** 128 bytes as JSON. */
export const INPUT = { body: 'x'.repeat(117) };
export const CLUSTER = 'bench';

/** How many jobs the peers on PostgreSQL fetch in one statement. */
const FETCHED = 500;

/** A queue of somebody. */
export interface Contender {
  add(): Promise<unknown>;
  /** In one call. */
  addMany(count: number): Promise<unknown>;
  /**
   * Starts a worker, and returns what stops it.
   *
   * @param isIdle - jobs will be rare
   */
  work(handler: () => void, isIdle: boolean): Promise<() => Promise<unknown>>;
}

export const times = <Item>(length: number, item: Item): Item[] => new Array<Item>(length).fill(item);

function ours(jobs: Jobs, concurrency = AT_ONCE): Contender {
  const queue = jobs.queue('q', { keep: { done: { maxCount: 0 } } });
  return {
    add: () => queue.add(INPUT),
    addMany: (count) => queue.addMany(times(count, { input: INPUT })),
    async work(handler) {
      const worker = queue.work(handler, { concurrency });
      return () => worker.close();
    },
  };
}

async function embedded(members: string): Promise<Contender> {
  return ours(await connectJobs({ cluster: CLUSTER, members: JSON.parse(members) as Record<string, string> }));
}

async function bullmq(url: string): Promise<Contender> {
  const { hostname: host, port } = new URL(url);
  const connection = { host, port: Number(port) };
  const queue = new BullQueue('q', { connection, defaultJobOptions: { removeOnComplete: true } });
  await queue.waitUntilReady();
  return {
    add: () => queue.add('job', INPUT),
    addMany: (count) => queue.addBulk(times(count, { name: 'job', data: INPUT })),
    async work(handler) {
      const worker = new BullWorker('q', async () => handler(), { connection, concurrency: AT_ONCE });
      await worker.waitUntilReady();
      return () => worker.close();
    },
  };
}

async function pgBoss(url: string): Promise<Contender> {
  const boss = await new PgBoss(url).start();
  await boss.createQueue('q');
  return {
    add: () => boss.send('q', INPUT),
    addMany: (count) => boss.insert(times(count, { name: 'q', data: INPUT })),
    async work(handler, isIdle) {
      if (isIdle) {
        await boss.work('q', { pollingIntervalSeconds: 0.5 }, async () => handler()); // the shortest that it allows
        return () => boss.offWork('q');
      }
      // Its own worker pauses after each batch.
      await boss.getDb().executeSql('ANALYZE pgboss.job', []);
      let isStopped = false;
      const fetching = (async () => {
        while (!isStopped) {
          const ids = (await boss.fetch('q', { batchSize: FETCHED })).map(({ id }) => (handler(), id));
          await (ids.length > 0 ? boss.complete('q', ids) : setTimeout(10));
        }
      })();
      return () => ((isStopped = true), fetching);
    },
  };
}

async function graphileWorker(connectionString: string): Promise<Contender> {
  const options = { connectionString, logger: new Logger(() => () => {}), noHandleSignals: true };
  const utils = await makeWorkerUtils(options);
  await utils.migrate();
  return {
    add: () => utils.addJob('job', INPUT),
    addMany: (count) => utils.addJobs(times(count, { identifier: 'job', payload: INPUT })),
    async work(handler) {
      await utils.withPgClient((client) => client.query('ANALYZE graphile_worker._private_jobs'));
      const preset = { worker: { localQueue: { size: FETCHED }, completeJobBatchDelay: 0, failJobBatchDelay: 0 } };
      const runner = await run({ ...options, concurrency: AT_ONCE, taskList: { job: handler }, preset });
      return () => runner.stop();
    },
  };
}

/** Each gets the url of its server, or the members as JSON. */
export const CONTENDERS = {
  embedded,
  'embedded, one member': embedded,
  Redis: async (url: string) => ours(await connectRedisJobs({ url })),
  PostgreSQL: async (url: string) => ours(await connectPostgresJobs({ url })),
  'PostgreSQL, 500 in hand': async (url: string) => ours(await connectPostgresJobs({ url, prefix: 'wide' }), FETCHED),
  bullmq,
  'pg-boss': pgBoss,
  'graphile-worker': graphileWorker,
};
