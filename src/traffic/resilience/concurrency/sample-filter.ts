/**
 * A drop is a call that was refused or timed out. A drop rate up to this value is treated as background noise, which a
 * lower concurrency limit would not prevent.
 */
const BACKGROUND_DROP_RATE = 0.03;
/** The approximate number of calls in the moving average of the drop rate. */
const RECENT_CALLS = 300;
/** The minimum number of calls for a reliable average latency. */
const MIN_ROUND_CALLS = 60;

/**
 * Smooths the latency and drop rate that a `ConcurrencyLimiter` measures in each time window. A window may hold as few
 * as ten calls, so its own figures are too noisy to act on. Consecutive windows are combined into a "round", which ends
 * when it has at least `MIN_ROUND_CALLS` calls and covers two round trips.
 */
export class SampleFilter {
  /** Whether the last window had drops, and the recent drop rate exceeds `BACKGROUND_DROP_RATE`. */
  isDropping = false;
  /** The average latency of the round that has just ended; `undefined` if the last window did not end a round. */
  roundRttMs: number | undefined;
  /** The latency of the last window, averaged with earlier windows if it had few calls. */
  recentRttMs = 0;
  #totalCalls = 0;
  #dropRate = 0;
  #roundCalls = 0;
  #roundSumMs = 0;

  /** Adds the measurements of one window. Without `counts`, the sample is used as it is, with no smoothing. */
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
    // Skip windows whose latency is misleadingly low. The first window ends before its slower calls finish, and a
    // refused call returns faster than a call that is processed.
    if (isFirst || this.isDropping || drops > BACKGROUND_DROP_RATE * calls) return;
    this.#roundCalls += calls;
    this.#roundSumMs += calls * sample.rttMs;
    if (this.#roundCalls < Math.max(MIN_ROUND_CALLS, 2 * sample.inFlight)) return;
    this.roundRttMs = this.#roundSumMs / this.#roundCalls;
    this.#roundCalls = this.#roundSumMs = 0;
  }
}
