import { Redis } from 'ioredis';
import pg from 'pg';
import { RedisRateLimiter, SqlRateLimiter, type SharedRateLimiter } from 'quorate/resilience';
import { postgresDatabase } from 'quorate/sql';
import { RateLimiterPostgres, RateLimiterRedis } from 'rate-limiter-flexible';
import { isInstalled } from '../../test/engines/installed.js';
import { postgresUrl, startPostgres } from '../../test/engines/postgres.js';
import { startRedis } from '../../test/engines/redis.js';
import type { Suite, TimedCase } from '../harness.js';
import { peer } from '../peers.js';

/*
 * Calls of a limit that a fleet shares, with one key and with 10,000, from 1 and from 64 callers. Both limiters use the same server and the
 * same client, or pool of 10. All calls are allowed, so each must reach the server. PostgreSQL has fsync on.
 */

const DAY_S = 86_400;
const LIMIT = 100_000_000;
const OURS = { limit: LIMIT, windowMs: 1000 * DAY_S, timeoutMs: 60_000, whenAway: 'refuse' } as const;
const THEIRS = { points: LIMIT, duration: DAY_S };

type Limiter = { consume(key: string): Promise<unknown> };

interface Engine {
  readonly ours: SharedRateLimiter;
  readonly theirs: Limiter;
  stop(): Promise<void>;
}

async function onRedis(): Promise<Engine> {
  const server = await startRedis();
  const redis = new Redis(server.port, '127.0.0.1');
  return {
    ours: new RedisRateLimiter({ ...OURS, redis, name: 'bench' }),
    theirs: new RateLimiterRedis({ ...THEIRS, storeClient: redis }),
    stop: () => redis.quit().then(() => server.stop()),
  };
}

async function onPostgres(): Promise<Engine> {
  const server = await startPostgres(true);
  const pool = new pg.Pool({ connectionString: postgresUrl(server.port) });
  const theirs = await new Promise<Limiter>((resolve, reject) => {
    const made = new RateLimiterPostgres({ ...THEIRS, storeClient: pool }, (error) =>
      error ? reject(error) : resolve(made),
    );
  });
  return {
    ours: new SqlRateLimiter({ ...OURS, database: postgresDatabase(pool) }),
    theirs,
    stop: () => pool.end().then(() => server.stop()),
  };
}

function calling(limiter: Limiter, keys: number, callers: number): TimedCase['run'] {
  let next = 0;
  return async (iterations) => {
    const caller = async (): Promise<void> => {
      while (iterations-- > 0) await limiter.consume(`user:${next++ % keys}`);
    };
    await Promise.all(Array.from({ length: callers }, caller));
  };
}

function casesOf(title: string, engine: Engine): TimedCase[] {
  const cases = [1, 10_000].flatMap((keys) =>
    [1, 64].flatMap((callers): TimedCase[] => {
      const both = {
        name: `${title}, ${keys === 1 ? 'one key' : 'many keys'}, ${callers} at a time`,
        unit: 'ops/s',
      } as const;
      return [
        { ...both, run: calling(engine.ours, keys, callers) },
        { ...both, run: calling(engine.theirs, keys, callers), peer: peer('rate-limiter-flexible') },
      ];
    }),
  );
  cases.at(-1)!.close = () => engine.stop();
  return cases;
}

const suite: Suite = async () => [
  ...(isInstalled('redis') ? casesOf('Redis', await onRedis()) : []),
  ...(isInstalled('postgres') ? casesOf('PostgreSQL', await onPostgres()) : []),
];

export default suite;
