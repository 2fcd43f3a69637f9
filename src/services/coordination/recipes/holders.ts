import type { Cancel, Clock } from '../../../base/core/clock.js';
import { ClosedError } from '../../../base/core/errors.js';
import { createAsyncStorage } from '../../../base/core/system.js';
import { deferred, waitAtMost } from '../../../base/waiting/timeout.js';
import { CLOSE_MS } from '../../../base/waiting/work.js';

/** The part of a held lock that a shutdown uses. */
interface HeldLock {
  interrupt(reason: Error): void;
}

/** A running callback of the user, which a closing store waits for. */
interface Callback {
  /** `undefined` for a handler of background work, such as a task. */
  readonly lock?: HeldLock;
  /** Ends the store's wait for this callback. */
  readonly release: () => void;
  /** The open watches that the callback has started. */
  readonly watches?: Set<AbortController>;
}

/**
 * The callbacks that enclose the current async context. Context tracking slows all promises, so it is enabled only
 * while a callback runs.
 */
const enclosingCallbacks = /* @__PURE__ */ createAsyncStorage<readonly Callback[]>();
/** The running callbacks of all stores. */
const running = /* @__PURE__ */ new Map<Callback, LockHolders>();

/**
 * Runs the wait for a lock or a permit. Its watches do not belong to the enclosing callback, which may still take locks
 * while the store closes.
 */
export function waitForGrant<Result>(wait: () => Result): Result {
  return enclosingCallbacks?.getStore() === undefined ? wait() : enclosingCallbacks.run([], wait);
}

/**
 * Tracks the callbacks that run under the locks and permits of a store, so that they finish before it closes its
 * sessions. It also knows which callback or handler is calling the store.
 */
export class LockHolders {
  /** Resolves when the store need not wait for a lock's callback any longer. */
  readonly #holders = new Map<Callback, Promise<void>>();
  #isDraining = false;

  get isIdle(): boolean {
    return this.#holders.size === 0;
  }

  get isDraining(): boolean {
    return this.#isDraining;
  }

  /**
   * Whether the caller may not take a new lock. While the store closes, only code inside a running lock callback may,
   * because the store waits only for those callbacks.
   */
  get refusesCaller(): boolean {
    return this.#isDraining && !this.#callers().some(({ lock }) => lock !== undefined);
  }

  /**
   * Runs a lock's callback, and tracks it until it finishes.
   *
   * @throws ClosedError while the store is closing, unless the caller already holds another lock
   */
  async run<Result>(lock: HeldLock, action: () => Result | Promise<Result>): Promise<Result> {
    if (this.refusesCaller) throw new ClosedError('the store');
    const ended = deferred();
    const callback = { lock, release: () => ended.resolve(), watches: new Set<AbortController>() };
    this.#holders.set(callback, ended.promise);
    try {
      return await this.#track(callback, action);
    } finally {
      this.#holders.delete(callback);
      ended.resolve();
    }
  }

  /** Runs a handler of background work. Calls `release` if the handler closes the store, and so cannot be awaited. */
  runHandler<Result>(handler: () => Result | Promise<Result>, release: () => void): Promise<Result> {
    return this.#track({ release }, handler);
  }

  async #track<Result>(callback: Callback, action: () => Result | Promise<Result>): Promise<Result> {
    const callbacks = [...(enclosingCallbacks?.getStore()?.filter((outer) => running.has(outer)) ?? []), callback];
    running.set(callback, this);
    try {
      return await (enclosingCallbacks === undefined ? action() : enclosingCallbacks.run(callbacks, action));
    } finally {
      running.delete(callback);
      if (running.size === 0) enclosingCallbacks?.disable();
    }
  }

  /** Lets `drain` end a watch together with the lock callbacks that enclose the caller, until it is unregistered. */
  registerWatch(watch: AbortController): Cancel {
    const callers = this.#callers();
    for (const { watches } of callers) watches?.add(watch);
    return () => callers.forEach(({ watches }) => watches?.delete(watch));
  }

  /**
   * Stops the store from waiting for the callbacks that call this method. If such a callback is itself closing the
   * store, each would wait for the other.
   */
  exemptCaller(): void {
    for (const { release } of this.#callers()) release();
  }

  /**
   * Waits for the lock callbacks until the deadline, and then for another `CLOSE_MS`. Before each wait it aborts their
   * signals and their watches, because a callback that waits for either to end would otherwise never return.
   */
  async drain(clock: Clock, deadline: number): Promise<void> {
    this.#isDraining = true;
    if (this.isIdle) return;
    const ended = Promise.all(this.#holders.values());
    for (const timeoutMs of [Math.max(deadline - clock.now(), 0), CLOSE_MS]) {
      for (const { lock, watches = [] } of this.#holders.keys()) {
        const [reason, openWatches] = [new ClosedError('the store'), [...watches]];
        lock?.interrupt(reason);
        for (const watch of openWatches) watch.abort(reason);
      }
      await waitAtMost({ clock, timeoutMs }, ended);
    }
  }

  /** Returns the running callbacks of this store that enclose the calling code. */
  #callers(): readonly Callback[] {
    return enclosingCallbacks?.getStore()?.filter((callback) => running.get(callback) === this) ?? [];
  }
}
