/**
 * A cache entry, which is also a node in the eviction policy's linked list. For speed, all policies share this class,
 * and the fields that a hit reads come first. Only authors of an eviction policy need it.
 *
 * @group Inner
 */
export class Entry {
  /** The cached value; `undefined` records that the key has no value. */
  value: unknown;
  /** When the entry expires, by the clock of the cache; `null` for never. */
  freshUntil: number | null = null;
  /** A number for the eviction policy's own use. In a new entry it is 0. */
  mark = 0;
  /** The previous entry in the list. @internal */
  before: Entry = this;
  /** The next entry in the list. @internal */
  after: Entry = this;
  key: unknown;
  /** The size of the entry in bytes, which counts towards `maxBytes`. */
  size = 0;
  /** How long the value took to load, in milliseconds. */
  loadMs = 0;
  /** A number for the eviction policy's own use. In a new entry it may have any value. */
  hash = 0;
  /** Whether the entry was stored after a miss of its key. Only the default policy uses it. @internal */
  isRefill = false;
}

/** Chooses which entry a full cache evicts. The cache calls it whenever an entry is added, used or removed. */
export interface EvictionPolicy {
  /** Called when an entry is added. */
  add(entry: Entry): void;
  /** Called when an entry is read or replaced. */
  touch(entry: Entry): void;
  /** Called instead of `touch` when an entry is replaced, with the change of its size. @internal */
  touchReplaced?(entry: Entry, addedBytes: number): void;
  /** Called when a read finds no usable value; `isUse` is false for `has`. @internal */
  miss?(key: unknown, isUse: boolean): void;
  /** Called when a key that has no entry is deleted. @internal */
  forget?(key: unknown): void;
  /** Called when an entry is deleted or has expired. */
  remove(entry: Entry): void;
  /**
   * Chooses an entry to evict, forgets it and returns it. Called before a new entry is added, and never on an empty
   * cache. The cache reuses the returned object for the new entry.
   */
  evict(): Entry;
}

/**
 * The class of an eviction policy, of which each cache creates its own instance: {@link Sieve}, {@link Lru},
 * {@link WTinyLfu}, or a custom class.
 */
export type EvictionPolicyClass = new (random: () => number) => EvictionPolicy;

/**
 * An intrusive, circular, doubly linked list of entries, oldest first. An entry is in at most one list. All operations
 * are O(1).
 */
export class EntryList {
  /** The sentinel node between the last and the first entry. */
  readonly #sentinel = new Entry();
  size = 0;

  /** The oldest entry; `undefined` if the list is empty. */
  get first(): Entry | undefined {
    return this.size === 0 ? undefined : this.#sentinel.after;
  }

  /** Returns the next entry, wrapping around from the last to the first. */
  next(entry: Entry): Entry {
    const { after } = entry;
    return after === this.#sentinel ? after.after : after;
  }

  /** Appends an entry, which must not be in any list. */
  append(entry: Entry): void {
    linkBefore(this.#sentinel, entry);
    this.size++;
  }

  /** Removes an entry, which must be in this list. */
  remove(entry: Entry): void {
    unlink(entry);
    entry.before = entry.after = entry; // so that a removed entry does not retain its neighbours
    this.size--;
  }

  /** Moves an entry of this list to the end. */
  moveToEnd(entry: Entry): void {
    if (entry.after === this.#sentinel) return;
    unlink(entry);
    linkBefore(this.#sentinel, entry);
  }
}

function linkBefore(next: Entry, entry: Entry): void {
  const { before } = next;
  entry.before = before;
  entry.after = next;
  before.after = next.before = entry;
}

function unlink({ before, after }: Entry): void {
  before.after = after;
  after.before = before;
}
