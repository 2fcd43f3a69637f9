/**
 * The sorted storage under the replicated collections. Entries live in pages that are copied on write, so a snapshot or
 * an iteration gets a stable view without copying the data.
 */
import { intervalOf, isBefore, isSameKey, isTuple, type Interval, type Range, type StateKey } from './keys.ts';
import { insert, lowerBound, remove, SortedKeys } from './sorted-keys.ts';

/** The maximum number of entries in a page. A page is copied on its first change after a snapshot or iteration. */
const PAGE_ENTRIES = 256;

/** A block of consecutive entries, as parallel arrays. */
export interface Page<K, V> {
  readonly keys: readonly K[];
  readonly values: readonly V[];
}

class WritablePage<K extends StateKey, V> extends SortedKeys<K> implements Page<K, V> {
  readonly values: V[];
  /**
   * The copy-on-write generation: the number of snapshots taken before this page was created. If more were taken since,
   * the page is shared and must be copied before a change.
   */
  readonly epoch: number;

  constructor(keys: K[], values: V[], epoch: number) {
    super(keys);
    this.values = values;
    this.epoch = epoch;
  }

  /** Returns a copy to replace this page. Do not search or change this page afterwards. */
  copy(epoch: number): WritablePage<K, V> {
    const copy = new WritablePage(this.keys.slice(), this.values.slice(), epoch);
    copy.inherit(this);
    return copy;
  }
}

/**
 * A sorted map in copy-on-write pages. Taking a snapshot is O(1). A later change copies the affected page and the page
 * list, each at most once per snapshot.
 */
export class SortedPages<K extends StateKey, V> {
  /** Sorted by key. No page is empty. */
  #pages: WritablePage<K, V>[] = [];
  /** The inclusive upper bound of each page except the last. */
  readonly #bounds = new SortedKeys<K>([]);
  /** Whether a snapshot references the `#pages` array, which must then be copied before a change. */
  #isShared = false;
  #epoch = 0;
  #size = 0;
  /** The key of the last lookup; `null` if none. Cached because most changes follow a `get`. */
  #cachedKey: K | null = null;
  #cachedPageIndex = 0;
  #cachedOffset = 0;

  get size(): number {
    return this.#size;
  }

  /** The lowest key; `undefined` when there is none. */
  get firstKey(): K | undefined {
    return this.#pages[0]?.keys[0];
  }

  /** The highest key; `undefined` when there is none. */
  get lastKey(): K | undefined {
    return this.#pages.at(-1)?.keys.at(-1);
  }

  get(key: K): V | undefined {
    this.#seek(key);
    const page = this.#pages[this.#cachedPageIndex];
    return isSameKey(page?.keys[this.#cachedOffset], key) ? page?.values[this.#cachedOffset] : undefined;
  }

  #seek(key: K): void {
    if (key === this.#cachedKey) return;
    // Queues and the expiry index read the first key repeatedly, so skip the search for that key. String keys do not
    // get this shortcut, because the extra string comparison would slow down every lookup.
    const isFirst = typeof key !== 'string' && key === this.firstKey;
    this.#cachedPageIndex = isFirst ? 0 : this.#bounds.lowerBound(key);
    this.#cachedOffset = isFirst ? 0 : (this.#pages[this.#cachedPageIndex]?.lowerBound(key) ?? 0);
    this.#cachedKey = isTuple(key) ? null : key; // the caller may mutate a tuple
  }

  /** Returns the previous value. */
  set(key: K, value: V): V | undefined {
    this.#seek(key);
    const at = this.#cachedOffset;
    const page = this.#writablePage(this.#cachedPageIndex);
    if (!isSameKey(page.keys[at], key)) return void this.#insert(this.#cachedPageIndex, page, at, key, value);
    const before = page.values[at];
    page.values[at] = value;
    return before;
  }

  #insert(pageIndex: number, page: WritablePage<K, V>, at: number, key: K, value: V): void {
    const { keys, values, epoch } = page;
    this.#size++;
    this.#cachedKey = null;
    if (at === PAGE_ENTRIES && pageIndex === this.#pages.length - 1) {
      this.#bounds.insertKey(pageIndex, keys[at - 1]!);
      // Start a new page, so that ascending keys leave full pages.
      this.#pages.push(new WritablePage([key], [value], epoch));
      return;
    }
    page.insertKey(at, key);
    insert(values, at, value);
    if (keys.length <= PAGE_ENTRIES) return;
    const half = PAGE_ENTRIES / 2;
    const upper = new WritablePage(keys.splice(half), values.splice(half), epoch);
    this.#bounds.insertKey(pageIndex, keys[half - 1]!);
    this.#pages.splice(pageIndex, 1, new WritablePage(keys, values, epoch), upper);
  }

  /** Returns the removed value. */
  delete(key: K): V | undefined {
    const before = this.get(key);
    if (before === undefined) return undefined;
    const pageIndex = this.#cachedPageIndex;
    const at = this.#cachedOffset;
    this.#size--;
    this.#cachedKey = null;
    const page = this.#writablePage(pageIndex);
    page.removeKey(at);
    remove(page.values, at);
    if (page.keys.length === 0) this.#removePage(pageIndex);
    else if (page.keys.length < PAGE_ENTRIES / 4) this.#merge(pageIndex);
    return before;
  }

  /** Removes a page. Its key range goes to the next page, or to the previous page if it was the last. */
  #removePage(pageIndex: number): void {
    this.#pages.splice(pageIndex, 1);
    if (this.#pages.length > 0) this.#bounds.removeKey(Math.min(pageIndex, this.#pages.length - 1));
  }

  /** Merges a sparse page with a neighbour if both are small enough, to save memory. */
  #merge(pageIndex: number): void {
    for (let first = Math.max(pageIndex - 1, 0); first <= pageIndex; first++) {
      const left = this.#pages[first];
      const right = this.#pages[first + 1];
      if (left === undefined || right === undefined) continue;
      if (left.keys.length + right.keys.length > PAGE_ENTRIES / 2) continue;
      const keys = [...left.keys, ...right.keys];
      const values = [...left.values, ...right.values];
      this.#pages[first + 1] = new WritablePage(keys, values, this.#epoch);
      this.#removePage(first);
      return;
    }
  }

