import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { InvalidOptionError } from 'quorate/core';
import { gcra, RateLimiter, slidingCounter, slidingLog, type RateLimiterOptions } from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';
import { naiveBucket, naiveCounter, naiveLog } from './naive-limits.ts';

const clock = new VirtualClock();
const make = (options: Partial<RateLimiterOptions> = {}): RateLimiter =>
  new RateLimiter({ limit: 10, windowMs: 1000, clock, ...options });

/** Simulates a client that calls as fast as possible. Returns the most calls allowed in any 1000 ms window. */
function peakCallsPerWindow(limiter: RateLimiter, from: number): number {
  const passed: number[] = [];
  for (let now = from; now < from + 5000; now++)
    for (let i = 0; i < 30 && limiter.allow('', 1, now); i++) passed.push(now);
  return Math.max(...passed.map((start) => passed.filter((time) => time >= start && time < start + 1000).length));
}

describe('RateLimiter', () => {
  it.each([
    ['gcra', gcra, naiveBucket],
    ['slidingCounter', slidingCounter, naiveCounter],
    ['slidingLog', slidingLog, naiveLog],
  ] as const)('%s matches its reference model for each key', async (_, algorithm, naive) => {
    const rules = fc.record({ limit: fc.integer({ min: 1, max: 12 }), windowMs: fc.integer({ min: 1, max: 200 }) });
    const calls = fc.array(fc.tuple(fc.nat(40), fc.integer({ min: 1, max: 3 }), fc.constantFrom('a', 'b')), {
      maxLength: 200,
      size: 'max',
    });
    await fc.assert(
      fc.property(rules, fc.integer({ min: 1, max: 12 }), calls, ({ limit, windowMs }, drawn, all) => {
        const burst = algorithm === gcra ? drawn : limit;
        const limiter = make({ limit, windowMs, algorithm, ...(algorithm === gcra && { burst }) });
        const twins = { a: naive({ limit, windowMs, burst }), b: naive({ limit, windowMs, burst }) };
        let now = 0;
        for (const [pause, count, key] of all) {
          now += pause;
          if (count > burst) continue;
          expect(limiter.allow(key, count, now)).toBe(twins[key].allow(count, now));
        }
      }),
    );
  });

  it('refuses a call just before `retryAfterMs` elapses, and allows it afterwards', async () => {
    await fc.assert(
      fc.property(
        fc.constantFrom(gcra, slidingCounter, slidingLog),
        fc.array(fc.nat(300), { minLength: 30, maxLength: 60 }),
        (algorithm, pauses) => {
          const limiter = make({ algorithm, limit: 7 });
          let now = 0;
          for (const pause of pauses) {
            now += pause;
            const { retryAfterMs, remaining } = limiter.look('', now);
            expect(remaining > 0).toBe(retryAfterMs === 0);
            if (retryAfterMs === 0) expect(limiter.allow('', 1, now)).toBe(true);
            else {
              // The limiter tolerates calls that are early by a thousandth of the interval.
              if (retryAfterMs > 0.2) expect(limiter.allow('', 1, now + retryAfterMs - 0.2)).toBe(false);
              now += retryAfterMs;
              expect(limiter.allow('', 1, now)).toBe(true);
            }
          }
        },
      ),
    );
  });

  it('counts a call as remaining at the exact time at which a sliding counter allows it', () => {
    const limiter = make({ algorithm: slidingCounter, limit: 7 });
    limiter.allow('', 7, 0);
    for (let call = 0, now = 0; call < 20; call++) {
      now += limiter.look('', now).retryAfterMs;
      expect(limiter.look('', now), `call ${call}`).toMatchObject({ retryAfterMs: 0, remaining: 1 });
      limiter.allow('', 1, now);
    }
  });

  it('paces by GCRA: 10 a second, burst 3', () => {
    const limiter = make({ burst: 3 });
    const answers = [0, 0, 0, 0, 50, 100, 100, 200].map((now) =>
      limiter.allow('', 1, now) ? 'ok' : limiter.look('', now).retryAfterMs,
    );
    expect(answers).toEqual(['ok', 'ok', 'ok', 100, 50, 'ok', 100, 'ok']);
  });

  it('reports the remaining quota as redis-cell does', () => {
    const limiter = make({ limit: 30, windowMs: 60_000, burst: 16 }); // equals a max_burst of 15 in redis-cell
    limiter.allow('', 1, 0);
    expect(limiter.look('', 0)).toEqual({ limit: 16, remaining: 15, resetMs: 2000, retryAfterMs: 0 });
  });

  it('slidingCounter weights the previous window by its remaining overlap', () => {
    const limiter = make({ limit: 100, windowMs: 60_000, algorithm: slidingCounter });
    limiter.allow('', 42, 30_000);
    limiter.allow('', 18, 70_000);
    expect(limiter.look('', 75_000).remaining).toBe(Math.floor(100 - 49.5));
  });

  it.each([
    ['gcra, burst 3', { burst: 3 }, 12],
    ['slidingLog', { algorithm: slidingLog }, 10],
    ['slidingCounter', { algorithm: slidingCounter }, 19],
  ])('limits a greedy client to the peak documented in the guide: %s', (_, options, most) => {
    expect(peakCallsPerWindow(make(options), 999)).toBe(most);
  });

  it('keeps its counts when a timestamp is slightly earlier than the previous timestamp', () => {
    for (const algorithm of [gcra, slidingCounter, slidingLog]) {
      const limiter = make({ limit: 2, algorithm });
      while (limiter.allow('', 1, 1000));
      expect(limiter.allow('', 1, 999)).toBe(false);
      expect(limiter.allow('', 1, 1001)).toBe(false);
    }
  });

  it('evicts idle keys without a timer', () => {
    const limiter = make();
    for (let i = 0; i < 1000; i++) limiter.allow(`${i}`, 1, i);
    expect(limiter.status()).toMatchObject({ allowed: 1000, keys: 1000, forgotten: 0 });
    limiter.allow('a', 1, 1500);
    limiter.allow('a', 1, 3000);
    expect(limiter.status()).toMatchObject({ keys: 2, forgotten: 0 });
  });

  it('keeps at most `maxKeys` keys, evicting the least recently used', () => {
    const limiter = make({ limit: 1, maxKeys: 100 });
    for (let i = 0; i < 1000; i++) limiter.allow(`${i}`, 1, 0);
    expect(limiter.status()).toMatchObject({ keys: 100, forgotten: 900 });
    expect([limiter.allow('999', 1, 0), limiter.allow('0', 1, 0)]).toEqual([false, true]);
  });

  it('run() executes allowed tasks, and rejects the rest with `retryAfterMs`', async () => {
    const limiter = make({ limit: 1 });
    expect(await limiter.run(() => 7, { key: 'a' })).toBe(7);
    await expect(limiter.run(() => 7, { key: 'a' })).rejects.toMatchObject({
      code: 'rate-limited',
      outcome: 'failed',
      retryAfterMs: 1000,
      message: 'the rate limit was exceeded; try again after 1000 ms',
    });
    expect(await limiter.run(() => 8, { key: 'b' })).toBe(8);
    await expect(limiter.run(() => 9, { signal: AbortSignal.abort(new Error('enough')) })).rejects.toThrow('enough');
  });

  it('rejects invalid options, and costs that could never be allowed', () => {
    expect(() => make({ limit: 0 })).toThrow('limit is 0');
    expect(() => make({ windowMs: NaN })).toThrow(InvalidOptionError);
    expect(() => make({ burst: 2, algorithm: slidingLog })).toThrow('burst is 2; it must be left out');
    expect(() => make().allow('', 11)).toThrow('calls is 11; it must be a whole number from 0 to 10');
    expect(() => make().allow('', NaN)).toThrow(InvalidOptionError);
  });
});

