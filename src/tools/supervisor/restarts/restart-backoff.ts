import { checkNumber, checkOptionKeys, checkOptions, defaultUpTo } from '../../../core/options.ts';

/**
 * How long to wait before a program is started again. For the delays of Kubernetes, use
 * `{ firstMs: 10_000, maxMs: 300_000 }`. For those of pm2, use
 * `{ atOnce: 0, firstMs: 100, factor: 1.5, maxMs: 15_000 }`.
 */
export interface GrowingWaitsOptions {
  /**
   * How many restarts in a row happen without a delay, before the first wait.
   *
   * @defaultValue 1, because most crashes do not repeat
   */
  readonly atOnce?: number;
  /** The first wait, in milliseconds. @defaultValue 1000 */
  readonly firstMs?: number;
  /** How many times longer each wait is than the one before. @defaultValue 2 */
  readonly factor?: number;
  /**
   * The longest wait, in milliseconds.
   *
   * @defaultValue 60,000, so that a repaired program restarts within a minute. It is `firstMs` if that is more
   */
  readonly maxMs?: number;
}

/** The keys of the option `waits`. */
export const WAITS_KEYS = 'atOnce firstMs factor maxMs';

/**
 * Returns a function that maps the number of consecutive exits (from 1) to a restart delay. The delay grows
 * exponentially up to `maxMs`.
 *
 * @throws InvalidOptionError
 */
export function createRestartBackoff(options: GrowingWaitsOptions = {}): (exits: number) => number {
  const { atOnce = 1, factor = 2 } = checkOptions('waits', options);
  const { firstMs = defaultUpTo(1000, options.maxMs), maxMs = Math.max(60_000, firstMs) } = options;
  checkOptionKeys('waits', options, WAITS_KEYS);
  checkNumber('waits.atOnce', atOnce, { min: 0 });
  checkNumber('waits.firstMs', firstMs, { min: 1, max: 86_400_000 });
  checkNumber('waits.factor', factor, { min: 1, max: 100, integer: false });
  checkNumber('waits.maxMs', maxMs, { min: firstMs, max: 86_400_000 });
  return (exits) => {
    if (exits <= atOnce) return 0;
    let waitMs = firstMs;
    for (let remaining = exits - atOnce; remaining > 1 && waitMs < maxMs && factor > 1; remaining--) {
      const longer = Math.floor(waitMs * factor);
      if (longer === waitMs) break;
      waitMs = longer;
    }
    return Math.min(waitMs, maxMs);
  };
}
