/**
 * Computes the heartbeat interval and safety margin with which the NFD-S and NFD-E failure detectors meet given quality
 * requirements (Chen, Toueg & Aguilera 2002). The paper calls a false positive a "mistake", and the safety margin of
 * NFD-S the "shift".
 */
import { QuorateError } from '../core/errors.ts';
import { exponentialMs } from '../core/waiting/index.ts';
import { checkDuration } from './durations.ts';
import {
  allMissingProbability,
  arrivalProbability,
  resolveLink,
  unsynchronisedLink,
  type LinkModel,
  type LinkBehaviour,
  type UnsynchronisedLink,
} from './link.ts';
import { qualityOfNfdE, qualityOfNfdS, type NfdEQuality, type NfdSQuality } from './quality-of-service.ts';

/**
 * The maximum number of heartbeat intervals within the detection time. It sets a lower bound on the intervals that the
 * search tries.
 */
const MAX_INTERVALS = 1_000_000;
/** The smallest safety margin that detectors accept: `shiftMs` of `ChenNfdS`, or `marginMs` of `ChenNfdE`. */
const MIN_SHIFT_MS = 0.001;

/** Limits on how often and how long a live process may be suspected, and on the heartbeat rate. */
export interface MistakeRequirements {
  /** The lower limit on the mean time between false positives, in milliseconds: E(T_MR). */
  readonly mistakeRecurrenceMs: number;
  /** The upper limit on the mean duration of a false positive, in milliseconds: E(T_M). */
  readonly mistakeDurationMs: number;
  /**
   * The shortest heartbeat interval that may be proposed, in milliseconds.
   *
   * @defaultValue 1, to avoid thousands of heartbeats a second. Whatever this value, the proposed interval is at least
   * a millionth of the detection time
   */
  readonly minIntervalMs?: number;
}

/** The requirements for {@link configureNfdS}, and the behaviour of the link. */
export interface NfdSRequirements extends MistakeRequirements, LinkBehaviour {
  /** The maximum time from a crash until the process is permanently suspected: T_D. */
  readonly detectionTimeMs: number;
}

/** The requirements for {@link configureNfdE}, and the behaviour of the link. */
export interface NfdERequirements extends MistakeRequirements, UnsynchronisedLink {
  /**
   * The maximum time from a crash until the process is permanently suspected. It excludes the mean message delay, which
   * cannot be measured without synchronised clocks.
   */
  readonly detectionBeyondDelayMs: number;
}

/** Options for `ChenNfdS`, and what it achieves with them. */
export interface NfdSConfiguration {
  readonly intervalMs: number;
  readonly shiftMs: number;
  /**
   * The quality of service with these options. If the distribution of delays is unknown, these are worst-case values.
   */
  readonly quality: NfdSQuality;
}

/** Options for `ChenNfdE`, and what it guarantees with them. */
export interface NfdEConfiguration {
  readonly intervalMs: number;
  readonly marginMs: number;
  /** The quality of service that these options guarantee. */
  readonly quality: NfdEQuality;
}

/**
 * Computes the longest heartbeat interval, and the shift for `ChenNfdS`, that meet the requirements on this link. It
 * follows Chen, Toueg & Aguilera 2002: section 4 if `delay` is a distribution, section 5 if only its mean and variance
 * are known. These procedures keep false positives short by shortening the interval, so they may reject a
 * `mistakeDurationMs` that could just be met.
 *
 * The result assumes that losses and delays are stable and independent; see {@link qualityOfNfdS}. If they change,
 * measure and configure again, and give the sender the new interval.
 *
 * The worst case is O(i × detectionTimeMs / minIntervalMs), where i is a few hundred. Most calls take far less.
 *
 * @example
 * ```ts
 * const day = 86_400_000;
 * const wanted = { detectionTimeMs: 30_000, mistakeRecurrenceMs: 30 * day, mistakeDurationMs: 60_000 };
 * configureNfdS({ ...wanted, loss: 0.01, delay: exponentialDelay(20) }).intervalMs; // 9976.4
 * ```
 *
 * @throws InvalidOptionError; UnattainableQualityError if the requirements cannot be met
 */
export function configureNfdS(requirements: NfdSRequirements): NfdSConfiguration {
  const { detectionTimeMs, loss, delay } = requirements;
  const intervalMs = chooseInterval(requirements, {
    link: resolveLink(requirements),
    requirement: 'detectionTimeMs',
    detectionMs: checkDuration('detectionTimeMs', detectionTimeMs),
    minShiftMs: 'exceeds' in delay ? 0 : delay.meanMs,
  });
  const shiftMs = shiftFor(detectionTimeMs, intervalMs);
  return { intervalMs, shiftMs, quality: qualityOfNfdS({ loss, delay, intervalMs, shiftMs }) };
}

