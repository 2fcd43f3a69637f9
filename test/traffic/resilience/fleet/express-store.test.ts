import { expect, it } from 'vitest';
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
