import { crc32 } from '../core/index.js';

/** What a command did on one member: its place in the log, its name, and a checksum of its result and of what it changed. */
export type Effect = readonly [index: number, name: string, checksum: number];

/** How many effects are kept: others are asked for them within seconds. */
const MOST_EFFECTS = 1000;

/** What commands did here lately, to be compared with what they did on other members. */
export class Effects {
  readonly #effects = new Map<number, Effect>();

  /** The place of the last one; 0 for none. */
  lastIndex = 0;

  note(index: number, name: string, effect: Uint8Array): void {
    this.#effects.set(index, [index, name, crc32(effect)]);
    this.lastIndex = index;
    if (this.#effects.size > MOST_EFFECTS) this.#effects.delete(this.#effects.keys().next().value!);
  }

  /** Plain data, for other members. */
  get all(): Effect[] {
    return [...this.#effects.values()];
  }

  /**
   * The name of the first command that did something else on another member. Later ones ran on different states, so they may differ
   * though they are correct.
   *
   * @param others - comes from outside
   */
  firstDifferingFrom(others: unknown): string | undefined {
    if (!Array.isArray(others)) return undefined;
    const first = (others as readonly Effect[]).find(([index, name, checksum]) => {
      const own = this.#effects.get(index);
      return own !== undefined && own[1] === name && own[2] !== checksum;
    });
    return first?.[1];
  }
}
