import type { Clock } from '../../base/core/clock.js';
import { ClosedError, OverloadedError } from '../../base/core/errors.js';
import { WaitingCalls, type WaitLimit } from '../../base/waiting/index.js';

const MAX_WAITING = 10_000;

/** The calls that wait for a shard to get an owner, or for its owner to change. */
export class Waiters {
  isClosed = false;
  readonly #clock: Clock;
  readonly #what: string;
  readonly #calls = new WaitingCalls();

  constructor(clock: Clock, what: string) {
    this.#clock = clock;
    this.#what = what;
  }

  /**
   * Waits until `check` returns a value. It runs now, and after each change of owners. Resolves with `undefined` on
   * timeout.
   *
   * @throws OverloadedError; ClosedError
   */
  async until<Found>(look: () => Found | undefined, limit: Omit<WaitLimit, 'clock'>): Promise<Found | undefined> {
    if (this.isClosed) throw new ClosedError(this.#what);
    const immediate = look();
    if (immediate !== undefined) return immediate;
    if (this.#calls.size >= MAX_WAITING)
      throw new OverloadedError(`the queue of calls waiting for ${this.#what}`, MAX_WAITING);
    return this.#calls.until({ ...limit, clock: this.#clock }, look);
  }

  changed(): void {
    this.#calls.check();
  }

  close(): void {
    this.isClosed = true;
    this.#calls.rejectAll(new ClosedError(this.#what));
  }
}
