/**
 * Runs a protocol through many seeded simulations with random faults from `nemesis`. If a run fails, its faults are
 * shrunk to a small set that still causes the failure.
 */
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { checkList, checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { nextRandom, seedRandom } from '../../../core/random.ts';
import { isError } from '../../../core/reason.ts';
import type { ClusterModel } from '../cluster-model.ts';
import { show } from '../compare.ts';
import { nemesis, type NemesisWeights, type TimedFault } from './faults.ts';
import type { Conditions } from './network.ts';
import type { SimulatedHost } from './protocol.ts';
import { drawCommand, toProtocol, type InferredScenario, type Scenario } from './scenario.ts';
import { shrink } from './shrink.ts';
import { Simulation } from './simulation.ts';

/** Options of {@link simulate}. */
export interface SimulateOptions {
  readonly nodes: readonly NodeId[];
  /** The first seed. @defaultValue 1 */
  readonly seed?: number;
  /** How many seeds to try, one run each. @defaultValue 100, which takes seconds for most machines */
  readonly seeds?: number;
  /** How long faults happen and clients send commands, in virtual milliseconds. @defaultValue 10000 */
  readonly durationMs?: number;
  /**
   * How long the nodes run after all faults are healed and before `healed` is called, in virtual milliseconds.
   * @defaultValue 5000: enough for several elections
   */
  readonly settleMs?: number;
  /** The mean time between two client commands in the whole cluster, in virtual milliseconds. @defaultValue 50 */
  readonly commandEveryMs?: number;
  /** The normal behaviour of the network, disks and clocks. @defaultValue `defaultConditions`: slightly unreliable */
  readonly conditions?: Partial<Conditions>;
  /** How often `nemesis` injects each kind of fault. @defaultValue `defaultWeights` */
  readonly weights?: Partial<NemesisWeights>;
  /**
   * A fixed list of faults for every run, such as the `faults` of a {@link SimulationError}.
   * @defaultValue random faults from `nemesis`
   */
  readonly faults?: readonly TimedFault[];
}

/**
 * Statistics of {@link simulate}. Check them in your test, since a cluster that does nothing passes every safety check.
 */
export interface SimulateResult {
  readonly runs: number;
  /** The number of inputs that machines processed, summed over all runs. */
  readonly steps: number;
  /** The number of commands given to nodes, summed over all runs. */
  readonly commands: number;
  /** A hash of everything that happened: equal runs have equal hashes. */
  readonly trace: number;
}

/**
 * A simulation failed: an invariant did not hold, or a machine threw, which is the `cause`. The message names the seed,
 * the step, the faults that the failure needs, and the last events. Code `simulation-failed`.
 */
export class SimulationError extends QuorateError {
  static override get name(): string {
    return 'SimulationError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  /** The seed whose run failed. */
  readonly seed: number;
  /** The step at which the run fails when it is given only {@link SimulationError.faults}. */
  readonly step: number;
  /** The time of the failing step, in virtual milliseconds. */
  readonly at: number;
  // These are private because Node.js prints the public fields of an uncaught error, which would repeat the message.
  readonly #faults: readonly TimedFault[];
  readonly #recent: string;

  /** @internal */
  constructor(first: Failure, smallest: Failure) {
    super('simulation-failed', describe(first, smallest), { cause: smallest.cause });
    this.seed = smallest.seed;
    this.step = smallest.step;
    this.at = smallest.at;
    this.#faults = smallest.faults;
    this.#recent = smallest.recent;
  }

  /**
   * The shrunk list of faults that causes the failure. It may cause a different failure of the same kind as the one
   * first found.
   */
  get faults(): readonly TimedFault[] {
    return this.#faults;
  }

  /** The last events before the failure, one per line. */
  get recent(): string {
    return this.#recent;
  }
}

/** The maximum number of reruns for shrinking a failure. */
const SHRINK_RUNS = 200;
/** How many of the last events are in a message; there are more in `recent`. */
const SHOWN_EVENTS = 30;

/**
 * Tests a machine in many seeded simulations. In each, `nemesis` crashes, pauses and cuts off nodes while clients send
 * commands. Then all faults are healed, and the nodes have time to settle. Throws at the first failure, with the faults
 * shrunk to those that cause it.
 *
 * For full control (an application on top of the machine, scripted clients, faults at chosen moments) use `Simulation`,
 * on which this is built. Takes about a microsecond per event, plus the machine's own time.
 *
 * @param options - the options, and the {@link ClusterModel} to test, from which all types are inferred. Without a
 * model, `make` must provide `start`
 * @param make - creates the scenario of one run, with its own variables and further checks. Called once per run, and
 * again while a failure is shrunk
 * @throws InvalidOptionError
 * @throws SimulationError when a run fails
 */
export function simulate<Message, const Command, Output, Write, State>(
  options: SimulateOptions & Partial<ClusterModel<Message, Command, Output, Write, State>>,
  make?: (seed: number) => InferredScenario<Message, Command, Output, Write, State>,
): SimulateResult;
/** Tests a machine in many seeded simulations. Use this overload to give the type arguments explicitly. */
export function simulate<Message, Command, Output, Write, State, Checkpoint>(
  options: SimulateOptions,
  make: (seed: number) => Scenario<Message, Command, Output, Write, State, Checkpoint>,
): SimulateResult;
export function simulate<Message, Command, Output, Write, State>(
  options: SimulateOptions & Partial<ClusterModel<Message, Command, Output, Write, State>>,
  make: (seed: number) => InferredScenario<Message, Command, Output, Write, State> = () => ({}),
): SimulateResult {
  const settings = resolveOptions(options);
  const { nodes, seed: first, seeds, durationMs, weights } = settings;
  const total = { runs: 0, steps: 0, commands: 0, trace: 0 };
  for (let seed = first; seed < first + seeds; seed++) {
    const faults = options.faults ?? nemesis({ seed, nodes, durationMs, weights });
    const run = (subset: readonly TimedFault[]): RunResult =>
      runOnce(make(seed), options, { ...settings, seed, faults: subset });
    const { failure, steps, commands, trace } = run(faults);
    if (failure !== null) throw new SimulationError(failure, shrinkFailure(failure, run));
    total.runs++;
    total.steps += steps;
    total.commands += commands;
    total.trace = (Math.imul(total.trace, 31) + trace) >>> 0;
  }
  return total;
}

/**
 * The allowed option keys: those of {@link SimulateOptions}, and the data fields of a model, including a model for
 * `exploreMachines`.
 */
const KEYS = `nodes seed seeds durationMs settleMs commandEveryMs conditions weights faults
  always sometimes eventually properties network storage crashes peerNotices maxCommands draws monotonic history symmetry`;

type Settings = Required<Omit<SimulateOptions, 'faults'>>;

interface Failure {
  readonly cause: unknown;
  readonly seed: number;
  readonly faults: readonly TimedFault[];
  readonly step: number;
  readonly at: number;
  readonly recent: string;
}

interface RunResult {
  readonly failure: Failure | null;
  readonly steps: number;
  readonly commands: number;
  readonly trace: number;
}

function resolveOptions(options: SimulateOptions): Settings {
  // Ignore function-valued keys, since a model may have extra functions, as when a module is spread into it.
  const data = Object.entries(options);
  checkOptionKeys(
    'simulate',
    Object.fromEntries(data.filter(([, value]) => typeof value !== 'function')),
    KEYS as never,
  );
  for (const [name, rules] of data) {
    if ((name === 'eventually' || name === 'properties') && rules !== undefined)
      throw new InvalidOptionError(name, rules, 'left out, since only exploreMachines checks it; use always or healed');
  }
  const nonNegative = { min: 0, integer: false };
  const nodes = checkList('nodes', options.nodes, 'node ids');
  if (nodes.length === 0) throw new InvalidOptionError('nodes', nodes, 'a list of at least one node id');
  return {
    nodes,
    seed: checkNumber('seed', options.seed ?? 1, { min: 0 }),
    seeds: checkNumber('seeds', options.seeds ?? 100, { min: 1 }),
    durationMs: checkNumber('durationMs', options.durationMs ?? 10_000, nonNegative),
    settleMs: checkNumber('settleMs', options.settleMs ?? 5000, nonNegative),
    commandEveryMs: checkNumber('commandEveryMs', options.commandEveryMs ?? 50, { min: 0.001, integer: false }),
    conditions: options.conditions ?? {},
    weights: options.weights ?? {},
  };
}

function runOnce<Message, Command, Output, Write, State>(
  scenario: InferredScenario<Message, Command, Output, Write, State>,
  model: Partial<ClusterModel<Message, Command, Output, Write, State>>,
  { seed, nodes, conditions, faults, durationMs, settleMs, commandEveryMs }: Settings & Pick<Failure, 'faults'>,
): RunResult {
  const hosts: SimulatedHost<Command, Write, State, null, unknown>[] = [];
  const simulation = new Simulation({ seed, nodes, conditions, faults }, toProtocol(scenario, model, hosts));
  hosts.push(...simulation.nodes.values());
  // Clients use their own random generator, so that they send the same commands when shrinking reruns the simulation
  // with fewer faults.
  const state = seedRandom(seed, 0xc11e);
  const random = (): number => nextRandom(state);
  let commands = 0;
  const sendCommand = (): void => {
    if (simulation.now >= durationMs) return;
    const host = hosts[Math.floor(random() * hosts.length)]!;
    const command = host.up ? drawCommand(scenario, model, host, random, commands) : null;
    if (command !== null) {
      host.command(command);
      commands++;
    }
    simulation.after(2 * commandEveryMs * random(), sendCommand);
  };
  let failure: Failure | null = null;
  try {
    if (scenario.command !== undefined || model.commands !== undefined) simulation.after(0, sendCommand);
    simulation.run(durationMs);
    simulation.heal();
    simulation.run(settleMs);
    scenario.healed?.(hosts.filter((host) => !host.lost));
  } catch (cause) {
    const { steps: step, now: at } = simulation;
    failure = { cause, seed, faults, step, at, recent: simulation.describeRecent() };
  }
  return { failure, steps: simulation.steps, commands, trace: simulation.trace };
}

/** Shrinks a failure to the fewest faults found that still cause the same kind of error. */
function shrinkFailure(failure: Failure, run: (faults: readonly TimedFault[]) => RunResult): Failure {
  let smallest = failure;
  const fails = (faults: readonly TimedFault[]): boolean => {
    const { failure: found } = run(faults);
    if (found === null || kindOf(found.cause) !== kindOf(failure.cause)) return false;
    smallest = found;
    return true;
  };
  const faults = faultsBefore(failure);
  if (fails(faults) && !fails([])) shrink(faults, fails, SHRINK_RUNS);
  return smallest;
}

/** The faults that preceded a failure. Later faults cannot have caused it. */
function faultsBefore({ faults, at, step }: Failure): readonly TimedFault[] {
  return faults.filter((timed) => ('at' in timed ? timed.at <= at : timed.afterStep <= step));
}

function kindOf(error: unknown): string {
  return isError(error) ? error.name : typeof error;
}

function describe(first: Failure, { cause, seed, step, at, faults, recent }: Failure): string {
  const reason = isError(cause) ? cause.message : show(cause);
  const events = recent.split('\n').slice(-SHOWN_EVENTS);
  return [
    `seed ${seed}: ${reason}, after step ${step}, at ${at.toFixed(3)} ms`,
    faults.length === 0
      ? 'it happens without any fault'
      : `needs ${faults.length} of the ${faultsBefore(first).length} faults:`,
    ...faults.map((timed) => `  ${show(timed)}`),
    'last events:',
    ...events.map((event) => `  ${event}`),
  ].join('\n');
}
