import { once } from 'node:events';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { DatabaseSync } from 'node:sqlite';
import type { RequestHandler } from 'express';
import type { Options } from 'express-rate-limit';
import { afterEach, describe, expect, it } from 'vitest';
import { expressRateLimitStore, RedisRateLimiter, SqlRateLimiter } from '../../../src/entries/resilience.ts';
import { sqliteDatabase } from '../../../src/entries/sql.ts';
import { isInstalled } from '../../support/servers/installed.ts';
import { startRedis } from '../../support/servers/redis.ts';
import { until } from '../../support/until.ts';
import { installFrameworks } from './install.ts';

installFrameworks();
const { default: express } = await import('express');
const { rateLimit } = await import('express-rate-limit');
const { createClient } = await import('redis');

const RULE = { limit: 3, windowMs: 3_600_000 };

describe('expressRateLimitStore', () => {
  const servers: Server[] = [];
  /** Errors and warnings logged by express-rate-limit's validation. */
  const loggedErrors: unknown[] = [];
  afterEach(() => {
    for (const server of servers.splice(0)) server.close().closeAllConnections();
    expect(loggedErrors.splice(0)).toEqual([]);
  });

  function limit(options: Partial<Options> = {}, name = 'api') {
    const limiter = new SqlRateLimiter({
      ...RULE,
      name,
      database: sqliteDatabase(new DatabaseSync(':memory:')),
      timeoutMs: 60_000,
    });
    const logError = (error: unknown): void => void loggedErrors.push(error);
    const store = expressRateLimitStore(limiter);
    return rateLimit({
      ...RULE,
      store,
      keyGenerator: () => 'ann',
      logger: { error: logError, warn: logError },
      ...options,
    });
  }

  /**
   * Starts an app behind the limiters. `statuses` requests each given status in turn, and returns the actual statuses.
   */
  async function serve(...limits: RequestHandler[]) {
    const app = express().use(...limits);
    const server = app
      .get('/:status', (request, response) => response.sendStatus(Number(request.params.status)))
      .listen(0, '127.0.0.1');
    servers.push(server);
    await once(server, 'listening');
    const get = (status: number) =>
      fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/${status}`, { redirect: 'manual' });
    const statuses = async (...wanted: number[]): Promise<number[]> => {
      const got = [];
      for (const status of wanted) got.push((await get(status)).status);
      return got;
    };
    return { get, statuses };
  }

  it('limits requests and sets the rate limit headers until the key is reset', async () => {
    const middleware = limit({ standardHeaders: 'draft-8' });
    const { get, statuses } = await serve(middleware, limit({ legacyHeaders: false }, 'second'));
    expect((await get(200)).headers.get('x-ratelimit-remaining')).toBe('2');
    expect(await middleware.getKey('ann')).toMatchObject({ totalHits: 1 });
    expect(await statuses(200, 200, 200)).toEqual([200, 200, 429]);
    expect(Number((await get(200)).headers.get('retry-after'))).toBeCloseTo(1200, -2);
    middleware.resetKey('ann');
    await until(async () => (await middleware.getKey('ann'))?.totalHits === 0);
  });

  it('refunds failed requests with `skipFailedRequests`, but not rate-limited requests', async () => {
    const { statuses } = await serve(limit({ skipFailedRequests: true }));
    expect(await statuses(500, 500, 500, 500, 200, 200, 200, 200, 200, 200)).toEqual([
      500, 500, 500, 500, 200, 200, 200, 429, 429, 429,
    ]);
  });

  it('with `skipSuccessfulRequests`, does not treat a rate-limited 302 response as a success', async () => {
    const { statuses } = await serve(limit({ skipSuccessfulRequests: true, statusCode: 302 }));
    expect(await statuses(200, 200, 200, 200, 401, 401, 401, 401, 401, 401)).toEqual([
      200, 200, 200, 200, 401, 401, 401, 302, 302, 302,
    ]);
  });

  it.each([{ limit: 2 }, { limit: 5 }, { windowMs: 1000 }, { limit: () => 3 }])(
    "logs an error for the conflicting option %o, and enforces the limiter's own rule",
    async (other) => {
      const { statuses } = await serve(limit(other));
      expect(loggedErrors.splice(0)).toMatchObject([{ code: 'invalid-option' }]);
      expect(await statuses(200, 200, 200, 200)).toEqual([200, 200, 200, 429]);
    },
  );
});

it.runIf(isInstalled('redis'))('RedisRateLimiter accepts a node-redis client', async ({ onTestFinished }) => {
  const server = await startRedis();
  const redis = await createClient({ url: `redis://127.0.0.1:${server.port}` }).connect();
  onTestFinished(async () => {
    redis.destroy();
    await server.stop();
  });
  const limiter = new RedisRateLimiter({ ...RULE, redis, timeoutMs: 60_000, whenAway: 'refuse' });
  const keys = ['ann', 'bob', 'ann', 'ann', 'ann'];
  expect(await Promise.all(keys.map((key) => limiter.allow(key)))).toEqual([true, true, true, true, false]);
});
