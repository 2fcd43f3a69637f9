import type { Timetable } from './collections/timetable.js';

/** A timer that the primary begins this late, after no update for as long, was delayed by an outage. In milliseconds. */
const OUTAGE_MS = 500;

/** How many outages are remembered while the primary has not caught up. */
const MAX_OUTAGES = 16;

/**
 * The periods of log time in which no primary ran timers. They distinguish timers that an outage has delayed from timers
 * that only queue behind others. Each member derives them from the updates that it applies; snapshots do not store them.
 */
export class Outages {
  #periods: { readonly from: number; readonly to: number }[] = [];
  #lastEpoch = -1;
  #lastAppliedAt = -Infinity;

  /**
   * Records an update that advanced the log time from `previousTime` to `time`. The log time also jumps after a backlog
   * of timers, but then the same primary has kept committing.
   */
  applied(epoch: number, previousTime: number, time: number, now: number): void {
    const to = time - OUTAGE_MS;
    if (to > previousTime && (epoch !== this.#lastEpoch || to > this.#lastAppliedAt)) this.add(previousTime + 1, to);
    this.#lastEpoch = epoch;
    this.#lastAppliedAt = now;
  }

  /** Records that the timers due at or after `from`, and before `to`, were delayed. */
  add(from: number, to: number): void {
    if (this.#periods.push({ from, to }) > MAX_OUTAGES) this.#periods.shift();
  }

  /** Call it when all due timers have run. */
  clear(): void {
    if (this.#periods.length > 0) this.#periods = [];
  }

  /** Whether a timer that an outage has delayed is still pending, and was due by `cutoff`. */
  hasDelayedCall(timetable: Pick<Timetable, 'firstCallFrom'>, cutoff: number): boolean {
    return this.#periods.some(({ from, to }) => {
      const dueAt = timetable.firstCallFrom(from)?.[0] ?? Infinity;
      return dueAt < to && dueAt <= cutoff;
    });
  }
}
