// The process that adds and handles the jobs of one contender.
import { connectJobs } from 'quorate/jobs/node';
import { connectRedisJobs } from 'quorate/jobs/redis';
import { connectPostgresJobs } from 'quorate/jobs/sql';
import { closing, durablePostgres, durableRedis, startMembers } from '../compare/servers.js';
import { serve } from '../compare/subject.js';
import { AT_ONCE, bullmq, graphileWorker, INPUT, ours, pgBoss, times, type JobQueue } from './contenders.js';
import { loadsOf } from './loads.js';

export type Setup = keyof typeof QUEUES;

const onPostgres = async (url?: string) =>
  closing(await connectPostgresJobs({ url: url ?? (await durablePostgres()) }));
const onMembers = async (size: number) => closing(await connectJobs(await startMembers('jobs', size)));

/** Jobs with keys, and ten workers that each have their own client. */
async function withTenWorkers(): Promise<JobQueue> {
  const url = await durablePostgres();
  const jobs = await onPostgres(url);
  const clients = await Promise.all(times(10, url).map(onPostgres));
  let added = 0;
  return {
    ...ours(jobs),
    add: () => jobs.queue('q').add(INPUT, { key: `key-${added++ % 1000}` }),
    async work(handler) {
      const workers = clients.map((client) => client.queue('q').work(handler, { concurrency: AT_ONCE }));
      return () => Promise.all(workers.map((worker) => worker.close()));
    },
  };
}

async function withSeparateWorker(): Promise<JobQueue> {
  const cluster = await startMembers('jobs', 1);
  return ours(closing(await connectJobs(cluster)), {}, closing(await connectJobs(cluster)));
}

const QUEUES = {
  embedded: async () => ours(await onMembers(3)),
  'embedded, one member': async () => ours(await onMembers(1)),
  'embedded, one member, separate worker': withSeparateWorker,
  Redis: async () => ours(closing(await connectRedisJobs({ url: await durableRedis() }))),
  PostgreSQL: async () => ours(await onPostgres()),
  'PostgreSQL, with prefetch': async () => ours(await onPostgres(), { prefetch: 500 }),
  'PostgreSQL, ten idle workers': withTenWorkers,
  bullmq,
  'pg-boss': pgBoss,
  'graphile-worker': graphileWorker,
};

serve(async (setup: Setup) => loadsOf(await QUEUES[setup]()));
