/**
 * Compact hash tables for embedded streams: recent record ids for deduplication, and the keys of versioned streams.
 * They live in typed arrays, which snapshots store as they are.
 */
import { mix32 } from '../../../hashing/mix.ts';
import { DEDUPE_WINDOW_MS } from '../engine.ts';
import { SKIP_INTERVAL, type KeyLinks } from './frames.ts';

/** A 96-bit hash of an id or a key. */
export type Digest = readonly [number, number, number];

const DIGEST_WORDS = 3;

/** Hashes a byte range into a 96-bit digest. @param seed - the partition's seed */
export function digestOf(bytes: Uint8Array, from: number, to: number, seed: number): Digest {
  let [a, b, c] = [seed ^ 0x6a09_e667, mix32(seed), 0x3c6e_f372];
  for (let at = from; at < to; at++) {
    const byte = bytes[at]! + 1;
    a = Math.imul(a ^ byte, 0x9e37_79b1) + (c >>> 13);
    b = Math.imul(b ^ byte, 0x85eb_ca6b) + (a >>> 15);
    c = Math.imul(c ^ byte, 0xc2b2_ae35) + (b >>> 16);
  }
  a = mix32(a ^ mix32(c));
  b = mix32(b ^ a);
  return [a, b, mix32(c ^ b)];
}

function ceilPowerOfTwo(count: number): number {
  return 1 << (32 - Math.clz32(count - 1));
}

/** An off-heap hash table from digests to rows of 32-bit words. Rows are never removed. */
class Table {
  size: number;
  words: Uint32Array;
  readonly #width: number;
  /** The open-addressing index. A slot holds its row's start in `words` plus one, so that 0 means empty. */
  #slots = new Uint32Array(0);

  constructor(fields: number, words: Uint32Array = new Uint32Array(0)) {
    this.#width = DIGEST_WORDS + fields;
    this.words = words;
    this.size = words.length / this.#width;
    this.#rehash();
  }

