import { expect, it, onTestFinished, vi } from 'vitest';
import { systemClock } from 'quorate/core';
import { expressRateLimitStore, RedisRateLimiter } from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';

const RULE = { limit: 3, windowMs: 1000 };

/** A store in which each key has this debt, in microseconds. */
function storeWith(debt: number, burst = 3) {
  return expressRateLimitStore(
    new RedisRateLimiter({ ...RULE, burst, clock: new VirtualClock(), redis: { eval: async () => [debt] } }),
  );
}

it("init() rejects a `windowMs` that differs from the limiter's", () => {
  const store = storeWith(0);
  store.init(RULE);
  expect(() => store.init({ ...RULE, windowMs: 999 })).toThrow('1000, as in the limiter');
});

it.each([
  [7, 8],
  [() => 7, 4],
])(
  "`init` throws if `limit` (%s) differs from the limiter's, and a refusal then reports %i hits",
  async (limit, totalHits) => {
    const store = storeWith(1_000_000);
    expect(() => store.init({ ...RULE, limit })).toThrow('3, as in the limiter');
    expect(await store.increment('a')).toMatchObject({ totalHits });
  },
);

it('the express-rate-limit store never reports negative `totalHits` when `burst` exceeds `limit`', async () => {
  const store = storeWith(0, 10);
  expect([await store.get('a'), await store.increment('a')]).toMatchObject([{ totalHits: 0 }, { totalHits: 1 }]);
});

it.each([
  [true, 1000, 0],
  [true, 1500, 1],
  [false, 100, 0],
  [false, 500, 1],
])('with skipFailedRequests %s, a decrement %i ms after a refusal makes %i refunds', async (skip, ms, refunds) => {
  const limiter = new RedisRateLimiter({ ...RULE, redis: { eval: async () => [1_000_000] } });
  const [store, refund] = [expressRateLimitStore(limiter), vi.spyOn(limiter, 'refund')];
  store.init({ ...RULE, skipFailedRequests: skip });
  const { resetTime } = await store.increment('a');
  const wall = vi.spyOn(systemClock, 'wall').mockReturnValue(resetTime.getTime() - 333 + ms);
  onTestFinished(() => wall.mockRestore());
  await store.decrement('a');
  expect(refund).toHaveBeenCalledTimes(refunds);
});
