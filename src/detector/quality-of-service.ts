/**
 * Predicts how often and for how long the NFD-S and NFD-E failure detectors wrongly suspect a live process, with the
 * formulas of Chen, Toueg & Aguilera (2002). The paper calls such a false positive a "mistake".
 */
import { checkNumber } from '../core/options.ts';
import { checkDuration } from './durations.ts';
import {
  allMissingProbability,
  arrivalProbability,
  resolveLink,
  missingProbability,
  unsynchronisedLink,
  type LinkModel,
  type LinkBehaviour,
  type UnsynchronisedLink,
} from './link.ts';

/** How often a detector suspects a live process, and for how long, on average. */
export interface MistakeQuality {
  /**
   * The mean time between the starts of two false positives, in milliseconds: E(T_MR). It is `Infinity` if there are
   * no false positives, or if the first one never ends.
   */
  readonly mistakeRecurrenceMs: number;
  /**
   * The mean duration of a false positive, in milliseconds: E(T_M). It is 0 if there are no false positives, and
   * `Infinity` if the first one never ends.
   */
  readonly mistakeDurationMs: number;
  /** The mean number of false positives per second: lambda_M. */
  readonly mistakesPerSecond: number;
  /** The mean time from the end of one false positive to the start of the next, in milliseconds: E(T_G). */
  readonly goodPeriodMs: number;
  /** The probability that a live process is not suspected at a random moment: P_A. */
  readonly queryAccuracy: number;
}

/** The quality of service of `ChenNfdS`: its detection time and its false positives. */
export interface NfdSQuality extends MistakeQuality {
  /** The maximum time from a crash until the process is permanently suspected: T_D. */
  readonly detectionTimeMs: number;
}

/** The quality of service of `ChenNfdE`: its detection time and its false positives. */
export interface NfdEQuality extends MistakeQuality {
  /** The maximum time from a crash until the process is permanently suspected, minus the mean message delay. */
  readonly detectionBeyondDelayMs: number;
}

/** Options of {@link qualityOfNfdS}. */
export interface NfdSQualityOptions extends LinkBehaviour {
  /** The heartbeat interval in milliseconds (eta in the paper). */
  readonly intervalMs: number;
  /** The `shiftMs` of `ChenNfdS` (delta in the paper), from 0 to a million intervals. */
  readonly shiftMs: number;
}

/** Options of {@link qualityOfNfdE}. */
export interface NfdEQualityOptions extends UnsynchronisedLink {
  /** The heartbeat interval in milliseconds (eta in the paper). */
  readonly intervalMs: number;
  /** The `marginMs` of `ChenNfdE` (alpha in the paper), from 0 to a million intervals. */
  readonly marginMs: number;
}

/** Probabilities below this are ignored. It is far below the documented precision of the results. */
const NEGLIGIBLE = 1e-11;
/** A product of probabilities below this is effectively 0, so its remaining factors are skipped. */
const MIN_PRODUCT = 1e-30;
/**
 * The integrand is a product with one factor per heartbeat in flight. With more factors than this, the integration
 * tolerance is relaxed to save time.
 */
const MAX_EXACT_FACTORS = 50;

const NEVER_MISTAKEN: MistakeQuality = {
  mistakeRecurrenceMs: Infinity,
  mistakeDurationMs: 0,
  mistakesPerSecond: 0,
  goodPeriodMs: Infinity,
  queryAccuracy: 1,
};
/** The quality if the first false positive never ends. */
const ALWAYS_MISTAKEN: MistakeQuality = {
  mistakeRecurrenceMs: Infinity,
  mistakeDurationMs: Infinity,
  mistakesPerSecond: 0,
  goodPeriodMs: 0,
  queryAccuracy: 0,
};

/**
 * Computes the quality of service of `ChenNfdS` (Chen, Toueg & Aguilera 2002, theorem 5), to a relative error of 1e-9.
 * If only the mean and variance of delays are known, the results are worst-case means over all distributions (section
 * 5).
 *
 * It assumes that losses and delays are independent. Bursts of losses cause more false positives; measure those with a
 * recorded trace. Probabilities below 5e-324 count as 0.
 *
 * O(s n), where n is the number of heartbeats that may be in flight at once, and s is a few thousand, or more if the
 * distribution has more breaks. That is about 1 ms for a few intervals. With n above 50, accuracy drops to 1e-6 or
 * better for smooth distributions, so that it finishes within seconds.
 *
 * @throws InvalidOptionError
 */
