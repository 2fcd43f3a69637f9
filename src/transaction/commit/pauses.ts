import type { Clock } from '../../core/index.js';
import { pauseInBackground } from '../../waiting/index.js';

/** The first pause before a call is repeated, and the longest. */
const FIRST_MS = 100;
const LONGEST_MS = 10_000;

/** The pauses between calls that are repeated until they succeed: each twice as long as the one before. */
export class Pauses {
  readonly #clock: Clock;
  readonly #end = new AbortController();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether nothing is to be repeated from now on. */
  get isClosed(): boolean {
    return this.#end.signal.aborted;
  }

  /** Resolves when it is time to call again after so many attempts, or at once when this is closed. */
  after(attempts: number): Promise<void> {
    return pauseInBackground(this.#clock, Math.min(FIRST_MS * 2 ** (attempts - 1), LONGEST_MS), this.#end.signal);
  }

  /** Ends all pauses. */
  close(): void {
    this.#end.abort();
  }
}
