import { InvalidOptionError } from '../../../core/errors.ts';

/** A rate limit: `limit` calls per `windowMs`. */
export interface RateRule {
  readonly limit: number;
  readonly windowMs: number;
  /** How many calls may pass at once. */
  readonly burst: number;
}

/**
 * The counting algorithm of a {@link RateLimiter}. It is stateless: the state of a key is in the array `numbers`,
 * starting at index `at`, and is all zeros at first.
 */
export interface LimitAlgorithm {
  /** How many elements of `numbers` the state of one key takes. */
  readonly width: number;
  /** After this many milliseconds without calls, a key has its whole limit again, and its state can be dropped. */
  readonly keepMs: number;
  /** Milliseconds until the given number of calls may pass; 0 if they may pass now. */
  waitMs(numbers: Float64Array, at: number, calls: number, now: number): number;
  /** Counts calls that pass. A negative number, which comes only from `charge`, gives calls back. */
  count(numbers: Float64Array, at: number, calls: number, now: number): void;
  /** How many calls may pass now. A fractional part is a call that will be allowed soon. */
  remaining(numbers: Float64Array, at: number, now: number): number;
  /** Milliseconds until the full limit is available again. */
  resetMs(numbers: Float64Array, at: number, now: number): number;
  /**
   * The calls that still count, with their times, oldest first. `setLimit` replays them under the new rule. Without
   * this method, all of a key's usage is treated as if it happened now.
   *
   * @param most - the new `burst`; earlier calls beyond that may be left out
   */
  history?(numbers: Float64Array, at: number, now: number, most: number): (readonly [calls: number, time: number])[];
  /** The time in which a key earns one call, if the rule does not say. @internal */
  paceMs?(): number;
}

/** Rejects a custom `burst`, for algorithms that always allow the whole limit at once. @throws InvalidOptionError */
export function refuseBurst({ limit, burst }: RateRule): void {
  if (burst !== limit) throw new InvalidOptionError('burst', burst, 'left out, since only gcra supports it');
}

/** Checks the argument of `charge`. @throws InvalidOptionError */
export function checkCharge(calls: number): void {
  if (!Number.isFinite(calls)) throw new InvalidOptionError('calls', calls, 'a finite number');
}
