import { checkBytes } from '../core/bytes.js';
import type { Clock } from '../core/clock.js';
import { InvalidOptionError, MalformedError, QuorateError } from '../core/errors.js';
import { checkFunction, checkNumber, checkOptionKeys, checkOptions } from '../core/options.js';
import { checkClock, systemClock } from '../core/system.js';

/** The largest count within a millisecond: 16 bits. */
const MAX_COUNTER = 0xffff;

/** The largest time: 48 bits, in the year 10889. */
const MAX_MS = 2 ** 48 - 1;

const TIMESTAMP_BYTES = 8;

const LOWEST: HybridTimestamp = /* @__PURE__ */ Object.freeze({ ms: 0, counter: 0 });

/**
 * A moment of a {@link HybridClock}: about the time of the wall, and after everything that its node knew of. Plain data. Two nodes can
 * make equal ones, so compare the ids of the nodes next.
 */
export interface HybridTimestamp {
  /** Milliseconds since the Unix epoch; a whole number below 2^48. */
  readonly ms: number;
  /** Tells events of one millisecond apart; 0 to 65535. */
  readonly counter: number;
}

/** Options of a {@link HybridClock}. */
export interface HybridClockOptions {
  /** Where time comes from. @defaultValue `systemClock`: the clock of the platform */
  readonly clock?: Clock;
  /**
   * By how many milliseconds a timestamp of another node may be ahead of this machine's clock. `receive` refuses others, so that one
   * machine with a wrong clock does not move the time of all. Must be more than the clocks of any two machines differ.
   * @defaultValue 500: clocks that are set by NTP differ by less
   */
  readonly maxOffsetMs?: number;
  /**
   * What all new timestamps come after: the last one of the run before, or the bound that it stored. Needed where the machine's clock
   * can be set back while the program is down. @defaultValue none: the machine's clock alone decides
   */
  readonly after?: HybridTimestamp;
  /**
   * Stores an upper bound of all timestamps until the next call, for `after` of the next run. It must be durable when the function
   * returns. Called once in `maxOffsetMs / 2` at most while timestamps are made. Not needed by programs that store their timestamps
   * anyway. @defaultValue none
   */
  readonly storeBound?: (bound: HybridTimestamp) => void;
}

/**
 * A hybrid logical clock (Kulkarni and others, 2014): timestamps close to the time of the wall that never go back, and in which an effect
 * always comes after its cause. Send one with each message, and give it to `receive` at the other end.
 *
 * It does not tell whether two events knew of each other: see {@link compareVectors} for that.
 */
export class HybridClock {
  readonly #clock: Clock;
  readonly #maxOffsetMs: number;
  readonly #storeBound: ((bound: HybridTimestamp) => void) | undefined;
  #ms: number;
  #counter: number;
  /** Timestamps from here on need a new bound. */
  #boundMs: number;

  /** @throws InvalidOptionError */
  constructor(options: HybridClockOptions = {}) {
    const { clock = systemClock, maxOffsetMs = 500, after = LOWEST, storeBound } = checkOptions('options', options);
    checkOptionKeys('HybridClock', options, 'clock maxOffsetMs after storeBound');
    this.#clock = checkClock(clock);
    this.#maxOffsetMs = checkNumber('maxOffsetMs', maxOffsetMs, { min: 1 });
    ({ ms: this.#ms, counter: this.#counter } = checkTimestamp('after', after));
    this.#storeBound = storeBound === undefined ? undefined : checkFunction('storeBound', storeBound);
    this.#boundMs = storeBound === undefined ? Infinity : -Infinity;
  }

  /** The last timestamp that was made; that of `after` before the first. */
  get last(): HybridTimestamp {
    return { ms: this.#ms, counter: this.#counter };
  }

  /**
   * By how many milliseconds the last timestamp is ahead of the machine's clock; negative when it is behind. More than `maxOffsetMs` after
   * that clock was set back: others refuse the timestamps of this node until it has caught up.
   */
  get aheadMs(): number {
    return this.#ms - this.#clock.wall();
  }

  /** The timestamp of an event here, such as a change or a message that is sent. After all that came before. Takes less than 100 ns. */
  now(): HybridTimestamp {
    return this.#next(Math.floor(this.#clock.wall()), 0, -1);
  }

  /**
   * Takes in the timestamp of a message from another node, and returns that of its arrival, which comes after it.
   *
   * @throws MalformedError for what is not a timestamp
   * @throws QuorateError with code `clock-offset` when it is more than `maxOffsetMs` ahead of the machine's clock. The clock is then as
   * before: refuse the message, since all that follows from it would have a timestamp before it
   */
  receive(timestamp: HybridTimestamp): HybridTimestamp {
    if (!isHybridTimestamp(timestamp)) throw new MalformedError('what was received is not a hybrid timestamp');
    const wall = Math.floor(this.#clock.wall());
    const offset = timestamp.ms - wall;
    if (offset > this.#maxOffsetMs) {
      const remedy = 'set the clocks of both machines by NTP, or raise maxOffsetMs';
      const problem = `the timestamp is ${offset} ms ahead of this machine's clock, and maxOffsetMs is ${this.#maxOffsetMs}`;
      throw new QuorateError('clock-offset', `${problem}; ${remedy}`);
    }
    return this.#next(wall, timestamp.ms, timestamp.counter);
  }

  /** The next timestamp: after the last one and the one that was received, and not before the time of the wall. */
  #next(wall: number, receivedMs: number, received: number): HybridTimestamp {
    if (receivedMs > this.#ms) {
      this.#ms = receivedMs;
      this.#counter = received;
    } else if (receivedMs === this.#ms && received > this.#counter) this.#counter = received;
    if (wall > this.#ms) {
      this.#ms = wall;
      this.#counter = 0;
    } else if (this.#counter < MAX_COUNTER) this.#counter++;
    else {
      this.#ms++;
      this.#counter = 0;
    }
    if (this.#ms >= this.#boundMs) this.#raiseBound();
    return { ms: this.#ms, counter: this.#counter };
  }

  #raiseBound(): void {
    // The next run may begin as far ahead as this, and others must accept its timestamps.
    const ms = this.#ms + Math.ceil(this.#maxOffsetMs / 2);
    this.#storeBound!({ ms, counter: 0 });
    this.#boundMs = ms;
  }
}

/** Negative when `a` comes first, positive when `b` does, 0 when they are equal, which those of two nodes can be. */
export function compareHybridTimestamps(a: HybridTimestamp, b: HybridTimestamp): number {
  return a.ms - b.ms || a.counter - b.counter;
}

/** Whether a value from outside is a {@link HybridTimestamp}. */
export function isHybridTimestamp(value: unknown): value is HybridTimestamp {
  if (typeof value !== 'object' || value === null) return false;
  const { ms, counter } = value as Partial<HybridTimestamp>;
  return isWithin(ms, MAX_MS) && isWithin(counter, MAX_COUNTER);
}

/** The eight bytes of a timestamp. They sort as timestamps do, so they can begin the keys of a database. @throws InvalidOptionError */
export function encodeHybridTimestamp(timestamp: HybridTimestamp): Uint8Array {
  const { ms, counter } = checkTimestamp('timestamp', timestamp);
  const bytes = new Uint8Array(TIMESTAMP_BYTES);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, Math.floor(ms / 0x1_0000));
  view.setUint16(4, ms % 0x1_0000);
  view.setUint16(6, counter);
  return bytes;
}

/** The timestamp of the bytes that {@link encodeHybridTimestamp} made. @throws MalformedError when they are not eight */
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
