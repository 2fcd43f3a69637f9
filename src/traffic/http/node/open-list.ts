/** An item of an {@link OpenList}. */
export interface OpenListItem {
  /** The item's index in its list. */
  index: number;
}

/**
 * An unordered collection of in-flight items, such as requests, with O(1) add and delete. Under load, a `Set` would use
 * 20 MB more memory: it often replaces its hash table, and the old tables keep finished requests alive until the next
 * full garbage collection.
 */
export class OpenList<Item extends OpenListItem> {
  readonly #items: Item[] = [];

  get size(): number {
    return this.#items.length;
  }

  add(item: Item): void {
    item.index = this.#items.push(item) - 1;
  }

  /** Removes an item, and returns whether it was in the list. */
  delete(item: Item): boolean {
    if (this.#items[item.index] !== item) return false;
    const last = this.#items.pop()!;
    if (last !== item) this.#items[(last.index = item.index)] = last;
    return true;
  }

  /** Returns a copy of the items. */
  all(): Item[] {
    return [...this.#items];
  }
}
