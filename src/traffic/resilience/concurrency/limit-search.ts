/** Latency counts as flat up to this multiple of the lowest latency. */
const FLAT_LATENCY = 1.2;
/** The fraction by which the limit grows per round of flat latency. It restarts low after drops, and then doubles. */
const MIN_GROWTH = 0.02;
const MAX_GROWTH = 0.5;
/** Growth is reviewed each time the limit has risen by this factor. */
const REVIEW_FACTOR = 1.5;

/**
 * Moves a limit that refuses calls towards the server's capacity. The gradient alone grows by less than one call per
 * window, and never stops in a lasting overload, because its long-term average follows the queue that it causes.
 */
export class LimitSearch {
  /** Caps the limit after growth was undone, until the latency at the lower limit is known. */
  ceiling = Infinity;
  #minRttMs = Infinity;
  #growth = MAX_GROWTH;
  /** The round with which the next review compares. */
  #reference: { readonly limit: number; readonly rttMs: number } | undefined;
  /** Whether the current round includes calls from before the limit was lowered. */
  #isDraining = false;

  slowDown(): void {
    this.#growth = MIN_GROWTH;
  }

  /** Returns the limit after a round of calls with this average latency. */
  next(limit: number, rttMs: number, isFull: boolean): number {
    this.#minRttMs = Math.min(this.#minRttMs, rttMs);
    if (!this.#isDraining) this.ceiling = Infinity;
    if (!isFull || this.#isDraining) {
      [this.#reference, this.#isDraining] = [undefined, false];
      return limit;
    }
    const reference = (this.#reference ??= { limit, rttMs });
    const factor = limit / reference.limit;
    if (factor >= REVIEW_FACTOR && rttMs / reference.rttMs > Math.sqrt(factor)) {
      // The growth added more latency than throughput. Undo a little more, in case the reference was too high too.
      this.#isDraining = true;
      this.slowDown();
      this.ceiling = 0.9 * reference.limit;
      return this.ceiling;
    }
    // Growth that added no latency shows that nothing queues, so a lower minimum was chance or is out of date.
    if (factor >= REVIEW_FACTOR && rttMs < 1.1 * reference.rttMs) this.#minRttMs = Math.max(rttMs, reference.rttMs);
    if (factor >= REVIEW_FACTOR || factor < 1) this.#reference = { limit, rttMs };
    if (rttMs >= FLAT_LATENCY * this.#minRttMs) return limit;
    const grown = limit * (1 + this.#growth);
    this.#growth = Math.min(MAX_GROWTH, 2 * this.#growth);
    return grown;
  }
}
