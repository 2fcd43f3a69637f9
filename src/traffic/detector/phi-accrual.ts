import { checkNumber } from '../../base/core/options.js';
import { Slot } from './detector.js';
import { WindowedDetector } from './windowed-detector.js';

/** Options that all phi accrual detectors share. */
export interface PhiAccrualOptions {
  /**
   * The phi at which the process is suspected, up to 300. At 1, one suspicion in ten is a mistake; at 2, one in a
   * hundred; and so on, if intervals follow the assumed distribution.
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
 * The base of phi accrual detectors (Hayashibara, Defago, Yared & Katayama 2004, "The phi Accrual Failure Detector").
 * Phi is -log10 of the probability that the next heartbeat arrives later than now, estimated from recent intervals.
 */
export abstract class PhiAccrual extends WindowedDetector {
  readonly threshold: number;

  constructor(options: PhiAccrualOptions, own: number) {
    super(options.windowSize ?? 1000, own);
    this.threshold = checkNumber('threshold', options.threshold ?? 8, { min: 0.001, max: 300, integer: false });
  }

  /** Whether an interval that ends now is remembered. @internal */
  protected abstract counts(interval: number, now: number): boolean;
  /** The phi after so much silence, in milliseconds. @internal */
  protected abstract phi(silence: number): number;

  /** @internal */
  protected override learn(at: number): void {
    const interval = at - this.at(Slot.Arrival);
    if (interval < Infinity && this.counts(interval, at)) this.add(interval);
  }

  suspicion(now: number): number {
    const silence = now - this.at(Slot.From);
    return silence < Infinity ? this.phi(silence) : 0;
  }
}
