import { LinkedMap } from '../../../base/collections/linked-map.js';
import { sharedWeakMap } from '../../../base/core/copies.js';
import { OverloadedError } from '../../../base/core/errors.js';
import { forwardLastError, onAbort, recordLastError } from '../../../base/waiting/index.js';
import { MAX_WAITERS } from './local-queue.js';
import type { QueueTicket } from './queue-ticket.js';

interface Waiter {
  readonly signal: AbortSignal | undefined;
  readonly unwatch: (() => void) | undefined;
  readonly resolve: (permit: QueueTicket) => void;
  readonly reject: (error: unknown) => void;
}

/** Takes permits for some of the waiters, and passes each to `grant`. */
type TakeBatch = (waiters: PermitWaiters) => Promise<void>;

/** The waiters, by store and then by kind of permit. An entry is removed with its last waiter. */
const waitersByStore = /* @__PURE__ */ sharedWeakMap<object, Map<string, PermitWaiters>>('permitWaiters');

/**
 * The calls of one process that wait for permits of the same semaphore. The process takes permits on behalf of all
 * these calls, and gives each permit to the oldest call. If a call aborts, the next call gets its permit without
 * queuing in the store again.
 */
export class PermitWaiters {
  readonly #waiters = new LinkedMap<Waiter, Waiter>();
  readonly #noWaitersController = new AbortController();
  /** Aborts when no call is waiting any more. */
  readonly signal: AbortSignal = this.#noWaitersController.signal;
  #lastError: unknown;

  /**
   * Waits for a permit.
   *
   * @param kind - equal for calls whose permits are interchangeable
   * @throws OverloadedError; the reason of the signal; the error of `takeBatch`
   */
  static wait(
    store: object,
    kind: string,
    signal: AbortSignal | undefined,
    takeBatch: TakeBatch,
  ): Promise<QueueTicket> {
    signal?.throwIfAborted();
    const byKind = waitersByStore.get(store) ?? new Map<string, PermitWaiters>();
    waitersByStore.set(store, byKind);
    const waiters = byKind.get(kind) ?? new PermitWaiters();
    if (waiters.size >= MAX_WAITERS) throw new OverloadedError(`the queue for ${kind}`, MAX_WAITERS);
    const permit = waiters.#add(signal);
    if (!byKind.has(kind)) {
      byKind.set(kind, waiters);
      onAbort(waiters.signal, () => void byKind.delete(kind));
      void waiters.#serve(takeBatch);
    }
    return permit;
  }

  get size(): number {
    return this.#waiters.size;
  }

  /** Gives a permit to the oldest call, or releases it if no call is waiting. */
  grant(permit: QueueTicket): void {
    const waiter = this.#waiters.first;
    if (waiter === undefined) return void permit.release();
    this.#remove(waiter).resolve(permit);
  }

  #add(signal: AbortSignal | undefined): Promise<QueueTicket> {
    return new Promise((resolve, reject) => {
      const unwatch = signal && onAbort(signal, () => this.#remove(waiter).reject(signal.reason));
      const waiter: Waiter = { signal, unwatch, resolve, reject };
      this.#waiters.set(waiter, waiter);
      recordLastError(signal, this.#lastError);
    });
  }

  #remove(waiter: Waiter): Waiter {
    waiter.unwatch?.();
    this.#waiters.delete(waiter);
    if (this.size === 0) this.#noWaitersController.abort();
    return waiter;
  }

  async #serve(takeBatch: TakeBatch): Promise<void> {
    forwardLastError(this.signal, (error) => {
      if (error === this.#lastError) return;
      this.#lastError = error;
      for (const { signal } of this.#waiters.values()) recordLastError(signal, error);
    });
    try {
      while (this.size > 0) await takeBatch(this);
    } catch (error) {
      for (const waiter of [...this.#waiters.values()]) this.#remove(waiter).reject(error);
    }
  }
}
