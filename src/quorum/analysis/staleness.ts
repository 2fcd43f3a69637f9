/**
 * Estimates how stale reads can be if read and write quorums need not overlap (probabilistically bounded staleness,
 * Bailis et al. 2012). The WARS model is named after the four message delays: write, acknowledge, read and respond.
 */
import { countWhile } from '../../core/collections/search.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import { checkNumber } from '../../core/options.ts';

/**
 * A distribution of durations: a function that draws one sample, in milliseconds. For example, `() => 5` is always 5.
 *
 * @param random - returns a uniform random number in [0, 1), like `Math.random` or `seededRandom(1)`
 */
export type Distribution = (random: () => number) => number;

/**
 * The exponential distribution, whose mean is 1 / rate.
 *
 * @param rate - events per millisecond
 * @throws InvalidOptionError
 */
export function exponential(rate: number): Distribution {
  checkNumber('rate', rate, { min: Number.MIN_VALUE, integer: false });
  return (random) => -Math.log(1 - random()) / rate;
}

/**
 * The Pareto distribution: never less than `minMs`, and more than x with probability (minMs / x) ^ shape. A small shape
 * gives a long tail. With a shape of 1 or less, the mean is infinite.
 *
 * @throws InvalidOptionError
 */
export function pareto(minMs: number, shape: number): Distribution {
  checkNumber('minMs', minMs, { min: 0, integer: false });
  checkNumber('shape', shape, { min: Number.MIN_VALUE, integer: false });
  return (random) => minMs * (1 - random()) ** (-1 / shape);
}

/**
 * Draws each sample from one of several distributions, chosen by weight.
 *
 * @param parts - pairs of a weight and a distribution; the weights need not add up to 1.
 * @throws InvalidOptionError
 */
export function mixture(parts: readonly (readonly [weight: number, distribution: Distribution])[]): Distribution {
  for (const [weight] of parts) checkNumber('weight', weight, { min: 0, integer: false });
  const total = parts.reduce((sum, [weight]) => sum + weight, 0);
  if (!(total > 0)) throw new InvalidOptionError('parts', parts, 'a list with at least one weight above 0');
  return (random) => {
    let remainingWeight = random() * total;
    const chosen = parts.find(([weight]) => (remainingWeight -= weight) < 0) ?? parts.at(-1)!;
    return chosen[1](random);
  };
}

/**
 * A replicated register: each write and each read goes to all members, and waits for answers from only some of them.
 */
export interface PartialQuorums {
  /** How many replicas there are, called N. */
  readonly members: number;
  /** How many answers a read waits for, called R. */
  readonly read: number;
  /** How many acknowledgements a write waits for, called W. */
  readonly write: number;
}

/** The maximum number of members: far above any real cluster, but small enough to compute with. */
const MAX_MEMBERS = 1_000_000_000;

/** The limit on trials times members. Sampling this many takes minutes. */
const MAX_SAMPLES = 1_000_000_000;

/** Validates the replica count and the two quorum sizes. @throws InvalidOptionError */
function checkCounts({ members, read, write }: PartialQuorums): void {
  checkNumber('members', members, { min: 1, max: MAX_MEMBERS });
  checkNumber('read', read, { min: 1, max: members });
  checkNumber('write', write, { min: 1, max: members });
}

/**
 * The probability that a read misses the last `versions` writes, if quorums are picked at random (Bailis et al.,
 * "Probabilistically Bounded Staleness for Practical Partial Quorums", VLDB 2012). It is 0 if read + write exceeds the
 * number of members. If writes are sent to all members, fewer reads are stale: see {@link sampleStaleness}.
 *
 * `sampleStaleness` estimates how soon a write becomes visible. Give it measured message delays (`linkedInSsd`,
 * `linkedInDisk`, `yammer`), or model your own with `exponential`, `pareto` and `mixture`.
 *
 * @param options - `versions`: how many of the latest writes a read must miss to count as stale. Default: 1
 * @throws InvalidOptionError
 */
export function staleProbability(options: PartialQuorums & { readonly versions?: number }): number {
  checkCounts(options);
  const { members, read, write } = options;
  const versions = checkNumber('versions', options.versions ?? 1, { min: 1 });
  // The probability is symmetric in R and W, so loop over the smaller one.
  const [smaller, larger] = read < write ? [read, write] : [write, read];
  let misses = 1;
  for (let i = 0; i < smaller && misses > 0; i++) misses *= Math.max(0, members - larger - i) / (members - i);
  return misses ** versions;
}

/** How long messages take, one way each. */
export interface MessageDelays {
  /** The delay of a write from the coordinator to a replica: W in the WARS model. */
  readonly write: Distribution;
  /** The delay of a write's acknowledgement: A in the WARS model. */
  readonly acknowledge: Distribution;
  /** The delay of a read from the coordinator to a replica: R in the WARS model. */
  readonly read: Distribution;
  /** The delay of the answer to a read: S in the WARS model. */
  readonly respond: Distribution;
}

