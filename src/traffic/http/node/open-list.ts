/** An item of an {@link OpenList}. */
export interface Placed {
  /** Where it is in its list. */
  place: number;
}

/**
 * Items that come and go quickly; O(1) for each. The tables that a `Set` leaves behind would keep every request alive
 * until the next full garbage collection, which costs 20 MB.
 */
export class OpenList<Item extends Placed> {
  readonly #items: Item[] = [];

  get size(): number {
    return this.#items.length;
  }

  add(item: Item): void {
    item.place = this.#items.push(item) - 1;
  }

  /** Returns whether it was there. */
  delete(item: Item): boolean {
    if (this.#items[item.place] !== item) return false;
    const last = this.#items.pop()!;
    if (last !== item) this.#items[(last.place = item.place)] = last;
    return true;
  }

  /** A copy. */
  all(): Item[] {
    return [...this.#items];
  }
}
