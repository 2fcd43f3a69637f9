/**
 * Finds the optimal strategy for a quorum system by linear programming. A strategy gives the probability with which
 * each quorum is picked for a request.
 */
import type { NodeId } from '../../core/node-id.ts';
import { checkNumber } from '../../core/options.ts';
import { isPair, type ReadWriteSystem } from '../pairs.ts';
import type { QuorumSystem } from '../system.ts';
import { minimizeCost, type Column, type Row } from './linear-program.ts';
import { checkCapacity, checkLatencyMs, quorumLatencyMs, type Capacity, type MembersFigures } from './members.ts';
import { fastResilientSets, minimalSets, resilientSets } from './minimal-quorums.ts';
import { NoStrategyError, requireResilience, type Measure } from './no-strategy.ts';
import { membersAt } from './sets.ts';
import {
  checkReadFraction,
  meanFraction,
  Strategy,
  type ReadFraction,
  type WeightedQuorums,
  type Workload,
} from './strategy.ts';

/** Upper limits that a strategy must meet. */
export interface StrategyLimits {
  /**
   * The limit on the load of the busiest member; see `Strategy.load`. To require a capacity of at least c, use 1 / c.
   */
  readonly load?: number;
  /** The limit on the average number of members that a request is sent to. */
  readonly network?: number;
  /** The limit on the average time of a request, in milliseconds. */
  readonly latencyMs?: number;
}

/** Options of {@link optimalStrategy}. */
export interface OptimalStrategyOptions {
  /** One system for all requests, or one to read and one to write with. */
  readonly system: QuorumSystem | ReadWriteSystem;
  /**
   * The fraction of requests that are reads. Needed for a read/write pair.
   *
   * @defaultValue 0.5 if one system serves all requests
   */
  readonly readFraction?: ReadFraction;
  /** The measure to minimise. @defaultValue `'load'` */
  readonly optimize?: Measure;
  /** Upper limits on load, network load or latency, which the strategy must meet. @defaultValue none */
  readonly limits?: StrategyLimits;
  /** How many members of each picked quorum can fail while the rest still form a quorum. @defaultValue 0 */
  readonly resilience?: number;
  /** The capacity and latency of each member. @defaultValue a capacity of 1 for each, and no latency */
  readonly members?: MembersFigures;
  /**
   * The maximum number of read quorums, and of write quorums, to consider.
   *
   * @defaultValue 10,000. Optimising over that many takes seconds
   */
  readonly maxQuorums?: number;
}

/**
 * Finds how often to pick each quorum so as to minimise load, network load or latency, within limits on the other two
 * (Naor and Wool 1998, section 3; Whittaker et al. 2021). The result is proved optimal to within 2e-7, or in rare cases
 * 1e-5.
 *
 * Needs the package `yalps`. A thousand quorums take tens of milliseconds; ten thousand take seconds.
 *
 * @throws InvalidOptionError; {@link NoStrategyError} if no strategy meets `limits`, or no quorum has the requested
 * `resilience`; QuorateError with code `missing-package` if `yalps` is not installed, `quorums-too-many` if there are
 * more quorums than `maxQuorums`, `quorums-too-complex` if no result can be proved optimal
 */
export async function optimalStrategy(options: OptimalStrategyOptions): Promise<Strategy> {
  const problem = checkProblem(options);
  const { optimize = 'load' } = options;
  const strategy = await findStrategy(problem, optimize, problem.limits);
  return strategy ?? throwNoStrategy(problem);
}

/**
 * The load of a system: the fraction of all requests that reach the busiest member, with the best strategy. Takes the
 * options of {@link optimalStrategy}.
 */
export async function load(options: OptimalStrategyOptions): Promise<number> {
  return (await optimalStrategy(options)).load(options.readFraction);
}

/**
 * The capacity of a system: how many requests it can serve in a unit of time with the best strategy. Takes the options
 * of {@link optimalStrategy}.
 */
export async function capacity(options: OptimalStrategyOptions): Promise<number> {
  return (await optimalStrategy(options)).capacity(options.readFraction);
}

