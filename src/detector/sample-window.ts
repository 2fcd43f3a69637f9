import { checkNumber } from '../core/options.ts';

/** How many counts and sums a saved window begins with. */
const HEADER_LENGTH = 7;

/**
 * A sliding window of recent samples, such as heartbeat intervals, with their mean and standard deviation in O(1).
 *
 * Sums are taken relative to a value near the mean, to avoid cancellation. They are replaced by fresh sums after each
 * lap through the ring buffer, so rounding errors do not accumulate.
 */
export class SampleWindow {
  count = 0;
  readonly #samples: Float64Array;
  #nextIndex = 0;
  /** The value that is subtracted from each sample before it is summed. */
  #shift = 0;
  #sum = 0;
  #squares = 0;
  /** Like `#sum` and `#squares`, but only over the samples added since the ring buffer last wrapped around. */
  #lapSum = 0;
  #lapSquares = 0;

  /** @throws InvalidOptionError */
  constructor(size: number) {
    this.#samples = new Float64Array(checkNumber('windowSize', size, { min: 1, max: 0x10_0000 }));
  }

  /** Adds a sample, and drops the oldest of a full window. */
  add(sample: number): void {
    const samples = this.#samples;
    if (this.count === 0) this.#shift = sample;
    const added = sample - this.#shift;
    const dropped = this.count < samples.length ? 0 : samples[this.#nextIndex]! - this.#shift;
    samples[this.#nextIndex] = sample;
    this.#sum += added - dropped;
    this.#squares += added * added - dropped * dropped;
    this.#lapSum += added;
    this.#lapSquares += added * added;
    if (this.count < samples.length) this.count++;
    if (++this.#nextIndex === samples.length) this.#completeLap();
  }

  /** Replaces the running sums with those of the completed lap, and recentres them on their mean. */
  #completeLap(): void {
    const offset = this.#lapSum / this.count;
    this.#shift += offset;
    this.#squares = this.#lapSquares - offset * this.#lapSum;
    this.#sum = this.#lapSum = this.#lapSquares = this.#nextIndex = 0;
  }

  clear(): void {
    this.count = this.#nextIndex = this.#shift = this.#sum = this.#squares = this.#lapSum = this.#lapSquares = 0;
  }

  /** NaN when there are no samples. */
  mean(): number {
    return this.#shift + this.#sum / this.count;
  }

  /** The population standard deviation; NaN when there are no samples. */
  deviation(): number {
    const offset = this.#sum / this.count;
    return Math.sqrt(Math.max(0, this.#squares / this.count - offset * offset));
  }

  /** A recent sample: 0 is the last, 1 the one before it. */
  sample(age: number): number {
    const index = this.#nextIndex - 1 - age;
    return this.#samples[index < 0 ? index + this.#samples.length : index]!;
  }

  /**
   * Serializes the window for a failure detector's saved state. The layout is: counts and sums, `extras` (the
   * detector's own values), then the samples.
   */
  save(extras: readonly number[]): number[] {
    const sums = [this.#shift, this.#sum, this.#squares, this.#lapSum, this.#lapSquares];
    return [this.count, this.#nextIndex, ...sums, ...extras, ...this.#samples];
  }

  /** Restores the result of `save`, and returns its `extras`. */
  restore(saved: readonly number[]): number[] {
    [
      this.count = 0,
      this.#nextIndex = 0,
      this.#shift = 0,
      this.#sum = 0,
      this.#squares = 0,
      this.#lapSum = 0,
      this.#lapSquares = 0,
    ] = saved;
    this.#samples.set(saved.slice(-this.#samples.length));
    return saved.slice(HEADER_LENGTH, -this.#samples.length);
  }

  /** The length of the result of `save`, without `extras`. */
  get savedLength(): number {
    return HEADER_LENGTH + this.#samples.length;
  }
}
