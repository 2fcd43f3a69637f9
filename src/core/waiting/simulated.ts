/**
 * Hooks through which the test simulator observes waits and calls of user code. With a real clock they have no effect.
 */
import type { Cancel, Clock } from '../clock.ts';

/** One call of the user's code. */
export interface Activity {
  /** Names the code, such as `the handler of the queue mails`. */
  readonly code: string;
  /** Names the work item that the code processes, such as `the job 7`. */
  readonly item?: string;
}

/**
 * The extra hooks of a simulated app's clock. A simulation leaps over idle time, and `now` does not count the skipped
 * time.
 */
export interface SimulatedClock extends Clock {
  /** The same clock, but its `now` counts skipped time. */
  readonly withLeaps?: Clock;
  /** Called by `holdProcess` instead of using a real timer, so that the simulation knows that a call is waiting. */
  hold?(): Cancel;
  /**
   * Declares that a poll every `pollMs` will find work in `dueInMs`, so the simulation must not skip past that time.
   */
  expectWork?(dueInMs: number, pollMs: number): void;
  /** See {@link observeLease}. */
  observeLease?(takeoverMs: number, isHeld: () => boolean): void;
  /** See {@link observeRetry}. */
  observeRetry?(source: string, delayMs: number, error: unknown): void;
  /** See {@link observeOrigin}. */
  observeOrigin?(code: string): void;
  /** See {@link onLeaseSkip}. */
  onLeaseSkip?(listener: (advance: (expiresAt: number) => number) => void): void;
  /** Runs the user's code with fault injection. */
  observe?<Result>(activity: Activity, work: () => Result): Promise<Awaited<Result>>;
  /** Sends a write with fault injection, if the user's code caused it. */
  observeWrite?<Result>(name: string, send: () => Promise<Result>): Promise<Result>;
}

/** Sends a write to an engine. A simulation may inject faults before and after it. */
export function writeObserved<Result>(
  clock: SimulatedClock,
  name: string,
  send: () => Promise<Result>,
): Promise<Result> {
  return clock.observeWrite?.(name, send) ?? send();
}

/** Calls the user's code. A simulation may inject faults into the call. */
export function runObserved<Result>(
  clock: SimulatedClock,
  describe: () => Activity,
  work: () => Result,
): Result | Promise<Awaited<Result>> {
  return clock.observe?.(describe(), work) ?? work();
}

/**
 * Tells a simulation about a lease, so that a freeze outlasts it and a test waits for the takeover.
 *
 * @param takeoverMs - how long other processes may need to take over, if this one stops while `isHeld` returns true
 */
export function observeLease(clock: SimulatedClock, takeoverMs: number, isHeld: () => boolean): void {
  clock.observeLease?.(takeoverMs, isHeld);
}

/**
 * Tells a simulation that the user's code has failed and runs again in `delayMs`, so that a test can wait for it.
 *
 * @param source - the name of the queue, consumer group, saga or table
 */
export function observeRetry(clock: SimulatedClock, source: string, delayMs: number, error?: unknown): void {
  clock.observeRetry?.(source, delayMs, error);
}

/** Tells a simulation that the current stack has the line at which the user passed the code of an {@link Activity}. */
export function observeOrigin(clock: SimulatedClock, describe: () => string): void {
  clock.observeOrigin?.(describe());
}

/**
 * Calls `listener` when a simulation skips time in order to let a long lease expire. `now` does not count that time,
 * so a holder must renew its leases, and a server must replace each expiry time by the result of `advance`.
 */
export function onLeaseSkip(clock: SimulatedClock, listener: (advance: (expiresAt: number) => number) => void): void {
  clock.onLeaseSkip?.(listener);
}

/**
 * Returns a clock whose `now` includes skipped time, for code that compares `now` with wall-clock time. Outside a
 * simulation, returns `clock` itself.
 */
export function withSkippedTime(clock: SimulatedClock): Clock {
  return clock.withLeaps ?? clock;
}

/**
 * Returns how long a polling loop should sleep. Also tells a simulation when stored work becomes due: no timer is set
 * for that time, so the simulation might otherwise skip past it.
 */
export function expectWork(clock: SimulatedClock, dueInMs: number, pollMs: number): number {
  clock.expectWork?.(dueInMs, pollMs);
  return Math.min(dueInMs, pollMs);
}
