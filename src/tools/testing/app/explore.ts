/**
 * Systematic fault injection. Runs a scenario once to record its fault points, the places in the user's code that a
 * fault can interrupt, and then reruns it with one fault at each.
 */
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { checkSignal } from '../../../core/waiting/index.ts';
import { faultsAt, isCallPhase, type FaultPhase, type PointFault } from './fault-points.ts';
import { nameOf, ScenarioRunner, type RunResult, type Visit } from './scenario-runner.ts';
import { onTestTimeout } from './test-timeout.ts';

/** Options of {@link exploreFaults}. */
export interface ExploreFaultsOptions {
  /**
   * The maximum number of runs with a fault. Each fault point needs two runs: a crash and a freeze. A point at a call
   * of a {@link fake} needs a third run, in which the call fails. So does an SQL statement.
   *
   * @defaultValue 60, plus the runs for the points of fakes, statements and checkpoints
   */
  readonly maxRuns?: number;
  /** Runs only this fault. Copy it from the message of a failure. @defaultValue none: all are tried */
  readonly replay?: string;
  /** Stops before the next run. @defaultValue none */
  readonly signal?: AbortSignal | undefined;
}

/** What {@link exploreFaults} has tried. */
export interface FaultCoverage {
  /** The distinct fault points that the scenario reaches. A handler's points count once, however many jobs it runs. */
  readonly points: number;
  /** How many of them got all their faults. If it is lower than `points`, raise `maxRuns`. */
  readonly covered: number;
  /** The number of runs with a fault. */
  readonly runs: number;
  /**
   * Each point, in the order reached, with the faults that were injected at its first visit. Print it with
   * `console.table`. The property is not enumerable, so a test can compare the three counts alone.
   */
  readonly list?: readonly {
    readonly point: string;
    readonly faults: readonly string[];
    readonly isCovered: boolean;
  }[];
  /** Counts the faults that were not injected. The property is not enumerable. */
  readonly untried?: {
    /** Those at the first visit of a point. Raise `maxRuns` to try them. */
    readonly firstVisits: number;
    /** Those at later visits, such as a second job or request. Raise `maxRuns` to try them. */
    readonly laterVisits: number;
    /** The runs that did not wait for a long lease or backoff, because of `waitForRecovery: false`. */
    readonly longRecoveries: number;
  };
}

const BASE_RUNS = 60;

/**
 * The priority of each fault, by the phase of the user's code that it interrupts. A lower rank is more likely to find a
 * bug, and is tried first.
 */
const RANKS: Readonly<Record<PointFault, Partial<Record<FaultPhase, number>>>> = {
  crash: { after: 0, end: 0, timer: 1, write: 1, before: 1, committed: 3, start: 4 },
  freeze: { timer: 2, write: 2, before: 2, start: 4, committed: 5, end: 5, after: 5 },
  rejection: { before: 1 },
  'lost response': { after: 1 },
};

/**
 * Finds the bugs that one fault can cause. It runs a scenario without faults, records its fault points, and
 * runs it again with a fault at each. The points are the start and the end of each handler, step, request and function
 * under a lock, each timer, and both sides of each write to the app, SQL statement and call of a {@link fake}. Any
 * remaining runs inject faults at later visits of the same points, first at those that follow different calls.
 *
 * Delayed jobs and schedules keep running during a long recovery. If that alone makes your scenario fail, as when it
 * expects that a reminder was not sent yet, `exploreFaults` throws `simulation-failed`. Let the scenario allow for
 * later work, or pass `waitForRecovery: false` to `withFaults`.
 *
 * Most of the time that `withFaults` waits for a recovery is skipped, and does not count against `timeoutMs`.
 *
 * If a run has a long retry, its replay also runs the scenario without the fault, and then again with it.
 *
 * @param scenario - creates its fakes, calls `openTestApp`, does its work in `withFaults`, and throws if the result is
 *   wrong
 * @throws the scenario's first error. Its message names the fault, the work that ran twice, and the option that replays
 *   it
 * @throws InvalidOptionError; QuorateError with code `simulation-failed` if the scenario reaches no fault point
 */
