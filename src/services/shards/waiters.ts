import type { Clock } from '../../core/clock.ts';
import { ClosedError, OverloadedError } from '../../core/errors.ts';
import { PendingCalls, type WaitLimit, Lifetime } from '../../core/waiting/index.ts';

const MAX_WAITING = 10_000;

/** The calls that wait for a shard to get an owner, or for its owner to change. */
export class Waiters {
  readonly lifetime: Lifetime;
  readonly #clock: Clock;
  readonly #description: string;
  readonly #calls = new PendingCalls();

  constructor(clock: Clock, description: string) {
    this.lifetime = new Lifetime(description);
    this.#clock = clock;
    this.#description = description;
  }

  /**
   * Waits until `check` returns a value. It runs now, and after each change of owners. Resolves with `undefined` on
   * timeout.
   *
   * @throws OverloadedError; ClosedError
   */
  async until<Found>(
    check: () => Found | undefined,
    limit: Omit<WaitLimit, 'clock'>,
    maxWaiting = MAX_WAITING,
  ): Promise<Found | undefined> {
    this.lifetime.requireOpen();
    const immediate = check();
    if (immediate !== undefined) return immediate;
    if (this.#calls.size >= maxWaiting)
      throw new OverloadedError(`the queue of calls waiting for ${this.#description}`, maxWaiting);
    return this.#calls.until({ ...limit, clock: this.#clock }, check);
  }

  changed(): void {
    this.#calls.check();
  }

  close(): void {
    void this.lifetime.close();
    this.#calls.rejectAll(new ClosedError(this.#description));
  }
}
