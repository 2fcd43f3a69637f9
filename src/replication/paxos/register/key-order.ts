import { countWhile } from '../../../base/collections/search.js';

/**
 * The sorted keys of all registers, so that recovery can send the registers in pages without sorting for each page.
 * Built on first use, and kept up to date while in use.
 */
export class KeyOrder {
  readonly #keys: string[];
  #usedAt: number;

  constructor(keys: readonly string[], now: number) {
    this.#keys = [...keys].sort();
    this.#usedAt = now;
  }

  /** Yields the keys that sort after `after`. May include keys of registers that have been removed. */
  *behind(after: string, now: number): Generator<string> {
    this.#usedAt = now;
    for (let place = this.#placeBehind(after); place < this.#keys.length; place++) yield this.#keys[place]!;
  }

  /** Inserts a key, unless it is already present. */
  add(key: string): void {
    const place = this.#placeBehind(key);
    if (this.#keys[place - 1] !== key) this.#keys.splice(place, 0, key);
  }

  /** Whether the keys were last read more than `ms` milliseconds ago. */
  isUnused(ms: number, now: number): boolean {
    return now - this.#usedAt > ms;
  }

  #placeBehind(key: string): number {
    return countWhile(this.#keys.length, (at) => this.#keys[at]! <= key);
  }
}
