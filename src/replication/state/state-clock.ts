/**
 * The source of `context.time` in a replicated state. The log's time is that of the last applied command. A difference
 * above `JUMP_MS` between two clocks means that one of them is wrong.
 */
import { JUMP_MS, SteadyWallClock } from '../../clock/steady.ts';
import type { Clock } from '../../core/clock.ts';
import { withSkippedTime } from '../../core/waiting/index.ts';

/**
 * The rate of the log's time, relative to real time, while it is ahead of the members' clocks. It must never go back,
 * so it is slewed until the clocks catch up.
 */
const SLOWED_RATE = 0.99;

/**
 * A member's clock for the state. It follows the local wall clock while most members agree with it, and the monotonic
 * clock otherwise. It is never behind the log's time, and never stops.
 */
export class StateClock {
  readonly #clock: Clock;
  readonly #wallClock: SteadyWallClock;
  /** The agreed wall-clock time minus the monotonic time. */
  #offset: number;
  /** The log's time, extrapolated back to monotonic time 0 at the slowed rate. */
  #logOffset = -Infinity;

  constructor(clock: Clock) {
    this.#clock = withSkippedTime(clock);
    this.#wallClock = new SteadyWallClock(this.#clock);
    this.#offset = this.#wallClock.read() - this.#clock.now();
  }

  /** The time for a command or a query: whole milliseconds since the Unix epoch. */
  read(): number {
    return Math.floor(Math.max(this.#agreedTime(), this.#logTime(), 0));
  }

  /** This member's own wall-clock time. */
  localTime(): number {
    return this.#wallClock.read();
  }

  /** Records that the log has reached this time. */
  reached(time: number): void {
    this.#logOffset = Math.max(this.#logOffset, time - SLOWED_RATE * this.#clock.now());
  }

  /** Whether the local wall clock differs from the agreed time, because it is wrong or has jumped. */
  get disagrees(): boolean {
    return Math.abs(this.localTime() - this.#agreedTime()) > JUMP_MS;
  }

  /** How far the time of the log is ahead of the agreed time of day, in milliseconds; below 0 when it is behind. */
  get aheadMs(): number {
    return this.#logTime() - this.#agreedTime();
  }

  /**
   * Adopts the latest time that the clocks of most members have reached. If all have answered, that is the median.
   *
   * @param aheadMs - how far each member that answered is ahead of {@link localTime}
   * @param members - how many members there are, including this one
   */
  agree(aheadMs: readonly number[], members = aheadMs.length + 1): void {
    const local = this.localTime();
    const times = [local, ...aheadMs.map((ms) => local + ms)].sort((a, b) => a - b);
    const majority = (members >> 1) + 1;
    const lower = times[Math.max(times.length - majority, 0)]!;
    const upper = times[times.length >> 1]!;
    // A majority of all members has reached `lower`, and `upper` is the median of the answers. Prefer `lower`, because
    // the log's time can never be set back. Use `upper` only if the log is already well past `lower`.
    this.#offset = (lower < this.#logTime() - JUMP_MS ? upper : lower) - this.#clock.now();
  }

  #agreedTime(): number {
    const local = this.localTime();
    const now = this.#clock.now();
    if (Math.abs(local - now - this.#offset) > JUMP_MS) return now + this.#offset;
    this.#offset = local - now;
    return local;
  }

  #logTime(): number {
    return this.#logOffset + SLOWED_RATE * this.#clock.now();
  }
}
