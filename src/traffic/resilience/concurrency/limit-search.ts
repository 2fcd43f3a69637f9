/** Latency counts as flat up to this multiple of the lowest latency. */
const FLAT_LATENCY = 1.2;
/**
 * The bounds of the growth rate: the fraction by which the limit rises after a round with flat latency. The rate falls
 * to the minimum when calls are dropped, and doubles after each increase.
 */
const MIN_GROWTH = 0.02;
const MAX_GROWTH = 0.5;
/** Each time the limit has risen by this factor, the search checks whether latency has risen with it. */
const REVIEW_FACTOR = 1.5;

/**
 * Helps the `gradient2` algorithm find a server's capacity while the concurrency limit is fully used. After each round
 * (a measured batch of calls), it raises the limit if latency is flat, and undoes increases that mostly added latency.
 *
 * The gradient formula alone adds less than one call per window. It also keeps raising the limit in a lasting overload,
 * because the queueing delay becomes part of its baseline latency.
 */
export class LimitSearch {
  /** Caps the limit after growth was undone, until the latency at the lower limit is known. */
  ceiling = Infinity;
  #minRttMs = Infinity;
  #growth = MAX_GROWTH;
  /** The limit and latency of an earlier round, against which the effect of later increases is measured. */
  #reference: { readonly limit: number; readonly rttMs: number } | undefined;
  /** Whether the current round includes calls from before the limit was lowered. */
  #isDraining = false;

  slowDown(): void {
    this.#growth = MIN_GROWTH;
  }

  /**
   * Returns the new limit. `rttMs` is the round's average latency, and `isFull` is whether the limit was nearly used
   * up.
   */
  next(limit: number, rttMs: number, isFull: boolean): number {
    this.#minRttMs = Math.min(this.#minRttMs, rttMs);
    if (!this.#isDraining) this.ceiling = Infinity;
    if (!isFull || this.#isDraining) {
      [this.#reference, this.#isDraining] = [undefined, false];
      return limit;
    }
    const reference = (this.#reference ??= { limit, rttMs });
    const limitRatio = limit / reference.limit;
    if (limitRatio >= REVIEW_FACTOR && rttMs / reference.rttMs > Math.sqrt(limitRatio)) {
      // Latency has grown by more than the square root of the limit's growth. Throughput is limit / latency, so it has
      // grown less than latency. Go back to slightly below the reference limit, in case that was already too high.
      this.#isDraining = true;
      this.slowDown();
      this.ceiling = 0.9 * reference.limit;
      return this.ceiling;
    }
    // If a much higher limit added almost no latency, the server is not queueing. Use this latency as the new minimum,
    // because any lower value was noise or is out of date.
    if (limitRatio >= REVIEW_FACTOR && rttMs < 1.1 * reference.rttMs) this.#minRttMs = Math.max(rttMs, reference.rttMs);
    if (limitRatio >= REVIEW_FACTOR || limitRatio < 1) this.#reference = { limit, rttMs };
    if (rttMs >= FLAT_LATENCY * this.#minRttMs) return limit;
    const grown = limit * (1 + this.#growth);
    this.#growth = Math.min(MAX_GROWTH, 2 * this.#growth);
    return grown;
  }
}
