import { checkDuration } from './durations.ts';
import { ExpectedArrival, type ExpectedArrivalOptions } from './expected-arrival.ts';

/** Options of {@link ChenNfdE}. */
export interface ChenNfdEOptions extends ExpectedArrivalOptions {
  /**
   * How long after its expected arrival a heartbeat counts as missed (alpha in the paper), in milliseconds.
   *
   * @defaultValue 1500: with one heartbeat a second, this tolerates one lost heartbeat if the next is less than 500 ms
   * late
   */
  readonly marginMs?: number;
  /**
   * How many recent arrivals the estimate uses.
   *
   * @defaultValue 32, as in the paper's simulations. Each arrival takes 8 bytes
   */
  readonly windowSize?: number;
}

/**
 * NFD-E of Chen, Toueg & Aguilera 2002 (section 6.3). It predicts each heartbeat's arrival from recent ones, and
 * suspects the process `marginMs` after that time. Detection takes one interval plus the margin plus the mean message
 * delay.
 *
 * It gives a steady detection time and a known false positive rate; see `configureNfdE`. It needs numbered heartbeats
 * sent at exact intervals. If the interval is unknown, or other work delays heartbeats, use a phi accrual detector.
 *
 * O(1) per call; it stores a window of recent arrivals.
 *
 * Create a new detector when the sender restarts or resumes after a pause. The old one keeps suspecting for 30
 * heartbeats.
 */
export class ChenNfdE extends ExpectedArrival {
  /** @internal */
  protected readonly marginMs: number;

  /** @throws InvalidOptionError */
  constructor(options: ChenNfdEOptions = {}) {
    super(options, options.windowSize ?? 32, 0);
    this.marginMs = checkDuration('marginMs', options.marginMs ?? 1500);
  }

  /** How long after the expected arrival the process is suspected. @internal */
  protected margin(): number {
    return this.marginMs;
  }
}
