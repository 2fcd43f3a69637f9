import type { Clock } from '../core/clock.js';

/** A wall clock that moves by more than this against the monotonic clock has jumped, in milliseconds. */
export const JUMP_MS = 1000;

/** A jump is believed when it has lasted so long, in milliseconds. */
const LASTING_MS = 5000;

/** A wall clock that ignores a wrong reading: after a jump it goes on by the monotonic clock, until the jump has lasted 5 s. */
export class SteadyWall {
  readonly #clock: Clock;
  /** How far the wall clock is believed to be ahead of the monotonic one. */
  #offset: number;
  #jump: { readonly offset: number; readonly since: number } | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#offset = clock.wall() - clock.now();
  }

  /** Milliseconds since the Unix epoch. */
  read(): number {
    const wall = this.#clock.wall();
    const now = this.#clock.now();
    const offset = wall - now;
    if (Math.abs(offset - this.#offset) > JUMP_MS) {
      if (this.#jump === null || Math.abs(offset - this.#jump.offset) > JUMP_MS) this.#jump = { offset, since: now };
      if (now - this.#jump.since < LASTING_MS) return now + this.#offset;
    }
    this.#jump = null;
    this.#offset = offset;
    return wall;
  }
}
