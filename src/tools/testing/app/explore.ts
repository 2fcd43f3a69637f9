/**
 * Systematic fault injection. Runs a scenario once to record its fault points, the places in the user's code that a
 * fault can interrupt, and then reruns it with one crash or freeze at each.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { InvalidOptionError, QuorateError } from '../../../base/core/errors.js';
import { checkFunction, checkNumber, checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import { checkSignal } from '../../../base/waiting/index.js';
import type { FaultPlan, PointFault } from './event-faults.js';
import type { FaultPhase } from './fault-points.js';
import type { History } from './history.js';
import { onTestTimeout } from './test-timeout.js';

/** Options of {@link exploreFaults}. */
export interface ExploreFaultsOptions {
  /**
   * The maximum number of runs with a fault. Each point takes two: one with a crash, and one with a freeze.
   *
   * @defaultValue 60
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
  /** How many of them got both a crash and a freeze. If it is lower than `points`, raise `maxRuns`. */
  readonly covered: number;
  /** The number of runs with a fault. */
  readonly runs: number;
}

/** One occurrence of a fault point in a run. */
interface Visit {
  readonly label: string;
  readonly phase: FaultPhase;
  /** How many times the run has reached this point, including this visit. */
  readonly pass: number;
}

/** The state that one run's test apps share with `exploreFaults`. */
interface ExplorationRun {
  readonly plan: FaultPlan;
  readonly replay: string;
  /** Aborts when the test runner has given up on the test. */
  readonly timedOut: AbortSignal;
  readonly opened: { readonly history: History; close(): Promise<void> }[];
}

/** Holds the current run while a scenario's code executes. */
export const exploration = new AsyncLocalStorage<ExplorationRun>();

const FAULTS = ['crash', 'freeze'] as const;

/**
 * The priority of each fault, by the phase of the user's code that it interrupts. A lower rank is more likely to find a
 * bug, and is tried first.
 */
const RANKS: Readonly<Record<PointFault, Record<FaultPhase, number>>> = {
  crash: { end: 0, timer: 1, write: 1, committed: 3, start: 4 },
  freeze: { timer: 2, write: 2, start: 4, committed: 5, end: 5 },
};

const nameOf = (fault: PointFault, { label, pass }: Visit): string => `${fault} at ${label} #${pass}`;

/**
 * Finds the bugs that one crash or freeze can cause. It runs a scenario without faults, records its fault points, and
 * runs it again with a fault at each. The points are the start and the end of each handler, step, request and function
 * under a lock, each timer, and both sides of each write to the app. Any remaining runs inject faults at later
 * occurrences of the same points.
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
  checkFunction('scenario', scenario);
  const { replay } = checkOptionKeys('exploreFaults', checkOptions('options', options), 'maxRuns replay signal');
  const maxRuns = checkNumber('maxRuns', options.maxRuns ?? 60, { min: 1 });
  const signal = checkSignal(options.signal);
  signal?.throwIfAborted();
  const timeout = new AbortController();
  onTestTimeout(() => timeout.abort());
  const { visits, hasFired: wasInjected } = await runWith(scenario, replay, timeout.signal);
  const points = visits.filter(({ pass }) => pass === 1);
  if (replay !== undefined) {
    if (wasInjected) return { points: points.length, covered: 0, runs: 1 };
    throw new InvalidOptionError(
      'replay',
      replay,
      'a fault at a point that the scenario reaches; leave it out to try all',
    );
  }
  if (points.length === 0) {
    const remedy = 'call openTestApp in it, and start the work of the members inside withFaults';
    throw new QuorateError('simulation-failed', `the scenario reached no fault point; ${remedy}`);
  }
  const faults = rankFaults(visits).slice(0, maxRuns);
  const tried = new Set<string>();
  for (const fault of faults) {
    signal?.throwIfAborted();
    if ((await runWith(scenario, fault, timeout.signal)).hasFired) tried.add(fault);
  }
  const covered = points.filter((point) => FAULTS.every((fault) => tried.has(nameOf(fault, point))));
  return { points: points.length, covered: covered.length, runs: faults.length };
}

function rankFaults(visits: readonly Visit[]): string[] {
  return visits
    .flatMap((visit) => FAULTS.map((fault) => ({ visit, fault, rank: RANKS[fault][visit.phase] })))
    .sort((a, b) => a.visit.pass - b.visit.pass || a.rank - b.rank)
    .map(({ visit, fault }) => nameOf(fault, visit));
}

/**
 * Runs the scenario once, with the named fault or with none. `hasFired` in the result is whether the fault was
 * injected.
 */
async function runWith(
  scenario: () => unknown,
  name: string | undefined,
  timedOut: AbortSignal,
): Promise<{ visits: Visit[]; hasFired: boolean }> {
  const result = { visits: [] as Visit[], hasFired: false };
  const passes = new Map<string, number>();
  const plan: FaultPlan = ({ label, phase }) => {
    const visit = { label, phase, pass: (passes.get(label) ?? 0) + 1 };
    passes.set(label, visit.pass);
    result.visits.push(visit);
    const fault = FAULTS.find((candidate) => nameOf(candidate, visit) === name);
    result.hasFired ||= fault !== undefined;
    return fault;
  };
  const replay =
    name === undefined
      ? 'The scenario fails even without a fault.'
      : `Replay: exploreFaults(scenario, { replay: ${JSON.stringify(name)} })`;
  const run: ExplorationRun = { plan, replay, timedOut, opened: [] };
  try {
    await exploration.run(run, scenario);
    for (const app of run.opened) await app.close();
    return result;
  } catch (error) {
    for (const app of run.opened) await app.close().catch(() => {}); // the original error is more useful
    throw run.opened.at(-1)?.history.explain(error) ?? error;
  } finally {
    if (!timedOut.aborted) exploration.disable(); // after a timeout, the next test may be using it
  }
}