describe('edge cases of rate limits', () => {
  it('GCRA has no rounding errors for any limit from 1 to 1000 a second', () => {
    for (let limit = 1; limit <= 1000; limit++) {
      const limiter = make({ limit });
      let passed = 0;
      while (limiter.allow('', 1, 123.456)) passed++;
      expect(passed).toBe(limit);
      expect(limiter.allow('', 1, 123.456 + limiter.look('', 123.456).retryAfterMs)).toBe(true);
    }
  });

  it('a window of 30 days lasts for 30 days', () => {
    const days = 86_400_000;
    for (const algorithm of [gcra, slidingCounter, slidingLog]) {
      const limiter = make({ limit: 1, windowMs: 30 * days, algorithm });
      const passed = [0, 1, 10, 25, 29].filter((day) => limiter.allow('', 1, day * days));
      expect(passed).toEqual([0]);
    }
  });

  it('a clock that steps back locks out no caller for longer than a window', () => {
    for (const algorithm of [gcra, slidingCounter, slidingLog]) {
      const limiter = make({ limit: 2, algorithm });
      const hour = 3_600_000;
      while (limiter.allow('', 1, 2 * hour));
      limiter.allow('', 1, hour);
      expect(limiter.allow('', 1, hour + 1000)).toBe(true);
    }
  });

  it('requires an explicit, valid `limit` and `windowMs`', () => {
    expect(() => new RateLimiter({} as RateLimiterOptions)).toThrow('limit is undefined');
    expect(() => new RateLimiter({ limit: 50 } as RateLimiterOptions)).toThrow('windowMs is undefined');
    expect(() => make({ limit: 50, windowMs: 0.0005 })).toThrow('windowMs is 0.0005');
  });

  it('a batch of 1000 calls consumes 1000 units of the limit', () => {
    const limiter = make({ limit: 1000 });
    expect([limiter.allow('', 1000, 0), limiter.allow('', 1, 0)]).toEqual([true, false]);
  });
});

