import { checkNumber } from '../core/options.ts';
import { ExpectedArrival, type ExpectedArrivalOptions } from './expected-arrival.ts';

/** Options of {@link Bertier}. */
export interface BertierOptions extends ExpectedArrivalOptions {
  /** The weight of each new error in the estimates, above 0 and at most 1. @defaultValue 0.1, as in the paper */
  readonly gamma?: number;
  /** The weight of the mean error in the margin. @defaultValue 1, as in the paper */
  readonly beta?: number;
  /** The weight of the error's mean deviation in the margin. @defaultValue 4, as in the paper */
  readonly phi?: number;
  /** How many recent arrivals the estimate uses. @defaultValue 1000, as in the paper. Each arrival takes 8 bytes */
  readonly windowSize?: number;
}

/** The state slot for the mean prediction error. It is the first after those of the base class. */
const DELAY = 3;
/** The state slot for the mean deviation of that error. */
const DEVIATION = 4;

/**
 * The detector of Bertier, Marin & Sens 2002 ("Implementation and Performance Evaluation of an Adaptable Failure
 * Detector", section 4). It uses Chen's estimate of the next arrival, and adapts the margin to the estimate's errors,
 * like Jacobson's TCP timeout: margin = `beta` × delay + `phi` × deviation. The margin starts at one interval.
 *
 * It needs only the interval, and detects quickly on a steady network. But the first loss or burst then causes a false
 * positive, so use it only where false positives are cheap, such as when choosing a faster server. It was designed for
 * local networks.
 *
 * O(1) per call; it stores a window of recent arrivals.
 */
export class Bertier extends ExpectedArrival {
  /** @internal */
  protected readonly gamma: number;
  /** @internal */
  protected readonly beta: number;
  /** @internal */
  protected readonly phi: number;

  /** @throws InvalidOptionError */
  constructor(options: BertierOptions = {}) {
    const { intervalMs = 1000, gamma = 0.1, beta = 1, phi = 4, windowSize = 1000 } = options;
    super(options, windowSize, 2);
    this.gamma = checkNumber('gamma', gamma, { min: 1e-6, max: 1, integer: false });
    this.beta = checkNumber('beta', beta, { min: 0, max: 1000, integer: false });
    this.phi = checkNumber('phi', phi, { min: 1e-6, max: 1000, integer: false });
    this.put(DEVIATION, intervalMs / phi);
  }

  /** The safety margin, from the mean prediction error and its deviation. @internal */
  protected margin(): number {
    return this.beta * this.at(DELAY) + this.phi * this.at(DEVIATION);
  }

  /** Updates the mean prediction error and its deviation from a heartbeat that arrived at time `at`. @internal */
  protected override learn(at: number, sequence: number): void {
    const delay = this.at(DELAY);
    const deviation = this.at(DEVIATION);
    const error = at - this.expected(sequence) - delay;
    super.learn(at, sequence);
    if (Number.isNaN(error)) return; // the first heartbeat has no prediction
    this.put(DELAY, delay + this.gamma * error);
    this.put(DEVIATION, deviation + this.gamma * (Math.abs(error) - deviation));
  }
}
