/**
 * The backtracking search of the linearizability checker. It works on one partition: an independent part of the
 * history, such as the operations on one key.
 */
import { TupleTable } from '../explorer/tuple-table.ts';
import { Candidates, NONE, type Interval } from './candidates.ts';
import type { Hindsight, SequentialModel } from './model.ts';
import { Precedence } from './precedence.ts';
import { IMPOSSIBLE, States, type Step } from './states.ts';
import { findTwins } from './twins.ts';

/** An operation of a partition. */
export interface SearchOperation<Input, Output> extends Interval, Step<Input, Output> {
  /** The operation's index in the history. */
  readonly index: number;
}

/** Whether a search has found a valid order, has proved that none exists, or must continue. */
export type SearchState = 'undecided' | 'found' | 'impossible';

/** The furthest point that a failed search reached. Operations are identified by their index in the history. */
export interface LongestPrefix {
  readonly order: readonly number[];
  /** The earliest-returning operation that could not be linearized. */
  readonly stuckAt: number;
  readonly state: string;
}

/**
 * The step budget is charged one extra step per this many concurrent operations, because a memoization key lists them
 * all and so takes longer to build.
 */
const OPEN_PER_STEP = 16;

/**
 * Searches for a linearization of one partition: an order that the model allows and that respects real-time precedence.
 * The search is depth-first (Wing & Gong 1993), memoizes each combination of linearized operations and state (Lowe
 * 2017), and can be run in slices. It tries only one of several equivalent orders:
 *
 * - An eager operation, typically a read, is linearized as soon as it fits, and no alternative is tried.
 * - Among identical operations, the earliest to return is linearized first ({@link findTwins}).
 * - An operation with an unknown outcome is skipped if it changes nothing, or if the next operation hides its effect.
 *
 * The worst case is exponential in the number of overlapping operations. With bounded overlap, it is linear in the
 * length of the history.
 */
export class Search<State, Input, Output> {
  readonly #operations: readonly SearchOperation<Input, Output>[];
  readonly #candidates: Candidates;
  readonly #precedence: Precedence;
  readonly #states: States<State, Input, Output>;
  /** The memoization keys of all visited configurations. */
  readonly #visited = new TupleTable();
  /**
   * The stack of linearized operations. The next two stacks hold the state and the first return before each operation.
   */
  readonly #linearized: number[] = [];
  readonly #statesBefore: number[] = [];
  readonly #returnsBefore: number[] = [];
  /** For each operation, an identical operation that must be tried first; see {@link findTwins}. */
  readonly #twins: Int32Array;
  readonly #isLinearized: Uint8Array;
  readonly #isEager: Uint8Array;
  #state = 0;
  /** The earliest return of an operation that is not linearized yet. Only operations called before it can come next. */
  #firstReturn: number;
  /** The operation to try next, or `NONE` to backtrack. */
  #next: number;
  #steps = 0;
  /**
   * The progress of the best order found so far, which a violation report shows. Progress is the position, in time
   * order, of the earliest return that is not linearized. On a tie, the longer order (`#bestCount`) wins.
   */
  #bestRank: number;
  #bestCount = 0;
  #best: LongestPrefix | null = null;
  /** Whether the current order is the best so far, and not yet saved in `#best`. */
  #isBest = true;

