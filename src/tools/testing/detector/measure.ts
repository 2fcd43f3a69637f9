/** Measures a failure detector's accuracy and detection time by replaying a heartbeat trace through it. */
import { sum } from '../../../core/arithmetic.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import type { FailureDetector } from '../../../detector/failure-detector.ts';
import { arrivalOrder, type HeartbeatTrace } from './trace.ts';

/** Options of {@link measureDetector}. */
export interface MeasureDetectorOptions {
  /**
   * How many heartbeats the detector learns from before the measurement starts.
   *
   * @defaultValue 1000: the longest window that any detector here has by default
   */
  readonly warmUpHeartbeats?: number;
}

/**
 * How well a detector did on a trace, in the metrics of Chen, Toueg & Aguilera (2002, section 2.2). A false positive (a
 * "mistake" in the paper) starts when the detector suspects a live process (an S-transition), and ends when it trusts
 * the process again.
 */
export interface MeasuredDetector {
  /**
   * How many heartbeats were sent during the measurement. A detection time is computed for a crash after each of them.
   */
  readonly heartbeats: number;
  /** How long the measurement lasted, in milliseconds. */
  readonly observedMs: number;
  /** How many false positives began during the measurement. */
  readonly mistakes: number;
  /** E(T_MR): the time from one false positive to the next, in milliseconds; `Infinity` when there was none. */
  readonly mistakeRecurrenceMs: Estimate;
  /** E(T_M): how long a false positive lasts, in milliseconds; 0 when there was none. */
  readonly mistakeDurationMs: Estimate;
  /** lambda_M, the mistake rate: how many false positives begin per second. */
  readonly mistakesPerSecond: Estimate;
  /** P_A: the probability that the detector is right about the process at a random time. */
  readonly queryAccuracy: Estimate;
  /**
   * E(T_D), the mean detection time in milliseconds: from a crash until the process is suspected permanently. The crash
   * is placed right after each heartbeat is sent, which is the worst case; a crash at a random moment is detected half
   * an interval sooner, on average. Heartbeats sent before the crash still arrive. A crash counts as 0 if the process
   * is already suspected and stays so. `Infinity` if some crash would never be detected.
   */
  readonly detectionTimeMs: Estimate;
  /** The longest detection time of any crash, in milliseconds. */
  readonly maxDetectionTimeMs: number;
}

/**
 * Feeds a trace to a failure detector, and measures how often and how long it suspects wrongly, and how fast it detects
 * a crash. To compare detectors, give each the same trace, with options that make their detection times equal. Which
 * one is best depends on the trace.
 *
 * The detector is not polled: the results follow from its `deadline()` after each heartbeat. A heartbeat that arrives
 * exactly at the deadline is in time. False positives are counted from the end of the warm-up until the last heartbeat
 * is sent; a false positive still open then ends there. Standard errors come from the means of 100 batches, which
 * allows for correlated false positives. They are unreliable if there were few false positives.
 *
 * Takes O(heartbeats), about 100 ns per heartbeat. Where heartbeats arrive out of order, it also calls `state()` and
 * `restore()`, since only the heartbeats sent before a crash arrive.
 *
 * @param detector - a new detector; do not reuse it afterwards
 * @throws InvalidOptionError
 */
export function measureDetector(
  detector: FailureDetector,
  trace: HeartbeatTrace,
  options: MeasureDetectorOptions = {},
): MeasuredDetector {
  checkOptionKeys('measureDetector', options, 'warmUpHeartbeats');
  const { sentAt, arrivedAt } = trace;
  const { length } = sentAt;
  if (arrivedAt.length !== length) {
    throw new InvalidOptionError('arrivedAt.length', arrivedAt.length, `${length}, the length of sentAt`);
  }
  const warmUp = checkNumber('warmUpHeartbeats', options.warmUpHeartbeats ?? 1000, { min: 0, max: length - 2 });
  return new Measurement(detector, trace, warmUp).run();
}

