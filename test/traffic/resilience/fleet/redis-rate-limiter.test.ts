import { describe, expect, it } from 'vitest';
import { RedisRateLimiter, type RedisRateLimiterOptions } from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';
import { busyClock } from '../../../busy-clock.js';

describe('RedisRateLimiter', () => {
  /** Redis as it answers, or does not. */
  class Fake {
    readonly clock = new VirtualClock();
    readonly errors: unknown[] = [];
    asked = 0;
    answer: () => Promise<unknown> = () => Promise.resolve(0);

    make(options: Partial<RedisRateLimiterOptions> = {}): RedisRateLimiter {
      const redis = {
        eval: () => {
          this.asked++;
          return this.answer();
        },
      };
      const onError = (error: unknown): unknown => this.errors.push(error);
      return new RedisRateLimiter({
        redis,
        limit: 12,
        windowMs: 1000,
        members: 3,
        clock: this.clock,
        onError,
        ...options,
      });
    }
  }

  it('does not refuse a new key for the wait of another one, when its table begins a new generation', async () => {
    const fake = new Fake();
    const limiter = fake.make({ maxKeys: 2 });
    fake.answer = () => Promise.resolve(500_000);
    await limiter.allow('a');
    fake.answer = () => Promise.resolve(0);
    expect(await limiter.allow('b')).toBe(true);
  });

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

  it('reports each outage once, however many calls and attempts fail in it', async () => {
    const fake = new Fake();
    const limiter = fake.make();
    for (const state of ['first', 'still first', 'up', 'second']) {
      fake.answer = () => (state === 'up' ? Promise.resolve(0) : Promise.reject(new Error(state)));
      await Promise.all([limiter.allow(), limiter.allow()]);
      fake.clock.advance(1000);
    }
    expect(fake.errors).toEqual([new Error('first'), new Error('second')]);
  });

  it('runs no task that Redis or the share refuses', async () => {
    const fake = new Fake();
    const limiter = fake.make();
    const run = (key: string): Promise<unknown> => limiter.run(() => 'ran', { key }).catch((error: unknown) => error);
    fake.answer = () => Promise.resolve(500_000);
    expect(await run('a')).toMatchObject({ code: 'rate-limited', retryAfterMs: 500 });
    fake.answer = () => Promise.reject(new Error('away'));
    limiter.setMembers(12);
    expect([await run('b'), await run('b')]).toMatchObject(['ran', { code: 'rate-limited', retryAfterMs: 1000 }]);
  });

  it('does not remember a refusal of many calls against a single one', async () => {
    const fake = new Fake();
    const limiter = fake.make();
    fake.answer = () => Promise.resolve(500_000);
    expect(await limiter.allow('a', 5)).toBe(false);
    fake.answer = () => Promise.resolve(0);
    expect(await limiter.allow('a')).toBe(true);
  });

  it('does not take Redis for away because a caller gave up', async () => {
    const fake = new Fake();
    fake.answer = () => new Promise(() => {});
    const [limiter, controller] = [fake.make(), new AbortController()];
    const call = limiter.run(() => 'ran', { signal: controller.signal });
    controller.abort(new Error('enough'));
    await expect(call).rejects.toThrow('enough');
    await fake.clock.run(100);
    expect([limiter.status().isAway, fake.errors]).toEqual([false, []]);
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