describe.each([
  ['gcra', gcra],
  ['slidingCounter', slidingCounter],
  ['slidingLog', slidingLog],
] as const)('setLimit with %s', (_, algorithm) => {
  function setUp(options: Partial<RateLimiterOptions> = {}) {
    const time = new VirtualClock(5000);
    return { time, limiter: make({ algorithm, clock: time, ...options }) };
  }

  it.each([
    [{ limit: 20, windowMs: 1000 }, [16, 12, 20]],
    [{ limit: 6, windowMs: 1000 }, [2, 0, 6]],
    [{ limit: 10, windowMs: 60_000 }, [6, 2, 10]],
  ])("preserves each key's usage when the rule changes to %o", (rule, remaining) => {
    const { limiter } = setUp();
    limiter.allow('a', 4);
    limiter.allow('b', 8);
    limiter.setLimit(rule);
    expect(['a', 'b', 'c'].map((key) => limiter.look(key).remaining)).toEqual(remaining);
  });

  it('allows the new limit, and no more, after a pause', () => {
    const { time, limiter } = setUp();
    limiter.allow('', 10);
    limiter.setLimit({ limit: 3, windowMs: 1000 });
    time.advance(2000);
    expect([limiter.allow('', 3), limiter.allow()]).toEqual([true, false]);
  });

  it('retains keys for the new, longer window', () => {
    const { time, limiter } = setUp();
    limiter.allow('a', 10);
    limiter.setLimit({ limit: 10, windowMs: 600_000 });
    for (let i = 0; i < 3; i++) {
      time.advance(3000);
      limiter.allow('b');
    }
    expect(limiter.allow('a')).toBe(false);
  });

  it("does not lengthen a key's wait, however often the limit changes", () => {
    const [changed, steady] = [setUp(), setUp()];
    for (let i = 0; i < 100; i++) {
      for (const { time, limiter } of [changed, steady]) {
        time.advance(130);
        if (i % 10 === 0) limiter.allow('', 6);
      }
      changed.limiter.setLimit({ limit: 20, windowMs: 1000 });
      changed.limiter.setLimit({ limit: 10, windowMs: 1000 });
      expect(changed.limiter.look().resetMs).toBeLessThanOrEqual(steady.limiter.look().resetMs + 1e-6);
      expect(changed.limiter.look().remaining).toBeLessThanOrEqual(steady.limiter.look().remaining + 1);
    }
  });

  it('leaves `status()` unchanged, even when the limiter holds `maxKeys` keys', () => {
    const { limiter } = setUp({ maxKeys: 4 });
    for (const key of 'abcdef') limiter.allow(key);
    const before = limiter.status();
    limiter.setLimit({ limit: 20, windowMs: 1000 });
    expect(limiter.status()).toEqual(before);
  });

  it('changes nothing when the new rule is invalid', () => {
    const { limiter } = setUp();
    limiter.allow('', 4);
    expect(() => limiter.setLimit({ limit: 20, windowMs: -1 })).toThrow('windowMs is -1');
    expect(limiter.look()).toMatchObject({ limit: 10, remaining: 6 });
  });
});

it("`setLimit` preserves each key's usage across repeated limit changes near `maxKeys`", () => {
  const clock = new VirtualClock();
  const limiter = new RateLimiter({ limit: 10, windowMs: 1e9, maxKeys: 4, clock });
  for (const key of ['a', 'b', 'c', 'a']) limiter.allow(key, 2);
  for (const limit of [20, 20, 30]) limiter.setLimit({ limit, windowMs: 1e9 });
  expect(['a', 'b', 'c'].map((key) => limiter.look(key).remaining)).toEqual([26, 28, 28]);
});

it.each([
  [gcra, 2],
  [slidingCounter, 0],
  [slidingLog, 0],
])('%o retains the usage of idle keys while other keys are busy', (algorithm, left) => {
  const clock = new VirtualClock();
  const limiter = new RateLimiter({ limit: 3, windowMs: 1000, algorithm, clock });
  const quiet = [...'abcdefghi'];
  for (const key of quiet) limiter.allow(key, 3);
  for (let i = 0; i < 27; i++) {
    clock.advance(37);
    limiter.allow(`other ${i}`);
  }
  expect(quiet.map((key) => limiter.look(key).remaining)).toEqual(quiet.map(() => left));
});

it("`slidingCounter` retains an idle key's count throughout the next window", () => {
  const limiter = new RateLimiter({ limit: 10, windowMs: 1000, algorithm: slidingCounter });
  limiter.allow('other', 1, 100);
  limiter.allow('quiet', 10, 1050);
  for (const now of [1100, 2100]) limiter.allow('other', 1, now);
  expect(limiter.look('quiet', 2250).remaining).toBe(2);
});

it('setLimit applies a change to `burst` alone', () => {
  const limiter = new RateLimiter({ limit: 10, windowMs: 1000, clock: new VirtualClock() });
  limiter.setLimit({ limit: 10, windowMs: 1000, burst: 1 });
  expect([limiter.allow(), limiter.allow()]).toEqual([true, false]);
});
