/** An item of an {@link OpenList}. */
export interface Placed {
  /** The item's index in its list. */
  place: number;
}

/**
 * An unordered collection of short-lived items, with O(1) add and delete. A `Set` would cost 20 MB, because its
 * discarded hash tables retain every request until the next full garbage collection.
 */
export class OpenList<Item extends Placed> {
  readonly #items: Item[] = [];

  get size(): number {
    return this.#items.length;
  }

  add(item: Item): void {
    item.place = this.#items.push(item) - 1;
  }

  /** Removes an item, and returns whether it was in the list. */
  delete(item: Item): boolean {
    if (this.#items[item.place] !== item) return false;
    const last = this.#items.pop()!;
    if (last !== item) this.#items[(last.place = item.place)] = last;
    return true;
  }

  /** Returns a copy of the items. */
  all(): Item[] {
    return [...this.#items];
  }
}
