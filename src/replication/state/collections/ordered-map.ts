import type { Plain } from '../../../core/codec/plain-type.ts';
import type { Key } from '../../../core/key.ts';
import type { CollectionKind } from './collection.ts';
import type { SkipsPage } from './expired.ts';
import { checkStateKey, type KeyPrefix, type Range, type StateKey } from './keys.ts';
import { MapCollection } from './map-collection.ts';
import type { MapReader, ReplicatedMap } from './map.ts';
import { entriesOf, SortedPages } from './sorted-pages.ts';

/** What queries see of an {@link OrderedMap}. A loop visits the entries that existed when it began, in key order. */
export interface OrderedMapReader<K extends StateKey = Key, V = unknown> extends MapReader<K, V> {
  /** The keys of a range. */
  keys(range?: Range<K, K | KeyPrefix<K>>): Iterable<K>;
  /** The values of a range. */
  values(range?: Range<K, K | KeyPrefix<K>>): Iterable<Readonly<V>>;
  /** The entries of a range. */
  entries(range?: Range<K, K | KeyPrefix<K>>): Iterable<[K, Readonly<V>]>;
}

/**
 * A map in the order of its keys, as a command sees it.
 *
 * @typeParam Input - the type of the values that `set` accepts; use the default
 */
export interface OrderedMap<K extends StateKey = Key, V = unknown, Input = Plain<V>>
  extends OrderedMapReader<K, V>, ReplicatedMap<K, V, Input> {
  keys(range?: Range<K, K | KeyPrefix<K>>): Iterable<K>;
  values(range?: Range<K, K | KeyPrefix<K>>): Iterable<Readonly<V>>;
  entries(range?: Range<K, K | KeyPrefix<K>>): Iterable<[K, Readonly<V>]>;
}

/**
 * Declares a map that is sorted by key and can be read by range. Numbers sort first, then strings by UTF-16 code unit,
 * then tuples part by part.
 *
 * A lone surrogate in a key, such as half an emoji, is stored and looked up as U+FFFD.
 */
export function orderedMap<K extends StateKey = string, V = unknown>(): CollectionKind<
  OrderedMap<K, V>,
  OrderedMapReader<K, V>
> {
  return { kind: 'orderedMap', create: (changes, expiries) => new KeyOrderedMap<K, V>(changes, expiries) };
}

/**
 * The implementation of {@link orderedMap}. Each write is recorded with `changes.note`, for rollback and replication.
 */
export class KeyOrderedMap<K extends StateKey, V> extends MapCollection<K, V> implements OrderedMap<K, V> {
  readonly #entries = new SortedPages<K, V>();

  protected get count(): number {
    return this.#entries.size;
  }

  /** The lowest key; `undefined` when there is none. */
  get firstKey(): K | undefined {
    return this.#entries.firstKey;
  }

  protected find(key: K): V | undefined {
    return this.#entries.get(key);
  }

  protected put(key: K, value: V): void {
    this.changes.note(this, key, this.write(key, value), key, value);
  }

  protected remove(key: K): boolean {
    const first = this.#entries.firstKey;
    const before = this.write(key, undefined);
    if (before === undefined) return false;
    // The change log needs an immutable key. The stored first key is already frozen, and any other tuple is copied.
    const frozenKey = key === first ? first : checkStateKey(key);
    this.changes.note(this, frozenKey, before, frozenKey, undefined);
    return true;
  }

  protected read(range?: Range<K>, skips?: SkipsPage): Iterable<[K, V]> {
    this.changes.reads?.range(this, range ?? {});
    if (skips === undefined) return this.#entries.entries(range);
    return entriesOf(this.#entries.snapshot(), range, (page) => skips(page, () => page.keys));
  }

  records(): Iterable<[K, V]> {
    return this.#entries.entries();
  }

  undo(key: K, before: V | undefined): void {
    this.write(key, before);
  }

  /** All changes go through this method. `undefined` removes the entry. Returns the previous value. */
  protected write(key: K, value: V | undefined): V | undefined {
    return value === undefined ? this.#entries.delete(key) : this.#entries.set(key, value);
  }
}
