import { describe, expect, it } from 'vitest';
import { seededRandom } from 'quorate/core';
import { DividedRateLimiter, gcra, RateLimiter, slidingCounter, slidingLog } from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';

const RULE = { limit: 100, windowMs: 1000 };

describe.each([
  ['gcra', gcra, 2510],
  ['slidingCounter', slidingCounter, 3510],
  ['slidingLog', slidingLog, 3500],
])('RateLimiter.charge with %s', (_, algorithm, waitAfter350) => {
  function make() {
    const clock = new VirtualClock();
    return { clock, limiter: new RateLimiter({ ...RULE, algorithm, clock }) };
  }

  it('counts like `allow` within the limit, and keeps the earlier counts of all keys', () => {
    const { limiter } = make();
    for (const [i, key] of [...'abcdef'].entries()) limiter.allow(key, 10 * i);
    limiter.charge('c', 5);
    expect([...'abcdef'].map((key) => limiter.look(key).remaining)).toEqual([100, 90, 75, 70, 60, 50]);
  });

  it('refuses a key in debt until `retryAfterMs`, even if the key is idle for several windows', () => {
    const { clock, limiter } = make();
    limiter.charge('ann', 150);
    limiter.charge('ann', 200);
    expect(limiter.consume('ann')).toMatchObject({ allowed: false, retryAfterMs: expect.closeTo(waitAfter350) });
    for (; clock.now() < waitAfter350 - 10; clock.advance(10)) expect(limiter.allow('bob', 0)).toBe(true);
    expect(limiter.allow('ann')).toBe(false);
    clock.advance(10);
    expect(limiter.allow('ann')).toBe(true);
  });

  it('takes a negative charge from the debt first, and never gives more than the limit', () => {
    const { limiter } = make();
    const remaining = [250, -100, -80, -1000, 30].map((calls) => (limiter.charge('ann', calls), limiter.look('ann')));
    expect(remaining.map((state) => state.remaining)).toEqual([0, 0, 30, 100, 70]);
  });

  it('gives back an estimate that was reserved in the previous window', () => {
    const { clock, limiter } = make();
    clock.advance(900);
    limiter.allow('ann', 80);
    clock.advance(200);
    limiter.charge('ann', -80);
    expect([limiter.allow('ann', 100), limiter.allow('ann')]).toEqual([true, false]);
  });

  it('keeps the debt when the limit changes', () => {
    const { limiter } = make();
    limiter.charge('ann', 350);
    limiter.setLimit({ ...RULE, limit: 200 });
    expect(limiter.look('ann').retryAfterMs).toBeGreaterThan(750);
    limiter.setLimit({ ...RULE, limit: 400 });
    expect(limiter.look('ann').remaining).toBe(50);
  });

  it('counts a charge for the usual time after a debt was paid off', () => {
    const { clock, limiter } = make();
    limiter.charge('ann', 350);
    clock.advance(5000);
    limiter.charge('ann', 90);
    expect(limiter.look('ann').remaining).toBe(10);
    clock.advance(2000);
    expect(limiter.look('ann').remaining).toBe(100);
  });

  it('keeps the calls made after a debt was paid off when the limit changes', () => {
    const { clock, limiter } = make();
    limiter.charge('ann', 350);
    clock.advance(5000);
    limiter.allow('ann', 90);
    limiter.setLimit({ ...RULE, limit: 200 });
    expect(limiter.look('ann').remaining).toBe(110);
  });

  it('holds a greedy client with uneven costs to the rate', () => {
    const [{ clock, limiter }, random] = [make(), seededRandom(1)];
    let used = 0;
    for (; clock.now() < 200_000; clock.advance(7)) {
      if (!limiter.allow('ann')) continue;
      const cost = Math.floor(300 * random() ** 4);
      limiter.charge('ann', cost);
      used += 1 + cost;
    }
    expect(used).toBeLessThanOrEqual(20_000 + 400);
    expect(used).toBeGreaterThan(18_000);
  });

  it('rejects a cost that is not a finite number, and recovers from an enormous cost', () => {
    const { limiter } = make();
    for (const calls of [NaN, Infinity]) expect(() => limiter.charge('ann', calls)).toThrow('a finite number');
    limiter.charge('ann', Number.MAX_VALUE);
    expect(limiter.allow('ann')).toBe(false);
    limiter.charge('ann', -Number.MAX_VALUE);
    expect(limiter.look('ann').remaining).toBe(100);
  });
});

it('the first charge keeps the counts of a nearly full table', () => {
  const limiter = new RateLimiter({ ...RULE, maxKeys: 8, clock: new VirtualClock() });
  for (const key of 'abcdefg') limiter.allow(key, 100);
  limiter.charge('g', 1);
  expect(limiter.allow('a')).toBe(false);
});

it("DividedRateLimiter pays off a debt at the pace of the member's share", () => {
  const clock = new VirtualClock();
  const limiter = new DividedRateLimiter({ ...RULE, members: 4, clock });
  limiter.charge('ann', 125);
  expect(limiter.look('ann').retryAfterMs).toBeCloseTo(4040);
  clock.advance(4039);
  expect(limiter.allow('ann')).toBe(false);
  clock.advance(1);
  expect(limiter.allow('ann')).toBe(true);
});
