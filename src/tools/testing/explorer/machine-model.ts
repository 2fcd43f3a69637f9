import type { NodeId } from '../../../core/node-id.ts';
import type { Protocol } from '../cluster-model.ts';
import type { MachineSymmetry } from './machine-symmetry.ts';
import type { Properties } from './model.ts';

/**
 * A bounded model of a cluster of real, unmodified machines, for {@link exploreMachines}. Each of these events is one
 * step: a message arrives, is lost or is duplicated; an armed timer fires; a write becomes durable; a node gets a
 * command; a node is notified that a peer connected or disconnected; a node crashes and restarts. After each step the
 * machine runs until it has no more effects.
 *
 * There is no time: every step happens at time 0, and a timer fires by having its deadline set to 0. So the explorer
 * tries every order of timeouts, even orders that no real clock would produce. Logic that depends on durations, such as
 * leases, is not explored: test it in a simulation.
 *
 * The machine should keep its deadlines in `timers` of its state (name to deadline, `Infinity` while not armed) and its
 * random generator in `random`, as all machines of this library do. A machine without `timers` is given one timer,
 * `wake`, which fires at its `wakeAt`. Use {@link MachineModel.normalize} to clear any times that such a machine
 * stores.
 *
 * @typeParam Message - what nodes send each other
 * @typeParam Command - the requests that the host gives to its machine
 * @typeParam Output - the results that the machine gives to its host
 * @typeParam Write - records to make durable
 * @typeParam State - the state of a machine, as plain data
 * @typeParam History - extra data that the model keeps about the run, as plain data
 */
export interface MachineModel<Message, Command, Output, Write, State, History = null>
  extends Protocol<Message, Command, Output, Write, State>, Properties<MachinesState<Message, State, History>> {
  readonly nodes: readonly NodeId[];
  /** How messages travel. @defaultValue an unordered network that neither loses nor duplicates messages */
  readonly network?: NetworkModel;
  /**
   * When writes become durable.
   * - `atOnce`: within the step that issued them;
   * - `later`: in order, each in a separate step, so other events can come first. A crash loses all pending writes, or
   *   all but the first few.
   * @defaultValue `'atOnce'`, which gives far fewer states
   */
  readonly storage?: 'atOnce' | 'later';
  /**
   * The maximum number of crashes in a run. A crashed node restarts at once from its durable state. Longer downtime
   * needs no modelling: to the other nodes it looks like slow messages.
   * @defaultValue 0
   */
  readonly crashes?: number;
  /**
   * The maximum number of `peer` inputs in a run. Any node may be notified at any moment that any peer connected or
   * disconnected, even if that is false, since transports give these notifications only as hints. A notification that
   * changes nothing is not a step and does not count. Each notification adds one step per pair of nodes to every state,
   * so allow only one or two.
   * @defaultValue 0
   */
  readonly peerNotices?: number;
  /**
   * Whether a node in this state may be notified that `peer` connected (`up`) or disconnected.
   * @defaultValue always
   */
  mayNotice?(id: NodeId, peer: NodeId, up: boolean, state: State): boolean;
  /** Whether an armed timer of a node may fire. @defaultValue always */
  mayFire?(id: NodeId, timer: string, state: State): boolean;
  /**
   * Returns the commands that a node may get in this state. `commandCount` is the number of commands so far in the run.
   * @defaultValue none
   */
  commands?(id: NodeId, state: State, commandCount: number): readonly Command[];
  /** How many commands a run may have in total. @defaultValue 1 */
  readonly maxCommands?: number;
  /** The commands with which the host answers an output at once, within the same step. @defaultValue none */
  answer?(id: NodeId, output: Output): readonly Command[];
  /**
   * The values in [0, 1) that the random generator may return. The explorer tries each value for the first two draws of
   * a step, and derives later draws from those.
   * @defaultValue only 0.5, which is enough for machines that draw only durations
   */
  readonly draws?: readonly number[];
  /**
   * Sets irrelevant fields of a state to constants, in place, so that equivalent states count as one. Examples are the
   * time of the last message, and counters that are only compared with themselves. Deadlines and the random generator
   * are normalized for you.
   */
  normalize?(state: State): void;
  /**
   * Subtracts `by` from the write numbers in a state, in place. All writes up to `by` are durable and acknowledged.
   * Without this function, states that differ only in their total number of writes count as different.
   * @defaultValue a function that subtracts `by` from the `writeCount` of a `BaseMachine`. Other machines are not
   * renumbered
   */
  renumber?(state: State, by: number): void;
  /**
   * Set it if a message that has no effect now can never have one later, even after crashes. A message has no effect if
   * it changes neither its receiver nor the node that gets the reply. This holds if nodes only move forward, as with
   * growing ballots or terms. The explorer then drops such messages from an unordered network, which saves many states.
   * Messages that have an effect stay, so a machine that mistakes a late answer for a new one is still caught. The
   * explorer does not verify this setting: compare the results of a small model with and without it.
   * @defaultValue `false`
   */
  readonly monotonic?: boolean;
  /** Keeps data about the run so far, for properties that cannot be checked on the current state alone. */
  readonly history?: HistoryModel<Message, Output, History>;
  /**
   * Bounds the search: states for which this returns false are neither counted nor explored.
   * @defaultValue no bound
   */
  within?(state: MachinesState<Message, State, History>): boolean;
  /** Declares nodes interchangeable, so that states that differ only in node ids are explored once. */
  readonly symmetry?: MachineSymmetry<Message, Output, Write, State, History>;
  /** Formats a message for a counterexample. @defaultValue JSON */
  describe?(message: Message): string;
}

