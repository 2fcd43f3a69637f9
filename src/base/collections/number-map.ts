const FIRST_SLOTS = 16;

/**
 * A map with integer keys, for short-lived entries such as open requests. V8 keeps allocating new tables for a `Map`
 * whose entries come and go, and an old table keeps all later ones in memory until the next full garbage collection.
 * That can cost more than all other work. This map allocates tables only when it grows.
 */
export class NumberMap<Value extends object> {
  #keys: number[] = new Array<number>(FIRST_SLOTS).fill(0);
  /**
   * The value in each slot; `undefined` if the slot is free. A key's low bits select its home slot, and collisions use
   * linear probing.
   */
  #values: (Value | undefined)[] = new Array<undefined>(FIRST_SLOTS).fill(undefined);
  #size = 0;
  /**
   * An upper bound on any key's distance from its home slot. Without it, deleting the first of many consecutive keys
   * would scan all of them.
   */
  #farthest = 0;

  /** The number of entries. */
  get size(): number {
    return this.#size;
  }

  /** The value of a key; `undefined` when there is none. */
  get(key: number): Value | undefined {
    return this.#values[this.#placeOf(key)];
  }

  /** Sets the value of a key. */
  set(key: number, value: Value): void {
    if (2 * this.#size >= this.#keys.length) this.#grow();
    const place = this.#placeOf(key);
    if (this.#values[place] === undefined) this.#size++;
    this.#farthest = Math.max(this.#farthest, (place - key) & (this.#keys.length - 1));
    this.#keys[place] = key;
    this.#values[place] = value;
  }

  /** Removes a key. Returns whether the key was present. */
  delete(key: number): boolean {
    const [keys, values, mask] = [this.#keys, this.#values, this.#keys.length - 1];
    let free = this.#placeOf(key);
    if (values[free] === undefined) return false;
    if (--this.#size === 0) this.#farthest = 0;
    for (let place = (free + 1) & mask; values[place] !== undefined; place = (place + 1) & mask) {
      const back = (place - free) & mask;
      if (back > this.#farthest) break;
      if (((place - keys[place]!) & mask) < back) continue; // never move a key before its home slot
      keys[free] = keys[place]!;
      values[free] = values[place];
      free = place;
    }
    values[free] = undefined;
    return true;
  }

  /** All values as of this call, in the order of their keys. */
  values(): Value[] {
    const places = Array.from(this.#keys.keys()).filter((place) => this.#values[place] !== undefined);
    return places.sort((a, b) => this.#keys[a]! - this.#keys[b]!).map((place) => this.#values[place]!);
  }

  #placeOf(key: number): number {
    const [keys, values, mask] = [this.#keys, this.#values, this.#keys.length - 1];
    let place = key & mask;
    while (values[place] !== undefined && keys[place] !== key) place = (place + 1) & mask;
    return place;
  }

  #grow(): void {
    const [keys, values] = [this.#keys, this.#values];
    this.#keys = new Array<number>(2 * keys.length).fill(0);
    this.#values = new Array<undefined>(2 * keys.length).fill(undefined);
    this.#size = this.#farthest = 0;
    for (const [place, value] of values.entries()) if (value !== undefined) this.set(keys[place]!, value);
  }
}
