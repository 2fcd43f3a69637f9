import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { RedisRateLimiter, type RedisRateLimiterOptions } from 'quorate/resilience';
import { isInstalled } from '../../../engines/installed.js';
import { startRedis } from '../../../engines/redis.js';

describe.runIf(isInstalled('redis'))('RedisRateLimiter with Redis', () => {
  let server: Awaited<ReturnType<typeof startRedis>>;
  let redis: Redis;
  beforeAll(async () => {
    server = await startRedis();
    redis = new Redis(server.port, '127.0.0.1');
  });
  afterAll(async () => {
    redis.disconnect();
    await server.stop();
  });
  const make = (options: Partial<RedisRateLimiterOptions>): RedisRateLimiter =>
    new RedisRateLimiter({ redis, limit: 10, windowMs: 3_600_000, timeoutMs: 30_000, ...options });

  it('has one limit for all members, and one for each key', async () => {
    const members = [make({}), make({}), make({})];
    const answers = await Promise.all(Array.from({ length: 30 }, (_, i) => members[i % 3]!.allow('a')));
    expect(answers.filter((isAllowed) => isAllowed)).toHaveLength(10);
    expect(await members[0]!.allow('b', 10)).toBe(true);
    await expect(members[1]!.run(() => 1, { key: 'b' })).rejects.toMatchObject({
      code: 'rate-limited',
      retryAfterMs: expect.closeTo(360_000, -5),
    });
  });

  it('a counter always has an expiry, and one that lost it blocks no caller', async () => {
    const limiter = make({ keyPrefix: 'expiry:', limit: 1, windowMs: 1_000_000 });
    await limiter.allow('a');
    const left = await redis.pttl('expiry:a');
    expect(left).toBeGreaterThan(900_000);
    expect(left).toBeLessThanOrEqual(1_000_000);
    await redis.set('expiry:b', '1');
    expect(await limiter.allow('b')).toBe(true);
    expect(await redis.pttl('expiry:b')).toBeGreaterThan(0);
  });
});
