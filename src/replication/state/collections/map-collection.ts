import { checkKey, type Key } from '../../../base/core/key.js';
import type { ChangeLog } from '../change-log.js';
import type { Collection } from './collection.js';
import { keptValue } from './kept-value.js';
import type { Range } from './sorted-pages.js';

/** What maps of all orders have in common. */
export abstract class MapCollection<K extends Key, V> implements Collection {
  protected readonly changes: ChangeLog;

  constructor(changes: ChangeLog) {
    this.changes = changes;
  }

  /** The entries as of this call. */
  abstract entries(range?: Range<K>): Iterable<[K, V]>;
  /** Stores a value that is sealed, and notes the change. */
  protected abstract put(key: K, value: V): void;
  abstract undo(key: unknown, before: unknown): void;
  abstract current(key: unknown): unknown;

  set(key: K, value: V): void {
    this.changes.requireOpen();
    this.put(checkKey(key), keptValue(value));
  }

  *keys(range?: Range<K>): Generator<K> {
    for (const [key] of this.entries(range)) yield key;
  }

  *values(range?: Range<K>): Generator<V> {
    for (const [, value] of this.entries(range)) yield value;
  }

  [Symbol.iterator](): Iterator<[K, V]> {
    return this.entries()[Symbol.iterator]();
  }

  records(): Iterable<readonly unknown[]> {
    return this.entries();
  }

  load([key, value]: [K, V]): void {
    this.put(key, keptValue(value));
  }
}
