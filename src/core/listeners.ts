import { callListeners } from './call-listener.ts';
import type { Cancel } from './clock.ts';

/**
 * The listeners of a `subscribe` method. Every listener receives all changes in order, including changes that another
 * listener causes. If a listener throws, `callListeners` rethrows its error later as an uncaught exception, and the other
 * listeners are still called.
 */
export class Listeners<Change extends readonly unknown[]> {
  /** Each listener is wrapped in an object, so that the same function can be added twice. */
  readonly #entries = new Set<{ readonly listener: (...change: Change) => void }>();
  /** Queues changes during `emit`, so that re-entrant calls keep their order. */
  readonly #changes: Change[] = [];

  /** Adds a listener, and returns a function that removes it. */
  add(listener: (...change: Change) => void): Cancel {
    const entry = { listener };
    this.#entries.add(entry);
    return () => void this.#entries.delete(entry);
  }

  emit(...change: Change): void {
    if (this.#changes.push(change) > 1) return;
    for (const next of this.#changes)
      for (const entry of [...this.#entries])
        if (this.#entries.has(entry)) callListeners(() => entry.listener(...next));
    this.#changes.length = 0;
  }

  clear(): void {
    this.#entries.clear();
  }
}
