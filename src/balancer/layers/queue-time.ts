import type { Clock } from '../../core/clock.ts';

/**
 * Measures how long one request waits in the balancer's queue. If the queue used up most of the request's time, its
 * timeout says nothing about the server, and counting it would eject healthy servers during a burst.
 */
export class QueueTime {
  readonly #clock: Clock;
  #queuedMs = 0;
  #dequeuedAt = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Counts the time until `waiting` settles as time in the queue. */
  async measure<T>(waiting: Promise<T>): Promise<T> {
    const queuedAt = this.#clock.now();
    const result = await waiting;
    this.#dequeuedAt = this.#clock.now();
    this.#queuedMs += this.#dequeuedAt - queuedAt;
    return result;
  }

  /** Whether the request spent more time in the queue than has passed since it left the queue. */
  get exceedsServerTime(): boolean {
    return this.#queuedMs > this.#clock.now() - this.#dequeuedAt;
  }
}
