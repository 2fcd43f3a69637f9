import type { Cancel, Clock } from '../core/clock.js';

/** One call of the user's code. */
export interface Activity {
  /** Names the code, such as `the handler of the queue mails`. */
  readonly code: string;
  /** Names the stored work that it runs for, such as `the job 7`. */
  readonly item?: string;
}

/** What the clock of a simulated app has besides a {@link Clock}. It skips idle time, in which `now` stands still. */
export interface SimulatedClock extends Clock {
  /** The same clock, but its `now` counts skipped time. */
  readonly withLeaps?: Clock;
  /** Replaces `holdProcess`. */
  hold?(): Cancel;
  /** Says that a poll every `pollMs` will find work in `dueInMs`. That time must not be skipped. */
  expectWork?(dueInMs: number, pollMs: number): void;
  /** Runs the user's code so that faults can strike in it. */
  observe?<Result>(activity: Activity, work: () => Result): Promise<Awaited<Result>>;
}

/** Calls the user's code. In a simulation, faults can strike in it. */
export function observed<Result>(
  clock: SimulatedClock,
  describe: () => Activity,
  work: () => Result,
): Result | Promise<Awaited<Result>> {
  return clock.observe?.(describe(), work) ?? work();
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
