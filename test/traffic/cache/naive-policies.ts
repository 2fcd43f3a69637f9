import { mix } from '../../../src/traffic/cache/hash-key.ts';
import { FrequencySketch } from '../../../src/traffic/cache/w-tiny-lfu.ts';

/** A simple reference model of an eviction policy. `request` returns the evicted key, if any. */
export interface NaiveCache {
  readonly keys: readonly number[];
  request(key: number): number | undefined;
  delete(key: number): void;
}

export class NaiveFifo implements NaiveCache {
  readonly size: number;
  keys: number[] = [];

  constructor(size: number) {
    this.size = size;
  }

  request(key: number): number | undefined {
    if (this.keys.includes(key)) return undefined;
    this.keys.push(key);
    return this.keys.length > this.size ? this.keys.shift() : undefined;
  }

  delete(key: number): void {
    this.keys = this.keys.filter((other) => other !== key);
  }
}

export class NaiveLru extends NaiveFifo {
  override request(key: number): number | undefined {
    this.delete(key);
    return super.request(key);
  }
}

/** As in the paper: new keys come in at the head, and the hand goes from the tail to the head. */
export class NaiveSieve implements NaiveCache {
  readonly size: number;
  #queue: { readonly key: number; visited: boolean }[] = []; // the head first
  #hand: number | null = null; // the key that the hand points to

  constructor(size: number) {
    this.size = size;
  }

  get keys(): readonly number[] {
    return this.#queue.map(({ key }) => key);
  }

  request(key: number): number | undefined {
    const found = this.#queue.find((object) => object.key === key);
    if (found !== undefined) return void (found.visited = true);
    const evicted = this.#queue.length === this.size ? this.#evict() : undefined;
    this.#queue.unshift({ key, visited: false });
    return evicted;
  }

  delete(key: number): void {
    const index = this.keys.indexOf(key);
    if (index === -1) return;
    if (key === this.#hand) this.#hand = this.keys[index - 1] ?? null;
    this.#queue.splice(index, 1);
  }

  #evict(): number {
    let index = this.#hand === null ? this.#queue.length - 1 : this.keys.indexOf(this.#hand);
    while (this.#queue[index]!.visited) {
      this.#queue[index]!.visited = false;
      index = index === 0 ? this.#queue.length - 1 : index - 1;
    }
    const { key } = this.#queue[index]!;
    this.#hand = key;
    this.delete(key);
    return key;
  }
}

/** Window, probation and protected lists, each in LRU order. Uses the real `FrequencySketch`. */
export class NaiveWTinyLfu implements NaiveCache {
  readonly size: number;
  readonly random: () => number;
  readonly #sketch = new FrequencySketch();
  #window: number[] = [];
  #probation: number[] = [];
  #protected: number[] = [];

  constructor(size: number, random: () => number) {
    this.size = size;
    this.random = random;
  }

  get keys(): readonly number[] {
    return [...this.#window, ...this.#probation, ...this.#protected];
  }

  request(key: number): number | undefined {
    const isHit = this.keys.includes(key);
    const evicted = isHit || this.keys.length < this.size ? undefined : this.#evict();
    if (!isHit) this.#sketch.reserve(this.keys.length + 1);
    this.#sketch.add(mix(key));
    if (isHit) this.#use(key);
    else {
      this.#window.push(key);
      if (this.#window.length > this.#windowSize) this.#probation.push(this.#window.shift()!);
    }
    return evicted;
  }

  delete(key: number): void {
    const without = (keys: readonly number[]): number[] => keys.filter((other) => other !== key);
    this.#window = without(this.#window);
    this.#probation = without(this.#probation);
    this.#protected = without(this.#protected);
  }

  get #windowSize(): number {
    return Math.max(1, Math.floor(this.keys.length / 100));
  }

  #use(key: number): void {
    const list = [this.#window, this.#probation, this.#protected].findIndex((keys) => keys.includes(key));
    this.delete(key);
    if (list === 0) return void this.#window.push(key);
    this.#protected.push(key);
    if (list === 2) return;
    const maxProtected = 0.8 * (this.keys.length - this.#windowSize);
    if (this.#protected.length > maxProtected) this.#probation.push(this.#protected.shift()!);
  }

  #evict(): number {
    const newcomer = this.#window.length >= this.#windowSize ? this.#window[0] : undefined;
    const victim = this.#probation[0] ?? this.#protected[0];
    let evicted = victim ?? newcomer!;
    if (victim !== undefined && newcomer !== undefined) {
      const [uses, victimUses] = [newcomer, victim].map((key) => this.#sketch.get(mix(key))) as [number, number];
      if (uses > victimUses || (uses >= 6 && this.random() < 1 / 128)) {
        this.#window.shift();
        this.#probation.push(newcomer);
      } else evicted = newcomer;
    }
    this.delete(evicted);
    return evicted;
  }
}
