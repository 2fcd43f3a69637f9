// The child process that runs one rate limiter under load.
import { Redis } from 'ioredis';
import { RedisRateLimiter, SqlRateLimiter } from 'quorate/resilience';
import { postgresDatabase } from 'quorate/sql';
import { RateLimiterPostgres, RateLimiterRedis } from 'rate-limiter-flexible';
import { startRedis } from '../../test/support/servers/redis.ts';
import { atEnd, durablePostgres, stopAtEnd, createPool } from '../compare/servers.ts';
import { closedLoop, serve } from '../compare/subject.ts';

export type Setup = keyof typeof LIMITERS;

type Limiter = { consume(key: string): Promise<unknown> };

const DAY_S = 86_400;
const LIMIT = 100_000_000;
const OURS = { limit: LIMIT, windowMs: 1000 * DAY_S, timeoutMs: 60_000, whenAway: 'refuse' } as const;
const THEIRS = { points: LIMIT, duration: DAY_S };

async function redisClient(): Promise<Redis> {
  const redis = new Redis(stopAtEnd(await startRedis()).port, '127.0.0.1');
  atEnd(() => redis.quit());
  return redis;
}

async function theirsOnPostgres(): Promise<Limiter> {
  const storeClient = createPool(await durablePostgres());
  return new Promise((resolve, reject) => {
    const limiter = new RateLimiterPostgres({ ...THEIRS, storeClient }, (error) =>
      error ? reject(error) : resolve(limiter),
    );
  });
}

const LIMITERS = {
  Redis: async () => new RedisRateLimiter({ ...OURS, redis: await redisClient(), name: 'bench' }),
  PostgreSQL: async () =>
    new SqlRateLimiter({ ...OURS, database: postgresDatabase(createPool(await durablePostgres())) }),
  'peer on Redis': async () => new RateLimiterRedis({ ...THEIRS, storeClient: await redisClient() }),
  'peer on PostgreSQL': theirsOnPostgres,
};

serve(async (setup: Setup) => {
  const limiter: Limiter = await LIMITERS[setup]();
  const load = (keys: number, callers: number) =>
    closedLoop(callers, (number) => limiter.consume(`user:${number % keys}`));
  return {
    'many keys, 1 at a time': load(10_000, 1),
    'one key, 64 at a time': load(1, 64),
    'many keys, 64 at a time': load(10_000, 64),
  };
});
