import type { Plain } from '../../../core/codec/plain-type.ts';
import { isInstance } from '../../../core/copies.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import type { Key } from '../../../core/key.ts';
import type { CollectionKind } from './collection.ts';
import type { SkipsPage } from './expired.ts';
import type { Expiry } from './expiry.ts';
import { KeyIndex } from './key-index.ts';
import { checkStateKey, identityOf, type Range, type StateKey } from './keys.ts';
import { MapCollection } from './map-collection.ts';
import { entriesOf, SortedPages, type Page } from './sorted-pages.ts';
import { copyForStorage } from './stored-value.ts';

/**
 * What queries see of a {@link ReplicatedMap}. A loop visits the entries that existed when it began, in insertion
 * order.
 */
export interface MapReader<K extends StateKey = Key, V = unknown> extends Iterable<[K, Readonly<V>]> {
  /** How many entries there are. */
  readonly size: number;
  /** The value of a key, which is frozen; `undefined` when there is none. */
  get(key: K): Readonly<V> | undefined;
  /** Whether there is an entry with this key. */
  has(key: K): boolean;
  /** All keys. */
  keys(): Iterable<K>;
  /** All values. */
  values(): Iterable<Readonly<V>>;
  /** All entries. */
  entries(): Iterable<[K, Readonly<V>]>;
}

/**
 * A map as a command sees it: like a `Map`, with plain data as values. You may change the map while iterating over it.
 * The loop visits the entries that were present when it started.
 *
 * @typeParam Input - the type of the values that `set` accepts; use the default
 */
export interface ReplicatedMap<K extends StateKey = Key, V = unknown, Input = Plain<V>> extends MapReader<K, V> {
  /**
   * Stores a copy of the value. Without `expiry` the entry never expires, even if it had an expiry before; only in a
   * migration is the old expiry kept.
   *
   * @throws QuorateError with code `invalid-key` for an invalid key, `not-encodable` for a value that is not plain
   * data, or `invalid-option` for an invalid `expiry`
   */
  set(key: K, value: Input, expiry?: Expiry): void;
  /** Deletes an entry. Returns whether it existed. */
  delete(key: K): boolean;
}

/**
 * Declares a map of values by key, in insertion order.
 *
 * Watches of a state may lag when very many entries expire.
 */
export function map<K extends StateKey = string, V = unknown>(): CollectionKind<ReplicatedMap<K, V>, MapReader<K, V>> {
  return { kind: 'map', create: (changes, expiries) => new InsertionOrderedMap<K, V>(changes, expiries) };
}

/**
 * Returns the expiry time of an entry of a map or an ordered map, comparable to `context.time`. Returns `undefined` if
 * the entry does not exist or never expires. Works in commands and queries.
 */
export function expiresAt<K extends StateKey>(collection: MapReader<K>, key: NoInfer<K>): number | undefined {
  if (isInstance(collection, MapCollection)) return collection.expiresAt(key);
  throw new InvalidOptionError('collection', collection, 'a map of the state');
}

/** A map entry. It is updated in place unless a snapshot shares it. */
class MapEntry<K, V> {
  /** The entry's position in insertion order. */
  readonly number: number;
  readonly key: K;
  value: V;
  /**
   * The copy-on-write generation: the number of snapshots taken before this entry was created. If more were taken
   * since, the entry is shared and must be copied before a change.
   */
  readonly epoch: number;

  constructor(number: number, key: K, value: V, epoch: number) {
    this.number = number;
    this.key = key;
    this.value = value;
    this.epoch = epoch;
  }
}

/** The implementation of {@link map}. Each write is recorded with `changes.note`, for rollback and replication. */
export class InsertionOrderedMap<K extends StateKey, V> extends MapCollection<K, V> implements ReplicatedMap<K, V> {
  /** The entries in insertion order. */
  readonly #entries = new SortedPages<number, MapEntry<K, V>>();
  readonly #index = new KeyIndex<Key, MapEntry<K, V>>();
  #lastNumber = 0;
  #epoch = 0;

  protected get count(): number {
    return this.#entries.size;
  }

  protected find(key: K): V | undefined {
    return this.#index.get(identityOf(key ?? checkStateKey(key)))?.value;
  }

  protected put(key: K, value: V): void {
    const entry = this.#index.get(identityOf(key));
    if (entry === undefined) {
      const added = new MapEntry(++this.#lastNumber, key, value, this.#epoch);
      this.#store(added);
      this.changes.note(this, added.number, undefined, key, value);
    } else {
      this.changes.note(this, entry.number, entry.value, key, value);
      this.#update(entry, value);
    }
  }

  #store(entry: MapEntry<K, V>): void {
    this.#entries.set(entry.number, entry);
    this.#index.set(identityOf(entry.key), entry);
  }

  #update(entry: MapEntry<K, V>, value: V): void {
    if (entry.epoch === this.#epoch) entry.value = value;
    else this.#store(new MapEntry(entry.number, entry.key, value, this.#epoch));
  }

  override load([key, value]: [K, V]): void {
    const entry = new MapEntry(++this.#lastNumber, checkStateKey(key), copyForStorage(value), this.#epoch);
    this.#index.load(identityOf(key), entry);
    this.#entries.set(entry.number, entry);
  }

  loaded(yieldToLoop: () => Promise<void>): Promise<void> {
    return this.#index.loaded(yieldToLoop);
  }

  protected remove(key: K): boolean {
    const identity = identityOf(key ?? checkStateKey(key));
    const entry = this.#index.get(identity);
    if (entry === undefined) return false;
    this.#index.delete(identity);
    this.#entries.delete(entry.number);
    this.changes.note(this, entry.number, entry, entry.key, undefined);
    return true;
  }

  protected read(_?: Range<K>, skips?: SkipsPage): Iterable<[K, V]> {
    this.changes.reads?.all(this);
    return this.records(skips && ((page) => skips(page, () => page.values.map(({ key }) => key))));
  }

  records(skips?: (page: Page<number, MapEntry<K, V>>) => boolean): Iterable<[K, V]> {
    this.#epoch++;
    return pairsOf(entriesOf(this.#entries.snapshot(), {}, skips));
  }

  /**
   * Rolls back an insertion, deletion or update.
   *
   * @param before - `undefined` for an insertion, the whole entry for a deletion, or the old value for an update
   */
  undo(number: number, before: MapEntry<K, V> | V | undefined): void {
    if (before === undefined) {
      this.#index.delete(identityOf(this.#entries.delete(number)!.key));
      this.#lastNumber = number - 1; // insertions are undone in reverse order
    } else if (before instanceof MapEntry) {
      this.#store(before);
    } else {
      this.#update(this.#entries.get(number)!, before);
    }
  }
}

function* pairsOf<K, V>(entries: Iterable<[number, MapEntry<K, V>]>): Generator<[K, V]> {
  for (const [, { key, value }] of entries) yield [key, value];
}
