/** Two 32-bit hashes, or two sums of such hashes modulo 2^32. */
export interface RangeHash {
  readonly high: number;
  readonly low: number;
}

/** An entry of a set. */
export interface RangeEntry extends RangeHash {
  readonly key: string;
}

/**
 * A summary of a part of a set: the number of entries and the sum of their hashes. Equal summaries mean equal entries.
 */
export interface RangeSum extends RangeHash {
  readonly count: number;
}

/** A page of a `RangeSet`: consecutive entries in key order, and the cached sum of their hashes. */
export class Page {
  readonly keys: string[] = [];
  readonly #highs: number[] = [];
  readonly #lows: number[] = [];
  #high = 0;
  #low = 0;

  insert(at: number, { key, high, low }: RangeEntry): void {
    insertInto(this.keys, at, key);
    insertInto(this.#highs, at, high);
    insertInto(this.#lows, at, low);
    this.#add(high, low);
  }

  remove(at: number): void {
    this.#add(-this.#highs[at]!, -this.#lows[at]!);
    this.keys.splice(at, 1);
    this.#highs.splice(at, 1);
    this.#lows.splice(at, 1);
  }

  /** Replaces the hash of the entry at index `at`. */
  setHash(at: number, { high, low }: RangeHash): void {
    this.#add(high - this.#highs[at]!, low - this.#lows[at]!);
    this.#highs[at] = high;
    this.#lows[at] = low;
  }

  /** Moves the entries from index `at` onwards into a new page. */
  split(at: number): Page {
    const page = new Page();
    const { high, low } = this.sum(at, this.keys.length);
    page.#appendEntries(this.keys.splice(at), this.#highs.splice(at), this.#lows.splice(at), { high, low });
    this.#add(-high, -low);
    return page;
  }

  /** Appends the entries of the next page. */
  append(page: Page): void {
    this.#appendEntries(page.keys, page.#highs, page.#lows, { high: page.#high, low: page.#low });
  }

  #appendEntries(
    keys: readonly string[],
    highs: readonly number[],
    lows: readonly number[],
    { high, low }: RangeHash,
  ): void {
    this.keys.push(...keys);
    this.#highs.push(...highs);
    this.#lows.push(...lows);
    this.#add(high, low);
  }

  #add(high: number, low: number): void {
    this.#high = (this.#high + high) >>> 0;
    this.#low = (this.#low + low) >>> 0;
  }

  entry(at: number): RangeEntry {
    return { key: this.keys[at]!, high: this.#highs[at]!, low: this.#lows[at]! };
  }

  /** The sum of the entries from index `from` (inclusive) to `to` (exclusive). O(1) for the whole page. */
  sum(from: number, to: number): RangeSum {
    if (from === 0 && to === this.keys.length) return { count: to, high: this.#high, low: this.#low };
    let [high, low] = [0, 0];
    for (let at = from; at < to; at++) {
      high += this.#highs[at]!;
      low += this.#lows[at]!;
    }
    return { count: Math.max(0, to - from), high: high >>> 0, low: low >>> 0 };
  }
}

/** Inserts an item. Uses `push` at the end of the array, because `splice` is much slower. */
function insertInto<Item>(items: Item[], at: number, item: Item): void {
  if (at === items.length) items.push(item);
  else items.splice(at, 0, item);
}
