interface ListNode<Key, Value> {
  readonly key: Key;
  value: Value;
  before: ListNode<Key, Value>;
  after: ListNode<Key, Value>;
  isDeleted: boolean;
}

/**
 * A map that finds its first and last entry in O(1), for queues and LRU lists. A `Map` has the same order, but must
 * skip all deleted entries to find the first one.
 */
export class LinkedMap<Key, Value> {
  readonly #nodes = new Map<Key, ListNode<Key, Value>>();
  /** The sentinel of the circular list, between the last and the first entry. */
  readonly #sentinel: ListNode<Key, Value>;

  constructor() {
    const sentinel = { isDeleted: false } as ListNode<Key, Value>;
    sentinel.before = sentinel.after = sentinel;
    this.#sentinel = sentinel;
  }

  /** How many entries there are. */
  get size(): number {
    return this.#nodes.size;
  }

  /** The value that is first; `undefined` when there is none. */
  get first(): Value | undefined {
    return this.#sentinel.after.value;
  }

  /** The value that is last; `undefined` when there is none. */
  get last(): Value | undefined {
    return this.#sentinel.before.value;
  }

  /** The value of a key; `undefined` when there is none. */
  get(key: Key): Value | undefined {
    return this.#nodes.get(key)?.value;
  }

  /** Whether there is an entry with this key. */
  has(key: Key): boolean {
    return this.#nodes.has(key);
  }

  /** Returns the value of a key and moves its entry to the end; `undefined` if the key is missing. */
  use(key: Key): Value | undefined {
    if (this.#sentinel.before.key === key) return this.last; // fast path for repeated use of one key
    const node = this.#nodes.get(key);
    if (node === undefined) return undefined;
    unlink(node);
    this.#append(node);
    return node.value;
  }

  /** Sets the value of a key, and moves its entry to the end. */
  set(key: Key, value: Value): void {
    this.delete(key);
    const node = { key, value, before: this.#sentinel, after: this.#sentinel, isDeleted: false };
    this.#nodes.set(key, node);
    this.#append(node);
  }

  /** Removes a key. Returns whether the key was present. */
  delete(key: Key): boolean {
    const node = this.#nodes.get(key);
    if (node === undefined) return false;
    this.#nodes.delete(key);
    node.isDeleted = true;
    unlink(node);
    return true;
  }

  #append(node: ListNode<Key, Value>): void {
    const sentinel = this.#sentinel;
    const last = sentinel.before;
    node.before = last;
    node.after = sentinel;
    last.after = sentinel.before = node;
  }

  /** All values, from first to last. You may delete entries while you iterate. */
  *values(): Generator<Value, void, undefined> {
    for (let node = this.#sentinel.after; node !== this.#sentinel; node = node.after)
      if (!node.isDeleted) yield node.value;
  }
}

function unlink<Key, Value>({ before, after }: ListNode<Key, Value>): void {
  before.after = after;
  after.before = before;
}
