/**
 * The state space that a search explores, with states encoded as fixed-width tuples of words. It hides whether the
 * states come from a plain model or from machines.
 */
export interface StateSpace<State> {
  /** The number of words of a state. */
  readonly width: number;
  /** The output buffer. {@link expand} and {@link initial} write each state here before they call `emit`. */
  readonly successor: Uint32Array<ArrayBuffer>;
  /** Calls `emit` for each initial state. */
  initial(emit: () => void): void;
  /** Calls `emit` for each transition from the state in `words`, in an order that only depends on that state. */
  expand(words: Uint32Array, emit: () => void): void;
  /**
   * Whether the step to {@link successor} left the state `words` unchanged. A step that only swaps interchangeable
   * parts counts as a change, even though both states have the same representative.
   */
  isStutter(words: Uint32Array): boolean;
  /** Whether the state in {@link successor} is within the model's bounds. */
  within(): boolean;
  /** Decodes a state into the form that properties receive. */
  state(words: Uint32Array): State;
  /** Reconstructs the steps along a chain of successive states that starts with an initial state. */
  replayPath(chain: readonly Uint32Array[]): readonly Step<State>[];
}

/** One step of a path: what happened, and the state that it led to. */
export interface Step<State> {
  /** A readable description of the step; `start` for the initial state. */
  readonly action: string;
  /** The state after this step. */
  readonly state: State;
}
