import type { LimitAlgorithm, RateRule } from './algorithm.js';

/**
 * The generic cell rate algorithm, equivalent to a token bucket: calls pass at an even pace, and `burst` calls may pass
 * at once after an idle period. It suits most limits and stores one number per key. At worst, `limit + burst - 1` calls
 * pass in one window.
 */
export function gcra(rule: RateRule): LimitAlgorithm {
  return gcraWithDebt(rule, rule.burst);
}

/** Like {@link gcra}, but a full bucket admits up to `maxCalls` calls at once. Calls beyond `burst` become debt. */
export function gcraWithDebt({ limit, windowMs, burst }: RateRule, maxCalls: number): LimitAlgorithm {
  const paceMs = windowMs / limit;
  const burstMs = burst * paceMs;
  const maxDebtMs = Math.max(burst, maxCalls) * paceMs;
  // Absorbs floating-point error, which would make many limits allow one call too few.
  const toleranceMs = paceMs / 1000;
  /**
   * When the bucket will be full ("theoretical arrival time"). Capped at `maxDebtMs` from now, so that a clock that was
   * set back cannot lock callers out for longer.
   */
  const fullAt = (numbers: Float64Array, at: number, now: number): number => {
    if (numbers[at]! > now + maxDebtMs) numbers[at] = now + maxDebtMs;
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