/**
 * Computes the longest heartbeat interval, and the margin for `ChenNfdE`, that meet the requirements for any
 * distribution of delays (Chen, Toueg & Aguilera 2002, section 6). It needs only the measurements of
 * {@link LinkStatistics}, not synchronised clocks. Otherwise it works like {@link configureNfdS}.
 *
 * If both clocks agree, `configureNfdS` needs fewer heartbeats. Pass it `exponentialDelay(mean)` or
 * `empiricalDelay(link.delays())`.
 *
 * `qualityOfNfdE` and `qualityOfNfdS` compute the quality that given options achieve.
 *
 * @throws InvalidOptionError; UnattainableQualityError if the requirements cannot be met
 */
export function configureNfdE(requirements: NfdERequirements): NfdEConfiguration {
  const { detectionBeyondDelayMs, loss, delay } = requirements;
  const intervalMs = chooseInterval(requirements, {
    link: unsynchronisedLink(requirements),
    requirement: 'detectionBeyondDelayMs',
    detectionMs: checkDuration('detectionBeyondDelayMs', detectionBeyondDelayMs),
    minShiftMs: 0,
  });
  const marginMs = shiftFor(detectionBeyondDelayMs, intervalMs);
  return { intervalMs, marginMs, quality: qualityOfNfdE({ loss, delay, intervalMs, marginMs }) };
}

/** The required detection time, the name of the option that set it, and the link on which it must be met. */
interface DetectionRequirement {
  readonly link: LinkModel;
  readonly requirement: 'detectionTimeMs' | 'detectionBeyondDelayMs';
  readonly detectionMs: number;
  /** The smallest shift for which the formulas hold. */
  readonly minShiftMs: number;
}

/**
 * Returns the longest heartbeat interval that meets all requirements on this link.
 *
 * @throws InvalidOptionError; UnattainableQualityError
 */
function chooseInterval(
  requirements: MistakeRequirements,
  { link, requirement, detectionMs, ...rest }: DetectionRequirement,
): number {
  const recurrenceMs = checkDuration('mistakeRecurrenceMs', requirements.mistakeRecurrenceMs);
  const durationMs = checkDuration('mistakeDurationMs', requirements.mistakeDurationMs);
  const minIntervalMs = checkDuration('minIntervalMs', requirements.minIntervalMs ?? 1);
  const minShiftMs = Math.max(rest.minShiftMs, MIN_SHIFT_MS);

  const maxIntervalMs = detectionMs - minShiftMs;
  // The search covers the intervals between `from` and `to`.
  const from = Math.max(minIntervalMs, detectionMs / MAX_INTERVALS);
  if (maxIntervalMs < from) throw new UnattainableQualityError(requirement, detectionMs, minIntervalMs + minShiftMs);
  const pArrival = arrivalProbability(link, detectionMs);
  if (link.loss === 1) throw new UnattainableQualityError('mistakeDurationMs', durationMs, Infinity);
  if (pArrival === 0) throw new UnattainableQualityError(requirement, detectionMs, null);
  // A false positive ends at the next timely heartbeat, which takes 1 / pArrival intervals on average. So the limit on
  // its duration also limits the interval. The epsilon allows for rounding.
  const to = Math.min(maxIntervalMs, pArrival * durationMs * (1 - 2 * Number.EPSILON));
  if (to < from) throw new UnattainableQualityError('mistakeDurationMs', durationMs, from / pArrival);
  const search = { link, detectionMs, from, to, arrivalProbability: link.isWorstCase ? 1 : pArrival };
  const found = longestInterval(search, recurrenceMs);
  if (found !== undefined) return found;
  throw new UnattainableQualityError('mistakeRecurrenceMs', recurrenceMs, longestRecurrenceMs(search));
}

/** A requirement that `configureNfdS` or `configureNfdE` may be unable to meet. */
export type QualityRequirement =
  | 'detectionTimeMs'
  | 'detectionBeyondDelayMs'
  | 'mistakeRecurrenceMs'
  | 'mistakeDurationMs';

/**
 * No detector meets the requirements over this link. Code `unattainable-quality`. The message names the requested value
 * and, if known, the best attainable one.
 */
