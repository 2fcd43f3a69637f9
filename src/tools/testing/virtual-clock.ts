/** A manually advanced clock for tests. Its `run` method also lets promise chains finish between timers. */
import type { Cancel, Clock } from '../../core/clock.ts';
import { EventQueue } from '../../core/collections/event-queue.ts';
import { inMicrotask } from '../../core/microtask.ts';
import { checkNumber } from '../../core/options.ts';
import { checkDelay } from './simulation/settings.ts';

interface Timer {
  callback: (() => void) | null;
}

const ANY_TIME = { min: -Number.MAX_SAFE_INTEGER, integer: false };
const DURATION = { min: 0, integer: false };

/**
 * The minimum number of microtask turns (`await`s) that `run` waits between two timers, so that promise chains can
 * finish.
 */
const MIN_TURNS = 32;
/**
 * A use of the clock shows that a promise chain is still running. `run` then waits this many more microtask turns
 * before it fires the next timer.
 */
const QUIET_TURNS = 256;

/**
 * The maximum number of microtask turns to wait for promise chains. Code that is still busy then may be spinning until
 * a timer fires, so the rest of that `run` waits only `MIN_TURNS` between timers.
 */
const MAX_TURNS = 250_000;

/**
 * A clock for tests, whose time moves only when you advance it. Timers fire in order of their deadlines, and those with
 * equal deadlines in the order in which they were set. Use it for code that takes a {@link Clock}, but not for code
 * that waits on real I/O.
 */
export class VirtualClock implements Clock {
  #now: number;
  /** Counts the uses of this clock, which indicate that code is still running. */
  #useCount = 0;
  readonly #timers = new EventQueue<Timer>();
  readonly #soon = new EventQueue<Timer>();
  readonly #wallOffset: number;

  /**
   * @param startMs - the initial value of `now()`
   * @param wallMs - the initial value of `wall()`
   * @throws InvalidOptionError
   */
  constructor(startMs = 0, wallMs = 0) {
    this.#now = checkNumber('startMs', startMs, ANY_TIME);
    this.#wallOffset = checkNumber('wallMs', wallMs, ANY_TIME) - startMs;
  }

  now(): number {
    this.#useCount++;
    return this.#now;
  }

  wall(): number {
    this.#useCount++;
    return this.#now + this.#wallOffset;
  }

  /**
   * Calls `callback` once the clock has advanced by `ms`, or never if `ms` is `Infinity`. Unlike the platform's timers,
   * it does not restore the values of `AsyncLocalStorage`.
   *
   * @throws InvalidOptionError
   */
  after(ms: number, callback: () => void): Cancel {
    this.#useCount++;
    const timer: Timer = { callback };
    this.#timers.add(this.#now + Math.max(checkDelay('ms', ms), 0), timer);
    return () => {
      timer.callback = null;
    };
  }

  /** Calls `callback` in a microtask, or sooner if the time is moved: always before any time has passed. */
  soon(callback: () => void): void {
    this.#useCount++;
    const call: Timer = { callback };
    this.#soon.add(0, call);
    inMicrotask(() => call.callback !== null && this.#callSoon());
  }

  /**
   * Moves time forward by `ms`, and fires every timer that comes due. Callbacks that a timer passes to `soon` run right
   * after it.
   *
   * @throws InvalidOptionError
   */
  advance(ms: number): void {
    const end = this.#now + checkNumber('ms', ms, DURATION);
    this.#endTurn();
    while (this.#timers.nextAt <= end) this.#fireNext();
    this.#now = Math.max(this.#now, end); // a callback may have advanced the clock further
  }

  /**
   * Moves time forward by `ms` and lets promises settle before the first timer, between timers and at the end, so that
   * code that awaits continues as it would in real time. Time stands still while that code keeps using this clock.
   *
   * @throws InvalidOptionError
   */
  async run(ms: number): Promise<void> {
    const end = this.#now + checkNumber('ms', ms, DURATION);
    let maxTurns = MAX_TURNS;
    for (;;) {
      if (!(await this.#settle(maxTurns))) maxTurns = MIN_TURNS;
      this.#endTurn();
      if (this.#timers.nextAt > end) break;
      this.#fireNext();
    }
    this.#now = Math.max(this.#now, end);
  }

  /**
   * Waits for pending promise chains, and returns whether they finished within `maxTurns`. It never yields to the event
   * loop: if a promise rejects during `run` and the test awaits it only afterwards, Node.js would then report an
   * unhandled rejection.
   */
  async #settle(maxTurns: number): Promise<boolean> {
    for (let turn = 0, idleAt = MIN_TURNS; turn < idleAt; turn++) {
      if (turn === maxTurns) return false;
      const uses = this.#useCount;
      await Promise.resolve();
      if (this.#useCount !== uses) idleAt = turn + QUIET_TURNS;
    }
    return true;
  }

  #fireNext(): void {
    this.#now = Math.max(this.#now, this.#timers.nextAt);
    this.#timers.take()!.callback?.();
    this.#endTurn();
  }

  #endTurn(): void {
    while (this.#soon.size > 0) this.#callSoon();
  }

  #callSoon(): void {
    const call = this.#soon.take()!;
    const callback = call.callback!;
    call.callback = null;
    callback();
  }
}
