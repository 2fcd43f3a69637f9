/**
 * A sorted set of keys that can quickly checksum any key range. The entries are stored in pages, each of which caches
 * the sum of its hashes.
 */
import { InvalidOptionError } from '../../../core/errors.ts';
import { hashKey32, type Key } from '../../../hashing/key.ts';
import { Page, type RangeEntry, type RangeSum } from './page.ts';

/** How many entries a page has at most. */
const PAGE_ENTRIES = 256;

/** The maximum key length, in characters. It ensures that the bounds of a range fit into a message. */
export const MAX_KEY_LENGTH = 512;

/** A part of a range. Its entries come before the key `to`; if `to` is `null`, the part has no upper bound. */
export interface RangePart extends RangeSum {
  readonly to: string | null;
}

/** A position between two entries: a page index, and an index within that page. */
interface Position {
  readonly page: number;
  readonly at: number;
}

/**
 * The sorted keys of a replica, each with a hash of its version. With {@link beginComparison} and
 * {@link answerComparison}, two replicas find the keys in which they differ, and send almost nothing about the other
 * keys.
 *
 * Update the set whenever your data changes. Keys that change together should sort together: for example, start the key
 * of an event with its time in a sortable form. An entry takes 24 bytes besides its key.
 */
export class RangeSet {
  /** Sorted by key. No page is empty. */
  readonly #pages: Page[] = [];
  #size = 0;

  /** How many entries there are. */
  get size(): number {
    return this.#size;
  }

  /**
   * Adds an entry, or gives it another version. O(log size).
   *
   * @param key - at most 512 characters
   * @param version - anything that changes whenever the value changes: a timestamp, or the encoded value
   * @throws InvalidOptionError when the key is not a string or is too long
   */
  set(key: string, version: Key): void {
    if (typeof key !== 'string' || key.length > MAX_KEY_LENGTH)
      throw new InvalidOptionError('key', key, `a string of at most ${MAX_KEY_LENGTH} characters`);
    // Hash the key with the version, so that the sum changes when two keys swap versions.
    const entry = { key, high: hashKey32(version, hashKey32(key, 1)), low: hashKey32(version, hashKey32(key, 2)) };
    const { page: pageIndex, at } = this.#seek(key);
    const page = (this.#pages[pageIndex] ??= new Page());
    if (page.keys[at] === key) return page.setHash(at, entry);
    page.insert(at, entry);
    this.#size++;
    if (page.keys.length > PAGE_ENTRIES) this.#splitPage(pageIndex, at);
  }

  /** Removes an entry, and returns whether it was there. O(log size). */
  delete(key: string): boolean {
    const { page: pageIndex, at } = this.#seek(key);
    const page = this.#pages[pageIndex];
    if (page?.keys[at] !== key) return false;
    page.remove(at);
    this.#size--;
    if (page.keys.length < PAGE_ENTRIES / 4) this.#mergePage(pageIndex);
    return true;
  }

  /** The count and hash sum of the entries from the key `from` (inclusive) to the key `to` (exclusive). */
  sum(from: string, to: string | null): RangeSum {
    return this.#sumOf(this.#seek(from), this.#endPosition(to));
  }

  /** The entries from the key `from` (inclusive) to the key `to` (exclusive). */
  *entries(from: string, to: string | null): Generator<RangeEntry, void, undefined> {
    const end = this.#endPosition(to);
    for (let { page, at } = this.#seek(from); page <= end.page && page < this.#pages.length; page++, at = 0) {
      const last = page === end.page ? end.at : this.#pages[page]!.keys.length;
      for (; at < last; at++) yield this.#pages[page]!.entry(at);
    }
  }

  /** Splits a range into at most `count` parts of about equal size. No part is empty, unless the range is. */
  *parts(from: string, to: string | null, count: number): Generator<RangePart, void, undefined> {
    const end = this.#endPosition(to);
    let start = this.#seek(from);
    let { count: left } = this.#sumOf(start, end);
    for (let parts = Math.min(count, left); parts > 1; parts--) {
      const length = Math.ceil(left / parts);
      const next = this.#positionAfter(start, length);
      yield { ...this.#sumOf(start, next), to: this.#boundAt(next) };
      start = next;
      left -= length;
    }
    yield { ...this.#sumOf(start, end), to };
  }

  #endPosition(to: string | null): Position {
    return to === null ? { page: this.#pages.length, at: 0 } : this.#seek(to);
  }

  #sumOf(start: Position, end: Position): RangeSum {
    let [count, high, low] = [0, 0, 0];
    for (let { page, at } = start; page <= end.page && page < this.#pages.length; page++, at = 0) {
      const part = this.#pages[page]!.sum(at, page === end.page ? end.at : this.#pages[page]!.keys.length);
      count += part.count;
      high += part.high;
      low += part.low;
    }
    return { count, high: high >>> 0, low: low >>> 0 };
  }

  /** The position `count` entries further on. An entry must exist there. */
  #positionAfter({ page, at }: Position, count: number): Position {
    let left = at + count;
    while (left >= this.#pages[page]!.keys.length) left -= this.#pages[page++]!.keys.length;
    return { page, at: left };
  }

  /** The shortest separator at a position: a string greater than the previous key, and not greater than the next. */
  #boundAt({ page, at }: Position): string {
    const key = this.#pages[page]!.keys[at]!;
    const before = at > 0 ? this.#pages[page]!.keys[at - 1]! : this.#pages[page - 1]!.keys.at(-1)!;
    let prefixLength = 0;
    while (key[prefixLength] === before[prefixLength]) prefixLength++;
    return key.slice(0, prefixLength + 1);
  }

  /** The position of a key, or its insertion point. */
  #seek(key: string): Position {
    let [low, high] = [0, this.#pages.length - 1];
    const last = this.#pages.at(-1)?.keys;
    // Fast path for ascending keys.
    if (last !== undefined && key > last.at(-1)!) return { page: high, at: last.length };
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (key < this.#pages[middle]!.keys[0]!) high = middle - 1;
      else low = middle;
    }
    const keys = this.#pages[low]?.keys ?? [];
    let [from, to] = [0, keys.length];
    while (from < to) {
      const middle = (from + to) >> 1;
      if (keys[middle]! < key) from = middle + 1;
      else to = middle;
    }
    return { page: low, at: from };
  }

  /** Splits an overfull page. After an append it splits at the end, so ascending keys leave full pages. */
  #splitPage(pageIndex: number, at: number): void {
    const next = this.#pages[pageIndex]!.split(at === PAGE_ENTRIES ? PAGE_ENTRIES : PAGE_ENTRIES / 2);
    this.#pages.splice(pageIndex + 1, 0, next);
  }

  /** Merges a sparse page with a neighbour if both are small enough, to save memory. */
  #mergePage(pageIndex: number): void {
    const first = Math.max(0, Math.min(pageIndex, this.#pages.length - 2));
    const [left, right] = [this.#pages[first]!, this.#pages[first + 1]];
    if (right !== undefined && left.keys.length + right.keys.length <= PAGE_ENTRIES / 2) {
      left.append(right);
      this.#pages.splice(first + 1, 1);
    }
    if (this.#pages[pageIndex]?.keys.length === 0) this.#pages.splice(pageIndex, 1);
  }
}
