import { checkOptions } from '../../core/index.js';
import { isBefore, type Key } from '../key.js';

/** How many entries a page has at most. A change copies its page once after each snapshot and each loop. */
const PAGE_ENTRIES = 256;

/** Entries that stand together. The value of a key is at its place. */
export interface Page<K, V> {
  readonly keys: readonly K[];
  readonly values: readonly V[];
}

interface OwnPage<K, V> extends Page<K, V> {
  readonly keys: K[];
  readonly values: V[];
  /** The number of snapshots that were taken before it was made. They do not contain it. */
  readonly epoch: number;
}

/** Which entries a loop visits. */
export interface Range<K> {
  /** The first key. @defaultValue the lowest */
  readonly from?: K;
  /** The key before which it ends. @defaultValue none: it goes on to the highest */
  readonly to?: K;
  /** Whether the highest key comes first. @defaultValue `false` */
  readonly reverse?: boolean;
}

/**
 * Entries in the order of their keys, in pages that snapshots share: taking one costs nothing, and a change copies first what a
 * snapshot has, a page and the list of pages, each once.
 */
export class SortedPages<K extends Key, V> {
  /** Ascending; none is empty. */
  #pages: OwnPage<K, V>[] = [];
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
    return page?.keys[this.#at] === key ? page.values[this.#at] : undefined;
  }

  #seek(key: K): void {
    if (key === this.#sought) return;
    this.#place = pageOf(this.#pages, key);
    this.#at = placeOf(this.#pages[this.#place]?.keys ?? [], key);
    this.#sought = key;
  }

  /** Returns the value that was there before. */
  set(key: K, value: V): V | undefined {
    this.#seek(key);
    const at = this.#at;
    const page = this.#own(this.#place);
    if (page.keys[at] !== key) return void this.#insert(this.#place, page, at, key, value);
    const before = page.values[at];
    page.values[at] = value;
    return before;
  }

  #insert(place: number, { keys, values, epoch }: OwnPage<K, V>, at: number, key: K, value: V): void {
    this.#size++;
    this.#sought = null;
    if (at === PAGE_ENTRIES && place === this.#pages.length - 1) {
      this.#pages.push({ keys: [key], values: [value], epoch }); // keys that only grow leave full pages behind
      return;
    }
    keys.splice(at, 0, key);
    values.splice(at, 0, value);
    if (keys.length <= PAGE_ENTRIES) return;
    const half = PAGE_ENTRIES / 2;
    this.#pages.splice(place + 1, 0, { keys: keys.splice(half), values: values.splice(half), epoch });
  }

  /** Returns the value that was there. */
  delete(key: K): V | undefined {
    const before = this.get(key);
    if (before === undefined) return undefined;
    const [place, at] = [this.#place, this.#at];
    this.#size--;
    this.#sought = null;
    const { keys, values } = this.#own(place);
    keys.splice(at, 1);
    values.splice(at, 1);
    if (keys.length === 0) this.#pages.splice(place, 1);
    else if (keys.length < PAGE_ENTRIES / 4) this.#merge(place);
    return before;
  }

  /** Joins a page that has few entries left with one beside it, if there is room: nearly empty ones waste memory. */
  #merge(place: number): void {
    for (const first of [place - 1, place]) {
      const [left, right] = [this.#pages[first], this.#pages[first + 1]];
      if (left === undefined || right === undefined) continue;
      if (left.keys.length + right.keys.length > PAGE_ENTRIES / 2) continue;
      const { keys, values } = this.#own(first);
      keys.push(...right.keys);
      values.push(...right.values);
      this.#pages.splice(first + 1, 1);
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
    const copy = { keys: page?.keys.slice() ?? [], values: page?.values.slice() ?? [], epoch: this.#epoch };
    this.#pages[place] = copy;
    return copy;
  }
}

/** The entries of a snapshot in order. @throws InvalidOptionError when the range is none */
export function entriesOf<K extends Key, V>(
  pages: readonly Page<K, V>[],
  range: Range<K> = {},
): Generator<[K, V], void, undefined> {
  return entriesIn(pages, checkOptions('range', range, 'an object such as { from, to }'));
}

function* entriesIn<K extends Key, V>(
  pages: readonly Page<K, V>[],
  { from, to, reverse = false }: Range<K>,
): Generator<[K, V], void, undefined> {
  const first = from === undefined ? 0 : pageOf(pages, from);
  const last = to === undefined ? pages.length - 1 : pageOf(pages, to);
  const step = reverse ? -1 : 1;
  for (let place = reverse ? last : first; place >= first && place <= last && place < pages.length; place += step) {
    const { keys, values } = pages[place]!;
    const begin = from === undefined ? 0 : placeOf(keys, from);
    const end = to === undefined ? keys.length : placeOf(keys, to);
    for (let at = reverse ? end - 1 : begin; at >= begin && at < end; at += step) yield [keys[at]!, values[at]!];
  }
}

/** The last page whose first key is not behind this one; the first page when there is none. */
function pageOf<K extends Key>(pages: readonly Page<K, unknown>[], key: K): number {
  let [low, high] = [0, pages.length - 1];
  if (high > 0 && !isBefore(key, pages[high]!.keys[0]!)) return high; // most keys are new ones that only grow
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if (isBefore(key, pages[middle]!.keys[0]!)) high = middle - 1;
    else low = middle;
  }
  return low;
}

/** Where a key stands, or would stand. */
function placeOf(keys: readonly Key[], key: Key): number {
  let [low, high] = [0, keys.length];
  if (high > 0 && isBefore(keys[high - 1]!, key)) return high;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isBefore(keys[middle]!, key)) low = middle + 1;
    else high = middle;
  }
  return low;
}