export function qualityOfNfdS(options: NfdSQualityOptions): NfdSQuality {
  const { intervalMs, shiftMs } = options;
  checkShift('shiftMs', shiftMs, intervalMs);
  const quality = mistakeQuality(resolveLink(options), intervalMs, shiftMs);
  return { detectionTimeMs: shiftMs + intervalMs, ...quality };
}

/**
 * Computes the quality of service that `ChenNfdE` guarantees for any distribution of delays (Chen, Toueg & Aguilera
 * 2002, section 6). The results are worst-case means. It assumes exact expected arrival times, which a window of 32 or
 * more approximates, and makes the same assumptions as {@link qualityOfNfdS}.
 *
 * O(marginMs / intervalMs).
 *
 * @throws InvalidOptionError
 */
export function qualityOfNfdE(options: NfdEQualityOptions): NfdEQuality {
  const { intervalMs, marginMs } = options;
  checkShift('marginMs', marginMs, intervalMs);
  const quality = mistakeQuality(unsynchronisedLink(options), intervalMs, marginMs);
  return { detectionBeyondDelayMs: marginMs + intervalMs, ...quality };
}

/** Validates a heartbeat interval and its shift or margin. @throws InvalidOptionError */
function checkShift(name: string, shiftMs: number, intervalMs: number): void {
  checkDuration('intervalMs', intervalMs);
  checkNumber(name, shiftMs, { min: 0, max: 1_000_000 * intervalMs, integer: false });
}

function mistakeQuality(link: LinkModel, intervalMs: number, shiftMs: number): MistakeQuality {
  const pArrival = arrivalProbability(link, shiftMs + intervalMs);
  const pAllMissing = allMissingProbability(link, intervalMs, shiftMs);
  if (link.isWorstCase) return toQuality(intervalMs / pAllMissing, intervalMs / pArrival, pAllMissing);
  if (pArrival === 0) return ALWAYS_MISTAKEN;
  const suspectedMs = meanSuspectedMs(link, intervalMs, shiftMs);
  if (suspectedMs === undefined) return NEVER_MISTAKEN;
  return toQuality(
    intervalMs / (pArrival * pAllMissing),
    suspectedMs / pArrival,
    (pAllMissing * suspectedMs) / intervalMs,
  );
}

function toQuality(mistakeRecurrenceMs: number, mistakeDurationMs: number, pSuspected: number): MistakeQuality {
  const queryAccuracy = 1 - pSuspected;
  const goodPeriodMs = queryAccuracy * mistakeRecurrenceMs;
  const mistakesPerSecond = 1000 / mistakeRecurrenceMs;
  return { mistakeRecurrenceMs, mistakeDurationMs, mistakesPerSecond, goodPeriodMs, queryAccuracy };
}

/**
 * If the process is suspected at a heartbeat's deadline (its "freshness point"), the mean time for which it stays
 * suspected before the next deadline. This is the integral of u(x) / u(0) over one interval, where u(x) is the
 * probability of being suspected x ms after the deadline. The division is done factor by factor, to avoid underflow.
 * Returns undefined if the process is never suspected.
 */
function meanSuspectedMs(link: LinkModel, intervalMs: number, shiftMs: number): number | undefined {
  if (missingProbability(link, shiftMs) === 0) return undefined;
  const last = Math.ceil(shiftMs / intervalMs);
  const first = firstInFlight(link, intervalMs, shiftMs, last);
  const missingAtDeadline: number[] = [];
  for (let j = first; j <= last; j++) missingAtDeadline.push(missingProbability(link, shiftMs - j * intervalMs));
  const stillSuspected = (x: number): number => {
    let product = 1;
    for (let j = last; j >= first && product > MIN_PRODUCT; j--)
      product *= missingProbability(link, shiftMs - j * intervalMs + x) / missingAtDeadline[j - first]!;
    return product;
  };
  const points = [...breakpoints(link, intervalMs, shiftMs), intervalMs];
  const toleranceFactor = Math.max(1, missingAtDeadline.length / MAX_EXACT_FACTORS);
  return integrateDecreasing(stillSuspected, points, 4 * Number.EPSILON * (shiftMs + intervalMs), toleranceFactor);
}

