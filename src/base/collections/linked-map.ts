interface Link<Key, Value> {
  readonly key: Key;
  value: Value;
  before: Link<Key, Value>;
  after: Link<Key, Value>;
  isDeleted: boolean;
}

/**
 * A map that finds its first and last entry in O(1), for queues and LRU lists. A `Map` has the same order, but must
 * skip all deleted entries to find the first one.
 */
export class LinkedMap<Key, Value> {
  readonly #links = new Map<Key, Link<Key, Value>>();
  /** The sentinel of the circular list, between the last and the first entry. */
  readonly #sentinel: Link<Key, Value>;

  constructor() {
    const sentinel = { isDeleted: false } as Link<Key, Value>;
    sentinel.before = sentinel.after = sentinel;
    this.#sentinel = sentinel;
  }

  /** How many entries there are. */
  get size(): number {
    return this.#links.size;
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
    return this.#links.get(key)?.value;
  }

  /** Whether there is an entry with this key. */
  has(key: Key): boolean {
    return this.#links.has(key);
  }

  /** Returns the value of a key and moves its entry to the end; `undefined` if the key is missing. */
  use(key: Key): Value | undefined {
    if (this.#sentinel.before.key === key) return this.last; // fast path for repeated use of one key
    const link = this.#links.get(key);
    if (link === undefined) return undefined;
    unlink(link);
    this.#append(link);
    return link.value;
  }

  /** Sets the value of a key, and moves its entry to the end. */
  set(key: Key, value: Value): void {
    this.delete(key);
    const link = { key, value, before: this.#sentinel, after: this.#sentinel, isDeleted: false };
    this.#links.set(key, link);
    this.#append(link);
  }

  /** Removes a key. Returns whether the key was present. */
  delete(key: Key): boolean {
    const link = this.#links.get(key);
    if (link === undefined) return false;
    this.#links.delete(key);
    link.isDeleted = true;
    unlink(link);
    return true;
  }

  #append(link: Link<Key, Value>): void {
    const sentinel = this.#sentinel;
    const last = sentinel.before;
    link.before = last;
    link.after = sentinel;
    last.after = sentinel.before = link;
  }

  /** All values, from first to last. You may delete entries while you iterate. */
  *values(): Generator<Value, void, undefined> {
    for (let link = this.#sentinel.after; link !== this.#sentinel; link = link.after)
      if (!link.isDeleted) yield link.value;
  }
}

function unlink<Key, Value>({ before, after }: Link<Key, Value>): void {
  before.after = after;
  after.before = before;
}
