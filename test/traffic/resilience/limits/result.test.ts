import { describe, expect, it } from 'vitest';
import { DividedRateLimiter, gcra, RateLimiter, slidingCounter, slidingLog } from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';

describe('consume', () => {
  it('returns the decision and RateLimit headers', () => {
    const clock = new VirtualClock();
    const limiter = new RateLimiter({ limit: 2, windowMs: 60_000, clock });
    expect(limiter.consume('ann')).toEqual({
      allowed: true,
      limit: 2,
      remaining: 1,
      resetMs: 30_000,
      retryAfterMs: 0,
      headers: {
        RateLimit: '"default";r=1;t=30',
        'RateLimit-Policy': '"default";q=2;w=60',
        'RateLimit-Limit': '2',
        'RateLimit-Remaining': '1',
        'RateLimit-Reset': '30',
      },
    });
    expect(limiter.consume('ann')).toMatchObject({ allowed: true, remaining: 0, retryAfterMs: 0 });
    clock.advance(900);
    const { headers, ...refusal } = limiter.consume('ann');
    expect(refusal).toEqual({ allowed: false, limit: 2, remaining: 0, resetMs: 59_100, retryAfterMs: 29_100 });
    expect(Object.fromEntries(new Response(null, { headers }).headers)).toMatchObject({
      ratelimit: '"default";r=0;t=30',
      'ratelimit-reset': '30',
      'retry-after': '30',
    });
  });

  it.each([gcra, slidingCounter, slidingLog])(
    'returns a sufficient Retry-After for a refused batch, with %o',
    (algorithm) => {
      const clock = new VirtualClock();
      const limiter = new RateLimiter({ limit: 10, windowMs: 60_000, algorithm, clock });
      limiter.consume('', 8);
      const { allowed, remaining, headers } = limiter.consume('', 5);
      expect([allowed, remaining]).toEqual([false, 2]);
      clock.advance(Number(headers['Retry-After']) * 1000);
      expect(limiter.consume('', 5).allowed).toBe(true);
    },
  );

  it.each([
    [{ limit: 100, windowMs: 60_000, burst: 20 }, 'q=20;w=12'],
    [{ limit: 7, windowMs: 1000 }, 'q=7;w=1'],
    [{ limit: 29, windowMs: 60_000 }, 'q=29;w=60'],
    [{ limit: 5, windowMs: 100 }, 'q=5;w=1'],
  ])('formats the RateLimit-Policy of %o as %s', (rule, policy) => {
    expect(new RateLimiter(rule).consume().headers['RateLimit-Policy']).toBe(`"default";${policy}`);
  });

  it("reports the member's share for a DividedRateLimiter", () => {
    const limiter = new DividedRateLimiter({ limit: 30, windowMs: 60_000, members: 3, clock: new VirtualClock() });
    expect(limiter.look()).toMatchObject({ limit: 10, remaining: 10 });
    expect(limiter.consume().headers).toMatchObject({
      RateLimit: '"default";r=9;t=6',
      'RateLimit-Policy': '"default";q=10;w=60',
    });
  });
});
