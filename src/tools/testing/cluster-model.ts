import type { Machine } from '../../core/machine.ts';
import type { NodeId } from '../../core/node-id.ts';

/**
 * Defines how the nodes of a protocol start and restart.
 *
 * @typeParam Message - what nodes send each other
 * @typeParam Command - the requests that the host gives to its machine
 * @typeParam Output - the results that the machine gives to its host
 * @typeParam Write - records to make durable
 * @typeParam State - the state of a machine, as plain data
 */
export interface Protocol<Message, Command, Output, Write, State> {
  /** Returns the state of a node that starts for the first time. Must return a new object at each call. */
  initialState(id: NodeId): State;
  /** Creates a machine that continues from `state`. The machine owns that object from then on. */
  create(id: NodeId, state: State): Machine<Message, Command, Output, Write, State>;
  /**
   * Applies a durable record, in place, to the state that the node restarts with.
   * @defaultValue none: writes are ignored, so a crash resets a node to its initial state
   */
  replay?(state: State, write: Write): void;
}

/** The state of a simulated or explored cluster, as passed to the predicates that check it. */
export interface ClusterState<State> {
  /** The nodes, by id. A node that is down is missing. */
  readonly nodes: Readonly<Record<NodeId, { readonly state: State }>>;
}

/** Named predicates on a state. They must be pure functions. */
export type Predicates<State> = Readonly<Record<string, (state: State) => boolean>>;

/**
 * Describes a protocol, its nodes, the client commands and the properties to check. The same model works for
 * `simulate`, which samples long runs with many faults, and for `exploreMachines`, which visits every state of short
 * runs. Make one with {@link defineModel}.
 */
export interface ClusterModel<Message, Command, Output, Write, State> extends Protocol<
  Message,
  Command,
  Output,
  Write,
  State
> {
  readonly nodes: readonly NodeId[];
  /**
   * Returns the commands that a node may get in this state. `commandCount` is the number of commands so far in the run.
   * @defaultValue none
   */
  commands?(id: NodeId, state: State, commandCount: number): readonly Command[];
  /** Named predicates that must hold in every state. @defaultValue none */
  readonly always?: Predicates<ClusterState<State>>;
  /**
   * Named predicates that must hold in at least one state. Only `exploreMachines` checks them: random runs may miss a
   * state that can be reached.
   * @defaultValue none
   */
  readonly sometimes?: Predicates<ClusterState<State>>;
}

/** Defines a model for `simulate` and `exploreMachines`. Returns it unchanged, with its types inferred. */
export function defineModel<Message, const Command, Output, Write, State>(
  model: ClusterModel<Message, Command, Output, Write, State>,
): ClusterModel<Message, Command, Output, Write, State> {
  return model;
}
