/** An item to gossip. */
export interface GossipItem<Value> {
  /** Of several items with the same key, only the last is gossiped. */
  readonly key: string;
  readonly value: Value;
  /** The size of the item in a message, in bytes. */
  readonly bytes: number;
  /** How many times the item was sent. */
  readonly sent: number;
}

/** A node in the linked list of items with the same send count. */
interface GossipNode<Value> {
  readonly key: string;
  value: Value;
  bytes: number;
  sent: number;
  previous: GossipNode<Value> | null;
  next: GossipNode<Value> | null;
}

/** A linked list of the entries with the same send count. */
interface Level<Value> {
  first: GossipNode<Value> | null;
  last: GossipNode<Value> | null;
}

/**
 * A queue that sends each item a limited number of times, least-sent first. A new item replaces an older item with the
 * same key. Adding and sending take amortized constant time per item.
 */
export class GossipQueue<Value> {
  /** The lists of entries, indexed by send count. */
  readonly #levels: Level<Value>[] = [];
  #size = 0;
  /**
   * The entries by key. Built lazily on the first lookup, because a queue that only receives new members (`addNew`)
   * never needs it.
   */
  #byKey: Map<string, GossipNode<Value>> | null = null;

  constructor(items: readonly GossipItem<Value>[] = []) {
    for (const { key, value, bytes, sent } of items) this.#insert(key, value, bytes, sent);
  }

  get size(): number {
    return this.#size;
  }

  /** How many items were never sent. Takes linear time. */
  get unsent(): number {
    let count = 0;
    for (let entry = this.#levels[0]?.first; entry; entry = entry.next) count++;
    return count;
  }

  add(key: string, value: Value, bytes: number): void {
    const entry = this.#find(key);
    if (entry === undefined) return this.addNew(key, value, bytes);
    this.#unlink(entry);
    entry.value = value;
    entry.bytes = bytes;
    entry.sent = 0;
    this.#append(entry);
  }

  /** As {@link add}, for a key that is not in the queue. */
  addNew(key: string, value: Value, bytes: number): void {
    this.#insert(key, value, bytes, 0);
  }

  delete(key: string): void {
    const entry = this.#find(key);
    if (entry !== undefined) this.#remove(entry);
  }

  /** Removes the items for which `predicate` returns `false`. */
  retain(predicate: (value: Value, sent: number) => boolean): void {
    this.#byKey = null; // most entries are removed, so rebuilding the index is faster than deleting from it
    for (const { first } of this.#levels) {
      for (let entry = first; entry !== null; entry = entry.next)
        if (!predicate(entry.value, entry.sent)) this.#remove(entry);
    }
  }

  /** Evicts the oldest of the most-sent items. */
  evict(): void {
    for (let sent = this.#levels.length - 1; sent >= 0; sent--) {
      const { first } = this.#levels[sent]!;
      if (first !== null) return this.#remove(first);
    }
  }

  /**
   * Appends as many items to `into` as fit in `bytes`, and returns the bytes left. Removes items that have been sent
   * `limit` times.
   */
  take(into: Value[], bytes: number, limit: number): number {
    if (this.#size === 0) return bytes;
    const chains: { readonly first: GossipNode<Value>; readonly last: GossipNode<Value> }[] = [];
    let remainingBytes = bytes;
    for (const level of this.#levels) {
      const { first } = level;
      let last: GossipNode<Value> | null = null;
      // An entry that does not fit waits for the next message, and so does the rest of its level.
      for (let entry = first; entry !== null && entry.bytes <= remainingBytes; entry = entry.next) {
        remainingBytes -= entry.bytes;
        into.push(entry.value);
        if (++entry.sent >= limit) this.#forget(entry);
        last = entry;
      }
      if (first === null || last === null) continue;
      this.#unlinkChain(level, first, last);
      if (last.sent < limit) chains.push({ first, last });
    }
    // Move the entries to their next level only now, so that none is taken twice.
    for (const { first, last } of chains) this.#append(first, last);
    return remainingBytes;
  }

  /** All items, least-sent first. */
  state(): GossipItem<Value>[] {
    const items: GossipItem<Value>[] = [];
    for (const { first } of this.#levels) {
      for (let entry = first; entry !== null; entry = entry.next)
        items.push({ key: entry.key, value: entry.value, bytes: entry.bytes, sent: entry.sent });
    }
    return items;
  }

  #find(key: string): GossipNode<Value> | undefined {
    if (this.#byKey === null) {
      this.#byKey = new Map();
      for (const { first } of this.#levels)
        for (let entry = first; entry !== null; entry = entry.next) this.#byKey.set(entry.key, entry);
    }
    return this.#byKey.get(key);
  }

  #insert(key: string, value: Value, bytes: number, sent: number): void {
    const entry = { key, value, bytes, sent, previous: null, next: null };
    this.#size++;
    this.#byKey?.set(key, entry);
    this.#append(entry);
  }

  #remove(entry: GossipNode<Value>): void {
    this.#unlink(entry);
    this.#forget(entry);
  }

  #forget({ key }: GossipNode<Value>): void {
    this.#size--;
    this.#byKey?.delete(key);
  }

  /** Puts an entry, or a chain of entries that were sent equally often, at the end of their level. */
  #append(first: GossipNode<Value>, last = first): void {
    while (this.#levels.length <= first.sent) this.#levels.push({ first: null, last: null });
    const level = this.#levels[first.sent]!;
    first.previous = level.last;
    last.next = null;
    if (level.last === null) level.first = first;
    else level.last.next = first;
    level.last = last;
  }

  #unlink(entry: GossipNode<Value>): void {
    this.#unlinkChain(this.#levels[entry.sent]!, entry, entry);
  }

  /** Unlinks a chain of entries from their level, given its first and last entry. */
  #unlinkChain(level: Level<Value>, { previous }: GossipNode<Value>, { next }: GossipNode<Value>): void {
    if (previous === null) level.first = next;
    else previous.next = next;
    if (next === null) level.last = previous;
    else next.previous = previous;
  }
}
