/**
 * The model checker's depth-first search. A state is encoded as `space.width` 32-bit words. The state space writes each
 * successor to the shared buffer `space.successor`, and `space.within()` says whether it is within the model's bounds.
 */
import type { SearchStats, StateVisitor } from './breadth-first.ts';
import type { Budget } from './budget.ts';
import { FingerprintSet } from './fingerprint-set.ts';
import type { ExploreProgress } from './result.ts';
import type { StateSpace } from './space.ts';

/**
 * A stack frame of the depth-first search: an encoded state, its encoded successors concatenated in one array, and the
 * offset of the next successor to visit.
 */
export interface Frame {
  readonly words: Uint32Array;
  readonly successors: Uint32Array;
  next: number;
}

/** Collects the successors of a state that are within the model's bounds, and counts all generated steps. */
export class Expander<State> {
  /** How many steps {@link frame} has taken. */
  generated = 0;
  readonly #space: StateSpace<State>;
  readonly #budget: Budget;
  readonly #skipsStutter: boolean;
  #buffer = new Uint32Array(1024);

  /** @param skipsStutter - whether to also omit stuttering steps, which leave the state unchanged */
  constructor(space: StateSpace<State>, budget: Budget, skipsStutter = false) {
    this.#space = space;
    this.#budget = budget;
    this.#skipsStutter = skipsStutter;
  }

  /** Expands a state into a frame. */
  frame(words: Uint32Array): Frame {
    const { width, successor } = this.#space;
    let usedWords = 0;
    this.#budget.tick();
    this.#space.expand(words, () => {
      if (!this.#budget.tick()) return;
      this.generated++;
      if (!this.#space.within() || (this.#skipsStutter && this.#space.isStutter(words))) return;
      while (usedWords + width > this.#buffer.length) this.#enlarge();
      this.#buffer.set(successor, usedWords);
      usedWords += width;
    });
    return { words, successors: this.#buffer.slice(0, usedWords), next: 0 };
  }

  #enlarge(): void {
    const larger = new Uint32Array(this.#buffer.length * 2);
    larger.set(this.#buffer);
    this.#buffer = larger;
  }
}

/** The next successor of a frame, or `undefined` when all were taken. */
export function nextSuccessor(frame: Frame, width: number): Uint32Array | undefined {
  if (frame.next >= frame.successors.length) return undefined;
  const words = frame.successors.slice(frame.next, frame.next + width);
  frame.next += width;
  return words;
}

/**
 * Depth-first search. Visited states are stored only as fingerprints. Full states are kept only for the current path
 * and its pending successors.
 */
export function depthFirst<State>(space: StateSpace<State>, visit: StateVisitor, budget: Budget): SearchStats {
  const seen = new FingerprintSet();
  const expander = new Expander(space, budget);
  const path: Frame[] = [];
  let depth = 0;
  const enter = (words: Uint32Array): void => {
    if (budget.stopped !== null || !seen.add(words)) return;
    if (seen.size > budget.maxStates) return budget.stop('maxStates');
    depth = Math.max(depth, path.length + 1);
    space.successor.set(words);
    visit(() => [...path.map((frame) => frame.words), words]);
    if (path.length + 1 > budget.maxDepth - 1) path.push({ words, successors: new Uint32Array(0), next: 0 });
    else path.push(expander.frame(words));
  };
  const counts = (): Omit<ExploreProgress, 'elapsedMs'> => {
    const distinct = Math.min(seen.size, budget.maxStates);
    return { distinct, generated: expander.generated + initial.length, depth, waiting: path.length };
  };
  const initial: Uint32Array[] = [];
  budget.progress = counts;
  space.initial(() => {
    if (budget.tick() && space.within()) initial.push(space.successor.slice());
  });
  let hitMaxDepth = false;
  for (const start of initial) {
    enter(start);
    while (path.length > 0 && budget.stopped === null) {
      const top = path.at(-1)!;
      hitMaxDepth ||= path.length === budget.maxDepth;
      const words = nextSuccessor(top, space.width);
      if (words === undefined) path.pop();
      else enter(words);
    }
  }
  if (hitMaxDepth) budget.stop('maxDepth');
  const { distinct, generated } = counts();
  const { elapsedMs } = budget;
  const memory = budget.memoryUsed();
  return { distinct, generated, depth, elapsedMs, memory, bytes: seen.bytes };
}
