import type { Key } from '../../../base/core/key.js';
import type { CollectionKind } from './collection.js';
import { MapCollection } from './map-collection.js';
import type { MapReader, ReplicatedMap } from './map.js';
import { SortedPages, type Range } from './sorted-pages.js';

/** What queries see of an {@link OrderedMap}. Loops visit what is there when they begin, in the order of the keys. */
export interface OrderedMapReader<K extends Key = Key, V = unknown> extends MapReader<K, V> {
  /** The keys of a range. */
  keys(range?: Range<K>): Iterable<K>;
  /** The values of a range. */
  values(range?: Range<K>): Iterable<Readonly<V>>;
  /** The entries of a range. */
  entries(range?: Range<K>): Iterable<[K, Readonly<V>]>;
}

/** A map in the order of its keys, as a command sees it. */
export interface OrderedMap<K extends Key = Key, V = unknown> extends OrderedMapReader<K, V>, ReplicatedMap<K, V> {
  keys(range?: Range<K>): Iterable<K>;
  values(range?: Range<K>): Iterable<Readonly<V>>;
  entries(range?: Range<K>): Iterable<[K, Readonly<V>]>;
}

/**
 * A collection of values by key, in the order of the keys, with ranges: numbers before texts, texts by their UTF-16 units. At a million
 * keys, reading takes 1 to 2 µs and adding a key about 4.
 */
export function orderedMap<K extends Key = string, V = unknown>(): CollectionKind<
  OrderedMap<K, V>,
  OrderedMapReader<K, V>
> {
  return { kind: 'orderedMap', create: (changes) => new KeyOrderedMap<K, V>(changes) };
}

class KeyOrderedMap<K extends Key, V> extends MapCollection<K, V> implements OrderedMap<K, V> {
  readonly #entries = new SortedPages<K, V>();

  get size(): number {
    return this.#entries.size;
  }

  get(key: K): V | undefined {
    return this.#entries.get(key);
  }

  has(key: K): boolean {
    return this.#entries.get(key) !== undefined;
  }

  protected put(key: K, value: V): void {
    this.changes.note(this, key, this.#entries.set(key, value));
  }

  delete(key: K): boolean {
    this.changes.requireOpen();
    const before = this.#entries.delete(key);
    if (before !== undefined) this.changes.note(this, key, before);
    return before !== undefined;
  }

  entries(range?: Range<K>): Iterable<[K, V]> {
    return this.#entries.entries(range);
  }

  undo(key: K, before: V | undefined): void {
    if (before === undefined) this.#entries.delete(key);
    else this.#entries.set(key, before);
  }

  current(key: K): V | undefined {
    return this.#entries.get(key);
  }
}
