import { checkNumber } from '../core/options.ts';
import { Detector, HIGHEST_SEQUENCE, LAST_ARRIVAL, linearSuspicion, WAIT_START } from './detector.ts';
import { checkDuration } from './durations.ts';

/** Options of {@link ChenNfdS}. */
export interface ChenNfdSOptions {
  /** When the heartbeat with the number 0 is sent, in milliseconds of the monitor's clock. */
  readonly firstSentAt: number;
  /** How often heartbeats are sent (eta in the paper), in milliseconds. @defaultValue 1000 */
  readonly intervalMs?: number;
  /**
   * How long after it was sent a heartbeat is still fresh (delta in the paper), in milliseconds.
   *
   * @defaultValue 1500: with one heartbeat a second, this tolerates one lost heartbeat if the next arrives within 500
   * ms of being sent
   */
  readonly shiftMs?: number;
}

/**
 * NFD-S of Chen, Toueg & Aguilera 2002 ("On the Quality of Service of Failure Detectors", section 3). Heartbeat i is
 * sent at `firstSentAt + i * intervalMs`. If neither it nor a later one has arrived `shiftMs` after that, the process
 * is suspected. So detection takes at most `intervalMs + shiftMs`, whatever the delays.
 *
 * It is optimal for a given heartbeat rate, and is the detector that `qualityOfNfdS` and `configureNfdS` model. The
 * monitor must know when heartbeats are sent, which needs synchronised clocks or a single machine. Otherwise use
 * {@link ChenNfdE}.
 *
 * O(1) time and memory.
 */
export class ChenNfdS extends Detector {
  /** @internal */
  protected readonly firstSentAt: number;
  /** @internal */
  protected readonly intervalMs: number;
  /** @internal */
  protected readonly shiftMs: number;

  /** @throws InvalidOptionError */
  constructor(options: ChenNfdSOptions) {
    super(0);
    const { firstSentAt, intervalMs = 1000, shiftMs = 1500 } = options;
    this.firstSentAt = checkNumber('firstSentAt', firstSentAt, { min: -Number.MAX_SAFE_INTEGER, integer: false });
    this.intervalMs = checkDuration('intervalMs', intervalMs);
    this.shiftMs = checkDuration('shiftMs', shiftMs);
  }

  get threshold(): number {
    return 1;
  }

  suspicion(now: number): number {
    return linearSuspicion(this.readNow(now), this.deadline(), this.intervalMs + this.shiftMs);
  }

  override deadline(): number {
    const nextHeartbeatDeadline = this.firstSentAt + (this.at(HIGHEST_SEQUENCE) + 1) * this.intervalMs + this.shiftMs;
    return this.at(LAST_ARRIVAL) > -Infinity ? nextHeartbeatDeadline : Math.max(nextHeartbeatDeadline, this.due());
  }

  /**
   * The deadline when no heartbeat has arrived since the wait began. `Detector.at` reads a value from the state array.
   *
   * @internal
   */
  protected due(): number {
    return this.at(WAIT_START) + this.intervalMs + this.shiftMs;
  }
}
