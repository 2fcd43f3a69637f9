import { refuseBurst, type LimitAlgorithm, type RateRule } from './algorithm.js';

/** Offsets in a key's state: the ring index of the oldest call, the call count, and the ring buffer of call times. */
const [OLDEST, COUNT, TIMES] = [0, 1, 2];

/**
 * Records the time of each call, so that at most `limit` calls pass in any window. Use it for small limits that must be
 * exact: it stores `limit` numbers per key.
 */
export function slidingLog(rule: RateRule): LimitAlgorithm {
  refuseBurst(rule);
  const { limit, windowMs } = rule;
  const slotOf = (numbers: Float64Array, at: number, nth: number): number =>
    at + TIMES + ((numbers[at + OLDEST]! + nth) % limit);

  /** Drops calls that have left the window, and returns how many remain. */
  const dropExpired = (numbers: Float64Array, at: number, now: number): number => {
    const count = numbers[at + COUNT]!;
    // If the clock was set back, clamp future times to now, so that no call is kept longer than one window.
    if (count > 0 && numbers[slotOf(numbers, at, count - 1)]! > now)
      for (let i = at + TIMES; i < at + TIMES + limit; i++) numbers[i] = Math.min(numbers[i]!, now);
    let expired = 0;
    while (expired < count && numbers[slotOf(numbers, at, expired)]! + windowMs <= now) expired++;
    numbers[at + OLDEST] = (numbers[at + OLDEST]! + expired) % limit;
    return (numbers[at + COUNT] = count - expired);
  };
  return {
    width: TIMES + limit,
    keepMs: windowMs,
    waitMs(numbers, at, calls, now) {
      const tooMany = dropExpired(numbers, at, now) + calls - limit;
      return tooMany <= 0 ? 0 : numbers[slotOf(numbers, at, tooMany - 1)]! + windowMs - now;
    },
    count(numbers, at, calls, now) {
      for (let i = 0; i < calls; i++) numbers[slotOf(numbers, at, numbers[at + COUNT]!++)] = now;
    },
    remaining: (numbers, at, now) => limit - dropExpired(numbers, at, now),
    resetMs(numbers, at, now) {
      const count = dropExpired(numbers, at, now);
      return count === 0 ? 0 : numbers[slotOf(numbers, at, count - 1)]! + windowMs - now;
    },
    history(numbers, at, now, maxCalls) {
      const count = dropExpired(numbers, at, now);
      const length = Math.min(count, maxCalls);
      return Array.from({ length }, (_, i) => [1, numbers[slotOf(numbers, at, count - length + i)]!]);
    },
  };
}
