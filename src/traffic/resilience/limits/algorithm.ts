import { InvalidOptionError } from '../../../base/core/errors.js';

/** How many calls may pass in which time. */
export interface RateRule {
  readonly limit: number;
  readonly windowMs: number;
  /** How many may pass at once. */
  readonly burst: number;
}

/**
 * How a {@link RateLimiter} counts. It keeps nothing itself: the numbers of a key begin at `at` in `numbers`, and are zeros at
 * first.
 */
export interface LimitAlgorithm {
  /** How many numbers a key has. */
  readonly width: number;
  /** A key without calls for this long has its whole limit again, and can be forgotten. */
  readonly keepMs: number;
  /** How long to wait until calls may pass; 0 when they may now. */
  waitMs(numbers: Float64Array, at: number, calls: number, now: number): number;
  /** Counts calls that pass. */
  count(numbers: Float64Array, at: number, calls: number, now: number): void;
  /** How many calls may pass now; a fraction is one that may soon. */
  remaining(numbers: Float64Array, at: number, now: number): number;
  /** After how long all may pass that ever may. */
  resetMs(numbers: Float64Array, at: number, now: number): number;
  /**
   * The calls that still count, each with its time, the oldest first: `setLimit` counts them again by the new rule. Without it, all that
   * a key has used counts as of now.
   *
   * @param most - the new `burst`; earlier calls beyond that may be left out
   */
  history?(numbers: Float64Array, at: number, now: number, most: number): (readonly [calls: number, time: number])[];
}

/** For algorithms that allow the whole limit at once. @throws InvalidOptionError */
export function refuseBurst({ limit, burst }: RateRule): void {
  if (burst !== limit) throw new InvalidOptionError('burst', burst, 'left out: only gcra has one');
}
