/**
 * Phi accrual failure detectors (Hayashibara, Defago, Yared & Katayama 2004, "The phi Accrual Failure Detector").
 *
 * A detector keeps the recent intervals between heartbeats, and fits a probability distribution to them. Then
 *
 *     phi = -log10(the probability that an interval is longer than the current silence)
 *
 * and the process is suspected once phi reaches `threshold`. `PhiAccrual` collects the intervals. Its subclasses each
 * supply a distribution: exponential, normal, or a logistic approximation of the normal.
 */
import { checkNumber } from '../core/options.ts';
import { checkTime, readNow, readState } from './arguments.ts';
import { checkDuration } from './durations.ts';
import type { FailureDetector } from './failure-detector.ts';
import { logTail } from './normal-distribution.ts';
import { SampleWindow } from './sample-window.ts';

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
 * The base class of phi accrual failure detectors, which collects the intervals between heartbeats.
 *
 * An interval that is far too long is an outlier, and is not recorded: an outage must not slow down later detection.
 * Several outliers in a row show that the sender is slower than assumed, so the estimate starts again.
 */
abstract class PhiAccrual implements FailureDetector {
  readonly threshold: number;
  /** @internal */
  protected readonly intervalWindow: SampleWindow;
  /** When the wait for the next heartbeat began. */
  #waitStart = -Infinity;
  /** Whether the wait began with a heartbeat, so that its length is an interval. False after `expectFrom`. */
  #isMeasuring = false;
  #highestSequence = -1;
  /** How many outliers came in a row, up to `maxOutliers`. */
  #outliers = 0;

  constructor(options: PhiAccrualOptions) {
    this.intervalWindow = new SampleWindow(options.windowSize ?? 1000);
    this.threshold = checkNumber('threshold', options.threshold ?? 8, { min: 0.001, max: 300, integer: false });
  }

  /** The phi after this long without a heartbeat. @internal */
  protected abstract phi(silenceMs: number): number;
  /** The inverse of `phi`: when a silence that began at `waitStart` reaches the threshold. @internal */
  protected abstract suspectedAt(waitStart: number): number;
  /** Fills the empty window with a guess of the interval. @internal */
  protected abstract assume(intervalMs: number): void;
  /** How many outliers in a row are ignored. @internal */
  protected abstract readonly maxOutliers: number;

