import { checkOptionKeysLite } from '../../base/core/options.js';
import { Slot } from './detector.js';
import { checkDuration } from './durations.js';
import { PhiAccrual, type PhiAccrualOptions } from './phi-accrual.js';

/** Options of {@link ExponentialPhi}. */
export interface ExponentialPhiOptions extends PhiAccrualOptions {
  /**
   * The longest interval that is recorded, in milliseconds, so that an outage does not slow down later detection.
   *
   * @defaultValue twice `intervalMs`, as Cassandra documents it. Unless you set it, the detector learns a slower
   * sender's interval after eight false positives in a row
   */
  readonly maxIntervalMs?: number;
}

/**
 * A phi accrual failure detector with the exponential distribution, as in Cassandra: phi is the silence divided by the
 * mean interval, divided by 2.30. Cassandra's own figure omits the division by 2.30, but the thresholds are the same.
 *
 * It does not assume regular heartbeats, so it is slow: phi reaches 8 after 18.4 mean intervals. Use it for heartbeats
 * that arrive at random, as with gossip; for regular ones, use {@link LogisticPhi}.
 *
 * O(1) per call; it stores a window of recent intervals.
 */
export class ExponentialPhi extends PhiAccrual {
  /** @internal */
  protected readonly maxInterval: number;
  /** Whether the user set `maxIntervalMs`. If so, the detector never learns a longer interval. @internal */
  protected readonly isLimited: boolean;
  /**
   * How many outliers in a row are ignored. It is higher than in the other phi detectors, since exponentially
   * distributed intervals are often long.
   *
   * @internal
   */
  protected readonly maxOutliers = 7;

  /** @throws InvalidOptionError */
  constructor(options: ExponentialPhiOptions = {}) {
    checkOptionKeysLite('ExponentialPhi', options, 'threshold windowSize intervalMs maxIntervalMs');
    super(options, 0);
    const { intervalMs = 1000, maxIntervalMs = 2 * intervalMs } = options;
    this.maxInterval = checkDuration('maxIntervalMs', maxIntervalMs);
    this.isLimited = options.maxIntervalMs !== undefined;
    this.assume(2 * checkDuration('intervalMs', intervalMs)); // as in Cassandra
  }

  /** Seeds the empty sample window with a guess of the interval. @internal */
  protected assume(interval: number): void {
    this.add(interval);
  }

  /** The longest interval that is not treated as an outlier. @internal */
  protected override longest(): number {
    return Math.max(super.longest(), this.maxInterval);
  }

  /**
   * Adds an interval to the sample window. Intervals above `maxInterval` are dropped, unless the detector has adapted
   * to a sender that really is that slow.
   *
   * @internal
   */
  protected override record(interval: number): void {
    const hasRelearned = !this.isLimited && this.mean() > this.maxInterval;
    if (hasRelearned || interval <= this.maxInterval) this.add(interval);
  }

  /** Restarts the estimate after repeated outliers, unless the user set `maxIntervalMs`. @internal */
  protected override relearn(interval: number): void {
    if (!this.isLimited) super.relearn(interval);
  }

  /** The suspicion level after `silenceMs` without a heartbeat. @internal */
  protected phi(silenceMs: number): number {
    return silenceMs / (this.mean() * Math.LN10);
  }

  /** The time at which phi reaches the threshold. `Detector.at` reads a value from the state array. @internal */
  protected due(): number {
    return this.at(Slot.WaitStart) + this.threshold * this.mean() * Math.LN10;
  }
}
