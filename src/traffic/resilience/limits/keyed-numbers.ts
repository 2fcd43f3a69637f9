/** A part of the table: where the numbers of each key begin, and the numbers. */
interface Generation {
  readonly places: Map<string, number>;
  numbers: Float64Array;
}

const FIRST_KEYS = 4;

/**
 * Some numbers for each key, which are zeros again after the key was not used for a while. There are two generations: a key that is
 * used moves to the newer one, and the older one is dropped as a whole. So no key needs a timer, and nothing walks over all keys.
 */
export class KeyedNumbers {
  readonly #width: number;
  readonly #maxPerGeneration: number;
  #keepMs: number;
  #newer: Generation;
  #older: Generation;
  #since = -Infinity;
  /** How many keys were forgotten early. */
  forgotten = 0;

  /**
   * @param width - how many numbers a key has
   * @param keepMs - how long they are kept at least
   * @param maxKeys - beyond that, those that were not used for longest are forgotten early
   */
  constructor(width: number, keepMs: number, maxKeys: number) {
    this.#width = width;
    this.#keepMs = keepMs;
    this.#maxPerGeneration = Math.ceil(maxKeys / 2);
    this.#newer = this.#empty();
    this.#older = this.#empty();
  }

  /** How many keys are kept, at most: those of both generations count twice. */
  get size(): number {
    return this.#newer.places.size + this.#older.places.size;
  }

  /** The numbers of the keys that were used; {@link placeOf} says where those of a key begin. Another array after each call of it. */
  get numbers(): Float64Array {
    return this.#newer.numbers;
  }

  /** Keeps keys for at least this long from now on. */
  keepFor(ms: number): void {
    this.#keepMs = Math.max(this.#keepMs, ms);
  }

  /** Where the numbers of a key begin. O(1). */
  placeOf(key: string, now: number): number {
    if (now - this.#since >= this.#keepMs) this.#turn(now);
    return this.#newer.places.get(key) ?? this.#add(key, now);
  }

  /** The first number of a key. */
  get(key: string, now: number): number {
    const at = this.placeOf(key, now);
    return this.numbers[at]!;
  }

  /** A copy of the numbers of a key. Changes nothing. */
  copyOf(key: string): Float64Array {
    for (const { places, numbers } of [this.#newer, this.#older]) {
      const place = places.get(key);
      if (place !== undefined) return numbers.slice(place, place + this.#width);
    }
    return new Float64Array(this.#width);
  }

  /** Shows each key once with its numbers, those that were not used for longest first. O(keys). */
  forEach(visit: (key: string, numbers: Float64Array, at: number) => void): void {
    const { places, numbers } = this.#newer;
    for (const [key, at] of this.#older.places) if (!places.has(key)) visit(key, this.#older.numbers, at);
    for (const [key, at] of places) visit(key, numbers, at);
  }

  #add(key: string, now: number): number {
    if (this.#newer.places.size >= this.#maxPerGeneration) {
      this.forgotten += this.#older.places.size;
      this.#turn(now);
    }
    const generation = this.#newer;
    const place = generation.places.size * this.#width;
    if (place === generation.numbers.length) {
      const larger = new Float64Array(2 * place);
      larger.set(generation.numbers);
      generation.numbers = larger;
    }
    const before = this.#older.places.get(key);
    if (before !== undefined)
      for (let i = 0; i < this.#width; i++) generation.numbers[place + i] = this.#older.numbers[before + i]!;
    generation.places.set(key, place);
    return place;
  }

  #turn(now: number): void {
    this.#older = this.#newer;
    this.#newer = this.#empty();
    this.#since = now;
  }

  #empty(): Generation {
    return { places: new Map(), numbers: new Float64Array(FIRST_KEYS * this.#width) };
  }
}
