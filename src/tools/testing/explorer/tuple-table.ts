/** Marks an unused slot of the hash table. */
const EMPTY = 0xffff_ffff;

/** Mixes the words of a tuple into 32 bits: the inner loop of MurmurHash3 by Appleby, with its finalizer. */
export function hashWords(words: Uint32Array, from: number, length: number, seed: number): number {
  let hash = seed;
  for (let i = from; i < from + length; i++) {
    let word = Math.imul(words[i]!, 0xcc9e_2d51);
    word = (word << 15) | (word >>> 17);
    hash ^= Math.imul(word, 0x1b87_3593);
    hash = (hash << 13) | (hash >>> 19);
    hash = (Math.imul(hash, 5) + 0xe654_6b64) | 0;
  }
  hash ^= length;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85eb_ca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2_ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

/** Returns a copy of `array` that is 1.5 times as long, and has at least `minLength` elements. */
export function growArray(array: Uint32Array<ArrayBuffer>, minLength: number): Uint32Array<ArrayBuffer> {
  const larger = new Uint32Array(Math.max(minLength, array.length + (array.length >> 1)));
  larger.set(array);
  return larger;
}

/**
 * The model checker's hash set of tuples of 32-bit words, which assigns ids 0, 1, 2 ... in insertion order. Tuples are
 * compared in full, so hash collisions never merge them. It uses open addressing with linear probing over typed arrays,
 * so the garbage collector has no objects to trace. Adding is O(length) on average, and the overhead is 9 to 20 bytes
 * per tuple.
 */
export class TupleTable {
  /** The concatenated words of all tuples. The array is replaced when it grows, so do not keep a reference. */
  words = new Uint32Array(256);
  #starts = new Uint32Array(32);
  #slots = new Uint32Array(32).fill(EMPTY);
  #size = 0;

  /** The number of tuples. */
  get size(): number {
    return this.#size;
  }

  /** The table's size in memory, in bytes. */
  get bytes(): number {
    return 4 * (this.words.length + this.#starts.length + this.#slots.length);
  }

  /** Where the words of a tuple begin in {@link words}. */
  start(id: number): number {
    return this.#starts[id]!;
  }

  /** How many words a tuple has. */
  length(id: number): number {
    return this.#starts[id + 1]! - this.#starts[id]!;
  }

  /** A copy of a tuple. */
  get(id: number): Uint32Array<ArrayBuffer> {
    return this.words.slice(this.#starts[id], this.#starts[id + 1]);
  }

  /** Adds the first `length` words of `tuple` if absent, and returns the tuple's id. */
  add(tuple: Uint32Array, length: number): number {
    const slot = this.#find(tuple, length);
    const existing = this.#slots[slot]!;
    return existing === EMPTY ? this.#insert(slot, tuple, length) : existing;
  }

  /** Whether the table contains a tuple. */
  has(tuple: Uint32Array, length: number): boolean {
    return this.#slots[this.#find(tuple, length)]! !== EMPTY;
  }

  #find(tuple: Uint32Array, length: number): number {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let slot = hashWords(tuple, 0, length, 0) & mask;
    for (let id = slots[slot]!; id !== EMPTY; id = slots[slot]!) {
      if (this.#equals(id, tuple, length)) return slot;
      slot = (slot + 1) & mask;
    }
    return slot;
  }

  #equals(id: number, tuple: Uint32Array, length: number): boolean {
    const start = this.#starts[id]!;
    if (this.#starts[id + 1]! - start !== length) return false;
    const words = this.words;
    for (let i = 0; i < length; i++) if (words[start + i] !== tuple[i]) return false;
    return true;
  }

  #insert(slot: number, tuple: Uint32Array, length: number): number {
    const id = this.#size++;
    const start = this.#starts[id]!;
    if (start + length > this.words.length) this.words = growArray(this.words, start + length);
    if (id + 2 > this.#starts.length) this.#starts = growArray(this.#starts, id + 2);
    for (let i = 0; i < length; i++) this.words[start + i] = tuple[i]!;
    this.#starts[id + 1] = start + length;
    this.#slots[slot] = id;
    if (this.#size * 4 > this.#slots.length * 3) this.#rehash();
    return id;
  }

  #rehash(): void {
    const slots = new Uint32Array(this.#slots.length * 2).fill(EMPTY);
    const mask = slots.length - 1;
    for (let id = 0; id < this.#size; id++) {
      const start = this.#starts[id]!;
      let slot = hashWords(this.words, start, this.#starts[id + 1]! - start, 0) & mask;
      while (slots[slot]! !== EMPTY) slot = (slot + 1) & mask;
      slots[slot] = id;
    }
    this.#slots = slots;
  }
}
