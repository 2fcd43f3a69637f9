/**
 * A hybrid logical clock, and functions that compare and encode its timestamps. A timestamp is a wall-clock time in
 * milliseconds, plus a counter that orders the events within that millisecond.
 */
import { checkBytes } from '../core/bytes.ts';
import { checkSync } from '../core/callback-results.ts';
import type { Clock } from '../core/clock.ts';
import { InvalidOptionError, MalformedError, QuorateError } from '../core/errors.ts';
import { checkNumber } from '../core/options.ts';
import { systemClock } from '../core/system.ts';

/** The largest count within a millisecond: 16 bits. */
const MAX_COUNTER = 0xffff;

/** The largest time: 48 bits, in the year 10889. */
const MAX_MS = 2 ** 48 - 1;

const TIMESTAMP_BYTES = 8;

/** How far a bound may lead a received timestamp. A peer whose clock is far ahead then costs one write a second. */
const MAX_BOUND_STEP_MS = 1000;

const MIN_TIMESTAMP: HybridTimestamp = /* @__PURE__ */ Object.freeze({ ms: 0, counter: 0 });

/**
 * A timestamp of a {@link HybridClock}: close to wall-clock time, and later than every event that its node knew of.
 * Plain data. Two nodes can produce equal timestamps, so break ties by node id.
 */
export interface HybridTimestamp {
  /** Milliseconds since the Unix epoch; a whole number below 2^48. */
  readonly ms: number;
  /** Orders timestamps that have the same `ms`; 0 to 65535. */
  readonly counter: number;
}

/** Options of a {@link HybridClock}. */
export interface HybridClockOptions {
  /** The source of wall-clock time. @defaultValue `systemClock`: the clock of the platform */
  readonly clock?: Clock;
  /**
   * How far a timestamp from another node may be ahead of the local clock, in milliseconds. `receive` rejects
   * timestamps that are further ahead, so that one wrong clock cannot move the time of all nodes. Must exceed the clock
   * skew between any two machines.
   *
   * @defaultValue 500. Clocks that are synchronised by NTP differ by less than that
   */
  readonly maxOffsetMs?: number;
  /**
   * All new timestamps will be later than this one. Pass the last timestamp of the previous run, or the last bound that
   * `storeBound` stored. Needed if the machine's clock can be set back while the program is down.
   *
   * @defaultValue none: the first timestamp comes from the machine's clock
   */
  readonly after?: HybridTimestamp;
  /**
   * Your function that stores `bound`, an upper limit for all timestamps that the clock makes until it calls the
   * function again. Pass the stored bound as `after` in the next run. The bound must be durable when the function
   * returns, so an async function is refused. Called at most once every `maxOffsetMs / 2`, while timestamps are being made. If that is more than a second
   * and a peer's clock is ahead, it can be called once a second. Not needed if your program stores its timestamps anyway.
   *
   * @defaultValue none
   */
  readonly storeBound?: (bound: HybridTimestamp) => void;
}

/**
 * A hybrid logical clock (Kulkarni and others, 2014). Its timestamps stay close to wall-clock time, never go backwards,
 * and always order an effect after its cause. Send a timestamp with each message, and pass it to `receive` at the other
 * end.
 *
 * It cannot tell whether two events were concurrent: use {@link compareVectors} for that.
 */
export class HybridClock {
  readonly #clock: Clock;
  readonly #maxOffsetMs: number;
  readonly #storeBound: ((bound: HybridTimestamp) => void) | undefined;
  #ms: number;
  #counter: number;
  /**
   * The upper limit for timestamps that was last persisted with `storeBound`. When the clock reaches it, a higher limit
   * is persisted.
   */
  #boundMs: number;

