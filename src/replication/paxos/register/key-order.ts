/**
 * The keys of all registers in order, so that they can be told in parts without sorting them for each. Made when it is first
 * needed, and kept up to date while it is.
 */
export class KeyOrder {
  readonly #keys: string[];
  #usedAt: number;

  constructor(keys: readonly string[], now: number) {
    this.#keys = [...keys].sort();
    this.#usedAt = now;
  }

  /** The keys behind one. Of some the register may be gone. */
  *behind(after: string, now: number): Generator<string> {
    this.#usedAt = now;
    for (let place = this.#placeBehind(after); place < this.#keys.length; place++) yield this.#keys[place]!;
  }

  /** There is a register of that key. */
  add(key: string): void {
    const place = this.#placeBehind(key);
    if (this.#keys[place - 1] !== key) this.#keys.splice(place, 0, key);
  }

  /** Whether nobody has asked for so long. */
  isUnused(ms: number, now: number): boolean {
    return now - this.#usedAt > ms;
  }

  #placeBehind(key: string): number {
    let [least, most] = [0, this.#keys.length];
    while (least < most) {
      const middle = (least + most) >>> 1;
      if (this.#keys[middle]! <= key) least = middle + 1;
      else most = middle;
    }
    return least;
  }
}