const MEASURES: readonly Measure[] = ['load', 'network', 'latencyMs'];

function checkProblem(options: OptimalStrategyOptions): Problem {
  const { system, optimize = 'load', limits = {}, members = {}, readFraction = isPair(system) ? NaN : 0.5 } = options;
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

/**
 * Finds out why the limits cannot be met, by optimizing each limited measure alone.
 *
 * @throws NoStrategyError that names an unattainable limit and the best possible value, or all limits if only their
 *   combination is unattainable
 */
async function throwNoStrategy(problem: Problem): Promise<never> {
  const { limits, workloads } = problem;
  const readFraction = workloads.map(({ fraction, probability }) => [fraction, probability] as const);
  const limitedMeasures = MEASURES.filter((measure) => limits[measure] !== undefined);
  for (const measure of limitedMeasures) {
    const strategy = (await findStrategy(problem, measure, {}))!;
    const bestValue = {
      load: () => strategy.load(readFraction),
      network: () => strategy.networkLoad(readFraction),
      latencyMs: () => strategy.latencyMs(readFraction),
    }[measure]();
    if (bestValue <= limits[measure]! * (1 + 1e-9)) continue;
    throw new NoStrategyError(measure, `limits.${measure} is ${limits[measure]}; it must be at least ${bestValue}`);
  }
  const limitList = limitedMeasures.map((measure) => `limits.${measure} ${limits[measure]}`).join(' and ');
  throw new NoStrategyError(null, `no strategy meets ${limitList} together; raise one of them`);
}

/** The validated options. */
interface Problem {
  readonly system: QuorumSystem | ReadWriteSystem;
  readonly workloads: readonly Workload[];
  readonly limits: Readonly<Partial<Record<Measure, number>>>;
  readonly failures: number;
  readonly maxQuorums: number;
  readonly members: MembersFigures;
  /** All members of the system. */
  readonly ids: readonly NodeId[];
  readonly capacities: ReadonlyMap<NodeId, Capacity>;
  /** Null unless latency is optimized or limited. */
  readonly latenciesMs: ReadonlyMap<NodeId, number> | null;
}

/** The quorums for one kind of request, such as reads. A strategy's probabilities sum to 1 for each kind. */
interface RequestKind {
  readonly system: QuorumSystem;
  readonly quorums: readonly (readonly NodeId[])[];
  /** The fraction of all requests that are of this kind. */
  readonly share: number;
  /** The load that picking a quorum adds to one of its members, at the given read fraction. */
  readonly loadAt: (capacity: Capacity, fraction: number) => number;
}

/** A variable (column) of the linear program, with its contribution to load, network load and latency. */
interface MeasuredColumn extends Pick<Column, 'coefficients'> {
  readonly measures: Readonly<Record<Measure, number>>;
}

/** The strategy that minimizes one measure, or null if no strategy meets the limits. */
async function findStrategy(problem: Problem, optimize: Measure, limits: Problem['limits']): Promise<Strategy | null> {
  const kinds = requestKindsOf(problem);
  const { columns, rows } = buildProgram(problem, kinds, optimize === 'load' || limits.load !== undefined);
  const scales = measureScales(problem);
  const definedLimits = Object.entries(limits).filter(([measure]) => limits[measure as Measure] !== undefined);
  const limitRows = definedLimits.map(([measure, max], i) => ({
    measure: measure as Measure,
    row: rows.length + i,
    max: max / scales[measure as Measure],
  }));
  const values = await minimizeCost(
    columns.map(({ coefficients, measures }) => ({
      cost: measures[optimize],
      atMost: measures.load > 0 ? (limits.load ?? 0) / scales.load / measures.load : 1,
      coefficients: [...coefficients, ...limitRows.map(({ measure, row }) => [row, measures[measure]] as const)],
    })),
    [...rows, ...limitRows.map(({ max }) => ({ max }))],
  );
  if (values === null) return null;
  let at = 0;
  const [reads, writes] = kinds.map(({ quorums }): WeightedQuorums => quorums.map((quorum) => [quorum, values[at++]!]));
  const { system, members } = problem;
  return new Strategy({ system, members, reads: reads!, ...(writes === undefined ? {} : { writes }) });
}

function requestKindsOf({ system, workloads, ...problem }: Problem): RequestKind[] {
  const reads = meanFraction(workloads);
  const kind = (quorumSystem: QuorumSystem, share: number, loadAt: RequestKind['loadAt']): RequestKind => {
    return { system: quorumSystem, quorums: quorumsOf(quorumSystem, problem), share, loadAt };
  };
  if (isPair(system)) {
    return [
      kind(system.read, reads, (capacity, fraction) => fraction / capacity.read),
      kind(system.write, 1 - reads, (capacity, fraction) => (1 - fraction) / capacity.write),
    ];
  }
  return [kind(system, 1, (capacity, fraction) => fraction / capacity.read + (1 - fraction) / capacity.write)];
}

/** The candidate quorums. Every other quorum is a superset of a candidate that is at least as good. */
function quorumsOf(
  system: QuorumSystem,
  { failures, maxQuorums: limit, latenciesMs: latencies }: Pick<Problem, 'failures' | 'maxQuorums' | 'latenciesMs'>,
): NodeId[][] {
  const { members } = system;
  if (failures === 0) return minimalSets(system, limit).map((set) => membersAt(members, set));
  if (latencies === null) return resilientSets(system, failures, limit).map((set) => membersAt(members, set));
  const latenciesMs = members.map((member) => latencies.get(member)!);
  return fastResilientSets(system, { failures, latenciesMs, limit }).map((set) => membersAt(members, set));
}

/** The scale of each measure in the linear program, chosen to keep the coefficients near 1. */
function measureScales({ capacities, latenciesMs }: Problem): Record<Measure, number> {
  const highest = Math.max(...Array.from(capacities.values(), ({ read, write }) => Math.max(read, write)), 0);
  const slowest = Math.max(...(latenciesMs?.values() ?? []), 0);
  return { load: 1 / (highest || 1), network: 1, latencyMs: slowest || 1 };
}

/**
 * Builds the linear program. The columns are the probability of each quorum, then the maximum load at each read
 * fraction. The rows require that each kind's probabilities sum to 1, and that no member exceeds the maximum load.
 * Loads are omitted unless `hasLoads` is true.
 */
function buildProgram(
  problem: Problem,
  kinds: readonly RequestKind[],
  hasLoads: boolean,
): { columns: MeasuredColumn[]; rows: Row[] } {
  const { ids, capacities, latenciesMs } = problem;
  const workloads = hasLoads ? problem.workloads : [];
  const scales = measureScales(problem);
  const latencies = Object.fromEntries(latenciesMs ?? []);
  const positions = new Map(ids.map((member, i) => [member, i]));
  const loadRow = (k: number, member: NodeId): number => kinds.length + k * ids.length + positions.get(member)!;
  const quorumColumns = kinds.flatMap(({ system, quorums, share, loadAt }, kind) =>
    quorums.map((quorum): MeasuredColumn => {
      const latencyMs = latenciesMs === null ? 0 : quorumLatencyMs(system, quorum, latencies);
      const loads = workloads.flatMap(({ fraction }, k) =>
        quorum.map((member) => [loadRow(k, member), loadAt(capacities.get(member)!, fraction) / scales.load] as const),
      );
      return {
        coefficients: [[kind, 1], ...loads],
        measures: { load: 0, network: share * quorum.length, latencyMs: (share * latencyMs) / scales.latencyMs },
      };
    }),
  );
  const loadColumns = workloads.map(({ probability }, k): MeasuredColumn => ({
    coefficients: ids.map((member) => [loadRow(k, member), -1] as const),
    measures: { load: probability, network: 0, latencyMs: 0 },
  }));
  const rows: Row[] = [
    ...kinds.map(() => ({ equal: 1 as const })),
    ...workloads.flatMap(() => ids.map(() => ({ max: 0 }))),
  ];
  return { columns: [...quorumColumns, ...loadColumns], rows };
}