/**
 * The index of the first heartbeat that may still arrive before the next deadline. Earlier heartbeats are left out of
 * the integral, because the chance that any of them still arrives is below `NEGLIGIBLE`.
 *
 * That chance comes from a product of ratios, one per heartbeat. Adjacent terms cancel, leaving a single ratio, because
 * heartbeat j is as likely to be missing one interval later as heartbeat j - 1 is now.
 */
function firstInFlight(link: LinkModel, intervalMs: number, shiftMs: number, last: number): number {
  const minMissing = missingProbability(link, shiftMs + intervalMs);
  let from = 0;
  let to = last;
  while (from < to) {
    const middle = Math.floor((from + to) / 2);
    if (1 - minMissing / missingProbability(link, shiftMs - middle * intervalMs) > NEGLIGIBLE) to = middle;
    else from = middle + 1;
  }
  return from;
}

/** The points within one interval at which u(x) jumps or bends, from the breaks of the delay distribution. */
function breakpoints(link: LinkModel, intervalMs: number, shiftMs: number): number[] {
  const points = new Set([0]);
  for (const delay of [0, ...(link.delay.breaks ?? [])]) {
    const x = delay - shiftMs + Math.ceil((shiftMs - delay) / intervalMs) * intervalMs;
    if (delay < shiftMs + intervalMs && x > 0 && x < intervalMs) points.add(x);
  }
  return [...points].sort((a, b) => a - b);
}

/** The target relative error of the integral. */
const TOLERANCE = 1e-12;
/**
 * A sudden drop between two sample points can go unnoticed. A segment is refined until the area that this could affect
 * is at most this fraction of the integral.
 */
const MAX_HIDDEN_FRACTION = 1e-6;
const MAX_HALVINGS = 60;

/**
 * Integrates a non-negative, non-increasing function. It may jump or bend only at `points`, which must be ascending.
 * The relative error is below 1e-9 where the function is smooth, and only rounding error where it is constant.
 *
 * Uses adaptive Simpson's rule. The values at the ends of a segment bound the area that sampling can miss. So narrow
 * steps are never overlooked, and segments that are negligible against the running total are not refined.
 *
 * @param pointError - the rounding uncertainty in the position of each point
 * @param toleranceFactor - 1 or more; relaxes the tolerance if the function is expensive to evaluate
 */
function integrateDecreasing(
  value: (x: number) => number,
  points: readonly number[],
  pointError: number,
  toleranceFactor = 1,
): number {
  let total = 0;
  // Adds the area of one segment to `total`. `first`, `middle` and `last` are the function's values at those points.
  const add = (from: number, width: number, first: number, middle: number, last: number, halvings: number): void => {
    const left = value(from + width / 4);
    const right = value(from + (3 * width) / 4);
    const coarse = (width / 6) * (first + 4 * middle + last);
    const fine = (width / 12) * (first + 4 * (left + right) + 2 * middle + last);
    const limit = TOLERANCE * toleranceFactor * (total + fine);
    const maxMissedArea = ((first - last) * width) / 4;
    const hasConverged =
      Math.abs(fine - coarse) <= limit && maxMissedArea <= MAX_HIDDEN_FRACTION * toleranceFactor * (total + fine);
    if (hasConverged || maxMissedArea <= limit || halvings === MAX_HALVINGS) {
      total += fine + (fine - coarse) / 15;
    } else {
      add(from, width / 2, first, left, middle, halvings + 1);
      add(from + width / 2, width / 2, middle, right, last, halvings + 1);
    }
  };
  for (let i = 1; i < points.length; i++) {
    const from = points[i - 1]!;
    const width = points[i]! - from;
    const inset = Math.min(pointError, width / 8);
    const first = value(from + inset);
    const last = value(from + width - inset);
    if (first === last) total += first * width;
    else add(from, width, first, value(from + width / 2), last, 0);
  }
  return total;
}
