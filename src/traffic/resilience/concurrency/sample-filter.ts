/** Drops up to this share of the recent calls are background errors, which a lower limit would not prevent. */
const BACKGROUND_DROP_RATE = 0.03;
const RECENT_CALLS = 300;
const MIN_ROUND_CALLS = 60;

/**
 * Separates evidence from noise in a limiter's windows. A window may hold ten calls or thousands, so a single drop or a
 * low average latency proves little.
 */
export class SampleFilter {
  /** Whether the last window had drops beyond background errors. */
  isDropping = false;
  /**
   * The average latency of the round that the last window completed, if any. A round pools windows until it covers two
   * round trips.
   */
  roundRttMs: number | undefined;
  /** The latency of the last window, averaged with earlier windows if it had few calls. */
  recentRttMs = 0;
  #totalCalls = 0;
  #dropRate = 0;
  #roundCalls = 0;
  #roundSumMs = 0;

  /** Adds a window. Without counts, it is taken at face value. */
  add(sample: { rttMs: number; inFlight: number; dropped: boolean }, counts?: { calls: number; drops: number }): void {
    this.isDropping = sample.dropped;
    this.roundRttMs = counts || sample.dropped ? undefined : sample.rttMs;
    const weight = counts ? counts.calls / Math.min(MIN_ROUND_CALLS, this.#totalCalls + counts.calls) : 1;
    this.recentRttMs = weight >= 1 ? sample.rttMs : this.recentRttMs + weight * (sample.rttMs - this.recentRttMs);
    if (counts === undefined) return;
    const { calls, drops } = counts;
    const isFirst = this.#totalCalls === 0;
    this.#totalCalls += calls;
    this.#dropRate += (drops / calls - this.#dropRate) * Math.min(1, calls / Math.min(RECENT_CALLS, this.#totalCalls));
    this.isDropping &&= this.#dropRate > BACKGROUND_DROP_RATE;
    // The first window holds only the fastest of the first calls, and refusals are faster than any real call.
    if (isFirst || this.isDropping || drops > BACKGROUND_DROP_RATE * calls) return;
    this.#roundCalls += calls;
    this.#roundSumMs += calls * sample.rttMs;
    if (this.#roundCalls < Math.max(MIN_ROUND_CALLS, 2 * sample.inFlight)) return;
    this.roundRttMs = this.#roundSumMs / this.#roundCalls;
    this.#roundCalls = this.#roundSumMs = 0;
  }
}
