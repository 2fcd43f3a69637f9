import type { LimitAlgorithm } from './algorithm.ts';

/** A {@link LimitAlgorithm} whose keys can be charged beyond their limit. */
export interface DebtAlgorithm extends LimitAlgorithm {
  /** Counts calls whether or not they fit. A negative number first reduces the debt, and then the counted calls. */
  charge(numbers: Float64Array, at: number, calls: number, now: number): void;
  /** How many calls a key owes beyond its limit. */
  owed(numbers: Float64Array, at: number, now: number): number;
}

/** The longest time for which a key stays in debt: about 70 years. It keeps times exact, also in microseconds. */
export const MAX_DEBT_MS = 2 ** 41;

/**
 * Adds debt to any algorithm. The calls that do not fit stop the key's own clock for as long as the key takes to earn
 * them, and no call passes meanwhile. So the inner algorithm never holds more than its limit.
 *
 * @param paceMs - returns the time in which a key earns one call
 */
export function withDebt(inner: LimitAlgorithm, paceMs: () => number): DebtAlgorithm {
  /** Offsets after the inner state: the sum of all stops of the key's clock, and the end of the last stop. */
  const [LAG, RESUMES_AT] = [inner.width, inner.width + 1];
  const stoppedMs = (state: Float64Array, at: number, now: number): number =>
    state[at + LAG] === 0 ? 0 : Math.max(0, state[at + RESUMES_AT]! - now);
  const keyTime = (state: Float64Array, at: number, now: number): number =>
    now + stoppedMs(state, at, now) - state[at + LAG]!;
  const remaining = (state: Float64Array, at: number, now: number): number =>
    stoppedMs(state, at, now) > 0 ? 0 : inner.remaining(state, at, keyTime(state, at, now));
  return {
    width: inner.width + 2,
    keepMs: inner.keepMs,
    waitMs: (state, at, calls, now) =>
      (calls > 0 ? stoppedMs(state, at, now) : 0) + inner.waitMs(state, at, calls, keyTime(state, at, now)),
    count: (state, at, calls, now) => inner.count(state, at, calls, keyTime(state, at, now)),
    remaining,
    resetMs: (state, at, now) => stoppedMs(state, at, now) + inner.resetMs(state, at, keyTime(state, at, now)),
    ...(inner.history && {
      history(state, at, now, most) {
        const time = keyTime(state, at, now);
        return inner.history!(state, at, time, most).map(([calls, then]) => [calls, then + (now - time)]);
      },
    }),
    owed: (state, at, now) => stoppedMs(state, at, now) / paceMs(),
    charge(state, at, calls, now) {
      const oldStopMs = stoppedMs(state, at, now);
      const total = calls + oldStopMs / paceMs();
      const counted = Math.min(total, Math.max(0, Math.floor(remaining(state, at, now))));
      if (counted !== 0) inner.count(state, at, counted, keyTime(state, at, now));
      const stopMs = Math.min((total - counted) * paceMs(), MAX_DEBT_MS);
      state[at + LAG]! += stopMs - oldStopMs;
      state[at + RESUMES_AT] = now + stopMs;
    },
  };
}
