/**
 * Judges from heartbeat times whether one process is alive. It can be wrong, because the network may lose or delay
 * messages. So it only suspects the process, and trusts it again when a heartbeat arrives (Chandra & Toueg 1996,
 * "Unreliable Failure Detectors for Reliable Distributed Systems").
 *
 * It has no clock: you pass the time to its methods, in milliseconds of one monotonic clock. It suspects nothing until
 * the first heartbeat arrives or you call {@link FailureDetector.expectFrom}.
 */
export interface FailureDetector {
  /** The suspicion level at which the process is suspected. */
  readonly threshold: number;
  /**
   * Records a heartbeat. O(1).
   *
   * @param sequence - the heartbeat's number, which the sender increments at every interval. A duplicate or
   * out-of-order heartbeat is ignored. Default: the highest number so far, plus 1
   * @throws InvalidOptionError if `at` is earlier than the last heartbeat
   */
  heartbeat(at: number, sequence?: number): void;
  /**
   * Starts waiting as if a heartbeat had arrived at the time `at`, without learning from the silence before it. Call it
   * for a process that has sent no heartbeat yet, or after the monitor itself was paused.
   *
   * @throws InvalidOptionError if `at` is earlier than the last heartbeat
   */
  expectFrom(at: number): void;
  /** How strongly the process is suspected: 0 or more, on the same detector-specific scale as `threshold`. */
  suspicion(now: number): number;
  /**
   * Whether the process is suspected, which is the case from `deadline()` on.
   *
   * @throws InvalidOptionError if `now` is not a time, or is decades before the last heartbeat
   */
  isSuspect(now: number): boolean;
  /**
   * When the process will be suspected unless a heartbeat arrives first. `Infinity` until the first `heartbeat` or
   * `expectFrom`.
   */
  deadline(): number;
  /** Returns the state as plain numbers, which a detector of the same kind and options can restore. O(window). */
  state(): readonly number[];
  /**
   * Restores a {@link FailureDetector.state}, which may come from parsed JSON.
   *
   * @throws InvalidOptionError if the state has the wrong shape
   */
  restore(state: readonly number[]): void;
}
