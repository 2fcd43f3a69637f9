import { checkNumber, checkOptionKeys, checkRecord, InvalidOptionError, type NodeId } from '../../core/index.js';
import { isPair, type ReadWriteSystem } from '../pairs.js';
import type { QuorumSystem } from '../system.js';
import { checkCapacity, checkLatencyMs, type MembersFigures } from './members.js';
import { NoStrategyError, requireResilience, type Measure } from './no-strategy.js';
import { checkReadFraction, type ReadFraction } from './read-fraction.js';
import type { Strategy } from './strategy.js';
import { findStrategy, type Problem } from './strategy-program.js';

/** What a strategy may have at most. */
export interface StrategyLimits {
  /** See `Strategy.load`. For a capacity of at least c it is 1 / c. */
  readonly load?: number;
  /** How many members a request is sent to, on average. */
  readonly network?: number;
  /** How long a request takes, on average. */
  readonly latencyMs?: number;
}

/** What {@link optimalStrategy} needs to know. */
export interface OptimalStrategyOptions {
  /** One system for all requests, or one to read and one to write with. */
  readonly system: QuorumSystem | ReadWriteSystem;
  /**
   * How much of the work is reading. Needed for a pair.
   *
   * @defaultValue a half
   */
  readonly readFraction?: ReadFraction;
  /** What to make as small as possible. @defaultValue `'load'` */
  readonly optimize?: Measure;
  /** Limits on the other measures. @defaultValue none */
  readonly limits?: StrategyLimits;
  /** How many members of each quorum may fail. @defaultValue 0 */
  readonly resilience?: number;
  /** What the members can do. @defaultValue a capacity of 1 for each, and no latency */
  readonly members?: MembersFigures;
  /** How many quorums of each kind to weigh up. @defaultValue 10,000, which takes seconds */
  readonly maxQuorums?: number;
}

/**
 * How often to pick which quorum, so that load, network load or latency is as small as possible within limits on the others
 * (Naor and Wool 1998, section 3; Whittaker et al. 2021). It is proved to be the best, to within 2e-7.
 *
 * Needs the package `yalps`. A thousand quorums take tens of milliseconds, ten thousand seconds.
 *
 * @throws InvalidOptionError; {@link NoStrategyError} when no strategy keeps the limits or no quorum is that resilient;
 * QuorateError with code `missing-package` without yalps, `quorums-too-many` above `maxQuorums`, `quorums-too-complex` when
 * no result can be proved
 */
export async function optimalStrategy(options: OptimalStrategyOptions): Promise<Strategy> {
  checkOptionKeys('optimalStrategy', options, 'system readFraction optimize limits resilience members maxQuorums');
  const problem = checkProblem(options);
  const { optimize = 'load' } = options;
  const strategy = await findStrategy(problem, optimize, problem.limits);
  return strategy ?? explain(problem);
}

/**
 * The load of a system: the part of all requests that the busiest member gets with the best strategy. Takes the options of
 * {@link optimalStrategy}.
 */
export async function load(options: OptimalStrategyOptions): Promise<number> {
  return (await optimalStrategy(options)).load(options.readFraction);
}

/**
 * The capacity of a system: how many requests it can serve in a unit of time with the best strategy. Takes the options of
 * {@link optimalStrategy}.
 */
export async function capacity(options: OptimalStrategyOptions): Promise<number> {
  return (await optimalStrategy(options)).capacity(options.readFraction);
}

const MEASURES: readonly Measure[] = ['load', 'network', 'latencyMs'];

function checkProblem(options: OptimalStrategyOptions): Problem {
  const { system, optimize = 'load', limits = {}, members = {}, readFraction = isPair(system) ? NaN : 0.5 } = options;
  checkOptionKeys('limits', limits, 'load network latencyMs');
  checkRecord('members', members, 'figures by member');
  if (!MEASURES.includes(optimize)) throw new InvalidOptionError('optimize', optimize, `one of ${MEASURES.join(', ')}`);
  for (const measure of MEASURES) {
    if (limits[measure] !== undefined) checkNumber(`limits.${measure}`, limits[measure], { min: 0, integer: false });
  }
  const ids: readonly NodeId[] = isPair(system)
    ? [...new Set([...system.read.members, ...system.write.members])]
    : system.members;
  const needsLatency = optimize === 'latencyMs' || limits.latencyMs !== undefined;
  return {
    system,
    workloads: checkReadFraction(readFraction),
    limits,
    failures: requireResilience(system, options.resilience ?? 0),
    maxQuorums: checkNumber('maxQuorums', options.maxQuorums ?? 10_000, { min: 1 }),
    members,
    ids,
    capacities: new Map(ids.map((member) => [member, checkCapacity(members, member)])),
    latenciesMs: needsLatency ? new Map(ids.map((member) => [member, checkLatencyMs(members, member)])) : null,
  };
}

/** @throws NoStrategyError naming the limit that cannot be kept even alone, and what could be */
async function explain(problem: Problem): Promise<never> {
  const { limits, workloads } = problem;
  const readFraction = workloads.map(({ fraction, probability }) => [fraction, probability] as const);
  const asked = MEASURES.filter((measure) => limits[measure] !== undefined);
  for (const measure of asked) {
    const strategy = (await findStrategy(problem, measure, {}))!;
    const least = {
      load: () => strategy.load(readFraction),
      network: () => strategy.networkLoad(readFraction),
      latencyMs: () => strategy.latencyMs(readFraction),
    }[measure]();
    if (least <= limits[measure]! * (1 + 1e-9)) continue;
    throw new NoStrategyError(measure, `limits.${measure} is ${limits[measure]}; it must be at least ${least}`);
  }
  const together = asked.map((measure) => `limits.${measure} ${limits[measure]}`).join(' and ');
  throw new NoStrategyError(null, `No strategy keeps ${together} together; raise one of them`);
}
