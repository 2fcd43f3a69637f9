import { InvalidOptionError } from '../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { hashText } from './hash-key.ts';

/** The maximum filter size: 512 MiB. */
const MAX_BITS = 2 ** 32;

/** Options of {@link BloomFilter}. */
export interface BloomFilterOptions {
  /** How many keys you expect to add. More keys raise the false positive rate: twice as many turn 1 % into 15.7 %. */
  readonly expectedKeys: number;
  /**
   * The probability that `has` returns true for a key that was never added.
   *
   * @defaultValue 0.01, which takes 10 bits of memory per key. A rate of 0.001 takes 15 bits per key
   */
  readonly falsePositiveRate?: number;
}

/** The current size and accuracy of a {@link BloomFilter}. */
export interface BloomFilterStatus {
  /** The size of the filter, in bits. */
  readonly bits: number;
  /** How many bits each key sets, which is the number of hash functions. */
  readonly bitsPerKey: number;
  /** The current probability that `has` returns true for a key that was never added. */
  readonly falsePositiveRate: number;
}

/**
 * A set that needs only a few bits per key, whatever the key's length (Bloom 1970). `has` is always true for added
 * keys, and occasionally true for others. Use it in `mayExist` of a `Cache` to avoid loading keys that do not exist.
 *
 * Keys cannot be removed, so rebuild the filter from time to time. Every key added to the data source, by any process,
 * must also be added to the filter.
 */
export class BloomFilter {
  readonly #bits: number;
  readonly #bitsPerKey: number;
  readonly #words: Uint32Array;
  #setBitCount = 0;

  /** @throws InvalidOptionError */
  constructor(options: BloomFilterOptions) {
    const { expectedKeys, falsePositiveRate = 0.01 } = options;
    checkOptionKeys('BloomFilter', options, 'expectedKeys falsePositiveRate');
    const keys = checkNumber('expectedKeys', expectedKeys, { min: 1 });
    const rate = checkNumber('falsePositiveRate', falsePositiveRate, { min: 1e-9, max: 0.5, integer: false });
    this.#bits = Math.ceil((-keys * Math.log(rate)) / Math.LN2 ** 2);
    if (this.#bits > MAX_BITS) {
      const maxKeys = Math.floor((MAX_BITS / this.#bits) * keys);
      throw new InvalidOptionError('expectedKeys', keys, `at most ${maxKeys} with this falsePositiveRate`);
    }
    this.#bitsPerKey = Math.round((this.#bits / keys) * Math.LN2);
    this.#words = new Uint32Array(Math.ceil(this.#bits / 32));
  }

  /** Adds a key. */
  add(key: string): void {
    for (const bit of this.#bitsOf(key)) {
      const [word, mask] = [Math.floor(bit / 32), 1 << (bit % 32)];
      if ((this.#words[word]! & mask) === 0) this.#setBitCount++;
      this.#words[word]! |= mask;
    }
  }

  /**
   * Whether the key may have been added. `false` is always right.
   */
  has(key: string): boolean {
    return this.#bitsOf(key).every((bit) => (this.#words[Math.floor(bit / 32)]! & (1 << (bit % 32))) !== 0);
  }

  /** Returns the filter's size and its current false positive rate. */
  status(): BloomFilterStatus {
    const [bits, bitsPerKey] = [this.#bits, this.#bitsPerKey];
    return { bits, bitsPerKey, falsePositiveRate: (this.#setBitCount / bits) ** bitsPerKey };
  }

  /** Derives all of a key's bit positions from two hashes (Kirsch & Mitzenmacher 2006). */
  #bitsOf(key: string): number[] {
    const [first, step] = [hashText(key, 1), hashText(key, 2) | 1];
    return Array.from({ length: this.#bitsPerKey }, (_, i) => (first + i * (step >>> 0)) % this.#bits);
  }
}
