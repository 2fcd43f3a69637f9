import type { Cancel } from '../../../core/clock.ts';
import { forwardLastError, onAbort, recordLastError } from '../../../core/waiting/index.ts';
import { WaitQueue, type Waiter as Call } from './wait-queue.ts';

/**
 * How many read-lock calls of one process may wait in the store's queue at once. With only one at a time, read locks
 * would be as slow as write locks.
 */
const MAX_SHARED = 16;

/**
 * When a call aborts, a waiting call of the same kind (its successor) takes over its position in the store's queue.
 * Without a successor, the wait is cancelled. Normally only the next waiter is considered. After this many
 * cancellations the queue counts as overloaded, and searches further: with alternating readers and writers, the next
 * waiter is never of the same kind, so every wait would be cancelled.
 */
const MAX_CANCELLED = 3;

/** How many waiters an overloaded queue examines to find a successor. */
const MAX_SEARCHED = 16;

interface Waiter extends Call {
  /** Numbers the calls in order of arrival. */
  readonly index: number;
  readonly isShared: boolean;
  readonly signal: AbortSignal;
  readonly kind: string | undefined;
  readonly wait: (signal: AbortSignal) => Promise<unknown>;
}

/**
 * Queues the calls of one process that wait for the same lock. Only the first has a key in the store, so that
 * connections, keys and requests do not grow with the number of calls. The next call creates its key once the first has
 * acquired the lock. If the first gives up, the next takes over its wait: under overload, each call reaches the front
 * just before its timeout, too late to start again.
 */
export class LocalLockQueue {
  readonly #prefix: string;
  readonly #byPrefix: Map<string, LocalLockQueue>;
  readonly #waiters: WaitQueue<Waiter>;
  #enteredCount = 0;
  #cancelledCount = 0;
  #admittedCount = 0;
  #admittedAreShared = false;

  private constructor(prefix: string, byPrefix: Map<string, LocalLockQueue>) {
    this.#prefix = prefix;
    this.#byPrefix = byPrefix;
    this.#waiters = new WaitQueue(prefix, () => this.#admitWaiters());
  }

  /** Returns the queue for a lock, creating it if needed. The caller must enter it immediately. */
  static of(byPrefix: Map<string, LocalLockQueue>, prefix: string): LocalLockQueue {
    return byPrefix.getOrInsertComputed(prefix, () => new LocalLockQueue(prefix, byPrefix));
  }

  /**
   * Waits until this call is admitted from the local queue, then runs `wait`, which queues for the lock in the store.
   *
   * @param kind - calls of the same kind accept each other's results, so they can take over each other's `wait`
   * @throws OverloadedError; the reason of the signal
   */
  enter<Result>(
    isShared: boolean,
    signal: AbortSignal,
    wait: (signal: AbortSignal) => Promise<Result>,
    kind?: string,
  ): Promise<Result> {
    return new Promise<Result>((resolve, reject) => {
      const waiter: Waiter = { index: this.#enteredCount++, isShared, signal, kind, wait, resolve, reject };
      if (this.#waiters.size === 0 && this.#canAdmit(isShared)) void this.#admit(waiter);
      else this.#waiters.add(waiter);
    });
  }

  /** See {@link WaitQueue.recordOutcome}. */
  recordOutcome(error?: unknown): void {
    this.#waiters.recordOutcome(error);
  }

  /**
   * Runs a waiter's `wait`. If the waiter aborts, a waiter of the same kind takes over the running `wait` and gets its
   * outcome.
   */
  async #admit(first: Waiter): Promise<void> {
    this.#admittedCount++;
    this.#admittedAreShared = first.isShared;
    let waiter = first;
    let { signal } = first;
    let unwatch: Cancel | undefined;
    if (first.kind !== undefined && !signal.aborted) {
      const controller = new AbortController();
      // Only calls that were already waiting when the first call aborted may take over. Otherwise the key could stay in
      // the store's queue forever and starve the calls behind it, such as the readers behind a waiting writer.
      let endIndex: number | undefined;
      const handOverToSuccessor = (): void => {
        unwatch?.();
        const successor = this.#takeSuccessor(waiter, (endIndex ??= this.#enteredCount));
        if (successor === null) return controller.abort(waiter.signal.reason);
        waiter.reject(waiter.signal.reason);
        waiter = successor;
        unwatch = onAbort(waiter.signal, handOverToSuccessor);
      };
      unwatch = onAbort(signal, handOverToSuccessor);
      signal = controller.signal;
      forwardLastError(signal, (error) => {
        recordLastError(waiter.signal, error);
        this.recordOutcome(error);
      });
    }
    try {
      const result = await first.wait(signal);
      waiter.resolve(result);
    } catch (error) {
      waiter.reject(error);
    }
    unwatch?.();
    this.#admittedCount--;
    this.#admitWaiters();
  }

  /** Removes and returns the waiter that takes over the wait of a call that has given up, if there is one. */
  #takeSuccessor({ kind }: Waiter, endIndex: number): Waiter | null {
    let remaining = this.#cancelledCount < MAX_CANCELLED ? 1 : MAX_SEARCHED;
    for (const waiter of this.#waiters.values()) {
      if (remaining-- === 0 || waiter.index >= endIndex || waiter.kind === undefined) break;
      if (waiter.kind !== kind || waiter.signal.aborted) continue;
      return this.#waiters.remove(waiter);
    }
    this.#cancelledCount++;
    return null;
  }

  #canAdmit(isShared: boolean): boolean {
    return this.#admittedCount === 0 || (isShared && this.#admittedAreShared && this.#admittedCount < MAX_SHARED);
  }

  #admitWaiters(): void {
    for (
      let next = this.#waiters.first;
      next !== undefined && this.#canAdmit(next.isShared);
      next = this.#waiters.first
    ) {
      this.#waiters.remove(next);
      if (next.signal.aborted) next.reject(next.signal.reason);
      else void this.#admit(next);
    }
    if (this.#admittedCount === 0) this.#byPrefix.delete(this.#prefix);
  }
}
