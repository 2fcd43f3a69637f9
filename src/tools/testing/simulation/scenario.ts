/**
 * Scenarios for `simulate`: the client commands, safety checks and liveness checks that a test runs against a
 * protocol's state machines.
 */
import { InvalidOptionError } from '../../../core/errors.ts';
import type { Machine } from '../../../core/machine.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { checkBoolean } from '../../../core/options.ts';
import type { ClusterModel, ClusterState } from '../cluster-model.ts';
import type { SimulatedDisk } from './disk.ts';
import { InvariantViolation, type SimulatedHost, type SimulatedProtocol } from './protocol.ts';
import { checkSynchronous } from './settings.ts';

/**
 * The client commands and the checks of a simulation. All are optional.
 *
 * @typeParam Checkpoint - the data that replaces older records on a disk; `null` for machines without checkpoints
 */
export interface ScenarioChecks<Command, Output, Write, State, Checkpoint> {
  /**
   * Returns the next client command for a running node, or null for none.
   *
   * @param random - returns seeded random numbers in [0, 1)
   */
  command?(host: SimulatedHost<Command, Write, State, null, Checkpoint>, random: () => number): Command | null;
  /** Handles or records an output of the machine. Send answers back with `host.command`. */
  deliver?(host: SimulatedHost<Command, Write, State, null, Checkpoint>, output: Output): void;
  /**
   * Safety: runs after each step of a node; throws an `InvariantViolation` when something is wrong.
   *
   * @param hosts - all nodes, for invariants that span nodes. A node that is down shows the state in which it crashed
   */
  check?(
    host: SimulatedHost<Command, Write, State, null, Checkpoint>,
    hosts?: readonly SimulatedHost<Command, Write, State, null, Checkpoint>[],
  ): void;
  /**
   * Liveness: runs once at the end, after all faults are healed and the nodes had time to settle. Throw if the expected
   * result was not reached. All `hosts` are up; nodes that lost their disks are left out.
   */
  healed?(hosts: readonly SimulatedHost<Command, Write, State, null, Checkpoint>[]): void;
}

/**
 * The machines and checks that `simulate` runs. Each run gets a new scenario, so variables in its closure (such as the
 * acknowledged writes) start fresh for each seed. Only `start` is required.
 */
export interface Scenario<Message, Command, Output, Write, State, Checkpoint> extends ScenarioChecks<
  Command,
  Output,
  Write,
  State,
  Checkpoint
> {
  /** Creates the machine of a node from the contents of its disk. Called at the first start and at each restart. */
  start(id: NodeId, disk: SimulatedDisk<Write, Checkpoint>): Machine<Message, Command, Output, Write, State>;
}

/**
 * A {@link Scenario} that needs no type arguments. TypeScript infers them from the model, or from the machine that
 * `start` returns.
 */
export interface InferredScenario<Message, Command, Output, Write, State> extends ScenarioChecks<
  Command,
  Output,
  Write,
  State,
  any // eslint-disable-line @typescript-eslint/no-explicit-any -- see the comment at `start`
> {
  /* eslint-disable @typescript-eslint/no-explicit-any -- see the comment at `start` */
  /** The safety check that runs after each step of a node: see {@link ScenarioChecks}. */
  check?(
    host: SimulatedHost<Command, Write, State, null, any>,
    hosts: readonly SimulatedHost<Command, Write, State, null, any>[],
  ): void;
  /* eslint-enable */
  /**
   * Creates the machine of a node at each start, as in {@link Scenario}.
   *
   * @defaultValue the machine that the model creates
   */
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- the disk types are inferred from the result
  start?(id: NodeId, disk: SimulatedDisk<any, any>): Machine<Message, Command, Output, Write, State>;
}

/**
 * Adapts a scenario to the protocol interface of `Simulation`.
 *
 * @param hosts - all nodes; the caller fills this array once the simulation has created them
 * @throws InvalidOptionError if a function is async, since its errors would be lost, or if there is no way to start a
 *   node
 */
export function toProtocol<Message, Command, Output, Write, State, Checkpoint>(
  scenario: ScenarioChecks<Command, Output, Write, State, Checkpoint> &
    Partial<Scenario<Message, Command, Output, Write, State, Checkpoint>>,
  model: Partial<ClusterModel<Message, Command, Output, Write, State>>,
  hosts: readonly SimulatedHost<Command, Write, State, null, Checkpoint>[],
): SimulatedProtocol<Message, Command, Output, Write, State, null, Checkpoint> {
  const functions = scenario as Partial<Record<'deliver' | 'check' | 'healed', unknown>>;
  for (const name of ['deliver', 'check', 'healed'] as const)
    if (functions[name] !== undefined) checkSynchronous(name, functions[name]);
  const always = Object.entries(model.always ?? {});
  return {
    start: (id, disk) => ({ machine: scenario.start?.(id, disk) ?? start(model, id, disk), application: null }),
    deliver: (host, output) => scenario.deliver?.(host, output),
    check(host) {
      scenario.check?.(host, hosts);
      if (always.length === 0) return;
      const state = clusterState(hosts);
      for (const [name, holds] of always) {
        if (!checkBoolean(`what ${name} returned`, holds(state)))
          throw new InvariantViolation(`"${name}" does not hold`);
      }
    },
  };
}

/** Creates a machine by replaying the records on the disk. */
function start<Message, Command, Output, Write, State, Checkpoint>(
  protocol: Partial<ClusterModel<Message, Command, Output, Write, State>>,
  id: NodeId,
  disk: SimulatedDisk<Write, Checkpoint>,
): Machine<Message, Command, Output, Write, State> {
  if (protocol.initialState === undefined || protocol.create === undefined) {
    throw new InvalidOptionError(
      'start',
      undefined,
      'a function, unless you pass both initialState and create to simulate',
    );
  }
  const state = protocol.initialState(id);
  for (const record of disk.records) protocol.replay?.(state, record);
  return protocol.create(id, state);
}

/**
 * Draws the next client command for a node; `null` for none.
 * @param commandCount - the number of commands so far in the run
 */
export function drawCommand<Command, Write, State, Checkpoint>(
  scenario: Pick<ScenarioChecks<Command, never, Write, State, Checkpoint>, 'command'>,
  model: Pick<Partial<ClusterModel<never, Command, never, never, State>>, 'commands'>,
  host: SimulatedHost<Command, Write, State, null, Checkpoint>,
  random: () => number,
  commandCount: number,
): Command | null {
  if (scenario.command !== undefined) return scenario.command(host, random);
  const commands = model.commands?.(host.id, host.state(), commandCount) ?? [];
  return commands.length === 0 ? null : commands[Math.floor(random() * commands.length)]!;
}

function clusterState<State>(
  hosts: readonly Pick<SimulatedHost<never, never, State, null, never>, 'id' | 'up' | 'state'>[],
): ClusterState<State> {
  const up = hosts.filter((host) => host.up);
  return { nodes: Object.fromEntries(up.map((host) => [host.id, { state: host.state() }])) };
}
