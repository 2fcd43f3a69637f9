/** Limits how often a member starts to receive a snapshot. */
import type { Clock } from '../../core/clock.ts';
import { exponentialMs } from '../../core/waiting/back-off.ts';

/** The longest backoff, in election timeouts. */
const MAX_BACKOFF_TIMEOUTS = 30;

/**
 * Backs off while a member fails to store snapshots, as with a full disk. The leader would otherwise send the snapshot
 * again and again, with all its bandwidth. The member ignores the messages that start a transfer, and the leader
 * repeats those like any lost message.
 */
export class InstallBackoff {
  readonly #clock: Clock;
  readonly #electionTimeoutMs: number;
  #failures = 0;
  #retryAt = -Infinity;

  constructor({ clock, electionTimeoutMs }: { readonly clock: Clock; readonly electionTimeoutMs: number }) {
    this.#clock = clock;
    this.#electionTimeoutMs = electionTimeoutMs;
  }

  get isWaiting(): boolean {
    return this.#clock.now() < this.#retryAt;
  }

  /** Records a snapshot that was not stored. The first failure is retried at once. */
  failed(): void {
    if (++this.#failures > 1) this.#wait(exponentialMs(1, this.#failures - 2, MAX_BACKOFF_TIMEOUTS));
  }

  /**
   * Records an installed snapshot. The leader may offer its newer snapshot until it hears of this one, although it has
   * the entries in between. So offers are ignored for a moment.
   */
  installed(): void {
    this.#failures = 0;
    this.#wait(1);
  }

  #wait(electionTimeouts: number): void {
    this.#retryAt = this.#clock.now() + electionTimeouts * this.#electionTimeoutMs;
  }
}
