/** The number of buckets in a time window. Each bucket expires as a whole. */
const PARTS = 10;

/** The ring index of a bucket number. Bucket numbers are negative if the clock's time is negative. */
function placeOf(part: number): number {
  return part - PARTS * Math.floor(part / PARTS);
}

/** A sliding window of recent call results. */
export type OutcomeWindow = CountWindow | TimeWindow;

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

  forget(): void {
    // Results never expire by age; newer results overwrite them.
  }

  clear(): void {
    this.#next = this.calls = this.failures = 0;
  }
}

/** The results of the calls in the last `windowMs` milliseconds. */
export class TimeWindow {
  readonly #partMs: number;
  readonly #calls = new Float64Array(PARTS);
  readonly #failures = new Float64Array(PARTS);
  /** The number of the current bucket. The clock's origin is arbitrary. */
  #part = -Infinity;
  #endsAt = -Infinity;
  calls = 0;
  failures = 0;

  constructor(windowMs: number) {
    this.#partMs = windowMs / PARTS;
  }

  add(failed: boolean, now: number): void {
    if (now >= this.#endsAt) this.forget(now);
    const place = placeOf(this.#part);
    this.#calls[place]!++;
    this.calls++;
    if (!failed) return;
    this.#failures[place]!++;
    this.failures++;
  }

  forget(now: number): void {
    const part = Math.max(this.#part, Math.floor(now / this.#partMs));
    for (let gone = Math.min(part - this.#part, PARTS); gone > 0; gone--) {
      const place = placeOf(part - gone + 1);
      this.calls -= this.#calls[place]!;
      this.failures -= this.#failures[place]!;
      this.#calls[place] = this.#failures[place] = 0;
    }
    this.#part = part;
    this.#endsAt = (part + 1) * this.#partMs;
  }

  clear(): void {
    this.#calls.fill(0);
    this.#failures.fill(0);
    this.calls = this.failures = 0;
  }
}
