/** Tracks what each watched query has read, so that a change reruns only the queries that it can affect. */
import type { Key } from '../../../core/key.ts';
import type { Collection } from '../collections/collection.ts';
import {
  AFTER_ALL_KEYS,
  checkStateKey,
  identityOf,
  intervalOf,
  type Range,
  type StateKey,
} from '../collections/keys.ts';
import type { QueryReads } from '../machine.ts';
import { IntervalTree } from './interval-tree.ts';

/** After this many keys and ranges, each further read counts as a read of its whole collection. */
const MAX_READS = 256;

/** The collections, keys and ranges that one run of a query has read. */
export class ReadSet implements QueryReads {
  readonly wholeCollections = new Set<Collection>();
  readonly keys: (readonly [Collection, Key])[] = [];
  readonly ranges: (readonly [Collection, from: StateKey, to: StateKey])[] = [];
  hasReadTime = false;

  time(): void {
    this.hasReadTime = true;
  }

  all(collection: Collection): void {
    this.wholeCollections.add(collection);
  }

  key(collection: Collection, key: StateKey): void {
    if (this.#shouldTrack(collection)) this.keys.push([collection, identityOf(key)]);
  }

  range(collection: Collection, range: Range<StateKey>): void {
    if (!this.#shouldTrack(collection)) return;
    try {
      const copyKey = (key: unknown): StateKey | undefined =>
        key === undefined || typeof key === 'string' ? key : checkStateKey(key as StateKey);
      const { from, to } = intervalOf({
        from: copyKey(range.from),
        to: copyKey(range.to),
        prefix: copyKey(range.prefix),
      } as Range<StateKey>);
      this.ranges.push([collection, from ?? -Infinity, to ?? AFTER_ALL_KEYS]);
    } catch {
      this.all(collection); // the bounds are not valid keys
    }
  }

  #shouldTrack(collection: Collection): boolean {
    if (this.keys.length + this.ranges.length >= MAX_READS) this.all(collection);
    return !this.wholeCollections.has(collection);
  }
}

/** The readers of one collection, indexed by their reads. */
class CollectionReaders<Reader> {
  readonly wholeCollection = new Set<Reader>();
  readonly byKey = new Map<Key, Set<Reader>>();
  readonly byRange = new IntervalTree<Reader>();
}

/** An index that finds the readers affected by a change. Unaffected readers add at most logarithmic cost. */
export class ReaderIndex<Reader> {
  readonly #byCollection = new WeakMap<Collection, CollectionReaders<Reader>>();

  /** Registers a reader, and returns a function that removes it. */
  add(reader: Reader, { wholeCollections, keys, ranges }: ReadSet): () => void {
    for (const collection of wholeCollections) this.#readersOf(collection).wholeCollection.add(reader);
    for (const [collection, key] of keys) {
      const { byKey } = this.#readersOf(collection);
      byKey.set(key, (byKey.get(key) ?? new Set()).add(reader));
    }
    const spans = ranges.map(([collection, from, to]) => this.#readersOf(collection).byRange.add(from, to, reader));
    return () => {
      for (const collection of wholeCollections) this.#readersOf(collection).wholeCollection.delete(reader);
      for (const [collection, key] of keys) {
        const { byKey } = this.#readersOf(collection);
        if (byKey.get(key)?.delete(reader) === true && byKey.get(key)!.size === 0) byKey.delete(key);
      }
      for (const [at, span] of spans.entries()) this.#readersOf(ranges[at]![0]).byRange.delete(span);
    };
  }

  /** The readers affected by a change to `key`. May contain duplicates. */
  affectedBy(collection: Collection, key: StateKey | undefined): Reader[] {
    const readers = this.#byCollection.get(collection);
    if (readers === undefined) return [];
    if (key === undefined) return [...readers.wholeCollection];
    const found = [...readers.wholeCollection, ...(readers.byKey.get(identityOf(key)) ?? [])];
    readers.byRange.find(key, found);
    return found;
  }

  #readersOf(collection: Collection): CollectionReaders<Reader> {
    let readers = this.#byCollection.get(collection);
    if (readers === undefined) this.#byCollection.set(collection, (readers = new CollectionReaders()));
    return readers;
  }
}
