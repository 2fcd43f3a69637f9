/**
 * The base class of the timeout detectors. To save memory, a detector stores its state as a range of numbers (slots) in
 * an array that many detectors share.
 */
import { checkTime, readNow, readState } from './arguments.ts';
import type { FailureDetector } from './failure-detector.ts';

/** The maximum length of a pooled Float64Array (64 KiB), in which many detectors store their state. */
const MAX_POOL_LENGTH = 8192;
let pool = /* @__PURE__ */ new Float64Array(0);
let poolUsed = 0;

// The offsets of the state slots that all detectors have.
/** When the wait for the next heartbeat began; initially `-Infinity`. */
export const WAIT_START = 0;
/** When the last heartbeat arrived; `-Infinity` if the time since then must not be used as a sample. */
export const LAST_ARRIVAL = 1;
/** The highest sequence number; -1 at first. */
export const HIGHEST_SEQUENCE = 2;
/** The first slot that subclasses may use. */
export const BASE_SLOTS = 3;

/**
 * The base class of all detectors except phi accrual. They take heartbeats in order, and suspect the process once a
 * deadline passes.
 *
 * Detectors keep their state in shared arrays of up to 64 KiB, which saves 200 bytes each. As with the buffer pool of
 * Node.js, one live detector keeps its whole array in memory.
 */
export abstract class Detector implements FailureDetector {
  // These are not #private fields, which would make calls three times slower in a program with many kinds of detectors.
  /** The shared array that holds this detector's state slots. @internal */
  protected readonly memory: Float64Array;
  /** The index of this detector's first slot. @internal */
  protected readonly start: number;
  /** @internal */
  protected readonly length: number;

  /**
   * Allocates the detector's state from the pool.
   *
   * @param extraSlots - how many extra slots the subclass needs; they are initialized to 0
   */
  constructor(extraSlots: number) {
    const length = (this.length = BASE_SLOTS + extraSlots);
    if (poolUsed + length > pool.length) {
      pool = new Float64Array(Math.max(length, Math.min(2 * pool.length, MAX_POOL_LENGTH)));
      poolUsed = 0;
    }
    this.memory = pool;
    this.start = poolUsed;
    poolUsed += length;
    this.put(WAIT_START, -Infinity);
    this.put(LAST_ARRIVAL, -Infinity);
    this.put(HIGHEST_SEQUENCE, -1);
  }

  /** Reads a state slot. @internal */
  protected at(slot: number): number {
    return this.memory[this.start + slot]!;
  }

  /** Writes a state slot. @internal */
  protected put(slot: number, value: number): void {
    this.memory[this.start + slot] = value;
  }

  /** The suspicion level at which the process is suspected. */
  abstract readonly threshold: number;
  /** How strongly the process is suspected: 0 or more, on the same detector-specific scale as `threshold`. */
  abstract suspicion(now: number): number;
  /** Computes the deadline, assuming that a heartbeat is expected. @internal */
  protected abstract due(): number;
  /** Called for a new heartbeat, while the slots still describe the previous one. @internal */
  protected learn(_at: number, _sequence: number): void {}

  heartbeat(at: number, sequence?: number): void {
    const { memory, start } = this;
    sequence ??= memory[start + HIGHEST_SEQUENCE]! + 1;
    if (!(sequence > memory[start + HIGHEST_SEQUENCE]! && sequence < Infinity)) return;
    checkTime(at, memory[start + WAIT_START]!);
    this.learn(at, sequence);
    memory[start + WAIT_START] = at;
    memory[start + LAST_ARRIVAL] = at;
    memory[start + HIGHEST_SEQUENCE] = sequence;
  }

  expectFrom(at: number): void {
    checkTime(at, this.at(WAIT_START));
    this.put(WAIT_START, at);
    this.put(LAST_ARRIVAL, -Infinity);
  }

  isSuspect(now: number): boolean {
    return this.readNow(now) >= this.deadline();
  }

  /** @internal */
  protected readNow(now: number): number {
    return readNow(now, this.memory[this.start + WAIT_START]!);
  }

  /** When the process will be suspected unless a heartbeat arrives first; `Infinity` while none is expected. */
  deadline(): number {
    return this.at(WAIT_START) === -Infinity ? Infinity : this.due();
  }

  state(): readonly number[] {
    return Array.from(this.memory.subarray(this.start, this.start + this.length));
  }

  restore(state: readonly number[]): void {
    this.memory.set(readState(state, this.length), this.start);
  }
}

/** A suspicion that rises linearly from 0, `horizonMs` before the deadline, to 1 at the deadline. */
export function linearSuspicion(now: number, deadline: number, horizonMs: number): number {
  return Math.max(0, 1 + (now - deadline) / horizonMs);
}
