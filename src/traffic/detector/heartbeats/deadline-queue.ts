/** A timing wheel that holds the heartbeat deadlines of many peers, so that one timer can serve them all. */
import { checkNumber } from '../../../base/core/options.ts';

/**
 * The number of buckets in the timing wheel; it must be a power of two. With 64 ticks per heartbeat interval, one
 * rotation covers 16 intervals.
 */
const BUCKETS = 1024;
const BITMAP_WORDS = BUCKETS / 32;
const NONE = -1;

/**
 * A timing wheel for deadlines that are mostly moved before they are due (Varghese & Lauck 1987, "Hashed and
 * Hierarchical Timing Wheels", scheme 6). Each bucket is a linked list, shared by ticks that are a rotation apart.
 * Entries are numbered from 0, and fire at most one tick late, never early. Updates are O(1), and so is finding the
 * next deadline within a rotation.
 */
export class DeadlineQueue {
  /** The span of one rotation. Deadlines further ahead are allowed, but are slower to find. */
  readonly horizonMs: number;
  /** Counts the entries and bitmap words that were read, as a measure of cost. */
  reads = 0;
  readonly #tickMs: number;
  /** The deadline of each entry; `Infinity` for none. */
  #deadlines = new Float64Array(0);
  /** The links of the buckets' lists: each entry's next and previous entry. */
  #next = new Int32Array(0);
  #previous = new Int32Array(0);
  /** The first and last entry of each bucket. */
  readonly #first = new Int32Array(BUCKETS).fill(NONE);
  readonly #last = new Int32Array(BUCKETS).fill(NONE);
  /** A bit for each bucket that is not empty. */
  readonly #occupied = new Int32Array(BITMAP_WORDS);
  #count = 0;
  /** A lower bound on the ticks of all deadlines. */
  #minTick = 0;
  /** Whether some deadline is known to fall exactly on the tick `#minTick`. */
  #isMinTickExact = false;

  /** @throws InvalidOptionError */
  constructor(tickMs: number) {
    this.#tickMs = checkNumber('tickMs', tickMs, { min: 1 });
    this.horizonMs = (BUCKETS - 1) * tickMs;
  }

  /** When the next entries are due, rounded up to a tick; `Infinity` if there is no deadline. */
  get nextAt(): number {
    return this.#count === 0 ? Infinity : this.#nextTick() * this.#tickMs;
  }

  /** The deadline of an entry; `Infinity` if it has none. */
  deadline(index: number): number {
    return index < this.#deadlines.length ? this.#deadlines[index]! : Infinity;
  }

  /** Sets or moves the deadline of an entry; `Infinity` removes it. */
  set(index: number, deadline: number): void {
    if (index >= this.#deadlines.length) this.#grow(index);
    if (this.#deadlines[index] !== Infinity) this.#unlink(index);
    if (deadline !== Infinity) this.#link(index, deadline);
  }

  /** Removes and returns the due entries, ordered by tick, and within a tick by insertion. */
  take(now: number): number[] {
    const due: number[] = [];
    const tick = Math.floor(now / this.#tickMs);
    while (this.#count > 0 && this.#nextTick() <= tick) this.#takeMinTick(due);
    return due;
  }

  #takeMinTick(due: number[]): void {
    for (let index = this.#first[bucketOf(this.#minTick)]!; index !== NONE;) {
      const next = this.#next[index]!;
      this.reads++;
      if (this.#tickOf(this.#deadlines[index]!) === this.#minTick) {
        this.#unlink(index);
        due.push(index);
      }
      index = next;
    }
  }

  /** The first tick at or after the deadline. */
  #tickOf(deadline: number): number {
    const tick = Math.ceil(deadline / this.#tickMs);
    return tick * this.#tickMs < deadline ? tick + 1 : tick; // the quotient may have been rounded down
  }

  #link(index: number, deadline: number): void {
    const tick = this.#tickOf(deadline);
    const bucket = bucketOf(tick);
    const last = this.#last[bucket]!;
    this.#deadlines[index] = deadline;
    this.#next[index] = NONE;
    this.#previous[index] = last;
    this.#last[bucket] = index;
    if (last === NONE) this.#first[bucket] = index;
    else this.#next[last] = index;
    this.#occupied[bucket >>> 5]! |= 1 << (bucket & 31);
    if (this.#count++ === 0 || tick <= this.#minTick) {
      this.#minTick = tick;
      this.#isMinTickExact = true;
    }
  }

  #unlink(index: number): void {
    const tick = this.#tickOf(this.#deadlines[index]!);
    const bucket = bucketOf(tick);
    const next = this.#next[index]!;
    const previous = this.#previous[index]!;
    if (previous === NONE) this.#first[bucket] = next;
    else this.#next[previous] = next;
    if (next === NONE) this.#last[bucket] = previous;
    else this.#previous[next] = previous;
    if (next === NONE && previous === NONE) this.#occupied[bucket >>> 5]! &= ~(1 << (bucket & 31));
    this.#deadlines[index] = Infinity;
    this.#count--;
    if (tick === this.#minTick) this.#isMinTickExact = false;
  }

  #nextTick(): number {
    if (!this.#isMinTickExact) {
      this.#minTick = this.#findTickInRotation() ?? this.#scanAllForMinTick();
      this.#isMinTickExact = true;
    }
    return this.#minTick;
  }

  /**
   * Finds the earliest tick that has a deadline, by scanning the bitmap of occupied buckets from `#minTick`. Returns
   * null if there is none within one rotation of the wheel.
   */
  #findTickInRotation(): number | null {
    const start = bucketOf(this.#minTick);
    for (let distance = 0; distance < BUCKETS;) {
      const bucket = (start + distance) & (BUCKETS - 1);
      const bits = this.#occupied[bucket >>> 5]! >>> (bucket & 31);
      this.reads++;
      if (bits === 0) {
        distance += 32 - (bucket & 31);
        continue;
      }
      const skipped = 31 - Math.clz32(bits & -bits); // count trailing zeros
      distance += skipped;
      if (distance < BUCKETS && this.#hasTick(bucket + skipped, this.#minTick + distance))
        return this.#minTick + distance;
      distance++;
    }
    return null;
  }

  /** Whether a bucket has an entry of that tick, and not only of later rotations. */
  #hasTick(bucket: number, tick: number): boolean {
    for (let index = this.#first[bucket]!; index !== NONE; index = this.#next[index]!) {
      this.reads++;
      if (this.#tickOf(this.#deadlines[index]!) === tick) return true;
    }
    return false;
  }

  #scanAllForMinTick(): number {
    this.reads += this.#deadlines.length;
    return this.#tickOf(this.#deadlines.reduce((a, b) => Math.min(a, b)));
  }

  #grow(index: number): void {
    const length = Math.max(2 * this.#deadlines.length, index + 1, 16);
    const deadlines = new Float64Array(length).fill(Infinity);
    const next = new Int32Array(length);
    const previous = new Int32Array(length);
    deadlines.set(this.#deadlines);
    next.set(this.#next);
    previous.set(this.#previous);
    [this.#deadlines, this.#next, this.#previous] = [deadlines, next, previous];
  }
}

function bucketOf(tick: number): number {
  return tick - Math.floor(tick / BUCKETS) * BUCKETS;
}
