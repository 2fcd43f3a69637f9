/** One of the two generations of {@link KeyedNumbers}: a flat array of numbers, and each key's offset into it. */
interface Generation {
  readonly offsets: Map<string, number>;
  numbers: Float64Array;
}

const INITIAL_KEYS = 4;

/**
 * Compact per-key state for rate limiters. Stores a fixed count of numbers per key, and resets them to zero once the
 * key has been idle for a while. There are two generations: a used key moves to the newer generation, and the older
 * generation is dropped as a whole. So expiry needs neither timers nor scans.
 */
export class KeyedNumbers {
  readonly #width: number;
  readonly #maxPerGeneration: number;
  #keepMs: number;
  #newer: Generation;
  #older: Generation;
  #rotatedAt = -Infinity;
  /** How many keys were evicted early. */
  forgotten = 0;

  /**
   * @param width - how many numbers each key has
   * @param keepMs - the minimum time that an idle key is kept
   * @param maxKeys - beyond this count, the least recently used keys are evicted early
   */
  constructor(width: number, keepMs: number, maxKeys: number) {
    this.#width = width;
    this.#keepMs = keepMs;
    this.#maxPerGeneration = Math.ceil(maxKeys / 2);
    this.#newer = this.#createGeneration();
    this.#older = this.#createGeneration();
  }

  /** An upper bound on the number of keys: a key in both generations counts twice. */
  get size(): number {
    return this.#newer.offsets.size + this.#older.offsets.size;
  }

  /** The array that {@link offsetOf} indexes into. Each call of `offsetOf` may replace it, so read it afterwards. */
  get numbers(): Float64Array {
    return this.#newer.numbers;
  }

  /** Keeps keys for at least this long from now on. */
  keepFor(ms: number): void {
    this.#keepMs = Math.max(this.#keepMs, ms);
  }

  /** Returns a copy in which each key has more numbers. The new numbers are zero. O(keys). */
  widen(width: number, now: number): KeyedNumbers {
    const wider = new KeyedNumbers(width, this.#keepMs, 2 * this.#maxPerGeneration);
    wider.forgotten = this.forgotten;
    this.forEach((key, numbers, at) => {
      const offset = wider.offsetOf(key, now);
      wider.numbers.set(numbers.subarray(at, at + this.#width), offset);
    });
    return wider;
  }

  /** Returns the offset of a key's numbers, adding the key if necessary. O(1). */
  offsetOf(key: string, now: number): number {
    if (now - this.#rotatedAt >= this.#keepMs) this.#rotate(now);
    return this.#newer.offsets.get(key) ?? this.#add(key, now);
  }

  /** The first number of a key. */
  get(key: string, now: number): number {
    const at = this.offsetOf(key, now);
    return this.numbers[at]!;
  }

  /** A copy of the numbers of a key. Changes nothing. */
  copyOf(key: string): Float64Array {
    for (const { offsets, numbers } of [this.#newer, this.#older]) {
      const offset = offsets.get(key);
      if (offset !== undefined) return numbers.slice(offset, offset + this.#width);
    }
    return new Float64Array(this.#width);
  }

  /** Visits each key once with its numbers, older generation first. O(keys). */
  forEach(visit: (key: string, numbers: Float64Array, at: number) => void): void {
    const { offsets, numbers } = this.#newer;
    for (const [key, at] of this.#older.offsets) if (!offsets.has(key)) visit(key, this.#older.numbers, at);
    for (const [key, at] of offsets) visit(key, numbers, at);
  }

  #add(key: string, now: number): number {
    if (this.#newer.offsets.size >= this.#maxPerGeneration) {
      this.forgotten += this.#older.offsets.size;
      this.#rotate(now);
    }
    const generation = this.#newer;
    const offset = generation.offsets.size * this.#width;
    if (offset === generation.numbers.length) {
      const larger = new Float64Array(2 * offset);
      larger.set(generation.numbers);
      generation.numbers = larger;
    }
    const oldOffset = this.#older.offsets.get(key);
    if (oldOffset !== undefined)
      for (let i = 0; i < this.#width; i++) generation.numbers[offset + i] = this.#older.numbers[oldOffset + i]!;
    generation.offsets.set(key, offset);
    return offset;
  }

  #rotate(now: number): void {
    this.#older = this.#newer;
    this.#newer = this.#createGeneration();
    this.#rotatedAt = now;
  }

  #createGeneration(): Generation {
    return { offsets: new Map(), numbers: new Float64Array(INITIAL_KEYS * this.#width) };
  }
}