  /** @param hindsight - the model's pruning hints for these operations, if any */
  constructor(
    model: SequentialModel<State, Input, Output>,
    operations: readonly SearchOperation<Input, Output>[],
    hindsight: Hindsight<State, Input, Output> | null = null,
  ) {
    const windows = hindsight?.windows ?? operations;
    this.#operations = operations;
    this.#states = new States(model.init(), hindsight ?? withoutHindsight(model), operations);
    this.#candidates = new Candidates(windows);
    this.#precedence = new Precedence(operations.length, hindsight?.pairs ?? []);
    this.#twins = findTwins(operations, windows);
    this.#isLinearized = new Uint8Array(operations.length);
    this.#isEager = Uint8Array.from(operations, ({ input, output }, i) => {
      if (windows[i]!.returnedAt === Infinity) return 0;
      return hindsight?.eager?.has(i) === true || model.isRead?.(input, output) === true ? 1 : 0;
    });
    this.#firstReturn = this.#candidates.firstReturn();
    this.#bestRank = this.#candidates.rankOf(this.#firstReturn);
    this.#next = this.#firstToTry();
  }

  /** The number of steps taken so far. */
  get steps(): number {
    return this.#steps;
  }

  /** The approximate memory use, excluding the operations themselves. */
  get bytes(): number {
    return this.#visited.bytes + this.#states.bytes;
  }

  /** The order that was found, as indexes into the history. */
  order(): number[] {
    return this.#linearized.map((operation) => this.#operations[operation]!.index);
  }

  /** The furthest point reached. Valid only after `run` has returned `impossible`. */
  furthest(): LongestPrefix {
    return this.#best!;
  }

  /** Continues the search for about `steps` steps, or until it uses more than `maxBytes`. */
  run(steps: number, maxBytes: number): SearchState {
    const end = this.#steps + steps;
    while (this.#steps < end) {
      if (this.#firstReturn === NONE) return 'found';
      if (this.#next !== NONE) this.#try(this.#next);
      else if (this.#linearized.length > 0) this.#backtrack();
      else return this.#giveUp();
      if (this.bytes > maxBytes) break;
    }
    return this.#firstReturn === NONE ? 'found' : 'undecided';
  }

  #try(operation: number): void {
    this.#steps++;
    const state = this.#mustWait(operation) ? IMPOSSIBLE : this.#states.next(this.#state, operation);
    this.#next = this.#candidates.nextAfter(operation, this.#firstReturn);
    if (state === IMPOSSIBLE || this.#isRedundant(operation, state)) return;
    if (this.#isEager[operation] === 1) this.#next = NONE;
    this.#candidates.take(operation);
    const firstReturn = this.#candidates.firstReturn();
    if (firstReturn === NONE || this.#isNew(state, firstReturn)) this.#linearize(operation, state, firstReturn);
    else this.#candidates.putBack(operation);
  }

  /**
   * Picks the operation to try first. Prefers an eager operation (typically a read) that the model allows now:
   * linearizing it early never rules out a valid order, so no alternative needs to be tried.
   */
  #firstToTry(): number {
    if (this.#firstReturn === NONE) return NONE;
    const first = this.#candidates.first(this.#firstReturn);
    for (let at = first; at !== NONE; at = this.#candidates.nextAfter(at, this.#firstReturn)) {
      const isEligible = this.#isEager[at] === 1 && !this.#mustWait(at);
      if (isEligible && this.#states.next(this.#state, at) !== IMPOSSIBLE) return at;
    }
    return first;
  }

  /**
   * Whether another operation must be linearized first: either a required predecessor, or an identical operation that
   * returns earlier.
   */
  #mustWait(operation: number): boolean {
    if (!this.#precedence.isReady(operation)) return true;
    const twin = this.#twins[operation]!;
    return twin !== NONE && this.#isLinearized[twin] === 0 && this.#candidates.isCandidate(twin, this.#firstReturn);
  }

  /**
   * Whether `operation` or the previous operation has an unknown outcome, and could be omitted without changing the
   * state.
   */
  #isRedundant(operation: number, state: number): boolean {
    if (state === this.#state && this.#candidates.isOpen(operation)) return true;
    const last = this.#linearized.at(-1);
    if (last === undefined || !this.#candidates.isOpen(last)) return false;
    return this.#states.next(this.#statesBefore.at(-1)!, operation) === state;
  }

  #isNew(state: number, firstReturn: number): boolean {
    const { words, length } = this.#candidates.configuration(state, firstReturn);
    this.#steps += Math.floor(length / OPEN_PER_STEP);
    const { size } = this.#visited;
    return this.#visited.add(words, length) === size;
  }

  #linearize(operation: number, state: number, firstReturn: number): void {
    this.#linearized.push(operation);
    this.#isLinearized[operation] = 1;
    this.#precedence.take(operation);
    this.#statesBefore.push(this.#state);
    this.#returnsBefore.push(this.#firstReturn);
    this.#state = state;
    this.#firstReturn = firstReturn;
    this.#next = this.#firstToTry();
    const rank = this.#candidates.rankOf(firstReturn);
    if (rank < this.#bestRank || (rank === this.#bestRank && this.#linearized.length <= this.#bestCount)) return;
    this.#bestRank = rank;
    this.#bestCount = this.#linearized.length;
    this.#isBest = true;
  }

  /** Undoes the last operation. Extending an order never makes it worse, so the best order needs saving only here. */
  #backtrack(): void {
    if (this.#isBest) this.#saveBest();
    const operation = this.#linearized.pop()!;
    this.#isLinearized[operation] = 0;
    this.#precedence.putBack(operation);
    this.#candidates.putBack(operation);
    this.#state = this.#statesBefore.pop()!;
    this.#firstReturn = this.#returnsBefore.pop()!;
    this.#next = this.#isEager[operation] === 1 ? NONE : this.#candidates.nextAfter(operation, this.#firstReturn);
  }

  #giveUp(): SearchState {
    if (this.#isBest) this.#saveBest();
    return 'impossible';
  }

  #saveBest(): void {
    const stuckAt = this.#operations[this.#firstReturn >> 1]!.index;
    this.#best = { order: this.order(), stuckAt, state: this.#states.describe(this.#state) };
    this.#isBest = false;
  }
}

function withoutHindsight<State, Input, Output>(
  model: SequentialModel<State, Input, Output>,
): Hindsight<State, Input, Output> {
  return { step: (state, { input, output }) => model.step(state, input, output), key: (state) => model.key(state) };
}
