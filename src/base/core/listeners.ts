import { tell } from './call-listener.js';
import type { Cancel } from './clock.js';

/**
 * The listeners of a `subscribe` method. Each gets all changes in their order, also those that another listener makes.
 * What a listener throws becomes an uncaught error, and the others are still called.
 */
export class Listeners<Change extends readonly unknown[]> {
  /** In objects, so that a function can be added twice. */
  readonly #entries = new Set<{ readonly listener: (...change: Change) => void }>();
  /** Empty unless listeners are being called. */
  readonly #changes: Change[] = [];

  /** Returns a function that removes the listener. */
  add(listener: (...change: Change) => void): Cancel {
    const entry = { listener };
    this.#entries.add(entry);
    return () => void this.#entries.delete(entry);
  }

  tell(...change: Change): void {
    if (this.#changes.push(change) > 1) return;
    for (const next of this.#changes)
      for (const entry of [...this.#entries]) if (this.#entries.has(entry)) tell(() => entry.listener(...next));
    this.#changes.length = 0;
  }

  clear(): void {
    this.#entries.clear();
  }
}
