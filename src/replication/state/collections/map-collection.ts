import { sharedSymbol } from '../../../core/copies.ts';
import { describeValue, QuorateError } from '../../../core/errors.ts';
import type { ChangeLog } from '../change-log.ts';
import type { ValueOwner } from '../copy-on-read.ts';
import type { Collection } from './collection.ts';
import type { ExpiredEntries, SkipsPage } from './expired.ts';
import type { Expiries, Expiry } from './expiry.ts';
import { checkStateKey, isUnordered, normalizeKey, normalizeRange, type Range, type StateKey } from './keys.ts';
import { copyForStorage } from './stored-value.ts';

/**
 * The base class of insertion-ordered and sorted maps. It validates keys, hides expired entries, and records reads for
 * watched queries. `changes.lend` makes a stored value safe to hand to user code.
 */
export abstract class MapCollection<K extends StateKey, V> implements Collection, ValueOwner<K, V> {
  /** @internal */
  static get classId(): symbol {
    return sharedSymbol('MapCollection');
  }

  protected readonly changes: ChangeLog;
  protected readonly expiries: Expiries | undefined;

  constructor(changes: ChangeLog, expiries?: Expiries) {
    this.changes = changes;
    this.expiries = expiries;
  }

  protected abstract readonly count: number;
  protected abstract find(key: K): V | undefined;
  /** Stores a deep-frozen value, and records the change. */
  protected abstract put(key: K, value: V): void;
  /** Removes an entry, and records the change. Returns whether the entry existed. */
  protected abstract remove(key: K): boolean;
  /** The stored entries as of this call. Records the read for watches. */
  protected abstract read(range?: Range<K>, skips?: SkipsPage): Iterable<[K, V]>;
  abstract records(): Iterable<[K, V]>;
  abstract undo(key: unknown, before: unknown): void;

  /** Whether nothing is stored. Unlike `size`, it does not count as a read for watches. */
  get isEmpty(): boolean {
    return this.count === 0;
  }

  get size(): number {
    this.changes.reads?.all(this);
    return this.count - (this.#expiredEntries?.size ?? 0);
  }

  get(rawKey: K): V | undefined {
    const key = this.#chooseNormalized(rawKey, normalizeKey(rawKey));
    return this.changes.lend(this.#lookUp(key), this, key);
  }

  has(key: K): boolean {
    return this.#lookUp(this.#chooseNormalized(key, normalizeKey(key))) !== undefined;
  }

  expiresAt(key: K): number | undefined {
    return this.#expiredEntries?.has(key) === true ? undefined : this.expiries?.get(key);
  }

  set(key: K, value: V, expiry?: Expiry): void {
    this.changes.requireOpen();
    const checked = checkStateKey(key);
    const copy = copyForStorage(value);
    // Drop the expired entry, so the key moves to the end.
    if (this.#expiredEntries?.replace(checked) === true) this.discard(checked);
    if (this.expiries?.set(checked, expiry) === false) this.discard(checked);
    else this.put(checked, copy);
  }

  delete(rawKey: K): boolean {
    this.changes.requireOpen();
    const key = this.#chooseNormalized(rawKey, normalizeKey(rawKey));
    return this.#expiredEntries?.has(key) !== true && this.discard(key);
  }

  /** Removes an entry and its expiry, even if it has expired. Returns whether the entry existed. */
  discard(key: K): boolean {
    this.expiries?.delete(key);
    return this.remove(key);
  }

  get #expiredEntries(): ExpiredEntries | undefined {
    return this.expiries?.expired?.();
  }

  /**
   * Chooses between a key or range as given and its normalized form, in which lone surrogates are replaced.
   * Stored format: a logged call (`sharesBytes` is then set) uses the original, as it did when it first ran.
   */
  #chooseNormalized<T>(original: T, stored: T): T {
    return this.changes.sharesBytes ? original : stored;
  }

  #lookUp(key: K): V | undefined {
    this.changes.reads?.key(this, key);
    const value = this.find(key);
    return value === undefined || this.#expiredEntries?.has(key) === true ? undefined : value;
  }

  /**
   * Throws if a range bound cannot be ordered. Stored format: a logged call (`sharesBytes` is then set) continues, as it
   * did when it first ran.
   *
   * @throws QuorateError with code `invalid-key`
   */
  #checkBound(name: string, bound: unknown): void {
    if (!isUnordered(bound) || this.changes.sharesBytes) return;
    const message = `${name} of the range is ${describeValue(bound)}; it must be a string, a number, or an array of these`;
    throw new QuorateError('invalid-key', message);
  }

  #unexpiredEntries(requested: Range<K> | undefined): Iterable<[K, V]> {
    this.#checkBound('from', requested?.from);
    this.#checkBound('to', requested?.to);
    const range = this.#chooseNormalized(requested, normalizeRange(requested));
    return this.#expiredEntries?.omitFrom((skips) => this.read(range, skips), this.count) ?? this.read(range);
  }

  redo(key: K, value: V | undefined): void {
    if (value === undefined) this.remove(key);
    else this.put(key, value);
  }

  storedAt(key: K): V | undefined {
    return this.find(key);
  }

  entries(range?: Range<K>): Iterable<[K, V]> {
    return this.#forUserCode(this.#unexpiredEntries(range));
  }

  *keys(range?: Range<K>): Generator<K> {
    for (const [key] of this.#unexpiredEntries(range)) yield key;
  }

  *values(range?: Range<K>): Generator<V> {
    for (const [, value] of this.entries(range)) yield value;
  }

  [Symbol.iterator](): Iterator<[K, V]> {
    return this.entries()[Symbol.iterator]();
  }

  /** Prepares each value for user code: `lend` copies its byte arrays, and guards it against writes. */
  *#forUserCode(entries: Iterable<[K, V]>): Generator<[K, V]> {
    for (const entry of entries) {
      entry[1] = this.changes.lend(entry[1], this, entry[0]);
      yield entry;
    }
  }

  load([key, value]: [K, V]): void {
    this.put(checkStateKey(key), copyForStorage(value));
  }
}