/** Options of {@link sampleStaleness}. */
export interface StalenessOptions extends PartialQuorums {
  readonly delays: MessageDelays;
  /** Returns a random number in [0, 1), like `Math.random` or `seededRandom(1)`. */
  readonly random: () => number;
  /**
   * How many writes to sample, each with one read.
   *
   * @defaultValue 100,000, which gives a sampling error of a few tenths of a percent
   */
  readonly trials?: number;
}

/** The result of sampling: how soon reads see a completed write. */
export interface Staleness {
  /**
   * The probability that a read sees a write, if the read begins `afterMs` milliseconds after the write was
   * acknowledged.
   */
  visibleProbability(afterMs: number): number;
  /**
   * The time after the acknowledgement of a write, in milliseconds, from which a new read sees the write with this
   * probability (the t-visibility). 0 if reads reach that probability at once.
   *
   * @throws InvalidOptionError
   */
  visibleAfterMs(probability: number): number;
}

/**
 * Estimates how soon a write becomes visible to reads, by simulating message delays (the WARS model of Bailis et al.
 * 2012). Each write and read goes to all members, and waits for `write` or `read` answers. The model has one write at a
 * time, no failures and no read repair. Equal seeds give equal results. O(trials x members log members).
 *
 * @throws InvalidOptionError
 */
export function sampleStaleness(options: StalenessOptions): Staleness {
  checkCounts(options);
  const trials = checkNumber('trials', options.trials ?? 100_000, { min: 1, max: 100_000_000 });
  checkNumber('trials times members', trials * options.members, { min: 1, max: MAX_SAMPLES });
  const sorted = Float64Array.from({ length: trials }, () => sampleVisibility(options)).sort();
  return {
    visibleProbability: (afterMs) => countUpTo(sorted, checkMs('afterMs', afterMs)) / trials,
    visibleAfterMs: (probability) => {
      checkNumber('probability', probability, { min: 0, max: 1, integer: false });
      return Math.max(0, sorted[Math.max(0, Math.ceil(probability * trials) - 1)]!);
    },
  };
}

/**
 * Samples one write and one read. Returns the earliest time after the acknowledgement at which the read can begin and
 * still see the write. Negative if the write is visible before it is acknowledged.
 */
function sampleVisibility({ members, read, write, delays, random }: StalenessOptions): number {
  const ackTimes: number[] = [];
  // One read per replica. A read that starts at `earliestStart` or later arrives after the write.
  const reads: { readonly roundTripMs: number; readonly earliestStart: number }[] = [];
  const draw = (kind: keyof MessageDelays): number => checkMs(`the result of delays.${kind}`, delays[kind](random));
  for (let i = 0; i < members; i++) {
    const arrival = draw('write');
    ackTimes.push(arrival + draw('acknowledge'));
    const requestDelay = draw('read');
    reads.push({ roundTripMs: requestDelay + draw('respond'), earliestStart: arrival - requestDelay });
  }
  const acknowledgedAt = ackTimes.sort((a, b) => a - b)[write - 1]!;
  // The order of the responses does not depend on when the read begins.
  const fastest = reads.sort((a, b) => a.roundTripMs - b.roundTripMs).slice(0, read);
  return Math.min(...fastest.map(({ earliestStart }) => earliestStart)) - acknowledgedAt;
}

/** @throws InvalidOptionError */
function checkMs(name: string, ms: number): number {
  if (typeof ms !== 'number' || Number.isNaN(ms)) throw new InvalidOptionError(name, ms, 'a number of milliseconds');
  return ms;
}

/** How many of the ascending numbers are at most `limit`. */
function countUpTo(sorted: Float64Array, limit: number): number {
  return countWhile(sorted.length, (at) => sorted[at]! <= limit);
}

/** Message delays on LinkedIn's machines with SSDs, as fitted by Bailis et al. (2012). */
export function linkedInSsd(): MessageDelays {
  const delay = mixture([
    [0.9122, pareto(0.235, 10)],
    [0.0878, exponential(1.66)],
  ]);
  return { write: delay, acknowledge: delay, read: delay, respond: delay };
}

/** Like {@link linkedInSsd}, but writes go to spinning disks. */
export function linkedInDisk(): MessageDelays {
  const write = mixture([
    [0.38, pareto(1.05, 1.51)],
    [0.62, exponential(0.183)],
  ]);
  return { ...linkedInSsd(), write };
}

/** Message delays in Yammer's store, as fitted by Bailis et al. (2012). The slowest writes take seconds. */
export function yammer(): MessageDelays {
  const write = mixture([
    [0.939, pareto(3, 3.35)],
    [0.061, exponential(0.0028)],
  ]);
  const other = mixture([
    [0.982, pareto(1.5, 3.8)],
    [0.018, exponential(0.0217)],
  ]);
  return { write, acknowledge: other, read: other, respond: other };
}
