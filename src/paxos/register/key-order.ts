import { countWhile } from '../../core/collections/search.ts';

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
  *keysAfter(after: string, now: number): Generator<string> {
    this.#usedAt = now;
    for (let index = this.#indexAfter(after); index < this.#keys.length; index++) yield this.#keys[index]!;
  }

  /** Inserts a key, unless it is already present. */
  add(key: string): void {
    const index = this.#indexAfter(key);
    if (this.#keys[index - 1] !== key) this.#keys.splice(index, 0, key);
  }

  /** Whether the keys were last read more than `ms` milliseconds ago. */
  isUnused(ms: number, now: number): boolean {
    return now - this.#usedAt > ms;
  }

  #indexAfter(key: string): number {
    return countWhile(this.#keys.length, (at) => this.#keys[at]! <= key);
  }
}
