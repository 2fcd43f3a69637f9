import type { Lease } from '../../balancer/balancer.ts';
import type { Clock } from '../../core/clock.ts';

/** A response that streams for longer than this is taken for a subscription, which says nothing about the server's load. */
const MAX_STREAM_MS = 60_000;

/** A request that the default HTTP strategy counts as load. */
export interface CountedLoad {
  /** Stops counting the request. */
  readonly done: Lease['done'];
  /** Records that the response has started, and may never end. */
  markAsStream(): void;
}

/**
 * The responses of unknown length that still count as load. They show that a server is slow, as with the answers of a
 * language model. But a restarted server has none, and would get every request until it had as many as the others.
 */
export class OpenStreams {
  readonly #clock: Clock;
  /** When each stream started, oldest first. */
  readonly #startedAt = new Map<CountedLoad, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Wraps the lease with which a strategy counts a request. */
  track(lease: Lease): Lease & CountedLoad {
    let state: 'open' | 'streaming' | 'done' = 'open';
    const load = {
      node: lease.node,
      done: (): void => {
        if (state === 'streaming') this.#startedAt.delete(load);
        state = 'done';
        lease.done();
      },
      markAsStream: (): void => {
        if (state !== 'open') return;
        state = 'streaming';
        this.#startedAt.set(load, this.#clock.now());
      },
    };
    return load;
  }

  /** Stops counting the streams that have been open for `minAgeMs`. */
  release(minAgeMs = MAX_STREAM_MS): void {
    if (this.#startedAt.size === 0) return;
    const now = this.#clock.now();
    for (const [load, startedAt] of this.#startedAt) {
      if (now - startedAt < minAgeMs) return;
      load.done();
    }
  }
}
