import type { LimitAlgorithm, RateRule } from './algorithm.js';

/**
 * The generic cell rate algorithm, equivalent to a token bucket: calls pass at an even pace, and `burst` calls may pass
 * at once after an idle period. It suits most limits and stores one number per key. At worst, `limit + burst - 1` calls
 * pass in one window.
 */
export function gcra(rule: RateRule): LimitAlgorithm {
  return gcraWithDebt(rule, rule.burst);
}

/** The same, but up to `most` calls may pass together when the bucket is full. Those beyond `burst` are paid for afterwards. */
export function gcraWithDebt({ limit, windowMs, burst }: RateRule, most: number): LimitAlgorithm {
  const paceMs = windowMs / limit;
  const burstMs = burst * paceMs;
  const mostMs = Math.max(burst, most) * paceMs;
  // Sums of fractions are a little off: without it, many limits would allow one call too few.
  const toleranceMs = paceMs / 1000;
  /**
   * When the bucket will be full ("theoretical arrival time"). It is never further away than after the most calls, unless the clock
   * went back: then no caller is locked out for longer than that.
   */
  const fullAt = (numbers: Float64Array, at: number, now: number): number => {
    if (numbers[at]! > now + mostMs) numbers[at] = now + mostMs;
    return Math.max(numbers[at]!, now);
  };
  return {
    width: 1,
    keepMs: burstMs,
    waitMs(numbers, at, calls, now) {
      const ms = fullAt(numbers, at, now) - now + Math.min(calls * paceMs, burstMs) - burstMs;
      return ms <= toleranceMs ? 0 : ms;
    },
    count(numbers, at, calls, now) {
      numbers[at] = fullAt(numbers, at, now) + calls * paceMs;
    },
    remaining: (numbers, at, now) => burst - (fullAt(numbers, at, now) - now - toleranceMs) / paceMs,
    resetMs: (numbers, at, now) => fullAt(numbers, at, now) - now,
  };
}
