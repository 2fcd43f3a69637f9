/**
 * Fast binary search among sorted keys. Each string key gets an abbreviation: a number that packs a few of its
 * characters, and is cheaper to compare than the string.
 */
import { isBefore, type StateKey } from './keys.ts';

/** Lists with fewer keys than this are not abbreviated, since they are cheap to search anyway. */
const MIN_ABBREVIATED = 32;

/** How many characters an abbreviated key packs, at one byte each. Six bytes fit into the 53 bits of a safe integer. */
const ABBREVIATED_CHARS = 6;

/**
 * Keys in ascending order. A search among strings compares abbreviated keys, which are numbers in contiguous memory,
 * and reads a string only to break a tie. Fetching strings from memory would dominate the search.
 */
export class SortedKeys<K extends StateKey> {
  /** Changed by the methods of this class only. */
  readonly keys: K[];
  /**
   * The common prefix of all keys; `#abbreviations` encodes the characters after it. Both are computed by the first
   * search that needs them.
   */
  #prefix = '';
  #abbreviations: number[] | null = null;
  /** The index after the last lookup. Keys are often looked up in order, and then need no search. */
  #nextIndexHint = 0;

  constructor(keys: K[]) {
    this.keys = keys;
  }

  /** The index of a key, or its insertion point. */
  lowerBound(key: K): number {
    const { keys } = this;
    if (typeof key !== 'string' || keys.length < MIN_ABBREVIATED) return lowerBound(keys, key);
    if (this.#abbreviations === null && isBefore(keys[keys.length - 1]!, key)) return keys.length;
    const abbreviations = this.#abbreviations ?? this.#abbreviate();
    if (!key.startsWith(this.#prefix)) return key < this.#prefix ? 0 : keys.length;
    const target = abbreviationOf(key, this.#prefix.length);
    const hint = this.#nextIndexHint;
    const isNext = hint < keys.length && abbreviations[hint] === target && keys[hint] === key;
    const index = isNext ? hint : this.#search(abbreviations, target, key);
    this.#nextIndexHint = index + 1;
    return index;
  }

  #search(abbreviations: readonly number[], target: number, key: K): number {
    const { keys } = this;
    let low = 0;
    let high = keys.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      const candidate = abbreviations[middle]!;
      if (candidate < target || (candidate === target && isBefore(keys[middle]!, key))) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #abbreviate(): number[] {
    const prefix = (this.#prefix = commonPrefix(this.keys[0]!, this.keys.at(-1)!));
    return (this.#abbreviations = this.keys.map((key) => abbreviationOf(key, prefix.length)));
  }

  insertKey(at: number, key: K): void {
    insert(this.keys, at, key);
    if (this.#abbreviations === null) return;
    const hasCommonPrefix = typeof key === 'string' && key.startsWith(this.#prefix);
    if (hasCommonPrefix) insert(this.#abbreviations, at, abbreviationOf(key, this.#prefix.length));
    else this.#abbreviations = null;
  }

  removeKey(at: number): void {
    remove(this.keys, at);
    if (this.#abbreviations !== null) remove(this.#abbreviations, at);
  }

  /** Takes over the abbreviations of `other`, which has the same keys. Do not search or change `other` afterwards. */
  protected inherit(other: SortedKeys<K>): void {
    this.#prefix = other.#prefix;
    this.#abbreviations = other.#abbreviations;
  }
}

/** Inserts a value at an index. */
export function insert<V>(values: V[], at: number, value: V): void {
  if (at === values.length) values.push(value);
  else values.splice(at, 0, value);
}

/** Removes the value at an index. Queues remove index 0, for which `shift` is much faster than `splice`. */
export function remove(values: unknown[], at: number): void {
  if (at === 0) values.shift();
  else values.splice(at, 1);
}

/** Binary search: the index of a key in a sorted array, or its insertion point. */
export function lowerBound(keys: readonly StateKey[], key: StateKey): number {
  let low = 0;
  let high = keys.length;
  if (high > 0 && isBefore(keys[high - 1]!, key)) return high; // fast path for appending ascending keys
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isBefore(keys[middle]!, key)) low = middle + 1;
    else high = middle;
  }
  return low;
}

function commonPrefix(first: StateKey, last: StateKey): string {
  if (typeof first !== 'string' || typeof last !== 'string') return '';
  let length = 0;
  while (length < first.length && first[length] === last[length]) length++;
  return first.slice(0, length);
}

/**
 * Packs the code units from offset `from` into a number. A lower number means a lower key; equal numbers are
 * inconclusive.
 */
function abbreviationOf(key: StateKey, from: number): number {
  if (typeof key !== 'string') return typeof key === 'number' ? -1 : Infinity;
  let number = 0;
  let unit = 0;
  for (let at = from; at < from + ABBREVIATED_CHARS; at++) {
    // A code unit of 0xff or more is clamped to 0xff, and so are all later units. Otherwise the later units could
    // misorder two keys that differ in the clamped unit.
    if (unit < 0xff) unit = at < key.length ? Math.min(key.charCodeAt(at), 0xff) : 0;
    number = number * 0x100 + unit;
  }
  return number;
}
