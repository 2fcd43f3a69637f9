const INITIAL_SLOTS = 16;

/**
 * A map with integer keys, for short-lived entries such as open requests. V8 keeps allocating new tables for a `Map`
 * whose entries come and go, and an old table keeps all later ones in memory until the next full garbage collection.
 * That can cost more than all other work. This map allocates tables only when it grows.
 */
export class NumberMap<Value extends object> {
  #keys: number[] = new Array<number>(INITIAL_SLOTS).fill(0);
  /**
   * The value in each slot; `undefined` if the slot is free. A key's low bits select its home slot, and collisions use
   * linear probing.
   */
  #values: (Value | undefined)[] = new Array<undefined>(INITIAL_SLOTS).fill(undefined);
  #size = 0;
  /**
   * An upper bound on any key's distance from its home slot. Without it, deleting the first of many consecutive keys
   * would scan all of them.
   */
  #maxDistance = 0;

  /** The number of entries. */
  get size(): number {
    return this.#size;
  }

  /** The value of a key; `undefined` when there is none. */
  get(key: number): Value | undefined {
    return this.#values[this.#findSlot(key)];
  }

  /** Sets the value of a key. */
  set(key: number, value: Value): void {
    if (2 * this.#size >= this.#keys.length) this.#grow();
    const slot = this.#findSlot(key);
    if (this.#values[slot] === undefined) this.#size++;
    this.#maxDistance = Math.max(this.#maxDistance, (slot - key) & (this.#keys.length - 1));
    this.#keys[slot] = key;
    this.#values[slot] = value;
  }

  /** Removes a key. Returns whether the key was present. */
  delete(key: number): boolean {
    const [keys, values, mask] = [this.#keys, this.#values, this.#keys.length - 1];
    let free = this.#findSlot(key);
    if (values[free] === undefined) return false;
    if (--this.#size === 0) this.#maxDistance = 0;
    // A lookup stops at a free slot, so move the following keys back into the gap (backward-shift deletion).
    for (let slot = (free + 1) & mask; values[slot] !== undefined; slot = (slot + 1) & mask) {
      const distance = (slot - free) & mask;
      if (distance > this.#maxDistance) break;
      if (((slot - keys[slot]!) & mask) < distance) continue; // never move a key before its home slot
      keys[free] = keys[slot]!;
      values[free] = values[slot];
      free = slot;
    }
    values[free] = undefined;
    return true;
  }

  /** The values that match as of this call, by default all, in the order of their keys. */
  values(matches: (value: Value) => boolean = () => true): Value[] {
    const [keys, values, slots] = [this.#keys, this.#values, [] as number[]];
    for (let slot = 0; slot < values.length; slot++)
      if (values[slot] !== undefined && matches(values[slot]!)) slots.push(slot);
    return slots.sort((a, b) => keys[a]! - keys[b]!).map((slot) => values[slot]!);
  }

  #findSlot(key: number): number {
    const [keys, values, mask] = [this.#keys, this.#values, this.#keys.length - 1];
    let slot = key & mask;
    while (values[slot] !== undefined && keys[slot] !== key) slot = (slot + 1) & mask;
    return slot;
  }

  #grow(): void {
    const [keys, values] = [this.#keys, this.#values];
    this.#keys = new Array<number>(2 * keys.length).fill(0);
    this.#values = new Array<undefined>(2 * keys.length).fill(undefined);
    this.#size = this.#maxDistance = 0;
    for (const [slot, value] of values.entries()) if (value !== undefined) this.set(keys[slot]!, value);
  }
}
