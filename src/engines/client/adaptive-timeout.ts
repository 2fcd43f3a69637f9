import type { Clock } from '../../core/clock.ts';

/** How long an {@link AdaptiveTimeout} stays raised after the last slow request. */
const RAISED_FOR_MS = 60_000;

/** A timeout that grows to twice the duration of a slow request, so that large requests get through a slow link. */
export class AdaptiveTimeout {
  readonly #clock: Clock;
  readonly #baseMs: number;
  readonly #maxMs: number;
  #raisedTimeout = { ms: 0, until: -Infinity };

  constructor(clock: Clock, baseMs: number, maxMs = Infinity) {
    this.#clock = clock;
    this.#baseMs = baseMs;
    this.#maxMs = maxMs;
  }

  /** Runs a request and measures its duration. The request must enforce `timeoutMs` itself. */
  async measure<Result>(request: (timeoutMs: number) => Promise<Result>): Promise<Result> {
    const start = this.#clock.now();
    const timeoutMs = this.#timeoutAt(start);
    try {
      return await request(timeoutMs);
    } finally {
      const now = this.#clock.now();
      // Raise the timeout by at most a factor of two, since a process pause can inflate the measured duration.
      const ms = Math.min(2 * (now - start), 2 * timeoutMs, this.#maxMs);
      if (ms > this.#baseMs)
        this.#raisedTimeout = { ms: Math.max(ms, this.#timeoutAt(now)), until: now + RAISED_FOR_MS };
    }
  }

  #timeoutAt(now: number): number {
    return now < this.#raisedTimeout.until ? this.#raisedTimeout.ms : this.#baseMs;
  }
}