/**
 * Replays a trace through a detector, and counts its false suspicions ("mistakes"). For each heartbeat, it also
 * computes the detection time of a hypothetical crash right after that heartbeat was sent.
 */
class Measurement {
  readonly #detector: FailureDetector;
  readonly #sentAt: Float64Array;
  readonly #arrivedAt: Float64Array;
  readonly #order: Uint32Array;
  readonly #warmUp: number;
  readonly #start: number;
  readonly #end: number;
  /** The time, past or future, from which the process is suspected unless another heartbeat arrives. */
  #suspectedFrom = Infinity;
  /**
   * The sequence number of the next heartbeat after which a hypothetical crash is evaluated. All earlier heartbeats are
   * done.
   */
  #nextCrash = 0;
  /** How many heartbeats below `#nextCrash` were not lost. */
  #deliveredCount = 0;
  #maxDetection = 0;
  /** This array and the next three hold one total per time period ("batch"), for estimating standard errors. */
  readonly #mistakes = new Float64Array(BATCHES);
  readonly #suspectedMs = new Float64Array(BATCHES);
  readonly #crashes = new Float64Array(BATCHES);
  readonly #detectionMs = new Float64Array(BATCHES);

  constructor(detector: FailureDetector, { sentAt, arrivedAt }: HeartbeatTrace, warmUp: number) {
    this.#detector = detector;
    this.#sentAt = sentAt;
    this.#arrivedAt = arrivedAt;
    this.#order = arrivalOrder(arrivedAt);
    this.#warmUp = warmUp;
    this.#start = sentAt[warmUp]!;
    this.#end = sentAt[sentAt.length - 1]!;
  }

