import { nextUint32 } from '../../../src/core/random.ts';
import { seedRandom, type RandomState } from '../../../src/entries/core.ts';

/** A seeded random generator for fuzzing, so that an input depends only on the seed and its index. */
export class Random {
  readonly #state: RandomState;

  constructor(seed: number, stream = 0) {
    this.#state = seedRandom(seed, stream);
  }

  /** An integer in `[0, limit)`. */
  below(limit: number): number {
    return Math.floor((nextUint32(this.#state) / 0x1_0000_0000) * limit);
  }

  /** True with probability `1 / n`. */
  oneIn(n: number): boolean {
    return this.below(n) === 0;
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.below(choices.length)]!;
  }

  /** A length up to `usual`, or occasionally up to `rare`. */
  length(usual: number, rare = usual * 8): number {
    return this.below((this.oneIn(16) ? rare : usual) + 1);
  }

  byte(): number {
    return nextUint32(this.#state) & 0xff;
  }

  bytes(length: number): Uint8Array {
    const bytes = new Uint8Array(length);
    for (let i = 0; i < length; i++) bytes[i] = this.byte();
    return bytes;
  }

  /** A list of up to `max` items. */
  list<T>(max: number, item: () => T): T[] {
    return Array.from({ length: this.below(max + 1) }, item);
  }

  /** Printable ASCII without spaces. Usually short, and occasionally `max` characters long. */
  name(max = 64): string {
    const length = this.oneIn(32) ? max : 1 + this.below(Math.min(8, max));
    return Array.from({ length }, () => String.fromCharCode(0x21 + this.below(94))).join('');
  }

  /** A non-negative integer, biased towards small values and integer-width boundaries. */
  count(): number {
    if (this.oneIn(3)) return this.pick(EDGES);
    return this.below(this.pick([4, 300, 70_000, 2 ** 32, 2 ** 45]));
  }
}

/** The boundaries between integer encodings, and the largest safe integer. */
const EDGES = [0, 1, 127, 128, 255, 256, 65_535, 65_536, 2 ** 31, 2 ** 32 - 1, 2 ** 32, Number.MAX_SAFE_INTEGER];
