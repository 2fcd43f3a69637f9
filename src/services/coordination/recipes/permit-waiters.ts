import { forwardLastError, onAbort } from '../../../core/waiting/index.ts';
import { internalsOf } from '../internals.ts';
import type { CoordinationStore } from '../store.ts';
import type { QueueTicket } from './queue-ticket.ts';
import { WaitQueue, type Waiter } from './wait-queue.ts';

/** Takes permits for some of the waiters, and passes each to `grant`. */
type TakeBatch = (waiters: PermitWaiters) => Promise<void>;

/**
 * The calls of one process that wait for permits of the same semaphore. The process takes permits on behalf of all
 * these calls, and gives each permit to the oldest call. If a call aborts, the next call gets its permit without
 * queuing in the store again.
 */
export class PermitWaiters {
  readonly #waiters: WaitQueue<Waiter<QueueTicket>>;
  readonly #noWaitersController = new AbortController();
  /** Aborts when no call is waiting any more. */
  readonly signal: AbortSignal = this.#noWaitersController.signal;

  private constructor(kind: string, byKind: Map<string, PermitWaiters>) {
    this.#waiters = new WaitQueue(kind, () => this.#endIfEmpty());
    onAbort(this.signal, () => void byKind.delete(kind));
    forwardLastError(this.signal, (error) => this.#waiters.recordOutcome(error));
  }

  /**
   * Waits for a permit.
   *
   * @param kind - equal for calls whose permits are interchangeable
   * @throws OverloadedError; the reason of the signal; the error of `takeBatch`
   */
  static wait(
    store: CoordinationStore,
    kind: string,
    signal: AbortSignal | undefined,
    takeBatch: TakeBatch,
  ): Promise<QueueTicket> {
    const byKind = internalsOf(store).permitWaiters;
    const waiters = byKind.get(kind) ?? new PermitWaiters(kind, byKind);
    return new Promise((resolve, reject) => {
      waiters.#waiters.add({ signal, resolve, reject });
      if (byKind.has(kind)) return;
      byKind.set(kind, waiters);
      void waiters.#serve(takeBatch);
    });
  }

  get size(): number {
    return this.#waiters.size;
  }

  /** Gives a permit to the oldest call, or releases it if no call is waiting. */
  grant(permit: QueueTicket): void {
    const [waiter] = this.#waiters.take(1);
    if (waiter === undefined) return void permit.release();
    this.#endIfEmpty();
    waiter.resolve(permit);
  }

  #endIfEmpty(): void {
    if (this.size === 0) this.#noWaitersController.abort();
  }

  async #serve(takeBatch: TakeBatch): Promise<void> {
    try {
      while (this.size > 0) await takeBatch(this);
    } catch (error) {
      for (const waiter of this.#waiters.take()) waiter.reject(error);
      this.#endIfEmpty();
    }
  }
}