export async function exploreFaults(
  scenario: () => unknown,
  options: ExploreFaultsOptions = {},
): Promise<FaultCoverage> {
  const { replay } = checkOptionKeys('exploreFaults', options, 'maxRuns replay signal');
  checkNumber('maxRuns', options.maxRuns ?? BASE_RUNS, { min: 1 });
  const signal = checkSignal(options.signal);
  signal?.throwIfAborted();
  const timeout = new AbortController();
  onTestTimeout(() => timeout.abort());
  const runner = new ScenarioRunner(scenario, timeout.signal);
  if (replay !== undefined) {
    const result = await runner.replay(replay);
    if (result.wasInjected) return coverageOf(result, new Set([replay]), 1, Number(wasCutShort(result)));
    throw new InvalidOptionError(
      'replay',
      replay,
      'a fault at a point that the scenario reaches; leave it out to try all',
    );
  }
  const first = await runner.runFaultless();
  const { visits } = first;
  if (pointsOf(visits).length === 0) {
    const remedy = 'call openTestApp in it, and start the work of the members inside withFaults';
    throw new QuorateError('simulation-failed', `the scenario reached no fault point; ${remedy}`);
  }
  const usual = options.maxRuns === undefined ? defaultFaults(visits) : rankFaults(visits).slice(0, options.maxRuns);
  const faults = preferNewPaths(usual, visits);
  const tried = new Set<string>();
  let longRecoveries = 0;
  for (const fault of faults) {
    signal?.throwIfAborted();
    const result = await runner.runWith(fault);
    if (result.wasInjected) tried.add(fault);
    if (wasCutShort(result)) longRecoveries++;
  }
  return coverageOf(first, tried, faults.length, longRecoveries);
}

const wasCutShort = ({ worlds }: RunResult): boolean => worlds.some(({ recovery }) => recovery.wasCutShort);

const pointsOf = (visits: readonly Visit[]): Visit[] =>
  visits.filter((visit) => visit.pass === 1 && faultsAt(visit).length > 0);

function coverageOf(
  { visits }: RunResult,
  tried: ReadonlySet<string>,
  runs: number,
  longRecoveries: number,
): FaultCoverage {
  const list = pointsOf(visits).map((point) => {
    const faults = faultsAt(point).filter((fault) => tried.has(nameOf(fault, point)));
    return { point: point.label, faults, isCovered: faults.length === faultsAt(point).length };
  });
  const covered = list.filter(({ isCovered }) => isCovered).length;
  const countUntried = (isFirst: boolean): number =>
    rankFaults(visits.filter(({ pass }) => (pass === 1) === isFirst)).filter((fault) => !tried.has(fault)).length;
  const untried = { firstVisits: countUntried(true), laterVisits: countUntried(false), longRecoveries };
  const hidden = { enumerable: false };
  return Object.defineProperties(
    { points: list.length, covered, runs, list, untried },
    { list: hidden, untried: hidden },
  );
}

/**
 * Returns as many faults as `chosen` has. Those at first visits stay. Among later visits, one with a new path takes the
 * place of one that repeats a path, since all requests share their points.
 */
function preferNewPaths(chosen: readonly string[], visits: readonly Visit[]): string[] {
  const atFirstVisits = new Set(rankFaults(pointsOf(visits)));
  const onNewPaths = visits.filter(({ pass, isNewPath }) => pass > 1 && isNewPath);
  const preferred = [...chosen.filter((fault) => atFirstVisits.has(fault)), ...rankFaults(onNewPaths, true)];
  return [...new Set([...preferred, ...chosen])].slice(0, chosen.length);
}

/**
 * Returns the faults to try if `maxRuns` is not set. Fault points around calls, such as SQL statements and fakes, get
 * runs in addition to `BASE_RUNS`, so that they cannot crowd out the other points.
 */
function defaultFaults(visits: readonly Visit[]): string[] {
  const callRuns = visits.filter(({ phase, pass }) => isCallPhase(phase) && pass === 1).flatMap(faultsAt).length;
  const others = new Set(rankFaults(visits.filter(({ phase }) => !isCallPhase(phase))).slice(0, BASE_RUNS));
  return rankFaults(visits).filter((fault, index) => index < BASE_RUNS + callRuns || others.has(fault));
}

function rankFaults(visits: readonly Visit[], ignoresPass = false): string[] {
  return visits
    .flatMap((visit) => faultsAt(visit).map((fault) => ({ visit, fault, rank: RANKS[fault][visit.phase]! })))
    .sort((a, b) => (ignoresPass ? 0 : a.visit.pass - b.visit.pass) || a.rank - b.rank)
    .map(({ visit, fault }) => nameOf(fault, visit));
}
