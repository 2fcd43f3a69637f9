import { LinkedMap } from '../../../base/collections/linked-map.js';
import { sharedWeakMap } from '../../../base/core/copies.js';
import { OverloadedError } from '../../../base/core/errors.js';
import { deferred, recordLastError, unlessAborted } from '../../../base/waiting/index.js';

/** How many calls of a process may wait for one lock. */
export const MAX_WAITERS = 100_000;

/**
 * How many read-lock calls of one process may wait in the store's queue at once. With only one at a time, read locks
 * would be as slow as write locks.
 */
const MAX_SHARED = 16;

interface Waiter {
  readonly isShared: boolean;
  readonly signal: AbortSignal;
  readonly admit: () => void;
}

/** The local queues, by store and then by lock prefix. A queue is removed once it has no calls. */
const queuesByStore = /* @__PURE__ */ sharedWeakMap<object, Map<string, LocalLockQueue>>('queuesByStore');

/**
 * Queues the calls of one process that wait for the same lock. Only the first has a key in the store, so that
 * connections, keys and requests do not grow with the number of calls. The next call creates its key once the first has
 * acquired the lock or given up.
 */
export class LocalLockQueue {
  readonly #prefix: string;
  readonly #byPrefix: Map<string, LocalLockQueue>;
  readonly #waiters = new LinkedMap<Waiter, Waiter>();
  #admittedCount = 0;
  #admittedAreShared = false;
  #hasError = false;

  private constructor(prefix: string, byPrefix: Map<string, LocalLockQueue>) {
    this.#prefix = prefix;
    this.#byPrefix = byPrefix;
  }

  /** Returns the queue for a lock, creating it if needed. The caller must enter it immediately. */
  static of(store: object, prefix: string): LocalLockQueue {
    let byPrefix = queuesByStore.get(store);
    if (byPrefix === undefined) queuesByStore.set(store, (byPrefix = new Map<string, LocalLockQueue>()));
    let queue = byPrefix.get(prefix);
    if (queue === undefined) byPrefix.set(prefix, (queue = new LocalLockQueue(prefix, byPrefix)));
    return queue;
  }

  /**
   * Waits until this call is admitted from the local queue, then runs `wait`, which queues for the lock in the store.
   *
   * @throws OverloadedError; the reason of the signal
   */
  async enter<Result>(isShared: boolean, signal: AbortSignal, wait: () => Promise<Result>): Promise<Result> {
    if (this.#waiters.size === 0 && this.#canAdmit(isShared)) this.#markAdmitted(isShared);
    else await this.#untilAdmitted(isShared, signal);
    try {
      return await wait();
    } finally {
      this.#admittedCount--;
      this.#admitWaiters();
    }
  }

  /**
   * Records the outcome of the first call's request on all waiters, so that their timeout errors can mention an outage.
   */
  recordOutcome(error?: unknown): void {
    if (error === undefined && !this.#hasError) return;
    this.#hasError = error !== undefined;
    for (const { signal } of this.#waiters.values()) recordLastError(signal, error);
  }

  async #untilAdmitted(isShared: boolean, signal: AbortSignal): Promise<void> {
    if (this.#waiters.size >= MAX_WAITERS) throw new OverloadedError(`the queue for ${this.#prefix}`, MAX_WAITERS);
    const { promise, resolve } = deferred();
    const waiter = { isShared, signal, admit: resolve };
    this.#waiters.set(waiter, waiter);
    try {
      await unlessAborted(promise, signal);
    } catch (error) {
      if (!this.#waiters.delete(waiter)) this.#admittedCount--; // it was admitted just as it was aborted
      this.#admitWaiters();
      throw error;
    }
  }

  #canAdmit(isShared: boolean): boolean {
    return this.#admittedCount === 0 || (isShared && this.#admittedAreShared && this.#admittedCount < MAX_SHARED);
  }

  #markAdmitted(isShared: boolean): void {
    this.#admittedCount++;
    this.#admittedAreShared = isShared;
  }

  #admitWaiters(): void {
    for (
      let next = this.#waiters.first;
      next !== undefined && this.#canAdmit(next.isShared);
      next = this.#waiters.first
    ) {
      this.#waiters.delete(next);
      this.#markAdmitted(next.isShared);
      next.admit();
    }
    if (this.#admittedCount === 0) this.#byPrefix.delete(this.#prefix);
  }
}
