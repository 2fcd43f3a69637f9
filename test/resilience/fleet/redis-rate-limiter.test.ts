import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { RedisRateLimiter, type RedisRateLimiterOptions } from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';
import { busyClock } from '../../busy-clock.js';
import { isInstalled } from '../../engines/installed.js';
import { startRedis } from '../../engines/redis.js';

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

describe('RedisRateLimiter', () => {
  /** Redis as it answers, or does not. */
  class Fake {
    readonly clock = new VirtualClock();
    asked = 0;
    answer: () => Promise<unknown> = () => Promise.resolve(0);

    make(options: Partial<RedisRateLimiterOptions> = {}): RedisRateLimiter {
      const redis = {
        eval: () => {
          this.asked++;
          return this.answer();
        },
      };
      return new RedisRateLimiter({ redis, limit: 12, windowMs: 1000, members: 3, clock: this.clock, ...options });
    }
  }

  it('remembers which keys are over their limit, and does not ask for them', async () => {
    const fake = new Fake();
    const limiter = fake.make();
    fake.answer = () => Promise.resolve(500_000);
    for (let i = 0; i < 10; i++) expect(await limiter.allow('a')).toBe(false);
    expect(fake.asked).toBe(1);
    fake.answer = () => Promise.resolve(0);
    fake.clock.advance(500);
    expect(await limiter.allow('a')).toBe(true);
    expect(limiter.status()).toEqual({ allowed: 1, refused: 10, isAway: false, lastError: undefined });
  });

  it('allows the share of each member while Redis is away, and asks again once a second', async () => {
    const fake = new Fake();
    const members = [fake.make(), fake.make(), fake.make()];
    fake.answer = () => Promise.reject(new Error('connection lost'));
    let allowed = 0;
    for (let i = 0; i < 30; i++) if (await members[i % 3]!.allow('a')) allowed++;
    expect([allowed, fake.asked]).toEqual([12, 3]);
    expect(members[0]!.status()).toMatchObject({ isAway: true, lastError: new Error('connection lost') });
    fake.answer = () => Promise.resolve(0);
    fake.clock.advance(1000);
    expect(await members[0]!.allow('a')).toBe(true);
    expect(members[0]!.status().isAway).toBe(false);
  });

  it('takes no answer for being away', async () => {
    const fake = new Fake();
    fake.answer = () => new Promise(() => {});
    const limiter = fake.make();
    const call = limiter.allow();
    await fake.clock.run(50);
    expect(await call).toBe(true);
    expect(String(limiter.status().lastError)).toContain('Redis had no answer within 50 ms');
  });

  it.each([
    ['allow', true],
    ['refuse', 'limit-unavailable'],
  ] as const)('with whenAway: %s does so', async (whenAway, result) => {
    const fake = new Fake();
    fake.answer = () => Promise.reject(new Error('away'));
    const limiter = fake.make({ whenAway, limit: 1 });
    for (let i = 0; i < 3; i++)
      expect(await limiter.allow().catch((error: { code: string }) => error.code)).toBe(result);
  });

  it('takes a wrong answer for being away, and refuses wrong options', async () => {
    const fake = new Fake();
    fake.answer = () => Promise.resolve('OK');
    const limiter = fake.make();
    expect(await limiter.allow()).toBe(true);
    expect(limiter.status().isAway).toBe(true);
    expect(() => fake.make({ redis: {} as never })).toThrow('redis is an object; it must be a client of Redis');
    expect(() => fake.make({ whenAway: 'wait' as 'share' })).toThrow('whenAway is "wait"');
  });

  it('takes an answer that came in time, though the process was too busy to read it', async () => {
    const time = new VirtualClock();
    let read = (): void => {};
    const redis = { eval: () => new Promise((resolve) => (read = () => resolve(0))) };
    const clock = busyClock(time, () => read());
    const limiter = new RedisRateLimiter({ redis, limit: 1, windowMs: 1000, whenAway: 'refuse', clock });
    const allowed = limiter.allow().catch(() => false);
    await time.run(50);
    expect(await allowed).toBe(true);
  });
});
