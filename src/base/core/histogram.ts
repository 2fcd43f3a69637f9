import { InvalidOptionError } from './errors.js';

/** What a {@link Histogram} counted. Plain numbers. */
export interface HistogramStatus {
  /** The upper limits of the buckets, ascending. */
  readonly limits: readonly number[];
  /** How many values were as large as each limit, or smaller. */
  readonly within: readonly number[];
  /** How many values there were. */
  readonly count: number;
  /** Their sum. */
  readonly sum: number;
}

/**
 * Counts values by size: how long the disk takes, for instance. Takes some nanoseconds for each value, and no memory. Not for a few
 * values that must be known exactly.
 */
export class Histogram {
  readonly #limits: readonly number[];
  /** By the first limit that each value keeps to, and at the end those beyond all. */
  readonly #counts: Float64Array;
  #sum = 0;

  /** @param limits - in any order @throws InvalidOptionError */
  constructor(limits: readonly number[]) {
    if (limits.some((limit) => typeof limit !== 'number' || Number.isNaN(limit)))
      throw new InvalidOptionError('limits', limits, 'numbers');
    this.#limits = [...new Set(limits)].sort((a, b) => a - b);
    this.#counts = new Float64Array(this.#limits.length + 1);
  }

  /** Counts a value. Ignores what is not a finite number, which would spoil the sum for ever. */
  add(value: number): void {
    if (!Number.isFinite(value)) return;
    const limits = this.#limits;
    let place = 0;
    while (place < limits.length && value > limits[place]!) place++;
    this.#counts[place]!++;
    this.#sum += value;
  }

  /** What was counted so far. O(limits). */
  status(): HistogramStatus {
    let count = 0;
    const within = this.#limits.map((_, place) => (count += this.#counts[place]!));
    return { limits: this.#limits, within, count: count + this.#counts.at(-1)!, sum: this.#sum };
  }
}

/** So many limits, each twice the one before. */
export function doubling(first: number, count: number): readonly number[] {
  return Array.from({ length: count }, (_, i) => first * 2 ** i);
}
