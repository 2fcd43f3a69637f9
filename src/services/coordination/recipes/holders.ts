import type { Cancel, Clock } from '../../../core/clock.ts';
import { ClosedError } from '../../../core/errors.ts';
import { createAsyncStorage } from '../../../core/system.ts';
import { waitAtMost } from '../../../core/waiting/timeout.ts';
import { CLOSE_MS } from '../../../core/waiting/work.ts';

/**
 * A closing store and a callback can wait for each other: the callback may follow a watch, or await `close`. Such a
 * callback gets this long to end by itself, before the store assumes that.
 */
const GRACE_MS = 750;

/** The part of a held lock that a shutdown uses. */
interface HeldLock {
  readonly key: string;
  interrupt(reason: Error): void;
}

/** A user's function that runs under a lock. */
interface Holder {
  readonly lock: HeldLock;
  /** Resolved when the store need not wait for the function any longer. */
  readonly ended: PromiseWithResolvers<void>;
  /** Whether the function is closing the store, which therefore does not wait for it. */
  isExempt: boolean;
  /** The open watches of a leader, which may follow them for its whole term. Other functions end by themselves. */
  readonly watches: Set<AbortController> | undefined;
}

/** A running callback of the user. Without a `holder`, it is the handler of a task or a schedule. */
interface Callback {
  readonly holder: Holder | undefined;
  /** The tracker of the callback's store, or `undefined` once the callback has ended. */
  runsIn: LockHolders | undefined;
}

/** The callbacks that enclose the current async context. */
const enclosingCallbacks = /* @__PURE__ */ createAsyncStorage<readonly Callback[]>();

/**
 * Runs a wait that has an end of its own, such as that for a permit or at a barrier. A closing store does not end its
 * watch early, so that the enclosing function can finish its work.
 */
export function runFiniteWait<Result>(wait: () => Result): Result {
  return enclosingCallbacks?.getStore() === undefined ? wait() : enclosingCallbacks.run([], wait);
}

/**
 * Tracks the callbacks that run under the locks and permits of a store, so that they finish before it closes its
 * sessions. It also knows which callback or handler is calling the store.
 */
export class LockHolders {
  readonly #holders = new Set<Holder>();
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
    return this.#isDraining && this.#callingHolders().length === 0;
  }

  /**
   * Runs a lock's callback, and tracks it until it finishes.
   *
   * @param isLeader - whether `drain` also ends the callback's watches
   * @throws ClosedError while the store is closing, unless the caller already holds another lock
   */
  async run<Result>(lock: HeldLock, action: () => Result | Promise<Result>, isLeader = false): Promise<Result> {
    if (this.refusesCaller) throw new ClosedError('the store');
    const watches = isLeader ? new Set<AbortController>() : undefined;
    const holder = { lock, ended: Promise.withResolvers<void>(), isExempt: false, watches };
    this.#holders.add(holder);
    try {
      return await this.#track(holder, action);
    } finally {
      this.#holders.delete(holder);
      holder.ended.resolve();
    }
  }

  /** Runs the handler of a task or a schedule; see {@link unblockHandler}. */
  runHandler<Result>(handler: () => Result | Promise<Result>): Promise<Result> {
    return this.#track(undefined, handler);
  }

  async #track<Result>(holder: Holder | undefined, action: () => Result | Promise<Result>): Promise<Result> {
    const callback: Callback = { holder, runsIn: this };
    const callbacks = [...(enclosingCallbacks?.getStore()?.filter(({ runsIn }) => runsIn) ?? []), callback];
    try {
      return await (enclosingCallbacks === undefined ? action() : enclosingCallbacks.run(callbacks, action));
    } finally {
      callback.runsIn = undefined;
    }
  }

  /** Lets `drain` end a watch on which a calling leader may be waiting, until it is unregistered. */
  registerWatch(watch: AbortController): Cancel {
    const holders = this.#callingHolders();
    for (const { watches } of holders) watches?.add(watch);
    return () => holders.forEach(({ watches }) => watches?.delete(watch));
  }

  /**
   * Stops `drain` from waiting for the lock callback that calls this method. If that callback is itself closing the
   * store, each would wait for the other.
   */
  exemptCaller(): void {
    for (const holder of this.#callingHolders()) {
      holder.isExempt = true;
      holder.ended.resolve();
    }
  }

  /**
   * Returns the promise that a caller of `close` gets. The store waits for a calling handler, so that its result is
   * stored. If that handler is still running after `GRACE_MS`, it may be awaiting this promise, which then resolves.
   */
  unblockHandler(clock: Clock, closing: Promise<void>): Promise<void> {
    const handlers = this.#callers().filter(({ holder }) => holder === undefined);
    if (handlers.length === 0) return closing;
    return waitAtMost({ clock, timeoutMs: GRACE_MS }, closing).then(() =>
      handlers.some(({ runsIn }) => runsIn) ? undefined : closing,
    );
  }

  /**
   * Waits for the lock callbacks until the deadline, and then for another `CLOSE_MS`. Before each wait it aborts the
   * signals of their locks, because a callback that runs until its signal aborts would otherwise never end. The same
   * holds for the watches that leaders have open at that time.
   *
   * @returns the keys of the locks whose callbacks are still running
   */
  async drain(clock: Clock, deadline: number): Promise<string[]> {
    this.#isDraining = true;
    if (this.isIdle) return [];
    const ended = this.#untilAllEnded();
    for (const timeoutMs of [Math.max(deadline - clock.now(), 0), CLOSE_MS]) {
      const watches = [...this.#holders].flatMap((holder) => [...(holder.watches ?? [])]);
      for (const { lock } of this.#holders) lock.interrupt(new ClosedError('the store'));
      const cancel = clock.after(GRACE_MS, () => watches.forEach((watch) => watch.abort(new ClosedError('the store'))));
      await waitAtMost({ clock, timeoutMs }, ended).finally(cancel);
    }
    return [...this.#holders].flatMap(({ lock, isExempt }) => (isExempt ? [] : lock.key));
  }

  /** Also waits for the callbacks that start meanwhile. */
  async #untilAllEnded(): Promise<void> {
    for (const { ended } of this.#holders) await ended.promise;
  }

  /** Returns the running callbacks of this store that enclose the calling code. */
  #callers(): readonly Callback[] {
    return enclosingCallbacks?.getStore()?.filter(({ runsIn }) => runsIn === this) ?? [];
  }

  #callingHolders(): readonly Holder[] {
    return this.#callers().flatMap(({ holder }) => holder ?? []);
  }
}
