import { newestCount } from '../../../base/clock/context.js';
import type { Clock } from '../../../base/core/clock.js';
import { soon } from '../../../base/waiting/index.js';
import type { Replica } from '../types/type.js';

/** The `onChange` listeners of a replica. */
export class ChangeListeners {
  readonly #listeners = new Set<() => void>();
  readonly #replica: Replica;
  readonly #clock: Clock;
  /** Keeps a listener that writes from triggering itself endlessly. */
  #isRepeating = false;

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

  /** Reports the first local change of a delta at once, and any further changes when the delta is complete. */
  notifyOfWrite(): void {
    if (this.#listeners.size === 0) return;
    const { store, actor } = this.#replica;
    const reported = newestCount(store.context, actor);
    this.notify();
    if (this.#isRepeating) return;
    soon(this.#clock, () => {
      if (newestCount(store.context, actor) === reported) return;
      this.#isRepeating = true;
      try {
        this.notify();
      } finally {
        this.#isRepeating = false;
      }
    });
  }
}
