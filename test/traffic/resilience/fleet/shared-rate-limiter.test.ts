import { describe, expect, it } from 'vitest';
import { RedisRateLimiter, type RedisRateLimiterOptions } from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';
import { busyClock } from '../../../support/busy-clock.ts';
import { nextTurn } from '../../../support/next-turn.ts';
import { hangingLimiter } from './shared-rate-limiter-fixtures.ts';

/** The debt of a key that has used up its limit, in microseconds. */
const FULL = 1_000_000;

describe('a shared limiter', () => {
  /** A mock Redis whose replies the test controls. */
  class FakeRedis {
    readonly clock = new VirtualClock();
    readonly errors: unknown[] = [];
    asked = 0;
    answer: () => Promise<unknown> = () => Promise.resolve(0);

    make(options: Partial<RedisRateLimiterOptions> = {}): RedisRateLimiter {
      const redis = {
        eval: async (_: string, keys: number) => {
          this.asked++;
          return Array<unknown>(keys).fill(await this.answer());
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

  it('allows a new key after another key was refused, even with a small `maxKeys`', async () => {
    const fake = new FakeRedis();
    const limiter = fake.make({ maxKeys: 2 });
    fake.answer = () => Promise.resolve(FULL);
    await limiter.allow('a');
    fake.answer = () => Promise.resolve(0);
    expect(await limiter.allow('b')).toBe(true);
  });

  it("charges the member's share while Redis is down", async () => {
    const fake = new FakeRedis();
    const limiter = fake.make();
    fake.answer = () => Promise.reject(new Error('connection lost'));
    for (const calls of [10, 6]) await limiter.charge('a', calls);
    expect(await limiter.consume('a')).toMatchObject({ allowed: false, retryAfterMs: expect.closeTo(3250) });
    await limiter.reset('a');
    expect([await limiter.allow('a'), fake.asked]).toEqual([true, 1]);
  });

  it('caches refusals, and does not query Redis for keys over their limit', async () => {
    const fake = new FakeRedis();
    const limiter = fake.make();
    fake.answer = () => Promise.resolve(FULL);
    for (let i = 0; i < 10; i++) expect(await limiter.allow('a')).toBe(false);
    expect(fake.asked).toBe(1);
    fake.answer = () => Promise.resolve(0);
    fake.clock.advance(84);
    expect(await limiter.allow('a')).toBe(true);
    expect(limiter.status()).toEqual({ allowed: 1, refused: 10, isAway: false, lastError: undefined });
  });

  it("falls back to each member's share while Redis is down, and retries once a second", async () => {
    const fake = new FakeRedis();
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
    const fake = new FakeRedis();
    const limiter = fake.make();
    for (const state of ['first', 'still first', 'up', 'second']) {
      fake.answer = () => (state === 'up' ? Promise.resolve(0) : Promise.reject(new Error(state)));
      await Promise.all([limiter.allow(), limiter.allow()]);
      fake.clock.advance(1000);
    }
    expect(fake.errors).toEqual([new Error('first'), new Error('second')]);
  });

  it('run() skips the task when Redis or the local fallback refuses it', async () => {
    const fake = new FakeRedis();
    const limiter = fake.make();
    const run = (key: string): Promise<unknown> => limiter.run(() => 'ran', { key }).catch((error: unknown) => error);
    fake.answer = () => Promise.resolve(FULL);
    expect(await run('a')).toMatchObject({ code: 'rate-limited', retryAfterMs: expect.closeTo(1000 / 12, 0) });
    fake.answer = () => Promise.reject(new Error('away'));
    limiter.setMembers(12);
    expect([await run('b'), await run('b')]).toMatchObject(['ran', { code: 'rate-limited', retryAfterMs: 1000 }]);
  });

  it('does not apply a cached refusal of a large batch to a single call', async () => {
    const fake = new FakeRedis();
    const limiter = fake.make();
    fake.answer = () => Promise.resolve(0.75 * FULL);
    expect(await limiter.allow('a', 5)).toBe(false);
    fake.answer = () => Promise.resolve(0);
    expect(await limiter.allow('a')).toBe(true);
  });

  it("does not treat a caller's abort as a Redis outage", async () => {
    const fake = new FakeRedis();
    fake.answer = () => new Promise(() => {});
    const [limiter, controller] = [fake.make(), new AbortController()];
    const call = limiter.run(() => 'ran', { signal: controller.signal });
    controller.abort(new Error('enough'));
    await expect(call).rejects.toThrow('enough');
    await fake.clock.run(499);
    expect([limiter.status().isAway, fake.errors]).toEqual([false, []]);
  });

  it('batches concurrent calls, with up to `batchSize` keys per request', async () => {
    const fake = new FakeRedis();
    const limiter = fake.make({ batchSize: 10 });
    const results = await Promise.all(Array.from({ length: 1000 }, (_, i) => limiter.allow(`user ${i % 21}`)));
    expect([fake.asked, results.filter(Boolean).length]).toEqual([3, 21 * 12]);
  });

  it('batches calls with different costs for one key into one request', async () => {
    const fake = new FakeRedis();
    const limiter = fake.make({ name: 'api' });
    await Promise.all([1, 2, 3].map((calls) => limiter.allow('a', calls)));
    expect(fake.asked).toBe(1);
  });

  it('does not cache a refusal if `reset` is called while the request is in flight', async () => {
    const fake = new FakeRedis();
    const limiter = fake.make();
    fake.answer = () => Promise.resolve(FULL);
    await Promise.all([limiter.allow(7 as never), limiter.reset('7')]);
    fake.answer = () => Promise.resolve(0);
    expect(await limiter.allow(7 as never)).toBe(true);
  });

  it('caches a refusal for at most a second, since another member may reset the key', async () => {
    const fake = new FakeRedis();
    const limiter = fake.make({ limit: 1, windowMs: 60_000 });
    fake.answer = () => Promise.resolve(60 * FULL);
    await limiter.consume();
    fake.answer = () => Promise.resolve(0);
    fake.clock.advance(999);
    expect(await limiter.consume()).toMatchObject({ allowed: false, remaining: 0, resetMs: 59_001 });
    fake.clock.advance(1);
    expect(await limiter.allow()).toBe(true);
  });

  it('does not make later calls wait for a pending probe during an outage', async () => {
    const fake = new FakeRedis();
    const limiter = fake.make();
    fake.answer = () => new Promise(() => {});
    void limiter.allow();
    await fake.clock.run(2000);
    void limiter.allow();
    await nextTurn();
    expect([await limiter.allow(), fake.asked]).toEqual([true, 2]);
    await fake.clock.run(1000);
  });

  it('applies look(), refund() and reset() to the local share during an outage', async () => {
    const fake = new FakeRedis();
    const limiter = fake.make();
    fake.answer = () => Promise.reject(new Error('away'));
    expect(await limiter.consume('a', 3)).toMatchObject({ allowed: true, limit: 4, remaining: 1 });
    await limiter.refund('a');
    expect(await limiter.look('a')).toMatchObject({ limit: 4, remaining: 2 });
    await limiter.reset('a');
    expect(await limiter.look('a')).toMatchObject({ remaining: 4 });
  });

  it('treats a timeout as an outage', async () => {
    const fake = new FakeRedis();
    fake.answer = () => new Promise(() => {});
    const limiter = fake.make();
    const call = limiter.allow();
    await fake.clock.run(1000);
    expect(await call).toBe(true);
    expect(String(limiter.status().lastError)).toContain('Redis had no answer within 1000 ms');
  });

  it.each([
    ['allow', true],
    ['refuse', 'limit-unavailable'],
  ] as const)('applies the `whenAway` policy "%s" during an outage', async (whenAway, result) => {
    const fake = new FakeRedis();
    fake.answer = () => Promise.reject(new Error('away'));
    const limiter = fake.make({ whenAway, limit: 1 });
    for (let i = 0; i < 3; i++)
      expect(await limiter.allow().catch((error: { code: string }) => error.code)).toBe(result);
  });

  it('treats a malformed reply as an outage, and rejects invalid options', async () => {
    const fake = new FakeRedis();
    fake.answer = () => Promise.resolve('OK');
    const limiter = fake.make();
    expect(await limiter.allow()).toBe(true);
    expect(limiter.status().isAway).toBe(true);
    expect(() => fake.make({ whenAway: 'wait' as 'share' })).toThrow('whenAway is "wait"');
  });

  it('accepts a reply that arrived in time while the event loop was blocked', async () => {
    const time = new VirtualClock();
    let read = (): void => {};
    const redis = { eval: () => new Promise((resolve) => (read = () => resolve([0]))) };
    const clock = busyClock(time, () => read());
    const limiter = new RedisRateLimiter({ redis, limit: 1, windowMs: 1000, whenAway: 'refuse', clock });
    const allowed = limiter.allow().catch(() => false);
    await nextTurn();
    await time.run(1000);
    expect(await allowed).toBe(true);
  });
});

describe('a limiter on a database that hangs', () => {
  it('does not use up the pool', async () => {
    const { clock, pool, limiter } = hangingLimiter();
    for (let i = 0; i < 120; i++) await Promise.all([limiter.allow(`${i}`), clock.run(3000)]);
    expect(pool.taken).toBeLessThan(10);
  });
});

describe('a call that costs nothing', () => {
  const options = { limit: 12, windowMs: 1000, members: 3, onError() {} };

  it('passes for a key that was just refused', async () => {
    const limiter = new RedisRateLimiter({
      ...options,
      clock: new VirtualClock(),
      redis: { eval: async () => [FULL] },
    });
    expect([await limiter.allow('a'), await limiter.allow('a', 0)]).toEqual([false, true]);
  });

  it.each([
    ['share', 4],
    ['allow', 12],
  ] as const)('with whenAway %s, look() reports %i remaining calls during an outage', async (whenAway, remaining) => {
    const redis = { eval: () => Promise.reject(new Error('away')) };
    const limiter = new RedisRateLimiter({ ...options, clock: new VirtualClock(), redis, whenAway });
    expect(await limiter.look('a')).toMatchObject({ remaining });
  });
});

it("a shared limiter charges a batch's full cost to its local fallback while Redis is down", async () => {
  const redis = { eval: (): Promise<unknown> => Promise.reject(new Error('away')) };
  const limiter = new RedisRateLimiter({
    redis,
    limit: 10,
    windowMs: 1000,
    onError: () => {},
    clock: new VirtualClock(),
  });
  expect([await limiter.allow('k', 8), await limiter.allow('k', 8)]).toEqual([true, false]);
});
