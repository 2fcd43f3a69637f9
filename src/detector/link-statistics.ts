import { sum } from '../core/arithmetic.ts';
import { checkNumber } from '../core/options.ts';
import type { DelayMoments } from './link.ts';

/** Options of {@link LinkStatistics}. */
export interface LinkStatisticsOptions {
  /**
   * How many recent sequence numbers the statistics cover. Measuring a loss of 1 % takes several hundred.
   *
   * @defaultValue 1000, as for phi accrual. Each sequence number takes 16 bytes
   */
  readonly windowSize?: number;
  /**
   * Whether the clocks of sender and monitor agree to well within the message delay. If not, only the variance of
   * delays can be measured, not their mean.
   *
   * @defaultValue false
   */
  readonly synchronisedClocks?: boolean;
}

/**
 * The measurements of {@link LinkStatistics}. Pass them to `configureNfdE`, or to `configureNfdS` when clocks are
 * synchronised.
 */
export interface LinkEstimate {
  /** The fraction of heartbeats in the window that have not arrived; NaN before the first heartbeat. */
  readonly loss: number;
  /**
   * The mean and variance of the message delay. `meanMs` is NaN unless clocks are synchronised. `varianceMs2` is NaN
   * until two heartbeats have arrived.
   */
  readonly delay: DelayMoments;
}

/**
 * Measures a link's loss rate and delay from heartbeats (Chen, Toueg & Aguilera 2002, section 5). Use a new instance
 * when the sender restarts, since its sequence numbers start at 0 again.
 *
 * `heartbeat` is O(1), and queries are O(window). There are no running sums, so rounding errors do not grow. Clock
 * drift adds (drift x window)² / 12 to the variance: 8 square milliseconds for 10 ppm over 1000 s.
 *
 * A thousand heartbeats without a loss only show that the loss rate is probably below 3 in 1000. So configure a
 * detector with `Math.max(loss, 3 / expected)`.
 */
export class LinkStatistics {
  readonly #sequences: Float64Array;
  readonly #delays: Float64Array;
  readonly #synchronised: boolean;
  #lowest = Infinity;
  #highest = -1;

  /** @throws InvalidOptionError */
  constructor(options: LinkStatisticsOptions = {}) {
    const size = checkNumber('windowSize', options.windowSize ?? 1000, { min: 2, max: 0x10_0000 });
    this.#sequences = new Float64Array(size).fill(-1);
    this.#delays = new Float64Array(size);
    this.#synchronised = options.synchronisedClocks ?? false;
  }

  /**
   * Records a heartbeat, even if it is out of order. Ignores duplicates, and heartbeats older than the window. O(1).
   *
   * @param at - when it arrived, in milliseconds of the monitor's clock
   * @param sequence - its number, which the sender increments by 1 each time
   * @param sentAt - when it was sent, in milliseconds of the sender's clock. Without `synchronisedClocks`, you can pass
   * `sequence * intervalMs` if heartbeats are sent at exact intervals
   * @throws InvalidOptionError
   */
  heartbeat(at: number, sequence: number, sentAt: number): void {
    const time = { min: -Number.MAX_SAFE_INTEGER, integer: false };
    const delay = checkNumber('at', at, time) - checkNumber('sentAt', sentAt, time);
    const size = this.#sequences.length;
    const slot = checkNumber('sequence', sequence, { min: 0 }) % size;
    if (sequence <= this.#highest - size || this.#sequences[slot] === sequence) return;
    this.#sequences[slot] = sequence;
    this.#delays[slot] = delay;
    this.#highest = Math.max(this.#highest, sequence);
    this.#lowest = Math.min(this.#lowest, sequence);
  }

  /** How many heartbeats should have arrived since the first one, at most the window size. O(1). */
  get expected(): number {
    return Math.max(0, Math.min(this.#sequences.length, this.#highest - this.#lowest + 1));
  }

  /**
   * The delay of each heartbeat in the window, in sequence order. With synchronised clocks, pass them to
   * `empiricalDelay`. Otherwise they all include the clock offset. O(window).
   */
  delays(): number[] {
    const size = this.#sequences.length;
    const delays: number[] = [];
    for (let sequence = this.#highest - this.expected + 1; sequence <= this.#highest; sequence++) {
      if (this.#sequences[sequence % size] === sequence) delays.push(this.#delays[sequence % size]!);
    }
    return delays;
  }

  /** Returns the link's current loss rate and delay. O(window). */
  estimate(): LinkEstimate {
    const delays = this.delays();
    const count = delays.length;
    // Clocks may be far apart, so subtract the first delay to keep the sums precise.
    const differences = delays.map((delay) => delay - delays[0]!);
    const mean = sum(differences) / count;
    const squares = sum(differences.map((difference) => (difference - mean) ** 2));
    return {
      loss: (this.expected - count) / this.expected,
      delay: {
        meanMs: this.#synchronised ? delays[0]! + mean : NaN,
        varianceMs2: count < 2 ? NaN : squares / (count - 1),
      },
    };
  }
}
