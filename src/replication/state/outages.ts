/** A timer that the primary begins this late, after no update for as long, was delayed by an outage. In milliseconds. */
const OUTAGE_MS = 500;

/** A member that applies an update this late, or gets none for as long amid due timers, has had an outage too. */
const STALL_MS = 2000;

/**
 * Distinguishes timers that an outage has delayed from timers that only queue behind others. Each member derives this
 * from the updates that it applies; snapshots do not store it.
 */
export class Outages {
  /** Pending timers that were due before this log time have been delayed by an outage. */
  #endedAt = -Infinity;
  #lastEpoch = -1;
  #lastAppliedAt = -Infinity;

  /**
   * Records an update that advanced the log time from `previousTime` to `time`. The log time stands still during a
   * backlog of timers, and jumps after it, but then the same primary has kept committing.
   */
  applied(epoch: number, previousTime: number, time: number, now: number): void {
    const to = time - OUTAGE_MS;
    if (to > previousTime && (epoch !== this.#lastEpoch || to > this.#lastAppliedAt)) this.add(to);
    const expectedAt = time === previousTime ? this.#lastAppliedAt : time;
    if (now - expectedAt > STALL_MS) this.add(now - OUTAGE_MS);
    this.#lastEpoch = epoch;
    this.#lastAppliedAt = now;
  }

  /** Records that the timers due before `endedAt` were delayed. */
  add(endedAt: number): void {
    this.#endedAt = Math.max(this.#endedAt, endedAt);
  }

  /** Call it when all timers due by `time` have run. */
  caughtUp(time: number): void {
    if (time >= this.#endedAt) this.#endedAt = -Infinity;
  }

  /** Whether an outage has delayed the first timer of a backlog. */
  hasDelayed(dueAt: number, now: number): boolean {
    return dueAt < this.#endedAt || now - this.#lastAppliedAt > STALL_MS;
  }
}
