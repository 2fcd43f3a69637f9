import type { Clock } from '../../../base/core/clock.js';
import { ClosedError } from '../../../base/core/errors.js';
import { createAsyncStorage } from '../../../base/core/system.js';
import { deferred, waitAtMost, type Deferred } from '../../../base/waiting/timeout.js';
import { CLOSE_MS } from '../../../base/waiting/work.js';

/** The part of a held lock that a shutdown uses. */
interface HeldLock {
  interrupt(reason: Error): void;
}

/**
 * The locks that the current async context holds. Context tracking slows all promises, so it is enabled only while a
 * lock is held.
 */
const heldLocks = /* @__PURE__ */ createAsyncStorage<readonly HeldLock[]>();
/** The number of running lock callbacks, across all stores. */
let runningCount = 0;

/**
 * Tracks the callbacks that run under the locks and permits of a store, so that they finish before it closes its
 * sessions.
 */
export class LockHolders {
  readonly #running = new Map<HeldLock, Deferred>();
  #isDraining = false;

  get isIdle(): boolean {
    return this.#running.size === 0;
  }

  get isDraining(): boolean {
    return this.#isDraining;
  }

  /**
   * Whether the caller may not take a new lock. While the store closes, only code inside a running lock callback may,
   * because the store waits only for those callbacks.
   */
  get refusesCaller(): boolean {
    return this.#isDraining && this.#locksOfCaller().length === 0;
  }

  /**
   * Runs a lock's callback, and tracks it until it finishes.
   *
   * @throws ClosedError while the store is closing, unless the caller already holds another lock
   */
  async run<Result>(lock: HeldLock, action: () => Result | Promise<Result>): Promise<Result> {
    const enclosingLocks = this.#locksOfCaller();
    if (this.refusesCaller) throw new ClosedError('the store');
    const ended = deferred();
    this.#running.set(lock, ended);
    runningCount++;
    try {
      return await (heldLocks === undefined ? action() : heldLocks.run([...enclosingLocks, lock], action));
    } finally {
      if (--runningCount === 0) heldLocks?.disable();
      this.#running.delete(lock);
      ended.resolve();
    }
  }

  /**
   * Stops `drain` from waiting for the lock callback that calls this method. If that callback is itself closing the
   * store, each would wait for the other.
   */
  exemptCaller(): void {
    for (const lock of this.#locksOfCaller()) this.#running.get(lock)!.resolve();
  }

  /**
   * Waits for the running callbacks until the deadline, and then for another `CLOSE_MS`. Before each wait it aborts the
   * signals of their locks, because a callback that runs until its signal aborts would otherwise never end.
   */
  async drain(clock: Clock, deadline: number): Promise<void> {
    this.#isDraining = true;
    if (this.#running.size === 0) return;
    const ended = Promise.all(Array.from(this.#running.values(), ({ promise }) => promise));
    for (const timeoutMs of [Math.max(deadline - clock.now(), 0), CLOSE_MS]) {
      for (const lock of this.#running.keys()) lock.interrupt(new ClosedError('the store'));
      await waitAtMost({ clock, timeoutMs }, ended);
    }
  }

  /** Returns the locks of this store whose callbacks enclose the calling code. */
  #locksOfCaller(): readonly HeldLock[] {
    return heldLocks?.getStore()?.filter((lock) => this.#running.has(lock)) ?? [];
  }
}
