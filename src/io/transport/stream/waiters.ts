import type { NodeId } from '../../../base/core/node-id.js';
import { systemClock } from '../../../base/core/system.js';
import { deferred, waitAtMost, type Deferred } from '../../../base/waiting/index.js';

/** Callers that wait for a peer to be connected. */
export class Waiters {
  readonly #waiting = new Map<NodeId, Set<Deferred>>();

  /** Resolves at the next `release` of that peer; rejects when the signal aborts or `rejectAll` is called. */
  async wait(id: NodeId, signal: AbortSignal | undefined): Promise<void> {
    const waiters = this.#waiting.get(id) ?? new Set();
    this.#waiting.set(id, waiters);
    const waiter = deferred();
    waiters.add(waiter);
    try {
      await waitAtMost({ clock: systemClock, signal }, waiter.promise);
    } finally {
      waiters.delete(waiter);
      if (waiters.size === 0 && this.#waiting.get(id) === waiters) this.#waiting.delete(id);
    }
  }

  release(id: NodeId): void {
    for (const waiter of this.#waiting.get(id) ?? []) waiter.resolve();
  }

  rejectAll(reason: Error): void {
    for (const waiters of this.#waiting.values()) for (const waiter of waiters) waiter.reject(reason);
  }
}
