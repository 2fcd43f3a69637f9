import { checkNumber, checkOptionKeys, checkOptions } from '../../core/index.js';
import { checkRange, isIdle, type ConcurrencyAlgorithm, type LimitRange } from './algorithm.js';

/** Options of {@link aimd}. */
export interface AimdOptions extends LimitRange {
  /** Calls that take longer on average count as dropped. @defaultValue 5000 */
  readonly timeoutMs?: number;
}

/**
 * Additive increase, multiplicative decrease: one more after each good window, a tenth less after one with drops. Simple, and right for
 * servers that refuse when they have too much.
 */
export function aimd(options: AimdOptions = {}): ConcurrencyAlgorithm {
  const { initial, min, max } = checkRange(checkOptions('options', options));
  checkOptionKeys('aimd', options, 'initial min max timeoutMs');
  const timeoutMs = checkNumber('timeoutMs', options.timeoutMs ?? 5000, { min: 1, integer: false });
  let limit = initial;
  return {
    get limit() {
      return limit;
    },
    update(sample) {
      if (sample.dropped || sample.rttMs > timeoutMs) limit = Math.max(min, Math.floor(0.9 * limit));
      else if (!isIdle(limit, sample)) limit = Math.min(max, limit + 1);
    },
  };
}
