/** More misses than this are never refilled, or come in a rare burst, so all of them are forgotten. */
const MAX_KEYS = 1024;
const NONE = {};

/** The keys that were missed and not stored since. The latest has its own field, which is much faster than the set. */
export class RecentMisses {
  #latest: unknown = NONE;
  readonly #earlier = new Set<unknown>();

  add(key: unknown): void {
    if (this.#earlier.size >= MAX_KEYS) this.#earlier.clear();
    if (this.#latest !== NONE && this.#latest !== key) this.#earlier.add(this.#latest);
    this.#latest = key;
  }

  /** Removes a key, and returns whether it was missed. */
  take(key: unknown): boolean {
    if (this.#latest !== key) return this.#earlier.size > 0 && this.#earlier.delete(key);
    this.#latest = NONE;
    return true;
  }
}