  heartbeat(at: number, sequence?: number): void {
    sequence ??= this.#highestSequence + 1;
    if (!(sequence > this.#highestSequence && sequence < Infinity)) return;
    checkTime(at, this.#waitStart);
    const intervalMs = at - this.#waitStart;
    if (this.#isMeasuring && intervalMs > this.outlierLimitMs()) this.#recordOutlier(intervalMs);
    else {
      if (this.#isMeasuring) this.record(intervalMs);
      this.#outliers = 0;
    }
    this.#waitStart = at;
    this.#isMeasuring = true;
    this.#highestSequence = sequence;
  }

  expectFrom(at: number): void {
    checkTime(at, this.#waitStart);
    this.#waitStart = at;
    this.#isMeasuring = false;
  }

  suspicion(now: number): number {
    const silenceMs = readNow(now, this.#waitStart) - this.#waitStart;
    return silenceMs < Infinity ? this.phi(silenceMs) : 0;
  }

  isSuspect(now: number): boolean {
    return readNow(now, this.#waitStart) >= this.deadline();
  }

  deadline(): number {
    return this.#waitStart === -Infinity ? Infinity : this.suspectedAt(this.#waitStart);
  }

  /** The longest interval that is not an outlier: by default, the silence that causes a suspicion. @internal */
  protected outlierLimitMs(): number {
    return this.suspectedAt(this.#waitStart) - this.#waitStart;
  }

  /** Records an interval that is not an outlier. @internal */
  protected record(intervalMs: number): void {
    this.intervalWindow.add(intervalMs);
  }

  #recordOutlier(intervalMs: number): void {
    if (this.#outliers < this.maxOutliers) {
      this.#outliers++;
      return;
    }
    // Repeated outliers suggest that the sender has slowed down. But this interval may also include an outage, so cap
    // it at twice the current limit. The estimate then catches up over several heartbeats.
    const capMs = 2 * Math.max(this.outlierLimitMs(), this.intervalWindow.mean());
    this.relearn(Math.min(intervalMs, capMs));
    if (intervalMs <= capMs) this.#outliers = 0;
  }

  /** Discards the intervals, and restarts the estimate from this one. @internal */
  protected relearn(intervalMs: number): void {
    this.intervalWindow.clear();
    this.assume(intervalMs);
  }

  /** Returns all that the detector has learned, as numbers for `restore`. */
  state(): readonly number[] {
    // Stored format: there is no field for the outlier count. While measuring, the last heartbeat's time equals `#waitStart`, so
    // the count is added to that time, and `restore` recovers it by subtracting `#waitStart`.
    const lastHeartbeat = this.#isMeasuring ? this.#waitStart + this.#outliers : -Infinity;
    return [this.#waitStart, lastHeartbeat, this.#highestSequence].concat(this.intervalWindow.save(this.savedExtras()));
  }

  /** Restores the `state()` of a detector with the same options. @throws InvalidOptionError */
  restore(state: readonly number[]): void {
    const numbers = readState(state, 3 + this.savedExtras().length + this.intervalWindow.savedLength);
    const [waitStart, lastHeartbeat, highestSequence] = numbers.splice(0, 3) as [number, number, number];
    this.#waitStart = waitStart;
    this.#isMeasuring = lastHeartbeat > -Infinity;
    this.#outliers = this.#isMeasuring ? Math.round(lastHeartbeat - waitStart) : 0;
    this.#highestSequence = highestSequence;
    this.intervalWindow.restore(numbers);
  }

  /**
   * Stored format: extra numbers in the saved state. `restore` ignores them, since they derive from the options.
   * @internal
   */
  protected savedExtras(): number[] {
    return [];
  }
}

/** Options of {@link ExponentialPhi}. */
export interface ExponentialPhiOptions extends PhiAccrualOptions {
  /**
   * The longest interval that is recorded, in milliseconds, so that an outage does not slow down later detection.
   *
   * @defaultValue twice `intervalMs`, as Cassandra documents it. Unless you set it, the detector learns a slower
   * sender's interval after eight false positives in a row. Random intervals rarely cause that many, so set
   * `intervalMs` to their real mean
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
 *
 * It learns the interval only up to `maxIntervalMs`, by default twice `intervalMs`.
 */
export class ExponentialPhi extends PhiAccrual {
  /** Higher than in the other phi detectors, since exponentially distributed intervals are often long. @internal */
  protected readonly maxOutliers = 7;
  readonly #maxIntervalMs: number;
  /** Whether the user set `maxIntervalMs`. If so, the detector never learns a longer interval. */
  readonly #isLimited: boolean;

  /** @throws InvalidOptionError */
  constructor(options: ExponentialPhiOptions = {}) {
    super(options);
    const { intervalMs = 1000, maxIntervalMs = 2 * intervalMs } = options;
    this.#maxIntervalMs = checkDuration('maxIntervalMs', maxIntervalMs);
    this.#isLimited = options.maxIntervalMs !== undefined;
    this.assume(2 * checkDuration('intervalMs', intervalMs)); // as in Cassandra
  }

  /** @internal */
  protected phi(silenceMs: number): number {
    return silenceMs / (this.intervalWindow.mean() * Math.LN10);
  }

  /** @internal */
  protected suspectedAt(waitStart: number): number {
    return waitStart + this.threshold * this.intervalWindow.mean() * Math.LN10;
  }

  /** @internal */
  protected assume(intervalMs: number): void {
    this.intervalWindow.add(intervalMs);
  }

  /** @internal */
  protected override outlierLimitMs(): number {
    return Math.max(super.outlierLimitMs(), this.#maxIntervalMs);
  }

  /**
   * Ignores an interval above `maxIntervalMs`, unless the detector has adapted to a sender that slow.
   * @internal
   */
  protected override record(intervalMs: number): void {
    const hasRelearned = !this.#isLimited && this.intervalWindow.mean() > this.#maxIntervalMs;
    if (hasRelearned || intervalMs <= this.#maxIntervalMs) this.intervalWindow.add(intervalMs);
  }

  /** @internal */
  protected override relearn(intervalMs: number): void {
    if (!this.#isLimited) super.relearn(intervalMs);
  }
}

/** Options of the detectors whose phi depends on mean and standard deviation of the intervals. */
export interface DeviationPhiOptions extends PhiAccrualOptions {
  /**
   * A lower bound on the standard deviation, in milliseconds. Without it, the smallest delay after very regular
   * heartbeats would cause a suspicion.
   *
   * @defaultValue 100, as in Akka
   */
  readonly minStandardDeviationMs?: number;
  /**
   * How long a pause of the process is tolerated, in milliseconds, such as for garbage collection or a busy event loop.
   * It is added to the mean interval, so suspicion starts that much later.
   *
   * @defaultValue 3000, as in Akka's cluster
   */
  readonly acceptablePauseMs?: number;
}

/** The base class of detectors that measure silence in standard deviations of the interval. */
abstract class DeviationPhi extends PhiAccrual {
  /** @internal */
  protected readonly maxOutliers = 3;
  readonly #pauseMs: number;
  readonly #minDeviationMs: number;
  /** The number of standard deviations at which phi reaches the threshold. */
  readonly #thresholdDeviations: number;

  constructor(options: DeviationPhiOptions) {
    super(options);
    const { intervalMs = 1000, minStandardDeviationMs = 100, acceptablePauseMs = 3000 } = options;
    this.#minDeviationMs = checkDuration('minStandardDeviationMs', minStandardDeviationMs);
    this.#pauseMs = checkNumber('acceptablePauseMs', acceptablePauseMs, { min: 0, integer: false });
    // Invert `phiAt` by bisection, once, so that deadlines can be computed directly.
    let low = -64;
    let high = 64;
    for (let halvings = 0; halvings < 64; halvings++) {
      const middle = (low + high) / 2;
      if (this.phiAt(middle) < this.threshold) low = middle;
      else high = middle;
    }
    this.#thresholdDeviations = high;
    this.assume(checkDuration('intervalMs', intervalMs));
  }

  /** The phi of a silence that exceeds the mean interval by this many standard deviations. @internal */
  protected abstract phiAt(deviations: number): number;

  /** @internal */
  protected phi(silenceMs: number): number {
    return this.phiAt((silenceMs - this.intervalWindow.mean() - this.#pauseMs) / this.#deviationMs());
  }

  /** @internal */
  protected suspectedAt(waitStart: number): number {
    return waitStart + this.intervalWindow.mean() + this.#pauseMs + this.#thresholdDeviations * this.#deviationMs();
  }

  /** Adds two intervals, so that there is a standard deviation, as in Akka. @internal */
  protected assume(intervalMs: number): void {
    this.intervalWindow.add(0.75 * intervalMs);
    this.intervalWindow.add(1.25 * intervalMs);
  }

  /** @internal */
  protected override savedExtras(): number[] {
    return [this.#thresholdDeviations];
  }

  #deviationMs(): number {
    return Math.max(this.intervalWindow.deviation(), this.#minDeviationMs);
  }
}

/**
 * A phi accrual failure detector with a logistic approximation of the normal distribution, as in Akka. Up to three
 * standard deviations, its phi is within 1.4 % of the exact value. Beyond that, phi grows with the cube of the silence
 * instead of the square. So it reaches a threshold sooner than {@link NormalPhi}: phi 8 after 5.23 standard deviations
 * instead of 5.61.
 *
 * Use it for regular heartbeats on networks whose delays change slowly; for very irregular ones, use
 * {@link ExponentialPhi}. It does not record an interval that was long enough to cause a suspicion. After four such
 * intervals in a row, it learns the new interval.
 *
 * O(1) per call; it stores a window of recent intervals.
 */
export class LogisticPhi extends DeviationPhi {
  /** @throws InvalidOptionError */
  constructor(options: DeviationPhiOptions = {}) {
    super(options);
  }

  /** @internal */
  protected phiAt(deviations: number): number {
    const logit = deviations * (1.5976 + 0.070566 * deviations * deviations);
    // Computes log10(1 + e^logit) without overflow.
    return (Math.max(logit, 0) + Math.log1p(Math.exp(-Math.abs(logit)))) / Math.LN10;
  }
}

/**
 * A phi accrual failure detector with the exact normal distribution (Hayashibara et al. 2004, section 5.2). The paper
 * has neither an acceptable pause nor a minimum deviation; set `acceptablePauseMs: 0` to drop the pause.
 *
 * Use it for regular heartbeats on networks whose delays change slowly; for very irregular ones, use
 * {@link ExponentialPhi}. It does not record an interval that was long enough to cause a suspicion. After four such
 * intervals in a row, it learns the new interval.
 *
 * O(1) per call; it stores a window of recent intervals.
 */
export class NormalPhi extends DeviationPhi {
  /** @throws InvalidOptionError */
  constructor(options: DeviationPhiOptions = {}) {
    super(options);
  }

  /** @internal */
  protected phiAt(deviations: number): number {
    const tail = logTail(Math.abs(deviations));
    return -(deviations < 0 ? Math.log1p(-Math.exp(tail)) : tail) / Math.LN10;
  }
}