  /** A view of all entries that later changes do not affect. O(1). */
  snapshot(): readonly Page<K, V>[] {
    this.#epoch++;
    this.#isShared = true;
    return this.#pages;
  }

  /**
   * Iterates a snapshot of a range. If nothing has changed when the iteration ends, the snapshot is released, so that
   * the next change copies nothing.
   *
   * @throws InvalidOptionError for an invalid range
   */
  entries(range?: Range<K>): Generator<[K, V], void, undefined> {
    const wasShared = this.#isShared;
    return this.#iterateAndRelease(entriesOf(this.snapshot(), range), this.#epoch, wasShared);
  }

  *#iterateAndRelease(
    entries: Iterable<[K, V]>,
    epoch: number,
    wasShared: boolean,
  ): Generator<[K, V], void, undefined> {
    try {
      yield* entries;
    } finally {
      if (this.#isShared && this.#epoch === epoch) {
        this.#epoch--;
        this.#isShared = wasShared;
      }
    }
  }

  /** Returns a page that is safe to modify. First copies the page and the page list if a snapshot shares them. */
  #writablePage(pageIndex: number): WritablePage<K, V> {
    if (this.#isShared) this.#pages = this.#pages.slice();
    this.#isShared = false;
    const page = this.#pages[pageIndex];
    if (page?.epoch === this.#epoch) return page;
    return (this.#pages[pageIndex] = page?.copy(this.#epoch) ?? new WritablePage<K, V>([], [], this.#epoch));
  }
}

/** The entries of a snapshot in order. @throws InvalidOptionError for an invalid range */
export function entriesOf<K extends StateKey, V>(
  pages: readonly Page<K, V>[],
  range: Range<K> = {},
  skips?: (page: Page<K, V>) => boolean,
): Generator<[K, V], void, undefined> {
  return entriesIn(pages, intervalOf(range), range.reverse ?? false, skips);
}

function* entriesIn<K extends StateKey, V>(
  pages: readonly Page<K, V>[],
  { from, to }: Interval,
  reverse: boolean,
  skips: ((page: Page<K, V>) => boolean) | undefined,
): Generator<[K, V], void, undefined> {
  const first = from === undefined ? 0 : pageOf(pages, from);
  const last = to === undefined ? pages.length - 1 : pageOf(pages, to);
  const step = reverse ? -1 : 1;
  for (
    let pageIndex = reverse ? last : first;
    pageIndex >= first && pageIndex <= last && pageIndex < pages.length;
    pageIndex += step
  ) {
    if (skips?.(pages[pageIndex]!) === true) continue;
    const { keys, values } = pages[pageIndex]!;
    const begin = from === undefined ? 0 : lowerBound(keys, from);
    const end = to === undefined ? keys.length : lowerBound(keys, to);
    for (let at = reverse ? end - 1 : begin; at >= begin && at < end; at += step) yield [keys[at]!, values[at]!];
  }
}

/** The index of the last page whose first key is at most `key`; 0 if there is none. */
function pageOf(pages: readonly Page<StateKey, unknown>[], key: StateKey): number {
  let [low, high] = [0, pages.length - 1];
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if (isBefore(key, pages[middle]!.keys[0]!)) high = middle - 1;
    else low = middle;
  }
  return low;
}
