import { checkNumber } from '../core/options.ts';
import { Detector, WAIT_START } from './detector.ts';
import { checkDuration } from './durations.ts';

/** Options of {@link MissedChecks}. */
export interface MissedChecksOptions {
  /** How often the monitor checks, in milliseconds. Set it to the heartbeat interval. @defaultValue 1000 */
  readonly intervalMs?: number;
  /**
   * How many checks in a row must find no new heartbeat before the process is suspected.
   *
   * @defaultValue 2, which tolerates one lost heartbeat
   */
  readonly misses?: number;
}

/**
 * Suspects a process when `misses` checks in a row find no new heartbeat. Checks happen at multiples of `intervalMs` on
 * your clock, the same for all processes. A heartbeat exactly at a check counts for the next one. The suspicion is the
 * number of missed checks, and the threshold is `misses`.
 *
 * Many services use this scheme because one timer serves all peers. Detection takes `misses` to `misses` + 1 intervals
 * from the last heartbeat. For faster or steadier detection, use `FixedTimeout`.
 *
 * O(1) time and memory. Chen Shuo, "Multithreaded server programming in Linux with C++", section 9.3.
 */
export class MissedChecks extends Detector {
  /** @internal */
  protected readonly intervalMs: number;
  /** @internal */
  protected readonly misses: number;

  /** @throws InvalidOptionError */
  constructor(options: MissedChecksOptions = {}) {
    super(0);
    this.intervalMs = checkDuration('intervalMs', options.intervalMs ?? 1000);
    this.misses = checkNumber('misses', options.misses ?? 2, { min: 1 });
  }

  get threshold(): number {
    return this.misses;
  }

  suspicion(now: number): number {
    const check = lastCheck(this.readNow(now), this.intervalMs);
    const from = this.at(WAIT_START);
    return from === -Infinity ? 0 : Math.max(0, check - lastCheck(from, this.intervalMs) - 1);
  }

  /** The time at which the process becomes suspected. `at` reads a slot of the detector's state. @internal */
  protected due(): number {
    return (lastCheck(this.at(WAIT_START), this.intervalMs) + this.misses + 1) * this.intervalMs;
  }
}

/** The index of the last check at or before this time. */
function lastCheck(time: number, intervalMs: number): number {
  return Math.floor(time / intervalMs);
}
