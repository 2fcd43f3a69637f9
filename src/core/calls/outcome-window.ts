/** The number of buckets in a time window. Each bucket expires as a whole. */
const BUCKETS = 10;

/** The ring index of a bucket number. Bucket numbers are negative if the clock's time is negative. */
function ringIndexOf(bucket: number): number {
  return bucket - BUCKETS * Math.floor(bucket / BUCKETS);
}

/** A sliding window of recent call results, from which a circuit breaker computes its failure rate. */
export interface OutcomeWindow {
  readonly calls: number;
  readonly failures: number;
  add(failed: boolean, now: number): void;
  dropExpired(now: number): void;
  clear(): void;
}

/** The results of the last `size` calls, however old. */
export class CountWindow {
  /** A ring buffer with 1 for each failed call. */
  readonly #results: Uint8Array;
  #next = 0;
  calls = 0;
  failures = 0;

  constructor(size: number) {
    this.#results = new Uint8Array(size);
  }

  add(failed: boolean): void {
    const results = this.#results;
    if (this.calls < results.length) this.calls++;
    else this.failures -= results[this.#next]!;
    results[this.#next] = Number(failed);
    this.failures += Number(failed);
    if (++this.#next === results.length) this.#next = 0;
  }

  dropExpired(): void {
    // Results never expire by age; newer results overwrite them.
  }

  clear(): void {
    this.#next = this.calls = this.failures = 0;
  }
}

/** The results of the calls in the last `windowMs` milliseconds. */
export class TimeWindow {
  readonly #bucketMs: number;
  readonly #calls = new Float64Array(BUCKETS);
  readonly #failures = new Float64Array(BUCKETS);
  /** The number of the current bucket. The clock's origin is arbitrary. */
  #bucket = -Infinity;
  #endsAt = -Infinity;
  calls = 0;
  failures = 0;

  constructor(windowMs: number) {
    this.#bucketMs = windowMs / BUCKETS;
  }

  add(failed: boolean, now: number): void {
    if (now >= this.#endsAt) this.dropExpired(now);
    const index = ringIndexOf(this.#bucket);
    this.#calls[index]!++;
    this.calls++;
    if (!failed) return;
    this.#failures[index]!++;
    this.failures++;
  }

  dropExpired(now: number): void {
    const bucket = Math.max(this.#bucket, Math.floor(now / this.#bucketMs));
    for (let expired = Math.min(bucket - this.#bucket, BUCKETS); expired > 0; expired--) {
      const index = ringIndexOf(bucket - expired + 1);
      this.calls -= this.#calls[index]!;
      this.failures -= this.#failures[index]!;
      this.#calls[index] = this.#failures[index] = 0;
    }
    this.#bucket = bucket;
    this.#endsAt = (bucket + 1) * this.#bucketMs;
  }

  clear(): void {
    this.#calls.fill(0);
    this.#failures.fill(0);
    this.calls = this.failures = 0;
  }
}

/**
 * A window for any rate of calls. It normally reports the time window's counts. After a failure, if the time window has
 * fewer than `minCalls` calls, it reports a fixed number of the latest calls, however old.
 */
export class ExtendedWindow {
  readonly #byTime: TimeWindow;
  readonly #byCount: CountWindow;
  readonly #minCalls: number;
  readonly #size: number;
  #current: OutcomeWindow;

  constructor(byTime: TimeWindow, minCalls: number) {
    this.#current = this.#byTime = byTime;
    this.#minCalls = minCalls;
    // Require at least 20 calls, so that a few failures that are hours apart do not open the circuit.
    this.#size = Math.max(20, minCalls);
    this.#byCount = new CountWindow(this.#size);
  }

  get calls(): number {
    return this.#current.calls;
  }

  get failures(): number {
    return this.#current.failures;
  }

  add(failed: boolean, now: number): void {
    this.#byTime.add(failed, now);
    this.#byCount.add(failed);
    const isSparse = this.#byTime.calls < this.#minCalls && this.#byCount.calls === this.#size;
    // Old failures must not open the circuit of a target that has just succeeded.
    this.#current = failed && isSparse ? this.#byCount : this.#byTime;
  }

  dropExpired(now: number): void {
    this.#byTime.dropExpired(now);
  }

  clear(): void {
    this.#byTime.clear();
    this.#byCount.clear();
  }
}
