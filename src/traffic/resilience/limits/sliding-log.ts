import { refuseBurst, type LimitAlgorithm, type RateRule } from './algorithm.ts';

/** Offsets in a key's state: the ring index of the oldest call, the call count, and the ring buffer of call times. */
const [OLDEST, COUNT, TIMES] = [0, 1, 2];

/**
 * Records the time of each call, so that at most `limit` calls pass in any window. Use it for small limits that must be
 * exact: it stores `limit` numbers per key. A fractional cost is rounded up.
 */
export function slidingLog(rule: RateRule): LimitAlgorithm {
  refuseBurst(rule);
  const { limit, windowMs } = rule;
  const slotOf = (state: Float64Array, offset: number, nth: number): number =>
    offset + TIMES + ((state[offset + OLDEST]! + nth) % limit);

  /** Drops calls that have left the window, and returns how many remain. */
  const dropExpired = (state: Float64Array, offset: number, now: number): number => {
    const count = state[offset + COUNT]!;
    // If the clock was set back, clamp future times to now, so that no call is kept longer than one window.
    if (count > 0 && state[slotOf(state, offset, count - 1)]! > now)
      for (let i = offset + TIMES; i < offset + TIMES + limit; i++) state[i] = Math.min(state[i]!, now);
    let expired = 0;
    while (expired < count && state[slotOf(state, offset, expired)]! + windowMs <= now) expired++;
    state[offset + OLDEST] = (state[offset + OLDEST]! + expired) % limit;
    return (state[offset + COUNT] = count - expired);
  };
  return {
    width: TIMES + limit,
    keepMs: windowMs,
    waitMs(state, offset, calls, now) {
      const tooMany = dropExpired(state, offset, now) + Math.ceil(calls) - limit;
      return tooMany <= 0 ? 0 : state[slotOf(state, offset, tooMany - 1)]! + windowMs - now;
    },
    count(state, offset, calls, now) {
      if (calls < 0) state[offset + COUNT] = Math.max(0, state[offset + COUNT]! + Math.ceil(calls));
      for (let i = 0; i < calls; i++) state[slotOf(state, offset, state[offset + COUNT]!++)] = now;
    },
    remaining: (state, offset, now) => limit - dropExpired(state, offset, now),
    resetMs(state, offset, now) {
      const count = dropExpired(state, offset, now);
      return count === 0 ? 0 : state[slotOf(state, offset, count - 1)]! + windowMs - now;
    },
    history(state, offset, now, maxCalls) {
      const count = dropExpired(state, offset, now);
      const length = Math.min(count, maxCalls);
      return Array.from({ length }, (_, i) => [1, state[slotOf(state, offset, count - length + i)]!]);
    },
  };
}
