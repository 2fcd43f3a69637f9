import type { ChangeLog } from '../change-log.js';
import type { Lender } from '../loans.js';
import type { Collection } from './collection.js';
import type { Expiries, Expiry } from './expiry.js';
import { keptValue } from './kept-value.js';
import { checkStateKey, type Range, type StateKey } from './keys.js';

/** What maps of all orders have in common. */
export abstract class MapCollection<K extends StateKey, V> implements Collection, Lender<K, V> {
  protected readonly changes: ChangeLog;
  protected readonly expiries: Expiries | undefined;

  constructor(changes: ChangeLog, expiries?: Expiries) {
    this.changes = changes;
    this.expiries = expiries;
  }

  protected abstract readonly count: number;
  protected abstract find(key: K): V | undefined;
  /** Stores a value that is sealed, and notes the change. */
  protected abstract put(key: K, value: V): void;
  /** Removes an entry, and notes the change. Returns whether there was one. */
  protected abstract remove(key: K): boolean;
  /** The stored entries as of this call. Notes the read. */
  protected abstract read(range?: Range<K>): Iterable<[K, V]>;
  abstract records(): Iterable<[K, V]>;
  abstract undo(key: unknown, before: unknown): void;

  get size(): number {
    this.changes.reads?.all(this);
    return this.count;
  }

  get(key: K): V | undefined {
    this.changes.reads?.key(this, key);
    return this.changes.lend(this.find(key), this, key);
  }

  has(key: K): boolean {
    this.changes.reads?.key(this, key);
    return this.find(key) !== undefined;
  }

  expiresAt(key: K): number | undefined {
    return this.expiries?.get(key);
  }

  set(key: K, value: V, expiry?: Expiry): void {
    this.changes.requireOpen();
    const checked = checkStateKey(key);
    const kept = keptValue(value);
    if (this.expiries?.set(checked, expiry) === false) this.delete(checked);
    else this.put(checked, kept);
  }

  delete(key: K): boolean {
    this.changes.requireOpen();
    this.expiries?.delete(key);
    return this.remove(key);
  }

  current(key: K): V | undefined {
    return this.find(key);
  }

  redo(key: K, value: V | undefined): void {
    if (value === undefined) this.remove(key);
    else this.put(key, value);
  }

  storedAt(key: K): V | undefined {
    return this.find(key);
  }

  replace(values: ReadonlyMap<K, V>): void {
    for (const [key, value] of values) this.put(checkStateKey(key), value);
  }

  entries(range?: Range<K>): Iterable<[K, V]> {
    return this.#lent(this.read(range));
  }

  *keys(range?: Range<K>): Generator<K> {
    for (const [key] of this.read(range)) yield key;
  }

  *values(range?: Range<K>): Generator<V> {
    for (const [, value] of this.entries(range)) yield value;
  }

  [Symbol.iterator](): Iterator<[K, V]> {
    return this.entries()[Symbol.iterator]();
  }

  /** The entries, for a function of the user. */
  *#lent(entries: Iterable<[K, V]>): Generator<[K, V]> {
    for (const entry of entries) {
      entry[1] = this.changes.lend(entry[1], this, entry[0]);
      yield entry;
    }
  }

  load([key, value]: [K, V]): void {
    this.put(checkStateKey(key), keptValue(value));
  }
}
