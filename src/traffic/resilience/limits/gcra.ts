import type { LimitAlgorithm, RateRule } from './algorithm.ts';

/**
 * The generic cell rate algorithm, equivalent to a token bucket: calls pass at an even pace, and `burst` calls may pass
 * at once after an idle period. It suits most limits and stores one number per key. At worst, `limit + burst - 1` calls
 * pass in one window.
 */
export function gcra(rule: RateRule): LimitAlgorithm {
  return gcraWithDebt(rule, rule.burst);
}

/**
 * Like {@link gcra}, but a full bucket admits up to `maxCalls` calls at once. Calls beyond `burst` overdraw the bucket,
 * so it takes longer to refill.
 */
export function gcraWithDebt({ limit, windowMs, burst }: RateRule, maxCalls: number): LimitAlgorithm {
  const intervalMs = windowMs / limit;
  const burstMs = burst * intervalMs;
  const maxDebtMs = Math.max(burst, maxCalls) * intervalMs;
  // Absorbs floating-point error, which would make many limits allow one call too few.
  const toleranceMs = intervalMs / 1000;
  /**
   * When the bucket will be full ("theoretical arrival time"). Capped at `maxDebtMs` from now, so that a clock that was
   * set back cannot lock callers out for longer.
   */
  const fullAt = (state: Float64Array, offset: number, now: number): number => {
    if (state[offset]! > now + maxDebtMs) state[offset] = now + maxDebtMs;
    return Math.max(state[offset]!, now);
  };
  return {
    width: 1,
    keepMs: burstMs,
    waitMs(state, offset, calls, now) {
      const ms = fullAt(state, offset, now) - now + Math.min(calls * intervalMs, burstMs) - burstMs;
      return ms <= toleranceMs ? 0 : ms;
    },
    count(state, offset, calls, now) {
      state[offset] = fullAt(state, offset, now) + calls * intervalMs;
    },
    remaining: (state, offset, now) => burst - (fullAt(state, offset, now) - now - toleranceMs) / intervalMs,
    resetMs: (state, offset, now) => fullAt(state, offset, now) - now,
  };
}