export class UnattainableQualityError extends QuorateError {
  static override get name(): string {
    return 'UnattainableQualityError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  /** The requirement that cannot be met. */
  readonly requirement: QualityRequirement;
  /**
   * The strictest attainable value of this requirement, to 0.1 %, if the other requirements and the shortest interval
   * stay the same; null if unknown. With this value, another requirement may still be unattainable.
   */
  readonly best: number | null;

  constructor(requirement: QualityRequirement, wanted: number, best: number | null) {
    const bound = requirement === 'mistakeRecurrenceMs' ? 'at most' : 'at least';
    const remedy =
      best === null ? 'raise it: no heartbeat arrives that fast' : `over this link it must be ${bound} ${best}`;
    super('unattainable-quality', `${requirement} is ${wanted}; ${remedy}`);
    this.requirement = requirement;
    this.best = best;
  }
}

/** The smallest relative step of the search. It doubles after every hundred failed attempts. */
const RESOLUTION = 1e-9;
const COARSEST_RESOLUTION = 1e-3;

/** The parameters of a search for the heartbeat interval. */
export interface IntervalSearch {
  readonly link: LinkModel;
  /** The detection time: one interval plus the shift. */
  readonly detectionMs: number;
  /** The shortest interval to consider. */
  readonly from: number;
  /** The longest interval to consider. */
  readonly to: number;
  /** The probability that a heartbeat arrives in time to end a false positive, or 1 for a conservative estimate. */
  readonly arrivalProbability: number;
}

/**
 * Returns the safety margin (shift) that is left of the detection time after one interval. It is rounded down if
 * needed, so that interval plus shift never exceeds the detection time.
 */
function shiftFor(detectionMs: number, intervalMs: number): number {
  const shiftMs = detectionMs - intervalMs;
  return shiftMs + intervalMs > detectionMs ? shiftMs * (1 - Number.EPSILON) : shiftMs;
}

/** The mean time between false positives: the function f in the paper. */
function recurrenceMs({ link, detectionMs, arrivalProbability: pArrival }: IntervalSearch, intervalMs: number): number {
  return intervalMs / (pArrival * allMissingProbability(link, intervalMs, shiftFor(detectionMs, intervalMs)));
}

/**
 * Finds the longest interval whose mean time between false positives reaches `wantedMs`, if any. The result is exact to
 * 1e-9, or to 0.1 % where many intervals narrowly fail.
 *
 * That mean time is a sawtooth: it rises with the interval, and drops whenever one heartbeat fewer fits into the
 * detection time. But the probability p that all heartbeats are missing never falls as the interval grows. So
 * `limit / (pArrival * p)` is an upper bound, and the longest interval whose bound reaches `wantedMs` becomes the next
 * limit.
 */
function longestInterval(search: IntervalSearch, wantedMs: number): number | undefined {
  const { from } = search;
  let limit = search.to;
  for (let tried = 0; recurrenceMs(search, limit) < wantedMs; tried++) {
    const possible = longestPossible(search, limit, wantedMs);
    if (possible === undefined || limit === from) return undefined;
    const resolution = exponentialMs(RESOLUTION, Math.floor(tried / 100), COARSEST_RESOLUTION);
    limit = Math.max(from, Math.min(possible, limit * (1 - resolution)));
  }
  return limit;
}

/**
 * Bisects for the longest interval up to `limit` that is not ruled out: the upper bound on its mean time between false
 * positives (see `longestInterval`) is at least `wantedMs`. Returns undefined if there is none.
 */
function longestPossible(search: IntervalSearch, limit: number, wantedMs: number): number | undefined {
  const { link, detectionMs, from, arrivalProbability: pArrival } = search;
  const maxProbability = limit / (pArrival * wantedMs);
  const isPossible = (intervalMs: number): boolean =>
    allMissingProbability(link, intervalMs, shiftFor(detectionMs, intervalMs), maxProbability) <= maxProbability;
  if (!isPossible(from)) return undefined;
  let low = from;
  let high = limit;
  while (high - low > 0.001 * RESOLUTION * high) {
    const middle = (low + high) / 2;
    if (isPossible(middle)) low = middle;
    else high = middle;
  }
  return low;
}

/** The best mean time between false positives over all allowed intervals, to 0.1 %. Uses branch and bound. */
function longestRecurrenceMs(search: IntervalSearch): number {
  const { from, to } = search;
  const recurrenceFrom = recurrenceMs(search, from);
  let best = Math.max(recurrenceFrom, recurrenceMs(search, to));
  const ranges = [{ from, to, recurrenceFrom }];
  for (let range = ranges.pop(); range !== undefined; range = ranges.pop()) {
    // Prune this range if even its best case cannot beat `best`. The best case combines the longest interval (`to`)
    // with the lowest probability that all heartbeats are missing (at `from`).
    if ((range.recurrenceFrom * range.to) / range.from <= 1.001 * best) continue;
    const middle = Math.sqrt(range.from * range.to);
    const recurrenceMiddle = recurrenceMs(search, middle);
    best = Math.max(best, recurrenceMiddle);
    ranges.push({ ...range, to: middle }, { from: middle, to: range.to, recurrenceFrom: recurrenceMiddle });
  }
  return best;
}
