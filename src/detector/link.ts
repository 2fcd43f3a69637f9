/**
 * A probabilistic model of a network link, given by its loss rate and message delay. It is used to predict the quality
 * of a failure detector. The notation is from the paper by Chen, Toueg & Aguilera (2002).
 */
import { countWhile } from '../core/collections/search.ts';
import { InvalidOptionError } from '../core/errors.ts';
import { checkNumber } from '../core/options.ts';

/** The distribution of the delays of delivered messages: D in Chen, Toueg & Aguilera 2002. */
export interface DelayDistribution {
  /**
   * The probability of a delay above `ms`, which is 0 or more: Pr(D \> ms). It must be from 0 to 1, and never increase.
   * Do not compute it as `1 - Pr(D <= ms)`, which loses precision for the rare delays that matter most.
   */
  exceeds(ms: number): number;
  /**
   * The delays at which the distribution jumps or bends, in any order.
   *
   * @defaultValue none. If the distribution has many jumps and you omit them, results are accurate only to 1e-6
   */
  readonly breaks?: Iterable<number>;
}

/** The mean and variance of delays, for when their distribution is unknown. */
export interface DelayMoments {
  /** The mean, E(D). */
  readonly meanMs: number;
  /** The variance V(D), in square milliseconds: the square of the standard deviation. */
  readonly varianceMs2: number;
}

/**
 * Exponentially distributed delays, as in the simulations of Chen, Toueg & Aguilera 2002. O(1).
 *
 * @throws InvalidOptionError
 */
export function exponentialDelay(meanMs: number): DelayDistribution {
  checkNumber('meanMs', meanMs, { min: Number.MIN_VALUE, integer: false });
  return { exceeds: (ms) => Math.exp(-ms / meanMs) };
}

/**
 * The distribution of the given delay samples, in milliseconds. It has no delays beyond the longest sample. So if few
 * messages are lost, estimates of false positives rarer than one in `samples.length` are too optimistic. O(log samples)
 * per query.
 *
 * @throws InvalidOptionError
 */
export function empiricalDelay(samples: Iterable<number>): DelayDistribution {
  const sorted = Float64Array.from(samples, (ms) => checkNumber('sample', ms, { min: 0, integer: false })).sort();
  if (sorted.length === 0) throw new InvalidOptionError('samples', samples, 'at least one delay');
  return { exceeds: (ms) => countAbove(sorted, ms) / sorted.length, breaks: sorted };
}

/** How many of the ascending numbers are above the limit. */
function countAbove(sorted: Float64Array, limit: number): number {
  return sorted.length - countWhile(sorted.length, (at) => sorted[at]! <= limit);
}

/**
 * The worst distribution with this mean and variance, by Chebyshev's one-sided inequality (sections 5 and 6 of the
 * paper).
 *
 * @throws InvalidOptionError
 */
function worstDelay({ meanMs, varianceMs2 }: DelayMoments): DelayDistribution {
  checkMoment('delay.meanMs', meanMs, 'LinkStatistics measures it only with synchronisedClocks');
  checkMoment('delay.varianceMs2', varianceMs2, 'LinkStatistics needs two heartbeats to measure it');
  return { exceeds: (ms) => (ms <= meanMs ? 1 : varianceMs2 / (varianceMs2 + (ms - meanMs) ** 2)) };
}

function checkMoment(name: string, value: number, hint: string): void {
  if (!(value >= 0 && value < Infinity)) throw new InvalidOptionError(name, value, `a number from 0; ${hint}`);
}

/** The loss rate and delay of a link, measured with synchronised clocks. */
export interface LinkBehaviour {
  /** The probability that a message is lost, independently of others: p_L. From 0 to 1. */
  readonly loss: number;
  /** The delay of delivered messages, assumed independent: a distribution, or its mean and variance. */
  readonly delay: DelayDistribution | DelayMoments;
}

/** The loss rate and delay variance of a link, which can be measured without synchronised clocks. */
export interface UnsynchronisedLink {
  /** The probability that a message is lost, independently of others: p_L. From 0 to 1. */
  readonly loss: number;
  /** How much the delay of delivered messages varies. */
  readonly delay: Pick<DelayMoments, 'varianceMs2'>;
}

/**
 * A link's loss rate and delay distribution. The distribution may be the worst case that fits the known mean and
 * variance.
 */
export interface LinkModel {
  readonly loss: number;
  readonly delay: DelayDistribution;
  /** Whether `delay` is a worst-case bound rather than the real distribution. */
  readonly isWorstCase: boolean;
}

/**
 * Validates a link's description. If only the mean and variance of its delay are known, assumes the worst-case
 * distribution.
 *
 * @throws InvalidOptionError
 */
export function resolveLink({ loss, delay }: LinkBehaviour): LinkModel {
  checkNumber('loss', loss, { min: 0, max: 1, integer: false });
  return 'exceeds' in delay
    ? { loss, delay, isWorstCase: false }
    : { loss, delay: worstDelay(delay), isWorstCase: true };
}

/**
 * Models a link without synchronised clocks. Its mean delay cannot be measured, so it is taken as 0, and only the
 * variance is used.
 *
 * @throws InvalidOptionError
 */
export function unsynchronisedLink({ loss, delay }: UnsynchronisedLink): LinkModel {
  const { varianceMs2 } = delay;
  return resolveLink({ loss, delay: { meanMs: 0, varianceMs2 } });
}

/** The probability that a delivered message takes longer than `ms`. @throws InvalidOptionError */
function lateProbability({ delay }: LinkModel, ms: number): number {
  const probability = delay.exceeds(ms);
  if (probability >= 0 && probability <= 1) return probability;
  throw new InvalidOptionError(`delay.exceeds(${ms})`, probability, 'a probability, from 0 to 1');
}

/** The probability that a heartbeat has not arrived `ms` after it was sent: p_j in the paper. `ms` may be negative. */
export function missingProbability(link: LinkModel, ms: number): number {
  return ms < 0 ? 1 : link.loss + (1 - link.loss) * lateProbability(link, ms);
}

/** The probability that a heartbeat arrives in less than `ms`: q_0 in the paper. @throws InvalidOptionError */
export function arrivalProbability(link: LinkModel, ms: number): number {
  const below = ms * (1 - Number.EPSILON / 2); // the next smaller double, so that Pr(D > below) = Pr(D >= ms)
  const atLeast = lateProbability(link, below);
  const aboveZero = lateProbability(link, 0);
  if (atLeast <= aboveZero) return (1 - link.loss) * (1 - atLeast);
  const allowed = `at most delay.exceeds(0), which is ${aboveZero}`;
  throw new InvalidOptionError(`delay.exceeds(${below})`, atLeast, allowed);
}

/**
 * The probability that the process is suspected at a heartbeat's deadline (its "freshness point"), because neither that
 * heartbeat nor a later one has arrived: u(0) in the paper. Returns early once the product falls to `cutoff` or below.
 */
export function allMissingProbability(link: LinkModel, intervalMs: number, shiftMs: number, cutoff = 0): number {
  let product = 1;
  for (let j = 0; j * intervalMs <= shiftMs && product > cutoff; j++)
    product *= missingProbability(link, shiftMs - j * intervalMs);
  return product;
}
