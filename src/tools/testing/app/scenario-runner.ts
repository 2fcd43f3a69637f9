/** Runs the scenario of `exploreFaults`, with one fault or none. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { QuorateError } from '../../../core/errors.ts';
import type { FaultPlan } from './event-faults.ts';
import type { FaultPoint, PointFault } from './fault-points.ts';
import { MIN_FAULT_MS, type IsUsualRetry, type RecoverySettings } from './recovery.ts';
import type { AppWorld } from './world.ts';

/** One occurrence of a fault point in a run. */
export interface Visit extends Pick<FaultPoint, 'label' | 'phase' | 'faults'> {
  /** How many times the run has reached this point, including this visit. */
  readonly pass: number;
  /** Whether no earlier visit of this point followed the same calls, as with the first request of another kind. */
  readonly isNewPath: boolean;
}

/** What one run of the scenario has found. */
export interface RunResult {
  readonly visits: Visit[];
  wasInjected: boolean;
  readonly worlds: AppWorld[];
  failure?: { readonly error: unknown };
}

/** The state that one run's test apps share with `exploreFaults`. */
export interface ExplorationRun {
  readonly plan: FaultPlan;
  readonly replay: string;
  /** Aborts when the test runner has given up on the test. */
  readonly timedOut: AbortSignal;
  readonly recovery: RecoverySettings;
  readonly opened: { readonly world: AppWorld; close(): Promise<void> }[];
}

/** Holds the current run while a scenario's code executes. */
export const exploration = new AsyncLocalStorage<ExplorationRun>();

const FAULTS = ['crash', 'freeze', 'rejection', 'lost response'] as const;

export const nameOf = (fault: PointFault, { label, pass }: Visit): string => `${fault} at ${label} #${pass}`;

/** Makes the runs of one exploration. Its methods throw the scenario's error. */
export class ScenarioRunner {
  readonly #scenario: () => unknown;
  readonly #timedOut: AbortSignal;
  #isUsualRetry: IsUsualRetry = () => false;

  constructor(scenario: () => unknown, timedOut: AbortSignal) {
    this.#scenario = scenario;
    this.#timedOut = timedOut;
  }

  /** Runs without a fault, which shows the retries that later runs need not wait for. */
  async runFaultless(): Promise<RunResult> {
    const result = unlessFailed(await this.#run(undefined));
    this.#isUsualRetry = (kind) => result.worlds.some(({ recovery }) => recovery.pendingRetries.has(kind));
    return result;
  }

  async runWith(fault: string): Promise<RunResult> {
    return this.#confirm(await this.#run(fault));
  }

  /** Repeats one run. Whether it waited for a long retry depended on the run without faults, which is then repeated too. */
  async replay(fault: string): Promise<RunResult> {
    let hasLongRetry = false;
    const isUsualRetry: IsUsualRetry = (_, delayMs) => {
      hasLongRetry ||= delayMs > MIN_FAULT_MS;
      return false;
    };
    const result = await this.#run(fault, { isUsualRetry });
    if (!hasLongRetry) return this.#confirm(result);
    await this.runFaultless().catch(() => {});
    return this.runWith(fault);
  }

  /**
   * Checks that a failure is due to the fault. A scenario that expects later work not to have run fails after any long
   * wait.
   */
  async #confirm(result: RunResult): Promise<RunResult> {
    const extraWaitMs = Math.max(0, ...result.worlds.map(({ recovery }) => recovery.maxOvertimeMs));
    const isSuspect = result.failure !== undefined && extraWaitMs > 0 && !this.#timedOut.aborted;
    if (!isSuspect || (await this.#run(undefined, { extraWaitMs })).failure === undefined) return unlessFailed(result);
    if ((await this.#run(undefined)).failure !== undefined) return unlessFailed(result); // a replay has not tried this
    const problem = `the scenario fails without a fault if withFaults takes ${Math.round(extraWaitMs / 1000)} s longer`;
    const remedy = 'let it allow for later work, or pass waitForRecovery: false to withFaults';
    throw new QuorateError('simulation-failed', `${problem}; ${remedy}`, { cause: result.failure!.error });
  }

  #run(fault: string | undefined, settings: RecoverySettings = {}): Promise<RunResult> {
    const recovery = { isUsualRetry: this.#isUsualRetry, ...settings };
    return runOnce(this.#scenario, fault, this.#timedOut, recovery);
  }
}

function unlessFailed(result: RunResult): RunResult {
  if (result.failure !== undefined) throw result.failure.error;
  return result;
}

/** Runs the scenario once, with the named fault or with none. */
async function runOnce(
  scenario: () => unknown,
  name: string | undefined,
  timedOut: AbortSignal,
  recovery: RecoverySettings,
): Promise<RunResult> {
  const result: RunResult = { visits: [], wasInjected: false, worlds: [] };
  const [passes, paths] = [new Map<string, number>(), new Set<string>()];
  const plan: FaultPlan = (point) => {
    const path = `${point.label}\n${point.path}`;
    const { label } = point;
    const visit = { ...point, pass: (passes.get(label) ?? 0) + 1, isNewPath: !paths.has(path) };
    paths.add(path);
    passes.set(label, visit.pass);
    result.visits.push(visit);
    const fault = FAULTS.find((candidate) => nameOf(candidate, visit) === name);
    result.wasInjected ||= fault !== undefined;
    return fault;
  };
  const replay =
    name === undefined
      ? 'The scenario fails even without a fault.'
      : `Replay: exploreFaults(scenario, { replay: ${JSON.stringify(name)} })`;
  const run: ExplorationRun = { plan, replay, timedOut, recovery, opened: [] };
  try {
    await exploration.run(run, scenario);
    for (const app of run.opened) await app.close();
  } catch (error) {
    for (const app of run.opened) await app.close().catch(() => {}); // the original error is more useful
    result.failure = { error: run.opened.at(-1)?.world.history.explain(error) ?? error };
  }
  result.worlds.push(...run.opened.map(({ world }) => world));
  return result;
}
