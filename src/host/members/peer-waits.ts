import type { Clock } from '../../core/clock.ts';
import { systemClock } from '../../core/system.ts';
import { waitAtMost, PendingCalls } from '../../core/waiting/index.ts';

/** How long a closing member waits for its peers to confirm its changes. */
const CONFIRM_TIMEOUT_MS = 3000;

/** How often a waiting member asks its peers again. */
const POLL_INTERVAL_MS = 250;

/** If the injected clock does not advance for this much real time, it is taken for a paused test clock. */
const PAUSED_CLOCK_MS = 50;

/**
 * Lets a member wait for a condition that depends on its peers. A joining member waits for the member list and for
 * data. A closing member waits for its peers to confirm its changes.
 */
export class PeerWaits {
  readonly #clock: Clock;
  readonly #pollMs: number;
  readonly #waits = new PendingCalls();
  #isEnded = false;

  constructor(clock: Clock, pollMs = POLL_INTERVAL_MS) {
    this.#clock = clock;
    this.#pollMs = pollMs;
  }

  /** Asks the peers repeatedly until the condition holds. */
  async until(isDone: () => boolean, askPeers: () => void, signal?: AbortSignal): Promise<void> {
    const isOver = (): boolean => this.#isEnded || isDone();
    const limit = { clock: this.#clock, timeoutMs: this.#pollMs, signal };
    while (!isOver()) {
      askPeers();
      if (!isOver()) await this.#waits.until(limit, () => isOver() || undefined);
    }
  }

  /** Like `until`, with a timeout. Returns `false` if it could not wait, because the clock is paused. */
  async untilOrTimeout(isDone: () => boolean, askPeers: () => void, timeoutMs = CONFIRM_TIMEOUT_MS): Promise<boolean> {
    const clock = this.#clock;
    const deadline = clock.now() + timeoutMs;
    const done = this.until(() => isDone() || clock.now() >= deadline, askPeers).then(() => true);
    // Stop waiting if the clock does not advance. Users' tests may await `close()` with a paused virtual
    // clock, on which the timeout would never expire.
    for (let before = -Infinity; clock.now() > before;) {
      before = clock.now();
      if (await waitAtMost({ clock: systemClock, timeoutMs: PAUSED_CLOCK_MS }, done)) return true;
    }
    return false;
  }

  /** Checks the conditions of all waits again. */
  wake(): void {
    this.#waits.check();
  }

  /** Ends all waits, including future waits. */
  end(): void {
    this.#isEnded = true;
    this.wake();
  }
}
