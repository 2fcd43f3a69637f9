import { checkNumber } from '../core/options.ts';
import { checkDuration } from './durations.ts';
import { ExpectedArrival, type ExpectedArrivalOptions } from './expected-arrival.ts';

/** Options of {@link TwoWindow}. */
export interface TwoWindowOptions extends ExpectedArrivalOptions {
  /**
   * How long after its expected arrival a heartbeat is missed, in milliseconds. @defaultValue 1500, as for `ChenNfdE`
   */
  readonly marginMs?: number;
  /**
   * How many recent arrivals the short window holds, from 1 to 64.
   *
   * @defaultValue 1, as in the paper: only the last arrival
   */
  readonly shortWindowSize?: number;
  /** How many recent arrivals the long window holds; at least `shortWindowSize`. @defaultValue 1000, as in the paper */
  readonly windowSize?: number;
}

/**
 * 2W-FD of Tomsic, Sens, Garcia, Arantes & Sopena 2015 ("2W-FD: A Failure Detector Algorithm with QoS"). It estimates
 * the next heartbeat's arrival as `ChenNfdE` does, over a short and a long window, and uses the later estimate. The
 * short window follows a sudden slowdown at once. The long window keeps a few fast messages from tightening the
 * deadline. So it has fewer false positives than `ChenNfdE` when delays come in bursts, but detects a little later.
 *
 * It needs the same heartbeats as `ChenNfdE`, and suits wide-area networks. O(short window) per update.
 */
export class TwoWindow extends ExpectedArrival {
  /** @internal */
  protected readonly marginMs: number;
  /** @internal */
  protected readonly shortWindowSize: number;

  /** @throws InvalidOptionError */
  constructor(options: TwoWindowOptions = {}) {
    const { marginMs = 1500, shortWindowSize = 1, windowSize = 1000 } = options;
    const short = checkNumber('shortWindowSize', shortWindowSize, { min: 1, max: 64 });
    super(options, checkNumber('windowSize', windowSize, { min: short }), 0);
    this.shortWindowSize = short;
    this.marginMs = checkDuration('marginMs', marginMs);
  }

  /**
   * The estimated arrival time of heartbeat 0: the later of the estimates from the short and the long window.
   *
   * @internal
   */
  protected override origin(): number {
    const count = Math.min(this.shortWindowSize, this.origins.count);
    let sum = 0;
    for (let age = 0; age < count; age++) sum += this.origins.sample(age);
    return Math.max(sum / count, this.origins.mean());
  }

  /** How long after the expected arrival the process is suspected. @internal */
  protected margin(): number {
    return this.marginMs;
  }
}
