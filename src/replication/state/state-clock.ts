import { JUMP_MS, SteadyWall } from '../../base/clock/steady.js';
import type { Clock } from '../../base/core/clock.js';
import { withLeaps } from '../../base/waiting/index.js';

/** How fast the time of a log runs while it is ahead of the clocks, so that they catch up. */
const SLOWED = 0.99;

/**
 * A member's clock for the state. It follows the local wall clock while most members agree with it, and the monotonic
 * clock otherwise. It is never behind the log's time, and never stops.
 */
export class StateClock {
  readonly #clock: Clock;
  readonly #own: SteadyWall;
  /** The agreed wall-clock time minus the monotonic time. */
  #offset: number;
  /** The log's time, extrapolated back to monotonic time 0 at the slowed rate. */
  #logOffset = -Infinity;

  constructor(clock: Clock) {
    this.#clock = withLeaps(clock);
    this.#own = new SteadyWall(this.#clock);
    this.#offset = this.#own.read() - this.#clock.now();
  }

  /** The time for a command or a query: whole milliseconds since the Unix epoch. */
  read(): number {
    return Math.floor(Math.max(this.#agreed(), this.#ofLog(), 0));
  }

  /** This member's own wall-clock time. */
  own(): number {
    return this.#own.read();
  }

  /** Records that the log has reached this time. */
  reached(time: number): void {
    this.#logOffset = Math.max(this.#logOffset, time - SLOWED * this.#clock.now());
  }

  /** Whether the local wall clock differs from the agreed time, because it is wrong or has jumped. */
  get disagrees(): boolean {
    return Math.abs(this.own() - this.#agreed()) > JUMP_MS;
  }

  /** How far the time of the log is ahead of the agreed time of day, in milliseconds; below 0 when it is behind. */
  get aheadMs(): number {
    return this.#ofLog() - this.#agreed();
  }

  /**
   * Adopts the latest time that the clocks of most members have reached. If all have answered, that is the median.
   *
   * @param aheadMs - how far each member that answered is ahead of {@link own}
   * @param members - how many members there are, including this one
   */
  agree(aheadMs: readonly number[], members = aheadMs.length + 1): void {
    const own = this.own();
    const times = [own, ...aheadMs.map((ms) => own + ms)].sort((a, b) => a - b);
    const majority = (members >> 1) + 1;
    const lower = times[Math.max(times.length - majority, 0)]!;
    const upper = times[times.length >> 1]!;
    // Prefer the earlier time, since time can only be corrected forwards, unless the log is already past it.
    this.#offset = (lower < this.#ofLog() - JUMP_MS ? upper : lower) - this.#clock.now();
  }

  #agreed(): number {
    const own = this.own();
    const now = this.#clock.now();
    if (Math.abs(own - now - this.#offset) > JUMP_MS) return now + this.#offset;
    this.#offset = own - now;
    return own;
  }

  #ofLog(): number {
    return this.#logOffset + SLOWED * this.#clock.now();
  }
}
