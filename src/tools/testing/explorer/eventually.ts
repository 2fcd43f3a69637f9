/**
 * Checks the model checker's `eventually` (liveness) properties. States are encoded as arrays of 32-bit words, and a
 * `chain` is a path of such states.
 */
import type { Budget } from './budget.ts';
import { Expander, nextSuccessor, type Frame } from './depth-first.ts';
import type { StateSpace } from './space.ts';
import { TupleTable } from './tuple-table.ts';

/** A counterexample to a liveness property: a run that never reaches a state in which the property holds. */
export interface LivenessViolation {
  readonly chain: readonly Uint32Array[];
  /** The index in `chain` to which the last state loops back; `null` for a finite run. */
  readonly loopsTo: number | null;
}

/** Marks a fully explored state, through which no counterexample leads. */
const DONE = -1;

/**
 * Searches for a run in which `holds` is never true. It goes depth-first through the states where `holds` is false,
 * until it finds a dead end or a cycle. The result is inconclusive if the budget stopped the search. Linear in those
 * states and their transitions.
 */
export function findLivenessViolation<State>(
  space: StateSpace<State>,
  holds: (state: State) => boolean,
  budget: Budget,
): LivenessViolation | null {
  return new LivenessSearch(space, holds, budget).run();
}

class LivenessSearch<State> {
  readonly #space: StateSpace<State>;
  readonly #holds: (state: State) => boolean;
  readonly #budget: Budget;
  readonly #expander: Expander<State>;
  readonly #seen = new TupleTable();
  /** For each visited state, its index in `#path`, or `DONE`. */
  readonly #pathIndexes: number[] = [];
  /** The search stack. `hasSuccessor` is set once a successor of the state has been found. */
  readonly #path: { frame: Frame; id: number; hasSuccessor: boolean }[] = [];

  constructor(space: StateSpace<State>, holds: (state: State) => boolean, budget: Budget) {
    this.#space = space;
    this.#holds = holds;
    this.#budget = budget;
    this.#expander = new Expander(space, budget, true);
  }

  run(): LivenessViolation | null {
    const { width, successor } = this.#space;
    const starts: Uint32Array[] = [];
    this.#space.initial(() => {
      if (this.#space.within()) starts.push(successor.slice());
    });
    for (const start of starts) {
      this.#pushState(start);
      while (this.#path.length > 0) {
        if (this.#budget.stopped !== null) return null;
        const top = this.#path.at(-1)!;
        const words = nextSuccessor(top.frame, width);
        const violation = words === undefined ? this.#backtrack() : this.#step(words);
        if (violation !== null) return violation;
      }
    }
    return null;
  }

  /** Backtracks from the last state of the path. If that state is a dead end, returns the path as a counterexample. */
  #backtrack(): LivenessViolation | null {
    const { hasSuccessor, id } = this.#path.at(-1)!;
    if (!hasSuccessor) return { chain: this.#chain(), loopsTo: null };
    this.#path.pop();
    this.#pathIndexes[id] = DONE;
    return null;
  }

  #step(words: Uint32Array): LivenessViolation | null {
    const top = this.#path.at(-1)!;
    top.hasSuccessor = true;
    const index = this.#pushState(words);
    return index === DONE ? null : { chain: this.#chain(), loopsTo: index };
  }

  /**
   * Pushes an unvisited state onto the path. Returns the state's index if it is already on the path, otherwise `DONE`.
   */
  #pushState(words: Uint32Array): number {
    if (this.#holds(this.#space.state(words))) return DONE;
    const knownCount = this.#seen.size;
    const id = this.#seen.add(words, words.length);
    if (id < knownCount) return this.#pathIndexes[id]!;
    this.#pathIndexes[id] = this.#path.length;
    this.#path.push({ frame: this.#expander.frame(words), id, hasSuccessor: false });
    return DONE;
  }

  #chain(): readonly Uint32Array[] {
    return this.#path.map(({ frame }) => frame.words);
  }
}
