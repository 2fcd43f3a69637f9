import { unlessAborted } from '../../../base/waiting/index.js';

/** Runs the actions of each key one after another. */
export class InTurn<Key> {
  readonly #last = new Map<Key, Promise<unknown>>();

  /** @param signal - ends the wait. An action that has begun keeps its turn until it ends. */
  run<Result>(key: Key, signal: AbortSignal | undefined, action: () => Promise<Result>): Promise<Result> {
    const result = (this.#last.get(key) ?? Promise.resolve()).then(() => (signal?.throwIfAborted(), action()));
    const forget = (): boolean => this.#last.get(key) === ended && this.#last.delete(key);
    const ended: Promise<unknown> = result.then(forget, forget);
    this.#last.set(key, ended);
    return unlessAborted(result, signal);
  }
}