  /** A view of the rows, not a copy. */
  get rows(): Uint32Array {
    return this.words.subarray(0, this.size * this.#width);
  }

  /** Returns the index in `words` of the row's first field, or -1 if the digest is absent. */
  find(digest: Digest): number {
    const { words } = this;
    const mask = this.#slots.length - 1;
    for (let slot = digest[0] & mask; ; slot = (slot + 1) & mask) {
      const row = this.#slots[slot]! - 1;
      if (row < 0) return -1;
      if (words[row] === digest[0] && words[row + 1] === digest[1] && words[row + 2] === digest[2])
        return row + DIGEST_WORDS;
    }
  }

  /** Adds a zeroed row for a new digest, and returns the index of its first field. */
  add(digest: Digest): number {
    const row = this.size++ * this.#width;
    if (row === this.words.length) {
      const old = this.words;
      (this.words = new Uint32Array(ceilPowerOfTwo(this.size) * this.#width)).set(old);
    }
    for (let word = 0; word < DIGEST_WORDS; word++) this.words[row + word] = digest[word]!;
    if (2 * this.size > this.#slots.length) this.#rehash();
    else this.#insertSlot(row);
    return row + DIGEST_WORDS;
  }

  #rehash(): void {
    this.#slots = new Uint32Array(2 * ceilPowerOfTwo(Math.max(this.size, 1)));
    for (let row = 0; row < this.size; row++) this.#insertSlot(row * this.#width);
  }

  #insertSlot(row: number): void {
    const mask = this.#slots.length - 1;
    let slot = this.words[row]! & mask;
    while (this.#slots[slot] !== 0) slot = (slot + 1) & mask;
    this.#slots[slot] = row + 1;
  }
}

const IDS_PER_GENERATION = 2 ** 18;
const FULL_GENERATIONS = 4;

/** An id is remembered for its table's window, unless this many newer ids arrive first. */
export const MAX_RECENT_IDS = FULL_GENERATIONS * IDS_PER_GENERATION;

/** The arrival times of the first and the last record id in a generation: a set of ids that expire together. */
export type GenerationSpan = readonly [first: number, last: number];

/**
 * The recent record ids of all streams, for deduplication, each with its record's version. Ids expire one generation at
 * a time.
 */
export class RecentRecordIds {
  /** The time of the newest id that was evicted before it expired; `null` if there is none. */
  evictedAt: number | null = null;
  readonly #windowMs: number;
  /** Ordered from oldest to newest. */
  readonly #generations: { readonly first: number; last: number; readonly table: Table }[];

  constructor(saved: readonly (readonly [GenerationSpan, Uint32Array])[] = [], windowMs = DEDUPE_WINDOW_MS) {
    this.#windowMs = windowMs;
    this.#generations = saved.map(([[first, last], rows]) => ({ first, last, table: new Table(1, rows) }));
  }

  /** `undefined` for an id that is not known. */
  versionOf(id: Digest): number | undefined {
    for (const { table } of this.#generations) {
      const at = table.find(id);
      if (at >= 0) return table.words[at];
    }
    return undefined;
  }

  add(id: Digest, version: number, time: number): void {
    let newest = this.#generations.at(-1);
    if (newest === undefined || newest.table.size === IDS_PER_GENERATION || time - newest.first > this.#windowMs) {
      if (this.#generations.length > FULL_GENERATIONS) this.evictedAt = this.#generations.shift()!.last;
      this.#generations.push((newest = { first: time, last: time, table: new Table(1) }));
    }
    const at = newest.table.add(id);
    newest.table.words[at] = version;
    newest.last = time;
  }

  expire(time: number): void {
    while (time - (this.#generations[0]?.last ?? time) > this.#windowMs) this.#generations.shift();
  }

  /** Returns the generations for a snapshot. Rows never change, so they are not copied. */
  save(): (readonly [GenerationSpan, Uint32Array])[] {
    return this.#generations.map(({ first, last, table }) => [[first, last], table.rows]);
  }
}

/** A key of a versioned stream. Its position fields refer to frames in the key's partition. */
export interface KeyIndexEntry {
  readonly version: number;
  /** The position of the key's newest record. */
  readonly last: number;
  /** The skip pointer: the position of the key's last record whose version is a multiple of `SKIP_INTERVAL`. */
  readonly leap: number;
  /** The size of the key's records, measured by `recordBytes`. */
  readonly bytes: number;
  /** The index of the command that erased the key; 0 if the key is not erased. */
  readonly erasedAt: number;
}

/**
 * Word offsets of a key's fields. The version takes one word, and each other field two. An erased key has the version
 * `ERASED`, and stores `erasedAt` instead of `bytes`.
 */
const [LAST, SKIP_TO, BYTES, KEY_FIELDS] = [1, 3, 5, 7];
const ERASED = 2 ** 32 - 1;

/** The sentinel position for "no record". */
export const NO_POSITION = Number.MAX_SAFE_INTEGER;

export const NEW_KEY: KeyIndexEntry = { version: 0, last: NO_POSITION, leap: NO_POSITION, bytes: 0, erasedAt: 0 };

/** The keys of a partition, in 48 bytes each. */
export class KeyIndex {
  readonly #table: Table;

  constructor(rows?: Uint32Array) {
    this.#table = new Table(KEY_FIELDS, rows);
  }

  get size(): number {
    return this.#table.size;
  }

  get(digest: Digest): KeyIndexEntry {
    const at = this.#table.find(digest);
    return at < 0 ? NEW_KEY : this.#keyAt(at);
  }

  /** Registers a new record of the key at `position`, and returns the links for the record's head. */
  extend(digest: Digest, position: number, bytes: number): KeyLinks {
    const key = this.get(digest);
    const version = key.version + 1;
    this.#set(digest, version, position, version % SKIP_INTERVAL === 0 ? position : key.leap, key.bytes + bytes);
    return { version, previous: key.last, leap: key.leap };
  }

  erase(digest: Digest, index: number): void {
    this.#set(digest, ERASED, this.get(digest).last, NO_POSITION, index);
  }

  *erasedAfter(index: number): Generator<KeyIndexEntry> {
    const { rows } = this.#table;
    for (let at = DIGEST_WORDS; at < rows.length; at += DIGEST_WORDS + KEY_FIELDS)
      if (rows[at] === ERASED && this.#readNumber(at + BYTES) > index) yield this.#keyAt(at);
  }

  save(): Uint32Array {
    return this.#table.rows.slice();
  }

  #keyAt(at: number): KeyIndexEntry {
    const [version, last, bytes] = [this.#table.words[at]!, this.#readNumber(at + LAST), this.#readNumber(at + BYTES)];
    if (version === ERASED) return { ...NEW_KEY, last, erasedAt: bytes };
    return { version, last, leap: this.#readNumber(at + SKIP_TO), bytes, erasedAt: 0 };
  }

  #readNumber(at: number): number {
    return this.#table.words[at]! + this.#table.words[at + 1]! * 2 ** 32;
  }

  #set(digest: Digest, version: number, ...numbers: [last: number, leap: number, bytes: number]): void {
    let at = this.#table.find(digest);
    if (at < 0) at = this.#table.add(digest);
    const { words } = this.#table;
    words[at++] = version;
    for (const number of numbers) {
      words[at++] = number % 2 ** 32;
      words[at++] = number / 2 ** 32;
    }
  }
}
