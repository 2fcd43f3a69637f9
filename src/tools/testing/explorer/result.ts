import type { PropertyKind } from './model.ts';
import type { Step } from './space.ts';

/** Options of {@link explore} and {@link exploreMachines}. */
export interface ExploreOptions {
  /**
   * The order of the search.
   * - `breadth-first`: stores every state in full, and finds the shortest counterexamples of `always` and examples of
   *   `sometimes`;
   * - `depth-first`: stores a 64-bit fingerprint of each state, and full states only along the current path. Use it if
   *   breadth-first runs out of memory. Paths are long, and `depth` is that of the longest path taken. Two states may
   *   get the same fingerprint: see {@link ExploreResult.missProbability}.
   * @defaultValue `'breadth-first'`
   */
  readonly order?: 'breadth-first' | 'depth-first';
  /**
   * The maximum number of distinct states. The search stops there.
   * @defaultValue 10,000,000, which needs less than a gigabyte of memory if each state has a few dozen bytes
   */
  readonly maxStates?: number;
  /**
   * States at this depth are not explored further; the initial states have depth 1. A depth-first search does not
   * revisit a state that it later reaches by a shorter path, so it may see fewer states than a breadth-first one.
   * @defaultValue `Infinity`
   */
  readonly maxDepth?: number;
  /**
   * The approximate time limit of the search, in milliseconds. It also applies while the steps of one state are
   * computed, and while `eventually` is checked. Requires the option `now`.
   * @defaultValue `Infinity`
   */
  readonly maxMs?: number;
  /**
   * A monotonic clock in milliseconds, such as `performance.now`, for `elapsedMs` and `maxMs`.
   * @defaultValue a clock that stands still: results then depend on nothing but the model
   */
  readonly now?: () => number;
  /**
   * Freezes states and their parts, so that a model that mutates a state throws instead of giving wrong results. Sets,
   * Maps and bytes cannot be frozen.
   * @defaultValue `false`, because frozen arrays double the run time. Turn it on in a test with a small model
   */
  readonly freeze?: boolean;
  /**
   * Returns the memory in use, in bytes, preferably after a garbage collection. Called at the start and at the end of
   * the search, to compute {@link ExploreResult.memoryBytes}.
   * @defaultValue none: memory is not measured
   */
  readonly memory?: () => number;
  /**
   * Called with the progress of the search every few thousand states, or about once a millisecond if that is sooner.
   */
  readonly onProgress?: (progress: ExploreProgress) => void;
}

/** The progress of a search. */
export interface ExploreProgress {
  /** The number of distinct states found so far. */
  readonly distinct: number;
  /** The number of initial states plus the number of transitions so far. */
  readonly generated: number;
  /** The depth that was reached. */
  readonly depth: number;
  /** States found but not yet explored. In a depth-first search, the states on the current path. */
  readonly waiting: number;
  /** Milliseconds since the start, measured with `now`. */
  readonly elapsedMs: number;
}

/** Why a search ended before it had visited all states. */
export type StopReason = 'violation' | 'maxStates' | 'maxDepth' | 'maxMs';

/** What a search found out about one property. */
export interface PropertyResult<State> {
  readonly kind: PropertyKind;
  readonly name: string;
  /**
   * - `holds`: the property holds. For an `always` in an incomplete search, this covers only the visited states;
   * - `violated`: `path` is the counterexample. A violated `sometimes` has no path, since no state satisfies it;
   * - `undecided`: the search was incomplete, and the visited states do not decide the property.
   */
  readonly outcome: 'holds' | 'violated' | 'undecided';
  /**
   * The counterexample of a violated `always` or `eventually`, or the example of a `sometimes` that holds. If the run
   * loops, `loopsTo` says where the loop starts.
   */
  readonly path: readonly Step<State>[] | null;
  /**
   * If the run loops: the position in `path` to which its last state leads back. With symmetry, the last state may lead
   * to a renamed copy of that state; the run is still infinite.
   */
  readonly loopsTo: number | null;
}

/** What {@link explore} and {@link exploreMachines} return. */
export interface ExploreResult<State> {
  /** The number of distinct states within the bounds of the model. */
  readonly distinct: number;
  /**
   * The number of initial states plus the number of transitions, including those that led to a known state. The TLC
   * model checker counts in the same way.
   */
  readonly generated: number;
  /**
   * The depth of the search, counted in states. Breadth-first: the length of the shortest path to the most distant
   * state. Depth-first: the length of the longest path taken.
   */
  readonly depth: number;
  /** Whether the search visited every state within the bounds of the model. */
  readonly complete: boolean;
  /** What ended an incomplete search; `null` for a complete one. */
  readonly stopped: StopReason | null;
  /** One result for each property, in the order of the properties. */
  readonly properties: readonly PropertyResult<State>[];
  /** The first property that is violated; `null` for none. */
  readonly violation: PropertyResult<State> | null;
  /** How long the search took, in milliseconds, measured with `now`. */
  readonly elapsedMs: number;
  /** The size of the state tables, in bytes. Does not include interned parts of states or cached steps of machines. */
  readonly tableBytes: number;
  /** The total memory that the search used at its end, in bytes, measured with `memory`; `null` without that option. */
  readonly memoryBytes: number | null;
  /**
   * An upper bound on the probability that a state was missed because two states had the same fingerprint, assuming
   * good hash functions. 0 for a breadth-first search, which compares whole states.
   */
  readonly missProbability: number;
}
