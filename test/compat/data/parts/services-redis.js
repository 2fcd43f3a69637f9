// A Redis snapshot with jobs, streams and shared limits.
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { connectRedisJobs } from 'quorate/jobs/redis';
import { RedisRateLimiter } from 'quorate/resilience';
import { connectRedisStreams } from 'quorate/stream/redis';
import { startServer } from '../../lib/servers.mjs';
import { storedIn } from './support/engine.js';
import { checkJobs, makeJobs } from './support/jobs.js';
import { checkLimits, makeLimits } from './support/limits.js';
import { checkStreams, makeStreams } from './support/streams.js';

export async function startRedis() {
  const { url, folder: files, restart } = await startServer('redis');
  const redis = new Redis(url, { lazyConnect: true });
  return {
    url,
    redis,
    async dump(folder) {
      await redis.save();
      copyFileSync(join(files, 'dump.rdb'), join(folder, 'dump.rdb'));
    },
    async load(folder) {
      copyFileSync(join(folder, 'dump.rdb'), join(files, 'dump.rdb'));
      await restart();
    },
  };
}

export const { make, check } = storedIn(startRedis, {
  streams: [({ url }) => connectRedisStreams({ url }), makeStreams, checkStreams],
  limits: [
    ({ redis }) =>
      (rule) =>
        new RedisRateLimiter({ ...rule, redis }),
    makeLimits,
    checkLimits,
  ],
  jobs: [({ url }) => connectRedisJobs({ url }), makeJobs, checkJobs],
});
