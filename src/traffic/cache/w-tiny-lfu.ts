/**
 * The W-TinyLFU eviction policy. New entries start in a small LRU window. If their estimated frequency is high enough,
 * they move on to the probation segment, and after another hit to the protected segment. `Entry.mark` holds an entry's
 * segment.
 */
import { EntryList, type Entry, type EvictionPolicy } from './entry.ts';
import { hashText, mix } from './hash-key.ts';

const [WINDOW, PROBATION, PROTECTED] = [0, 1, 2];
/** The fraction of all entries that the window holds. */
const WINDOW_SHARE = 0.01;
/** The largest fraction of the entries outside the window that can be protected. */
const PROTECTED_SHARE = 0.8;
/**
 * Normally a new entry (the candidate) replaces an old entry (the victim) only if it is used more often. A candidate
 * with at least this many uses is also admitted at random. Otherwise an attacker could inflate the victim's count
 * through hash collisions, and block all admissions.
 */
const RANDOM_ADMIT_MIN_USES = 6;
const RANDOM_ADMIT_CHANCE = 1 / 128;

/**
 * W-TinyLFU (Einziger et al. 2017), as in Caffeine: a new entry replaces an old one only if its key was recently used
 * more often, counting uses while it was not cached. Of the three policies, it has the most hits when some keys stay
 * popular, and only it has hits when keys are read in a loop longer than the cache. Hits cost more, and each entry
 * takes 16 to 32 more bytes.
 *
 * It tracks the frequency of strings, numbers and other primitive keys. An object key counts as new each time it is
 * added.
 */
export class WTinyLfu implements EvictionPolicy {
  readonly #random: () => number;
  readonly #sketch = new FrequencySketch();
  readonly #window = new EntryList();
  readonly #probation = new EntryList();
  readonly #protected = new EntryList();

  constructor(random: () => number) {
    this.#random = random;
  }

  add(entry: Entry): void {
    entry.hash = this.#hashOf(entry.key);
    this.#window.append(entry);
    this.#sketch.reserve(this.#size);
    this.#sketch.add(entry.hash);
    if (this.#window.size > this.#windowSize) this.#move(this.#window.first!, PROBATION);
  }

  touch(entry: Entry): void {
    this.#sketch.add(entry.hash);
    if (entry.mark !== PROBATION) return this.#listOf(entry).moveToEnd(entry);
    this.#move(entry, PROTECTED);
    const maxProtected = PROTECTED_SHARE * (this.#size - this.#windowSize);
    if (this.#protected.size > maxProtected) this.#move(this.#protected.first!, PROBATION);
  }

  remove(entry: Entry): void {
    this.#listOf(entry).remove(entry);
  }

  evict(): Entry {
    const victim = this.#probation.first ?? this.#protected.first;
    const candidate = this.#window.size < this.#windowSize ? undefined : this.#window.first;
    let evicted = victim ?? candidate!;
    if (victim !== undefined && candidate !== undefined) {
      if (this.#admits(candidate, victim)) this.#move(candidate, PROBATION);
      else evicted = candidate;
    }
    this.remove(evicted);
    return evicted;
  }

  get #size(): number {
    return this.#window.size + this.#probation.size + this.#protected.size;
  }

  get #windowSize(): number {
    return Math.max(1, Math.floor(WINDOW_SHARE * this.#size));
  }

  #admits(candidate: Entry, victim: Entry): boolean {
    const [uses, victimUses] = [this.#sketch.get(candidate.hash), this.#sketch.get(victim.hash)];
    return uses > victimUses || (uses >= RANDOM_ADMIT_MIN_USES && this.#random() < RANDOM_ADMIT_CHANCE);
  }

  #move(entry: Entry, segment: number): void {
    this.#listOf(entry).remove(entry);
    entry.mark = segment;
    this.#listOf(entry).append(entry);
  }

  #listOf({ mark }: Entry): EntryList {
    return mark === WINDOW ? this.#window : mark === PROBATION ? this.#probation : this.#protected;
  }

  #hashOf(key: unknown): number {
    if (typeof key === 'number' && key === (key | 0)) return mix(key);
    const isPrimitive =
      (typeof key !== 'object' || key === null) && typeof key !== 'function' && typeof key !== 'symbol';
    return isPrimitive ? hashText(String(key), 0) : Math.floor(this.#random() * 2 ** 32);
  }
}

const MAX_COUNT = 15;
/** Sketch bytes per cache entry: enough that few keys collide on all their counters. */
const BYTES_PER_ENTRY = 16;
/**
 * Counters are grouped in 64-byte blocks, the size of a CPU cache line. A block has four rows of 16, and a key uses one
 * counter per row.
 */
const BLOCK_BITS = 6;
/**
 * All counters are halved after this many uses per block (20 per entry), so that old popularity decays. If they were
 * halved sooner, the counts of equally popular keys would differ by one, and those keys would evict each other.
 */
const USES_PER_BLOCK = 80;

/**
 * Estimates how often keys were used recently, including evicted keys. A count-min sketch: a count can be too high,
 * never too low. Takes 16 to 32 bytes for each entry of the cache.
 */
export class FrequencySketch {
  /** The base-2 logarithm of the number of blocks. */
  #blockBits = 4;
  #counts = new Uint8Array(1 << (this.#blockBits + BLOCK_BITS));
  #uses = 0;

  /** Grows the sketch to fit this many entries, preserving the counts. */
  reserve(entries: number): void {
    while (BYTES_PER_ENTRY * entries > this.#counts.length) {
      const counts = this.#counts;
      this.#counts = new Uint8Array(2 * counts.length);
      // Block i splits into blocks 2i and 2i + 1, so copy its counters to both.
      for (let offset = 0; offset < counts.length; offset += 1 << BLOCK_BITS) {
        const block = counts.subarray(offset, offset + (1 << BLOCK_BITS));
        this.#counts.set(block, 2 * offset);
        this.#counts.set(block, 2 * offset + (1 << BLOCK_BITS));
      }
      this.#blockBits++;
    }
  }

  /** Counts a use of a key. */
  add(hash: number): void {
    const minCount = this.get(hash);
    if (minCount === MAX_COUNT) return;
    const counts = this.#counts;
    const block = this.#blockOf(hash);
    for (let row = 0; row < 4; row++) {
      const offset = block + counterOffset(row, hash);
      if (counts[offset] === minCount) counts[offset]++; // higher counters were raised by colliding keys
    }
    if (++this.#uses >= USES_PER_BLOCK << this.#blockBits) this.#halve();
  }

  /** How often a key was used, from 0 to 15. */
  get(hash: number): number {
    const counts = this.#counts;
    const block = this.#blockOf(hash);
    let minCount = MAX_COUNT;
    for (let row = 0; row < 4; row++) {
      const count = counts[block + counterOffset(row, hash)]!;
      if (count < minCount) minCount = count;
    }
    return minCount;
  }

  #blockOf(hash: number): number {
    return (Math.imul(hash, 0x9e37_79b1) >>> (32 - this.#blockBits)) << BLOCK_BITS;
  }

  #halve(): void {
    for (let offset = 0; offset < this.#counts.length; offset++) this.#counts[offset]! >>= 1;
    this.#uses >>= 1;
  }
}

/** The offset of a key's counter within its block. Each row uses four different bits of the hash. */
function counterOffset(row: number, hash: number): number {
  return (row << 4) | ((hash >>> (row << 2)) & 15);
}
