import { checkOptionKeys, checkOptions } from '../../core/index.js';
import { checkRange, isIdle, type ConcurrencyAlgorithm, type LimitRange } from './algorithm.js';

/** Options of {@link gradient2}. */
export type Gradient2Options = LimitRange;

/** Over so many windows the long average goes. */
const LONG = 600;

/**
 * Compares times with their long average, and lowers the limit while they grow. For servers whose calls differ. It learns from drops, too.
 */
export function gradient2(options: Gradient2Options = {}): ConcurrencyAlgorithm {
  const { initial, min, max } = checkRange(checkOptions('options', options));
  checkOptionKeys('gradient2', options, 'initial min max');
  let limit = initial;
  let longMs = 0;
  let windows = 0;
  return {
    get limit() {
      return limit;
    },
    update(sample) {
      const shortMs = sample.rttMs;
      windows = Math.min(LONG, windows + 1);
      longMs += (shortMs - longMs) / windows;
      if (longMs > 2 * shortMs) longMs *= 0.95; // after an overload the average is too long for a while
      if (sample.dropped) limit = Math.max(min, 0.9 * limit);
      else if (!isIdle(limit, sample)) limit = Math.min(max, Math.max(min, nextLimit(limit, longMs, shortMs)));
    },
  };
}

/** The limit after a window. */
export function nextLimit(limit: number, longMs: number, shortMs: number): number {
  const gradient = Math.min(1, Math.max(0.5, (1.5 * longMs) / shortMs));
  return 0.8 * limit + 0.2 * (limit * gradient + 4);
}
