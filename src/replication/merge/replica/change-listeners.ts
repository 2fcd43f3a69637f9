import { newestCount } from '../../../base/clock/context.js';
import type { Clock } from '../../../base/core/clock.js';
import { soon } from '../../../base/waiting/index.js';
import type { Replica } from '../types/type.js';

/** The `onChange` listeners of a replica. */
export class ChangeListeners {
  readonly #listeners = new Set<() => void>();
  readonly #replica: Replica;
  readonly #clock: Clock;
  /**
   * True during the follow-up notification of `notifyOfWrite`. A write that a listener makes then schedules no further
   * follow-up, which would loop forever.
   */
  #isInFollowUp = false;

  constructor(replica: Replica, clock: Clock) {
    this.#replica = replica;
    this.#clock = clock;
  }

  add(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  notify(): void {
    for (const listener of this.#listeners) listener();
  }

  /**
   * Called for the first local write of a batch (a delta). Notifies the listeners at once. Later writes of the batch do
   * not call this method, so it also schedules a follow-up notification, which is skipped if there were no such writes.
   */
  notifyOfWrite(): void {
    if (this.#listeners.size === 0) return;
    const { store, actor } = this.#replica;
    const notifiedWriteCount = newestCount(store.context, actor);
    this.notify();
    if (this.#isInFollowUp) return;
    soon(this.#clock, () => {
      if (newestCount(store.context, actor) === notifiedWriteCount) return;
      this.#isInFollowUp = true;
      try {
        this.notify();
      } finally {
        this.#isInFollowUp = false;
      }
    });
  }
}
