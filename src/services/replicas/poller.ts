import type { Clock } from '../../core/clock.ts';
import { isQuorateError } from '../../core/errors.ts';
import { Batch, WakeablePause, withTimeout, type WaitLimit } from '../../core/waiting/index.ts';
import type { Database } from '../../engines/sql/database.ts';
import type { Probe, Sample } from './observation.ts';

/** The poll interval while calls are waiting, in milliseconds. */
const FAST_POLL_MS = 4;

/** After this many consecutive failures, fast polling stops, since each poll would be a new connection attempt. */
const MAX_FAST_POLL_FAILURES = 2;

interface PollerOptions {
  readonly name: string;
  readonly database: Database;
  readonly probe: Probe;
  readonly clock: Clock;
  readonly pollMs: number;
  readonly timeoutMs: number;
  readonly hasWaiters: () => boolean;
  readonly onSample: (sample: Sample) => void;
  readonly onFailure: (error: unknown) => void;
}

/**
 * Polls one database server's replication position for the replica router. It holds, or waits for, at most one pooled
 * connection at a time.
 */
export class Poller {
  readonly #options: PollerOptions;
  readonly #timeout: WaitLimit & { readonly what: string };
  readonly #wakeUp: WakeablePause;
  readonly #polls = new Batch<undefined>(Infinity, () => this.#poll());
  /**
   * Whether a poll is in flight. A poll that has timed out may still be in flight, because a pool cannot cancel a
   * request for a connection.
   */
  #isInFlight = false;
  #failures = 0;

  constructor(options: PollerOptions) {
    const { name, clock, timeoutMs } = options;
    this.#options = options;
    this.#timeout = { clock, timeoutMs, what: `the poll of ${name}`, letsProcessExit: true };
    this.#wakeUp = new WakeablePause(clock);
  }

  /** Polls periodically until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { pollMs, hasWaiters } = this.#options;
    for (;;) {
      const shouldPollFast = this.#failures < MAX_FAST_POLL_FAILURES && hasWaiters();
      await this.#wakeUp.wait(shouldPollFast ? Math.min(FAST_POLL_MS, pollMs) : pollMs, signal);
      if (signal.aborted) return;
      await this.poll();
    }
  }

  /** Starts the next poll immediately, unless the server keeps failing. */
  pollSoon(): void {
    if (this.#failures < MAX_FAST_POLL_FAILURES) this.#wakeUp.wake();
  }

  /** Resolves when a poll that started after this call has succeeded or failed. Concurrent callers share a poll. */
  poll(): Promise<void> {
    return this.#polls.add(undefined);
  }

  async #poll(): Promise<void> {
    if (this.#isInFlight) return;
    await withTimeout(this.#timeout, () => this.#query()).catch(this.#options.onFailure);
  }

  /** Queries the server. The answer is used even if the connection arrived after the poll timed out. */
  async #query(): Promise<void> {
    const { database, probe, clock, onSample, onFailure } = this.#options;
    this.#isInFlight = true;
    this.#failures++; // reset when the server answers
    const sampling = database.borrow(async (query, discard) => {
      const sentAt = clock.now();
      try {
        return { ...(await withTimeout(this.#timeout, () => probe(query))), sentAt, answeredAt: clock.now() };
      } catch (error) {
        if (isQuorateError(error, 'timeout')) discard(); // close the connection: the query may still be running
        throw error;
      }
    });
    await sampling
      .finally(() => (this.#isInFlight = false))
      .then((sample) => ((this.#failures = 0), onSample(sample)), onFailure);
  }
}
