import type { Machine } from '../../base/core/machine.js';
import type { NodeId } from '../../base/core/node-id.js';

/**
 * How nodes of a protocol start, for the first time and again.
 *
 * @typeParam Message - what nodes send each other
 * @typeParam Command - what the local host asks for
 * @typeParam Output - decisions for the host
 * @typeParam Write - records to make durable
 * @typeParam State - of a machine; plain data
 */
export interface Protocol<Message, Command, Output, Write, State> {
  /** The state of a node that starts for the first time, new at each call. */
  initialState(id: NodeId): State;
  /** A machine that goes on from a state, which is its own from then on. */
  create(id: NodeId, state: State): Machine<Message, Command, Output, Write, State>;
  /**
   * Folds a durable record into the state that a restart begins with, in place.
   * @defaultValue writes leave nothing behind: a crash takes a node back to its initial state
   */
  replay?(state: State, write: Write): void;
}

/** What a property sees of a cluster, simulated or explored. */
export interface ClusterState<State> {
  /** By id; a node that is down is missing. */
  readonly nodes: Readonly<Record<NodeId, { readonly state: State }>>;
}

/** Whether something holds in a state, for each name. Pure functions. */
export type Predicates<State> = Readonly<Record<string, (state: State) => boolean>>;

/**
 * A protocol on some nodes, what clients ask and what must hold: all that `simulate` needs, to sample long runs with many
 * faults, and `exploreMachines`, to visit every state of short ones. Make one with {@link defineModel}.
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
   * The commands that a node may be given in a state; `given` is how many the run has had.
   * @defaultValue none
   */
  commands?(id: NodeId, state: State, given: number): readonly Command[];
  /** What is true in every state. @defaultValue nothing */
  readonly always?: Predicates<ClusterState<State>>;
  /**
   * What is true in at least one state. Only `exploreMachines` checks it: random runs may miss a state that can be reached.
   * @defaultValue nothing
   */
  readonly sometimes?: Predicates<ClusterState<State>>;
}

/** Returns the model as it is. The call lets TypeScript find all types by itself. */
export function defineModel<Message, const Command, Output, Write, State>(
  model: ClusterModel<Message, Command, Output, Write, State>,
): ClusterModel<Message, Command, Output, Write, State> {
  return model;
}
