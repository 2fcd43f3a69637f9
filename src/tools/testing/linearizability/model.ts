import type { Mistake } from './validation.ts';

/** An operation as {@link SequentialModel.hindsight} sees it. */
export interface HindsightOperation<Input, Output> {
  /** The operation and its arguments. */
  readonly input: Input;
  /** The result of the operation; `undefined` if the outcome is unknown. */
  readonly output: Output | undefined;
  /** When the operation was called. */
  readonly calledAt: number;
  /** When the operation returned; `Infinity` if it may never have taken effect. */
  readonly returnedAt: number;
}

/**
 * Hints that prune the search for an order, derived from all operations of a history. See
 * {@link SequentialModel.hindsight}. Operations are identified by their index in the list that was passed to it.
 */
export interface Hindsight<State, Input, Output> {
  /** Like the model's `step`, but may also return `null` if no complete order can continue from this state. */
  step(state: State, operation: HindsightOperation<Input, Output>): State | null;
  /** Like the model's `key`, but may also be equal for states that these operations cannot tell apart. */
  key(state: State): string | number;
  /**
   * For each operation, the interval within its call and return in which it takes effect in every complete order. An
   * operation with an unknown outcome gets a finite end if other operations show that it happened.
   *
   * @defaultValue the whole interval from call to return, which is always correct
   */
  readonly windows?: readonly { readonly calledAt: number; readonly returnedAt: number }[];
  /**
   * Pairs of operations with a known order: every complete order contains both, the first before the second.
   *
   * @defaultValue none: only the times of calls and returns limit the order
   */
  readonly pairs?: readonly (readonly [before: number, after: number])[];
  /**
   * Operations that may be placed as soon as the model allows, because placing them early never rules out a valid
   * order. Reads ({@link SequentialModel.isRead}) are always treated this way.
   *
   * @defaultValue only reads
   */
  readonly eager?: ReadonlySet<number>;
}

/**
 * The sequential specification of an object: how it behaves when operations run one at a time.
 * {@link checkLinearizability} checks a concurrent history against it. Implement it to check your own kind of object.
 * It describes what clients see, not the machines or the protocol behind it.
 *
 * All functions must be pure, and must not change their arguments.
 */
export interface SequentialModel<State, Input, Output> {
  /** The state before the first operation (of each partition). Not `null`. */
  init(): State;
  /**
   * Returns the state after an operation, or `null` if the operation cannot return `output` in this state. If the
   * outcome is unknown, `output` is `undefined`: accept any output, and return the state that results if the operation
   * takes effect here.
   */
  step(state: State, input: Input, output: Output | undefined): State | null;
  /** Returns a string or a number that is equal for two states exactly if no later operation can tell them apart. */
  key(state: State): string | number;
  /**
   * Returns the independent part of the object that an operation belongs to, such as its key in a map. A history is
   * linearizable exactly when the history of each part is (locality: Herlihy & Wing 1990, theorem 1), and parts are
   * checked far faster than the whole (Horn & Kroening, "Faster linearizability checking via P-compositionality",
   * 2015). Without it, all operations are in one partition.
   */
  partition?(input: Input): string;
  /**
   * Whether an operation with this output never changes the state, such as a read, or a compare-and-set that found
   * another value. These are placed as soon as they fit, which makes the search much shorter. If the outcome is
   * unknown, `output` is `undefined`; returning true then drops the operation. Without this function the result is the
   * same, but the search is slower.
   */
  isRead?(input: Input, output: Output | undefined): boolean;
  /**
   * Validates the form of an operation: returns what is wrong with it, or `null`. The check refuses a history with a
   * malformed operation, rather than report a false violation. `output` is `undefined` when the outcome is unknown.
   *
   * @defaultValue every operation is accepted
   */
  mistake?(input: Input, output: Output | undefined): Mistake | null;
  /**
   * Looks at all operations in advance, and returns hints that prune the search, or `null` if there is certainly no
   * valid order. It helps if the order of effects shows only much later, as in a queue: without hints, the search tries
   * all orders of overlapping operations. It is also called for prefixes of the history, to locate a violation.
   */
  hindsight?(operations: readonly HindsightOperation<Input, Output>[]): Hindsight<State, Input, Output> | null;
}
