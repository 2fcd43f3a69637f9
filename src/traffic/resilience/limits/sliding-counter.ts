import { refuseBurst, type LimitAlgorithm, type RateRule } from './algorithm.js';

/**
 * Offsets in a key's state: the window of its last call, and the call counts of that window and the previous window.
 */
const [WINDOW, CURRENT, PREVIOUS] = [0, 1, 2];

/**
 * A sliding window counter. It assumes that the calls of the previous window were evenly spread; if they were not, up
 * to `2 * limit - 1` calls may pass in one window. It stores three numbers per key, and allows the whole limit at once.
 */
export function slidingCounter(rule: RateRule): LimitAlgorithm {
  refuseBurst(rule);
  const { limit, windowMs } = rule;
  /** Advances a key to the current window, and returns the milliseconds elapsed in it. */
  const advance = (numbers: Float64Array, at: number, now: number): number => {
    const window = Math.floor(now / windowMs);
    const last = numbers[at + WINDOW]!;
    if (window === last - 1) return 0; // this caller read the clock slightly before the previous caller
    if (window !== last) {
      numbers[at + PREVIOUS] = window === last + 1 ? numbers[at + CURRENT]! : 0;
      numbers[at + CURRENT] = 0;
      numbers[at + WINDOW] = window;
    }
    return now - window * windowMs;
  };
  const remaining = (numbers: Float64Array, at: number, now: number): number => {
    const elapsed = advance(numbers, at, now) / windowMs;
    return limit - numbers[at + CURRENT]! - numbers[at + PREVIOUS]! * (1 - elapsed);
  };
  return {
    width: 3,
    keepMs: 2 * windowMs,
    waitMs(numbers, at, calls, now) {
      if (calls <= remaining(numbers, at, now) + 1e-9 * limit) return 0;
      const elapsed = advance(numbers, at, now);
      const current = numbers[at + CURRENT]!;
      const free = limit - calls - current;
      if (free >= 0) return windowMs * (1 - free / numbers[at + PREVIOUS]!) - elapsed;
      return windowMs - elapsed + Math.max(0, windowMs * (1 - (limit - calls) / current));
    },
    count(numbers, at, calls, now) {
      advance(numbers, at, now);
      numbers[at + CURRENT]! += calls;
    },
    remaining,
    resetMs(numbers, at, now) {
      const elapsed = advance(numbers, at, now);
      if (numbers[at + CURRENT]! > 0) return 2 * windowMs - elapsed;
      return numbers[at + PREVIOUS]! > 0 ? windowMs - elapsed : 0;
    },
    history(numbers, at, now) {
      const endOfPrevious = now - advance(numbers, at, now) - 0.5;
      return [
        [numbers[at + PREVIOUS]!, endOfPrevious],
        [numbers[at + CURRENT]!, now],
      ];
    },
  };
}
