import { Detector, linearSuspicion, WAIT_START } from './detector.ts';
import { checkDuration } from './durations.ts';

/** Options of {@link FixedTimeout}. */
export interface FixedTimeoutOptions {
  /**
   * How long after a heartbeat the process is suspected, in milliseconds.
   *
   * @defaultValue 5000: with one heartbeat a second, four in a row may be lost
   */
  readonly timeoutMs?: number;
}

/**
 * Suspects a process when no heartbeat has arrived for `timeoutMs`. The suspicion is the fraction of that time that has
 * passed.
 *
 * It is simple and enough for most uses. Set the timeout to at least two intervals plus the longest delay that you want
 * to tolerate. If delays are unknown or change, an adaptive detector suspects sooner while the network is calm.
 *
 * O(1) time and memory.
 */
export class FixedTimeout extends Detector {
  /** @internal */
  protected readonly timeoutMs: number;

  /** @throws InvalidOptionError */
  constructor(options: FixedTimeoutOptions = {}) {
    super(0);
    this.timeoutMs = checkDuration('timeoutMs', options.timeoutMs ?? 5000);
  }

  get threshold(): number {
    return 1;
  }

  suspicion(now: number): number {
    return linearSuspicion(this.readNow(now), this.deadline(), this.timeoutMs);
  }

  /** The time at which the process becomes suspected. `at` reads a slot of the detector's state. @internal */
  protected due(): number {
    return this.at(WAIT_START) + this.timeoutMs;
  }
}
