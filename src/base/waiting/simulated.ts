import type { Cancel, Clock } from '../core/clock.js';

/** What the clock of a simulated app has besides a {@link Clock}. It skips idle time, in which `now` stands still. */
export interface SimulatedClock extends Clock {
  /** The same clock, but its `now` counts skipped time. */
  readonly withLeaps?: Clock;
  /** Replaces `holdProcess`. */
  hold?(): Cancel;
  /** Says that a poll every `pollMs` will find work in `dueInMs`. That time must not be skipped. */
  expectWork?(dueInMs: number, pollMs: number): void;
}

/** The clock for code that compares `now` with the time of day. Outside a simulation, it is the given one. */
export function withLeaps(clock: SimulatedClock): Clock {
  return clock.withLeaps ?? clock;
}

/** Tells a simulation when stored work is due, if no timer waits for it. Returns the time until the next poll. */
export function expectWork(clock: SimulatedClock, dueInMs: number, pollMs: number): number {
  clock.expectWork?.(dueInMs, pollMs);
  return Math.min(dueInMs, pollMs);
}
