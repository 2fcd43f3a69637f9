import { expect, it } from 'vitest';
import { RateLimiter, slidingLog } from 'quorate/resilience';

it('`slidingLog` clamps only future timestamps when the clock steps back', () => {
  const log = slidingLog({ limit: 3, burst: 3, windowMs: 100 });
  const numbers = new Float64Array(log.width);
  for (const now of [10, 20, 90]) log.count(numbers, 0, 1, now);
  expect([1, 2, 3].map((calls) => log.waitMs(numbers, 0, calls, 50))).toEqual([60, 70, 100]);
});

it('`slidingLog` rounds a fractional cost up, and enforces its limit', () => {
  const limiter = new RateLimiter({ limit: 10, windowMs: 1000, algorithm: slidingLog });
  expect(Array.from({ length: 100 }, () => limiter.allow('ann', 1.5, 0)).filter(Boolean)).toHaveLength(5);
});
