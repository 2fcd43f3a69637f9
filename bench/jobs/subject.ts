// The process that adds and handles the jobs of one contender.
import { connectJobs } from 'quorate/jobs/node';
import { connectRedisJobs } from 'quorate/jobs/redis';
import { connectPostgresJobs } from 'quorate/jobs/sql';
import { closeAtEnd, durablePostgres, durableRedis, startMembers } from '../compare/servers.ts';
import { serve } from '../compare/subject.ts';
import { CONCURRENCY, bullmq, graphileWorker, INPUT, ours, pgBoss, repeat, type JobQueue } from './contenders.ts';
import { loadsOf } from './loads.ts';

export type Setup = keyof typeof QUEUES;

const onPostgres = async (url?: string) =>
  closeAtEnd(await connectPostgresJobs({ url: url ?? (await durablePostgres()) }));
const onMembers = async (size: number) => closeAtEnd(await connectJobs(await startMembers('jobs', size)));

/** Jobs with keys, and ten workers that each have their own client. */
async function withTenWorkers(): Promise<JobQueue> {
  const url = await durablePostgres();
  const jobs = await onPostgres(url);
  const clients = await Promise.all(repeat(10, url).map(onPostgres));
  let added = 0;
  return {
    ...ours(jobs),
    add: () => jobs.queue('q').add(INPUT, { key: `key-${added++ % 1000}` }),
    async work(handler) {
      const workers = clients.map((client) => client.queue('q').work(handler, { concurrency: CONCURRENCY }));
      return () => Promise.all(workers.map((worker) => worker.close()));
    },
  };
}

async function withSeparateWorker(): Promise<JobQueue> {
  const cluster = await startMembers('jobs', 1);
  return ours(closeAtEnd(await connectJobs(cluster)), {}, closeAtEnd(await connectJobs(cluster)));
}

const QUEUES = {
  embedded: async () => ours(await onMembers(3)),
  'embedded, one member': async () => ours(await onMembers(1)),
  'embedded, one member, separate worker': withSeparateWorker,
  Redis: async () => ours(closeAtEnd(await connectRedisJobs({ url: await durableRedis() }))),
  PostgreSQL: async () => ours(await onPostgres()),
  'PostgreSQL, with prefetch': async () => ours(await onPostgres(), { prefetch: 500 }),
  'PostgreSQL, ten idle workers': withTenWorkers,
  bullmq,
  'pg-boss': pgBoss,
  'graphile-worker': () => graphileWorker(true),
  'graphile-worker, defaults': () => graphileWorker(false),
};

serve(async (setup: Setup) => loadsOf(await QUEUES[setup]()));