  /** @throws InvalidOptionError */
  constructor(options: HybridClockOptions = {}) {
    const { clock = systemClock, maxOffsetMs = 500, after = MIN_TIMESTAMP, storeBound } = options;
    this.#clock = clock;
    this.#maxOffsetMs = checkNumber('maxOffsetMs', maxOffsetMs, { min: 1 });
    ({ ms: this.#ms, counter: this.#counter } = checkTimestamp('after', after));
    this.#storeBound = storeBound;
    this.#boundMs = storeBound === undefined ? Infinity : -Infinity;
  }

  /** The most recent timestamp. Until the first one is made, this is the option `after`. */
  get last(): HybridTimestamp {
    return { ms: this.#ms, counter: this.#counter };
  }

  /**
   * How far the last timestamp is ahead of the machine's clock, in milliseconds; negative if it is behind. It can
   * exceed `maxOffsetMs` after that clock was set back. Other nodes then reject this node's timestamps until the clock
   * catches up.
   */
  get aheadMs(): number {
    return this.#ms - this.#clock.wall();
  }

  /**
   * Returns a timestamp for a local event, such as a change or a sent message. It is later than all earlier timestamps.
   * Takes less than 100 ns.
   */
  now(): HybridTimestamp {
    // A local event has no received timestamp, so pass a placeholder that is earlier than every real timestamp.
    return this.#next(Math.floor(this.#clock.wall()), 0, -1);
  }

  /**
   * Advances the clock past the timestamp of a received message, and returns a timestamp for the arrival.
   *
   * @throws MalformedError if the argument is not a timestamp
   * @throws QuorateError with code `clock-offset` if the timestamp is more than `maxOffsetMs` ahead of the machine's
   * clock. The clock is then unchanged. Reject the message, because its effects would get earlier timestamps than the
   * message itself
   */
  receive(timestamp: HybridTimestamp): HybridTimestamp {
    if (!isHybridTimestamp(timestamp)) throw new MalformedError('the received value is not a hybrid timestamp');
    const wall = Math.floor(this.#clock.wall());
    const offset = timestamp.ms - wall;
    if (offset > this.#maxOffsetMs) {
      const remedy = 'synchronize both clocks with NTP, or raise maxOffsetMs';
      const problem = `the timestamp is ${offset} ms ahead of this machine's clock, and maxOffsetMs is ${this.#maxOffsetMs}`;
      throw new QuorateError('clock-offset', `${problem}; ${remedy}`);
    }
    return this.#next(wall, timestamp.ms, timestamp.counter);
  }

  /**
   * Returns a timestamp that is later than both the last and the received timestamp, and not before wall-clock time.
   */
  #next(wall: number, receivedMs: number, receivedCounter: number): HybridTimestamp {
    if (receivedMs > this.#ms) {
      this.#ms = receivedMs;
      this.#counter = receivedCounter;
    } else if (receivedMs === this.#ms && receivedCounter > this.#counter) this.#counter = receivedCounter;
    if (wall > this.#ms) {
      this.#ms = wall;
      this.#counter = 0;
    } else if (this.#counter < MAX_COUNTER) this.#counter++;
    else {
      this.#ms++;
      this.#counter = 0;
    }
    if (this.#ms >= this.#boundMs) this.#raiseBound(wall, receivedMs);
    return { ms: this.#ms, counter: this.#counter };
  }

  #raiseBound(wall: number, receivedMs: number): void {
    // After a restart the clock resumes from this bound. Peers reject timestamps that are more than `maxOffsetMs`
    // ahead, so advance by only half of that. Count it from wall-clock time. After a restart, `#ms` is the previous
    // bound, and a received timestamp may be its echo, so quick restarts would add up.
    const half = Math.ceil(this.#maxOffsetMs / 2);
    const ms = Math.max(wall + half, receivedMs + Math.min(half, MAX_BOUND_STEP_MS), this.#ms + 1);
    checkSync<unknown>('storeBound', this.#storeBound!({ ms, counter: 0 }));
    this.#boundMs = ms;
  }
}

/**
 * Compares two timestamps: negative if `a` is earlier, positive if `b` is earlier, 0 if they are equal. Timestamps of
 * two nodes can be equal.
 */
export function compareHybridTimestamps(a: HybridTimestamp, b: HybridTimestamp): number {
  return a.ms - b.ms || a.counter - b.counter;
}

/** Whether an untrusted value is a {@link HybridTimestamp}. */
export function isHybridTimestamp(value: unknown): value is HybridTimestamp {
  if (typeof value !== 'object' || value === null) return false;
  const { ms, counter } = value as Partial<HybridTimestamp>;
  return isWithin(ms, MAX_MS) && isWithin(counter, MAX_COUNTER);
}

/**
 * Encodes a timestamp as eight bytes. The bytes sort in timestamp order, so they work as a prefix of database keys.
 *
 * @throws InvalidOptionError
 */
export function encodeHybridTimestamp(timestamp: HybridTimestamp): Uint8Array {
  const { ms, counter } = checkTimestamp('timestamp', timestamp);
  const bytes = new Uint8Array(TIMESTAMP_BYTES);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, Math.floor(ms / 0x1_0000));
  view.setUint16(4, ms % 0x1_0000);
  view.setUint16(6, counter);
  return bytes;
}

/** Decodes the result of {@link encodeHybridTimestamp}. @throws MalformedError unless there are exactly eight bytes */
export function decodeHybridTimestamp(bytes: Uint8Array): HybridTimestamp {
  const { buffer, byteOffset, length } = checkBytes('bytes', bytes);
  if (length !== TIMESTAMP_BYTES) throw new MalformedError(`a hybrid timestamp has 8 bytes, not ${length}`);
  const view = new DataView(buffer, byteOffset, length);
  return { ms: view.getUint32(0) * 0x1_0000 + view.getUint16(4), counter: view.getUint16(6) };
}

function isWithin(value: unknown, max: number): boolean {
  return Number.isInteger(value) && (value as number) >= 0 && (value as number) <= max;
}

function checkTimestamp(name: string, value: HybridTimestamp): HybridTimestamp {
  if (isHybridTimestamp(value)) return value;
  throw new InvalidOptionError(name, value, 'a hybrid timestamp, such as { ms: 1700000000000, counter: 0 }');
}
