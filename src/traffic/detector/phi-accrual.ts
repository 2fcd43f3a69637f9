/**
 * The shared base of the phi accrual failure detectors. The inherited `at` and `put` read and write slots of the
 * detector's state array, `add` stores a sample, and `due` returns the deadline for the next heartbeat.
 */
import { checkNumber } from '../../base/core/options.js';
import { Slot } from './detector.js';
import { WindowedDetector } from './windowed-detector.js';

/** Options that all phi accrual failure detectors share. */
export interface PhiAccrualOptions {
  /**
   * The phi at which the process is suspected, up to 300. At 1, one suspicion in ten is a false positive; at 2, one in
   * a hundred; and so on, if intervals follow the assumed distribution.
   *
   * @defaultValue 8, as in Akka and in Cassandra. How long a silence it takes to reach that phi depends on the detector
   */
  readonly threshold?: number;
  /**
   * How many recent heartbeat intervals the estimate uses.
   *
   * @defaultValue 1000, as in Akka and in Cassandra. Each interval takes 8 bytes
   */
  readonly windowSize?: number;
  /** The heartbeat interval to assume until some have been measured, in milliseconds. @defaultValue 1000 */
  readonly intervalMs?: number;
}

/**
 * The base class of phi accrual failure detectors (Hayashibara, Defago, Yared & Katayama 2004, "The phi Accrual Failure
 * Detector"). Phi is -log10 of the probability that the next heartbeat arrives later than now, estimated from recent
 * intervals.
 *
 * An interval that is far too long is an outlier, and is not recorded: an outage must not slow down later detection.
 * Several outliers in a row show that the sender is slower than assumed, so the estimate starts again.
 */
export abstract class PhiAccrual extends WindowedDetector {
  readonly threshold: number;
  /** How many outliers in a row are ignored. @internal */
  protected abstract readonly maxOutliers: number;
  /** How many outliers came in a row, up to `maxOutliers`. @internal */
  protected outliers = 0;

  constructor(options: PhiAccrualOptions, extraSlots: number) {
    super(options.windowSize ?? 1000, extraSlots);
    this.threshold = checkNumber('threshold', options.threshold ?? 8, { min: 0.001, max: 300, integer: false });
  }

  /** Fills the empty window with a guess of the interval. @internal */
  protected abstract assume(interval: number): void;
  /** The longest interval that is not an outlier: by default, the silence that causes a suspicion. @internal */
  protected longest(): number {
    return this.due() - this.at(Slot.WaitStart);
  }
  /** Records an interval that is not an outlier. @internal */
  protected record(interval: number): void {
    this.add(interval);
  }
  /** The phi after `silence` milliseconds without a heartbeat. @internal */
  protected abstract phi(silence: number): number;

  /** Records the interval since the previous heartbeat, given the arrival time `at`. @internal */
  protected override learn(at: number): void {
    const interval = at - this.at(Slot.LastArrival);
    if (interval < Infinity) {
      if (interval > this.longest()) return this.learnOutlier(interval);
      this.record(interval);
    }
    this.outliers = 0;
  }

  /** @internal */
  private learnOutlier(interval: number): void {
    if (this.outliers < this.maxOutliers) {
      this.outliers++;
      return;
    }
    // Repeated outliers suggest that the sender has slowed down. But this interval may also include an outage, so cap
    // it at twice the current limit. The estimate then catches up over several heartbeats.
    const step = 2 * Math.max(this.longest(), this.mean());
    this.relearn(Math.min(interval, step));
    if (interval <= step) this.outliers = 0;
  }

  /** Discards the samples, and restarts the estimate from this interval. @internal */
  protected relearn(interval: number): void {
    this.clear();
    this.assume(interval);
  }

  suspicion(now: number): number {
    const silence = this.readNow(now) - this.at(Slot.WaitStart);
    return silence < Infinity ? this.phi(silence) : 0;
  }

  /** Returns all that the detector has learned, as numbers for `restore`. */
  override state(): readonly number[] {
    // The saved format must not change, and has no slot for the outlier count. So the count is added to
    // `Slot.LastArrival`. That slot otherwise equals `Slot.WaitStart`, so `restore` recovers the count as their
    // difference.
    return super.state().with(Slot.LastArrival, this.at(Slot.LastArrival) + this.outliers);
  }

  /** Restores the `state()` of a detector with the same options. @throws InvalidOptionError */
  override restore(state: readonly number[]): void {
    super.restore(state);
    if (this.at(Slot.LastArrival) === -Infinity) return;
    this.outliers = Math.round(this.at(Slot.LastArrival) - this.at(Slot.WaitStart));
    this.put(Slot.LastArrival, this.at(Slot.WaitStart));
  }
}
