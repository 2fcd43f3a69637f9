import { refuseBurst, type LimitAlgorithm, type RateRule } from './algorithm.ts';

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
  const roundingError = Math.min(1e-9 * limit, 1e-6);
  /** Advances a key to the current window, and returns the milliseconds elapsed in it. */
  const advance = (state: Float64Array, offset: number, now: number): number => {
    const window = Math.floor(now / windowMs);
    const lastWindow = state[offset + WINDOW]!;
    if (window === lastWindow - 1) return 0; // this caller read the clock slightly before the previous caller
    if (window !== lastWindow) {
      state[offset + PREVIOUS] = window === lastWindow + 1 ? state[offset + CURRENT]! : 0;
      state[offset + CURRENT] = 0;
      state[offset + WINDOW] = window;
    }
    return now - window * windowMs;
  };
  const remaining = (state: Float64Array, offset: number, now: number): number => {
    const elapsed = advance(state, offset, now) / windowMs;
    const calls = limit - state[offset + CURRENT]! - state[offset + PREVIOUS]! * (1 - elapsed);
    // Without this, a floating-point error could turn one remaining call into 0.999…, which rounds down to none.
    return Math.abs(calls - Math.round(calls)) <= roundingError ? Math.round(calls) : calls;
  };
  return {
    width: 3,
    keepMs: 2 * windowMs,
    waitMs(state, offset, calls, now) {
      if (calls <= remaining(state, offset, now) + 1e-9 * limit) return 0;
      const elapsed = advance(state, offset, now);
      const current = state[offset + CURRENT]!;
      const free = limit - calls - current;
      // The previous window's calls count less as time passes. If the new calls fit into the current window, wait until
      // enough of the previous calls have faded. Otherwise wait into the next window, until the current calls fade.
      if (free >= 0) return windowMs * (1 - free / state[offset + PREVIOUS]!) - elapsed;
      return windowMs - elapsed + Math.max(0, windowMs * (1 - (limit - calls) / current));
    },
    count(state, offset, calls, now) {
      advance(state, offset, now);
      const current = state[offset + CURRENT]! + calls;
      state[offset + CURRENT] = Math.max(0, current);
      if (current < 0) state[offset + PREVIOUS] = Math.max(0, state[offset + PREVIOUS]! + current);
    },
    remaining,
    resetMs(state, offset, now) {
      const elapsed = advance(state, offset, now);
      if (state[offset + CURRENT]! > 0) return 2 * windowMs - elapsed;
      return state[offset + PREVIOUS]! > 0 ? windowMs - elapsed : 0;
    },
    history(state, offset, now) {
      // Subtract half a millisecond, so that this time falls just inside the previous window.
      const endOfPrevious = now - advance(state, offset, now) - 0.5;
      return [
        [state[offset + PREVIOUS]!, endOfPrevious],
        [state[offset + CURRENT]!, now],
      ];
    },
  };
}
