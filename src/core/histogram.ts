import { InvalidOptionError } from './errors.ts';

/** The counts of a {@link Histogram}, as plain numbers. */
export interface HistogramStatus {
  /** The upper limits of the buckets, ascending. */
  readonly limits: readonly number[];
  /** For each limit, how many values were less than or equal to it. */
  readonly within: readonly number[];
  /** How many values there were. */
  readonly count: number;
  /** The sum of all values. */
  readonly sum: number;
}

/**
 * Counts values, such as disk latencies, in buckets. Adding a value takes a few nanoseconds and allocates nothing. It
 * does not keep the exact values.
 */
export class Histogram {
  readonly #limits: readonly number[];
  /** The count for each bucket, not cumulative. The last element counts values above all limits. */
  readonly #counts: Float64Array;
  #sum = 0;

  /**
   * @param limits - the upper limits of the buckets, in any order
   * @throws InvalidOptionError
   */
  constructor(limits: readonly number[]) {
    if (limits.some((limit) => typeof limit !== 'number' || Number.isNaN(limit)))
      throw new InvalidOptionError('limits', limits, 'a list of numbers');
    this.#limits = [...new Set(limits)].sort((a, b) => a - b);
    this.#counts = new Float64Array(this.#limits.length + 1);
  }

  /** Counts a value. Ignores anything but a finite number, to keep the sum valid. */
  add(value: number): void {
    if (!Number.isFinite(value)) return;
    const limits = this.#limits;
    let bucket = 0;
    while (bucket < limits.length && value > limits[bucket]!) bucket++;
    this.#counts[bucket]!++;
    this.#sum += value;
  }

  /** Returns the counts so far. O(limits). */
  status(): HistogramStatus {
    let count = 0;
    const within = this.#limits.map((_, bucket) => (count += this.#counts[bucket]!));
    return { limits: [...this.#limits], within, count: count + this.#counts.at(-1)!, sum: this.#sum };
  }
}

/** Returns `count` bucket limits that start at `first` and double each time. */
export function doubling(first: number, count: number): readonly number[] {
  return Array.from({ length: count }, (_, i) => first * 2 ** i);
}
