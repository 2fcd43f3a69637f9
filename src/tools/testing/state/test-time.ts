import type { Clock } from '../../../core/clock.ts';
import type { RunOptions } from './time-driver.ts';
import type { World } from './world.ts';

/**
 * The virtual time of a test. It moves only during `advance`, or when a call is waiting and nothing else can make
 * progress.
 */
export interface TestTime {
  /**
   * The virtual clock. Give it to code under test that takes a `Clock`. `clock.wall()` is what `context.time` follows.
   */
  readonly clock: Clock;
  /**
   * Moves the clock by `ms` milliseconds, and runs the timers on the way. Idle time is skipped, so a month is quick.
   * Concurrent calls of `advance` overlap like concurrent sleeps: their times do not add up.
   *
   * @throws InvalidOptionError
   * @throws any error that a timer on `clock` throws
   */
  advance(ms: number): Promise<void>;
  /**
   * Moves the clock until a promise settles, and returns its result. For promises that wait on `clock` and do not come
   * from this handle. Not for real I/O: the clock does not wait for it.
   *
   * @param work - a promise, or a function that returns one
   * @throws QuorateError with code `timeout` after `timeoutMs` of virtual time
   */
  run<Value>(work: PromiseLike<Value> | (() => PromiseLike<Value>), options?: RunOptions): Promise<Value>;
}

/** Creates the public time controls (`clock`, `advance` and `run`) for a test's simulated environment. */
export function createTestTime({ timeline, driver }: World): TestTime {
  return {
    clock: timeline.clock,
    advance: (ms) => driver.advance(ms),
    run: (work, options) => driver.run(work, options),
  };
}
