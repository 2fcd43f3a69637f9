import { intervalOf, isBefore, isSameKey, isTuple, type Interval, type Range, type StateKey } from './keys.js';
import { insert, placeOf, remove, SortedKeys } from './sorted-keys.js';

/** How many entries a page has at most. A change copies its page once after each snapshot and each loop. */
const PAGE_ENTRIES = 256;

/** Entries that stand together. The value of a key is at its place. */
export interface Page<K, V> {
  readonly keys: readonly K[];
  readonly values: readonly V[];
}

class OwnPage<K extends StateKey, V> extends SortedKeys<K> implements Page<K, V> {
  readonly values: V[];
  /** The number of snapshots that were taken before it was made. They do not contain it. */
  readonly epoch: number;

  constructor(keys: K[], values: V[], epoch: number) {
    super(keys);
    this.values = values;
    this.epoch = epoch;
  }

  /** A copy that takes its place. */
  copy(epoch: number): OwnPage<K, V> {
    const copy = new OwnPage(this.keys.slice(), this.values.slice(), epoch);
    copy.inherit(this);
    return copy;
  }
}

/**
 * Entries in the order of their keys, in pages that snapshots share: taking one costs nothing, and a change copies first what a
 * snapshot has, a page and the list of pages, each once.
 */
export class SortedPages<K extends StateKey, V> {
  /** Ascending; none is empty. */
  #pages: OwnPage<K, V>[] = [];
  /** For each page but the last one, the highest key that belongs there. */
  readonly #bounds = new SortedKeys<K>([]);
  #isShared = false;
  #epoch = 0;
  #size = 0;
  /** The key that was looked for last, as most changes follow a `get`, and where it stands or would stand; `null` for none. */
  #sought: K | null = null;
  #place = 0;
  #at = 0;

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
    const page = this.#pages[this.#place];
    return isSameKey(page?.keys[this.#at], key) ? page?.values[this.#at] : undefined;
  }

  #seek(key: K): void {
    if (key === this.#sought) return;
    // Queues and expiry take the first key again and again. Texts are left out: comparing them would slow all searches.
    const isFirst = typeof key !== 'string' && key === this.firstKey;
    this.#place = isFirst ? 0 : this.#bounds.placeOf(key);
    this.#at = isFirst ? 0 : (this.#pages[this.#place]?.placeOf(key) ?? 0);
    this.#sought = isTuple(key) ? null : key; // its owner may change a tuple
  }

  /** Returns the value that was there before. */
  set(key: K, value: V): V | undefined {
    this.#seek(key);
    const at = this.#at;
    const page = this.#own(this.#place);
    if (!isSameKey(page.keys[at], key)) return void this.#insert(this.#place, page, at, key, value);
    const before = page.values[at];
    page.values[at] = value;
    return before;
  }

  #insert(place: number, page: OwnPage<K, V>, at: number, key: K, value: V): void {
    const { keys, values, epoch } = page;
    this.#size++;
    this.#sought = null;
    if (at === PAGE_ENTRIES && place === this.#pages.length - 1) {
      this.#bounds.insertKey(place, keys[at - 1]!);
      this.#pages.push(new OwnPage([key], [value], epoch)); // keys that only grow leave full pages behind
      return;
    }
    page.insertKey(at, key);
    insert(values, at, value);
    if (keys.length <= PAGE_ENTRIES) return;
    const half = PAGE_ENTRIES / 2;
    const upper = new OwnPage(keys.splice(half), values.splice(half), epoch);
    this.#bounds.insertKey(place, keys[half - 1]!);
    this.#pages.splice(place, 1, new OwnPage(keys, values, epoch), upper);
  }

  /** Returns the value that was there. */
  delete(key: K): V | undefined {
    const before = this.get(key);
    if (before === undefined) return undefined;
    const place = this.#place;
    const at = this.#at;
    this.#size--;
    this.#sought = null;
    const page = this.#own(place);
    page.removeKey(at);
    remove(page.values, at);
    if (page.keys.length === 0) this.#removePage(place);
    else if (page.keys.length < PAGE_ENTRIES / 4) this.#merge(place);
    return before;
  }

  /** Its keys belong to the next page from now on, those of the last one to the page before it. */
  #removePage(place: number): void {
    this.#pages.splice(place, 1);
    if (this.#pages.length > 0) this.#bounds.removeKey(Math.min(place, this.#pages.length - 1));
  }

  /** Joins a page that has few entries left with one beside it, if there is room: nearly empty ones waste memory. */
  #merge(place: number): void {
    for (let first = Math.max(place - 1, 0); first <= place; first++) {
      const left = this.#pages[first];
      const right = this.#pages[first + 1];
      if (left === undefined || right === undefined) continue;
      if (left.keys.length + right.keys.length > PAGE_ENTRIES / 2) continue;
      const keys = [...left.keys, ...right.keys];
      const values = [...left.values, ...right.values];
      this.#pages[first + 1] = new OwnPage(keys, values, this.#epoch);
      this.#removePage(first);
      return;
    }
  }

  /** All entries as of this call, whatever is changed later. O(1). */
  snapshot(): readonly Page<K, V>[] {
    this.#epoch++;
    this.#isShared = true;
    return this.#pages;
  }

  /**
   * The entries of a range as of this call. A loop that ends before anything has changed gives its snapshot back, so that the next change
   * copies nothing.
   *
   * @throws InvalidOptionError when the range is none
   */
  entries(range?: Range<K>): Generator<[K, V], void, undefined> {
    const wasShared = this.#isShared;
    return this.#givingBack(entriesOf(this.snapshot(), range), this.#epoch, wasShared);
  }

  *#givingBack(entries: Iterable<[K, V]>, epoch: number, wasShared: boolean): Generator<[K, V], void, undefined> {
    try {
      yield* entries;
    } finally {
      if (this.#isShared && this.#epoch === epoch) {
        this.#epoch--;
        this.#isShared = wasShared;
      }
    }
  }

  /** The page at a place, for changes: no snapshot has it, nor the list in which it stands. */
  #own(place: number): OwnPage<K, V> {
    if (this.#isShared) this.#pages = this.#pages.slice();
    this.#isShared = false;
    const page = this.#pages[place];
    if (page?.epoch === this.#epoch) return page;
    return (this.#pages[place] = page?.copy(this.#epoch) ?? new OwnPage<K, V>([], [], this.#epoch));
  }
}

/** The entries of a snapshot in order. @throws InvalidOptionError when the range is none */
export function entriesOf<K extends StateKey, V>(
  pages: readonly Page<K, V>[],
  range: Range<K> = {},
  skips?: (page: Page<K, V>) => boolean,
): Generator<[K, V], void, undefined> {
  return entriesIn(pages, intervalOf(range as Range<StateKey>), range.reverse ?? false, skips);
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
  for (let place = reverse ? last : first; place >= first && place <= last && place < pages.length; place += step) {
    if (skips?.(pages[place]!) === true) continue;
    const { keys, values } = pages[place]!;
    const begin = from === undefined ? 0 : placeOf(keys, from);
    const end = to === undefined ? keys.length : placeOf(keys, to);
    for (let at = reverse ? end - 1 : begin; at >= begin && at < end; at += step) yield [keys[at]!, values[at]!];
  }
}

/** The last page whose first key is not behind this one; the first page when there is none. */
function pageOf(pages: readonly Page<StateKey, unknown>[], key: StateKey): number {
  let [low, high] = [0, pages.length - 1];
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if (isBefore(key, pages[middle]!.keys[0]!)) high = middle - 1;
    else low = middle;
  }
  return low;
}