/** The network of a {@link MachineModel}. */
export interface NetworkModel {
  /**
   * Whether messages from one node to another arrive in the order in which they were sent. If so, a message that the
   * receiver ignores is removed, so that the next can arrive. In an unordered network it stays in flight, and no step
   * is counted.
   * @defaultValue `false`
   */
  readonly ordered?: boolean;
  /** Whether messages may be lost. A number, up to 15, limits the losses in a run. @defaultValue `false` */
  readonly lossy?: boolean | number;
  /**
   * Whether messages may arrive more than once. In an unordered network, a message may arrive again at any time and any
   * number of times. In an ordered one, it may arrive again before the next message. A number, up to 15, limits the
   * duplications in a run.
   * @defaultValue `false`
   */
  readonly duplicating?: boolean | number;
  /**
   * The maximum number of messages in flight. States with more are not explored.
   * @defaultValue `Infinity`
   */
  readonly maxInFlight?: number;
}

/** A message in flight, with its sender and receiver. */
export interface Envelope<Message> {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: Message;
}

/**
 * A value that a {@link MachineModel} keeps about the run so far; each event may replace it. It is part of the state,
 * so keep it small: states with different histories are explored separately.
 */
export interface HistoryModel<Message, Output, History> {
  readonly initial: History;
  /** Called when a node receives a message that has an effect, before the calls for that effect. */
  readonly received?: (history: History, envelope: Envelope<Message>) => History;
  /** Called when a node sends a message. */
  readonly sent?: (history: History, envelope: Envelope<Message>) => History;
  /** Called when a node emits an output to its host. */
  readonly output?: (history: History, id: NodeId, output: Output) => History;
}

/** A node of a {@link MachinesState}. */
export interface ExploredNode<State> {
  /** The machine's state, normalized. */
  readonly state: State;
  /** The state that the node would restart with; `null` if the model has no crashes. */
  readonly durable: State | null;
  /** The writes that are not durable yet, in the order in which they were issued. */
  readonly pending: readonly (readonly unknown[])[];
  /**
   * Effects that wait for a write: first the outputs in order, then the messages, which are sorted unless their order
   * is observable.
   */
  readonly held: readonly unknown[];
  /** The number of writes since the node last started, or since they were renumbered. */
  readonly written: number;
  /** How many of the writes counted in `written` are durable. */
  readonly stored: number;
}

/** The state of all nodes and of the network, as passed to properties. */
export interface MachinesState<Message, State, History> {
  readonly nodes: Readonly<Record<NodeId, ExploredNode<State>>>;
  /** The messages in flight. */
  readonly messages: readonly Envelope<Message>[];
  readonly history: History;
  /** The number of crashes so far in the run. */
  readonly crashes: number;
  /** The number of commands so far in the run. */
  readonly commands: number;
  /** The number of `peer` inputs so far in the run. */
  readonly notices: number;
  /** Messages lost so far, where their number is limited; else 0. */
  readonly losses: number;
  /** Messages duplicated so far, if their number is limited; else 0. */
  readonly duplications: number;
}
