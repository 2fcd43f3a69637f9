import type { Clock } from '../core/clock.ts';

/** The wall clock has jumped if it shifts by more than this relative to the monotonic clock. */
export const JUMP_MS = 1000;

/** How long a jump must persist before it is accepted. */
const ACCEPT_JUMP_AFTER_MS = 5000;

/**
 * A wall clock that ignores brief jumps. After a jump it extrapolates from the monotonic clock, until the jump has
 * persisted for 5 s.
 */
export class SteadyWallClock {
  readonly #clock: Clock;
  /** The accepted offset: wall-clock time minus monotonic time. */
  #offset: number;
  /** A jump that is not accepted yet: the new offset, and the monotonic time when it was first seen. */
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
      if (now - this.#jump.since < ACCEPT_JUMP_AFTER_MS) return now + this.#offset;
    }
    this.#jump = null;
    this.#offset = offset;
    return wall;
  }
}
