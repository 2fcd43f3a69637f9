/**
 * The model checker's breadth-first search. A state is encoded as `space.width` 32-bit words. The state space writes
 * each successor to the shared buffer `space.successor`, and `space.within()` says whether it is within the model's
 * bounds.
 */
import type { Budget } from './budget.ts';
import type { StateSpace } from './space.ts';
import { growArray, TupleTable } from './tuple-table.ts';

/** Called for each new state, which is in `space.successor`. `chain` returns the path to that state. */
export type StateVisitor = (chain: () => readonly Uint32Array[]) => void;

/** The statistics of a search. */
export interface SearchStats {
  readonly distinct: number;
  readonly generated: number;
  readonly depth: number;
  /** The size of the search's own tables. */
  readonly bytes: number;
  /** The duration of the search, captured when it ended. */
  readonly elapsedMs: number;
  /** The memory in use, measured before the tables were released. */
  readonly memory: number | null;
}

/** The parent of an initial state. */
const NO_PARENT = 0xffff_ffff;

/**
 * Breadth-first search. States get ids in discovery order, so the table doubles as the queue: all ids above the current
 * state are pending. Only each state's parent is stored, and the steps of a path are recovered by replaying them.
 */
export function breadthFirst<State>(space: StateSpace<State>, visit: StateVisitor, budget: Budget): SearchStats {
  return new BreadthFirst(space, visit, budget).run();
}

class BreadthFirst<State> {
  readonly #space: StateSpace<State>;
  readonly #visit: StateVisitor;
  readonly #budget: Budget;
  readonly #states = new TupleTable();
  #parents = new Uint32Array(256);
  #generated = 0;
  #depth = 0;
  /** The id of the state being expanded. */
  #currentStateId = 0;

  constructor(space: StateSpace<State>, visit: StateVisitor, budget: Budget) {
    this.#space = space;
    this.#visit = visit;
    this.#budget = budget;
  }

  run(): SearchStats {
    const { width } = this.#space;
    const budget = this.#budget;
    budget.progress = () => this.#progress();
    const current = new Uint32Array(width);
    this.#space.initial(() => this.#add(NO_PARENT));
    let levelEnd = 0;
    for (let id = 0; id < this.#states.size && budget.stopped === null; id++) {
      if (id === levelEnd) {
        this.#depth++;
        levelEnd = this.#states.size;
        if (this.#depth === budget.maxDepth) {
          budget.stop('maxDepth');
          break;
        }
      }
      this.#currentStateId = id;
      const start = this.#states.start(id);
      for (let i = 0; i < width; i++) current[i] = this.#states.words[start + i]!;
      this.#space.expand(current, () => this.#add(id));
      budget.tick();
    }
    if (this.#states.size > levelEnd) this.#depth++; // stopped mid-level, after finding states of the next level
    const { distinct, generated, depth } = this.#progress();
    const { elapsedMs } = budget;
    const memory = budget.memoryUsed();
    return { distinct, generated, depth, elapsedMs, memory, bytes: this.#states.bytes + 4 * this.#parents.length };
  }

  #progress(): { distinct: number; generated: number; depth: number; waiting: number } {
    const distinct = this.#states.size;
    return { distinct, generated: this.#generated, depth: this.#depth, waiting: distinct - this.#currentStateId };
  }

  #add(parent: number): void {
    const budget = this.#budget;
    if (!budget.tick()) return;
    this.#generated++;
    const { successor, width } = this.#space;
    if (!this.#space.within()) return;
    const states = this.#states;
    const knownCount = states.size;
    if (knownCount >= budget.maxStates && !states.has(successor, width)) return budget.stop('maxStates');
    const id = states.add(successor, width);
    if (id < knownCount) return;
    if (id >= this.#parents.length) this.#parents = growArray(this.#parents, id + 1);
    this.#parents[id] = parent;
    this.#visit(() => this.#chain(id));
  }

  #chain(last: number): readonly Uint32Array[] {
    const chain: Uint32Array[] = [];
    for (let id = last; id !== NO_PARENT; id = this.#parents[id]!) chain.push(this.#states.get(id));
    return chain.reverse();
  }
}
