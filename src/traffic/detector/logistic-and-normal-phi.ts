/**
 * Two phi accrual failure detectors that treat heartbeat intervals as normally distributed: `NormalPhi` exactly, and
 * `LogisticPhi` by approximation. The inherited `at` and `put` read and write slots of the detector's state array.
 */
import { checkNumber, checkOptionKeysLite } from '../../base/core/options.js';
import { Slot } from './detector.js';
import { checkDuration } from './durations.js';
import { PhiAccrual, type PhiAccrualOptions } from './phi-accrual.js';
import { Window } from './windowed-detector.js';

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
  /** The value of `acceptablePauseMs`. @internal */
  protected readonly pause: number;
  /** @internal */
  protected readonly minDeviation: number;
  /** @internal */
  protected readonly maxOutliers = 3;

  constructor(options: DeviationPhiOptions) {
    super(options, 1);
    const { intervalMs = 1000, minStandardDeviationMs = 100, acceptablePauseMs = 3000 } = options;
    this.minDeviation = checkDuration('minStandardDeviationMs', minStandardDeviationMs);
    this.pause = checkNumber('acceptablePauseMs', acceptablePauseMs, { min: 0, integer: false });
    // Bisect for the number of standard deviations at which phi reaches the threshold. The result is stored in the
    // first free state slot (`Window.End`), so that `due` can compute deadlines directly.
    let low = -64;
    let high = 64;
    for (let halvings = 0; halvings < 64; halvings++) {
      const middle = (low + high) / 2;
      if (this.phiAt(middle) < this.threshold) low = middle;
      else high = middle;
    }
    this.put(Window.End, high);
    this.assume(checkDuration('intervalMs', intervalMs));
  }

  /**
   * The phi of a silence that exceeds the mean interval by this many standard deviations. Increases without bound.
   *
   * @internal
   */
  protected abstract phiAt(deviations: number): number;

  /** Seeds the window with two samples, so that there is a standard deviation, as in Akka. @internal */
  protected assume(interval: number): void {
    this.add(0.75 * interval);
    this.add(1.25 * interval);
  }

  /** The suspicion level after this many milliseconds without a heartbeat. @internal */
  protected phi(silence: number): number {
    return this.phiAt((silence - this.mean() - this.pause) / this.scale());
  }

  /** The time at which phi reaches the threshold. @internal */
  protected due(): number {
    return this.at(Slot.WaitStart) + this.mean() + this.pause + this.at(Window.End) * this.scale();
  }

  /** The standard deviation in milliseconds, or its lower bound. @internal */
  protected scale(): number {
    return Math.max(this.deviation(), this.minDeviation);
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
    checkOptionKeysLite(
      'LogisticPhi',
      options,
      'threshold windowSize intervalMs minStandardDeviationMs acceptablePauseMs',
    );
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
    checkOptionKeysLite(
      'NormalPhi',
      options,
      'threshold windowSize intervalMs minStandardDeviationMs acceptablePauseMs',
    );
    super(options);
  }

  /** @internal */
  protected phiAt(deviations: number): number {
    const tail = logTail(Math.abs(deviations));
    return -(deviations < 0 ? Math.log1p(-Math.exp(tail)) : tail) / Math.LN10;
  }
}

/** ln(sqrt(2 pi)). */
const LOG_NORM = 0.918_938_533_204_672_8;

/**
 * The logarithm of the probability that a standard normal variable is above `x`, for x >= 0. Accurate to about 1e-12.
 */
function logTail(x: number): number {
  const logDensity = (-x * x) / 2 - LOG_NORM;
  if (x < 4) {
    // P(0 < X < x) = density * (x + x^3 / 3 + x^5 / (3 * 5) + ...). For x < 4, subtracting it from 0.5 loses little
    // precision.
    let sum = 0;
    for (let term = x, n = 3; term > 1e-17; n += 2) {
      sum += term;
      term *= (x * x) / n;
    }
    return Math.log(0.5 - Math.exp(logDensity) * sum);
  }
  // Laplace's continued fraction, x + 1 / (x + 2 / (x + 3 / ...)). Its tail f is estimated by solving f = x + n / f.
  let n = Math.ceil(60 / x) + 1;
  let fraction = (x + Math.sqrt(x * x + 4 * n)) / 2;
  for (; n > 0; n--) fraction = x + n / fraction;
  return logDensity - Math.log(fraction);
}