  run(): MeasuredDetector {
    const order = this.#order;
    for (let index = 0; index < order.length; index++) {
      const sequence = order[index]!;
      if (sequence > this.#nextCrash) this.#evaluateCrashes(sequence, index);
      const at = this.#arrivedAt[sequence]!;
      const before = this.#suspectedFrom;
      this.#suspectedFrom = findSuspicionStart(this.#detector, before, at, sequence);
      if (before < at && this.#suspectedFrom > at) this.#recordMistake(before, at);
    }
    this.#evaluateCrashes(this.#sentAt.length, order.length);
    this.#recordMistake(this.#suspectedFrom, this.#end);
    return this.#result();
  }

  /**
   * Records the detection time of a hypothetical crash after each heartbeat from `#nextCrash` up to, but excluding,
   * `sequence`.
   *
   * @param sequence - the heartbeat that arrives next, which is the highest so far
   * @param index - its position in the arrival order
   */
  #evaluateCrashes(sequence: number, index: number): void {
    const first = this.#nextCrash;
    for (let crash = first; crash < sequence; crash++) if (this.#arrivedAt[crash]! < Infinity) this.#deliveredCount++;
    const late = this.#deliveredCount > index ? this.#lateHeartbeats(sequence, index) : [];
    this.#nextCrash = sequence;
    for (let crash = Math.max(first, this.#warmUp); crash < sequence; crash++) {
      this.#recordDetection(crash, late.length === 0 ? this.#suspectedFrom : this.#suspectedAfter(crash, late));
    }
  }

  /** Returns the heartbeats that were sent before `sequence` but arrive after it, in arrival order. */
  #lateHeartbeats(sequence: number, index: number): number[] {
    const late: number[] = [];
    for (let next = index; late.length < this.#deliveredCount - index; next++) {
      if (this.#order[next]! < sequence) late.push(this.#order[next]!);
    }
    return late;
  }

  /**
   * Returns when the detector would start to suspect a process that crashed after sending heartbeat `crash`. The
   * heartbeats in `late` that were sent before the crash are still in flight, so they are fed to the detector first.
   * The detector's state is then restored.
   */
  #suspectedAfter(crash: number, late: readonly number[]): number {
    let from = this.#suspectedFrom;
    const state = this.#detector.state();
    for (const sequence of late) {
      if (sequence <= crash) from = findSuspicionStart(this.#detector, from, this.#arrivedAt[sequence]!, sequence);
    }
    this.#detector.restore(state);
    return from;
  }

  #recordDetection(crash: number, from: number): void {
    const sentAt = this.#sentAt[crash]!;
    const detectionMs = Math.max(0, from - sentAt);
    const batch = this.#batch(sentAt);
    this.#crashes[batch]!++;
    this.#detectionMs[batch]! += detectionMs;
    if (detectionMs > this.#maxDetection) this.#maxDetection = detectionMs;
  }

  #recordMistake(from: number, to: number): void {
    if (!(from >= this.#start && from < this.#end)) return;
    const batch = this.#batch(from);
    this.#mistakes[batch]!++;
    this.#suspectedMs[batch]! += Math.min(to, this.#end) - from;
  }

  #batch(at: number): number {
    return Math.min(Math.floor((BATCHES * (at - this.#start)) / (this.#end - this.#start)), BATCHES - 1);
  }

  #result(): MeasuredDetector {
    const observedMs = this.#end - this.#start;
    const mistakes = sum(this.#mistakes);
    const mistakesPerSecond = ratioOf(this.#mistakes, observedMs / 1000);
    const suspected = ratioOf(this.#suspectedMs, observedMs);
    const recurrence = observedMs / mistakes;
    return {
      heartbeats: this.#sentAt.length - this.#warmUp,
      observedMs,
      mistakes,
      mistakeRecurrenceMs: {
        value: recurrence,
        standardError: (mistakesPerSecond.standardError / 1000) * recurrence ** 2,
      },
      mistakeDurationMs: mistakes === 0 ? { value: 0, standardError: NaN } : ratioOf(this.#suspectedMs, this.#mistakes),
      mistakesPerSecond,
      queryAccuracy: { ...suspected, value: 1 - suspected.value },
      detectionTimeMs: ratioOf(this.#detectionMs, this.#crashes),
      maxDetectionTimeMs: this.#maxDetection,
    };
  }
}

/**
 * Feeds a heartbeat to the detector, and returns the new start of suspicion, given the previous start `before`. A
 * suspected process stays suspected unless the deadline moves past `at`.
 */
function findSuspicionStart(detector: FailureDetector, before: number, at: number, sequence: number): number {
  detector.heartbeat(at, sequence);
  const deadline = detector.deadline();
  if (Number.isNaN(deadline))
    throw new InvalidOptionError('detector', deadline, 'a detector whose deadline() returns a time');
  if (before < at) return deadline > at ? deadline : before;
  return Math.max(deadline, at);
}

/** A value measured on a trace, with its standard error. */
export interface Estimate {
  readonly value: number;
  /** The standard error; NaN if it cannot be estimated. */
  readonly standardError: number;
}

/**
 * A trace is split into this many equal periods to estimate standard errors (the method of batch means). That is enough
 * for an estimate within 7 %, and keeps each batch long.
 */
const BATCHES = 100;

/**
 * Estimates the ratio of two sums, with its standard error by batch means. The sums of long batches are nearly
 * independent, even if neighbouring events are correlated.
 *
 * @param denominators - one per batch, or the total if all batches have the same denominator
 */
function ratioOf(numerators: Float64Array, denominators: Float64Array | number): Estimate {
  const isUniform = typeof denominators === 'number';
  const denominator = isUniform ? denominators : sum(denominators);
  const value = sum(numerators) / denominator;
  const squares = numerators.reduce((total, numerator, i) => {
    const share = isUniform ? denominator / BATCHES : denominators[i]!;
    return total + (numerator - value * share) ** 2;
  }, 0);
  return { value, standardError: Math.sqrt((squares * BATCHES) / (BATCHES - 1)) / denominator };
}
