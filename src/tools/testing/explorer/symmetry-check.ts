/**
 * Detects a wrong symmetry declaration, which would make the model checker merge states that behave differently. States
 * are encoded as arrays of words.
 */
import { QuorateError } from '../../../core/errors.ts';
import { formatPath } from './format-path.ts';
import type { StateSpace } from './space.ts';

/** The number of states at the start of a search that are all checked for symmetry. */
const ALWAYS_CHECKED = 1000;
/** After the first `ALWAYS_CHECKED` states, only one state in this many is checked. */
const SAMPLE_INTERVAL = 64;

/** The part of {@link NodePermutations} that the check uses. */
interface Permuter {
  readonly count: number;
  canonicalize(words: Uint32Array): void;
  permute(permutation: number, words: Uint32Array): Uint32Array;
}

/**
 * Verifies a declared symmetry against the machines' behaviour. Renamed initial states must be initial states, and a
 * renamed state must lead to the renamed successors, with the same bounds. It samples states to keep the cost low.
 */
export class SymmetryCheck {
  readonly #space: Pick<StateSpace<unknown>, 'successor' | 'within' | 'state'>;
  readonly #permutations: Permuter;
  #count = 0;

  constructor(space: Pick<StateSpace<unknown>, 'successor' | 'within' | 'state'>, permutations: Permuter) {
    this.#space = space;
    this.#permutations = permutations;
  }

  /**
   * Checks that permuting the node ids of an initial state always yields an initial state.
   *
   * @throws QuorateError with code `not-symmetric`
   */
  checkInitial(visitStarts: (emit: () => void) => void): void {
    const starts: Uint32Array[] = [];
    visitStarts(() => starts.push(this.#space.successor.slice()));
    const keys = new Set(starts.map((words) => words.join()));
    for (const words of starts) {
      for (let permutation = 0; permutation < this.#permutations.count; permutation++) {
        const permuted = this.#permutations.permute(permutation, words);
        if (!keys.has(permuted.join())) this.#fail('an initial state', words, permuted, 'is not an initial state');
      }
    }
  }

  /**
   * Checks, for a sample of states, that a state and a copy with permuted node ids have equivalent successors.
   *
   * @throws QuorateError with code `not-symmetric`
   */
  checkSteps(words: Uint32Array, expand: (words: Uint32Array, emit: () => void) => void): void {
    const count = this.#count++;
    if (this.#permutations.count === 0 || (count >= ALWAYS_CHECKED && count % SAMPLE_INTERVAL !== 0)) return;
    const permuted = this.#permutations.permute(count % this.#permutations.count, words);
    const [one, other] = [words, permuted].map((from) => this.#describeSuccessors(from, expand));
    if (one !== other) this.#fail('a state', words, permuted, 'leads to different states');
  }

  /** Returns a string that describes a state's successors, up to a permutation of node ids. */
  #describeSuccessors(words: Uint32Array, expand: (words: Uint32Array, successor: () => void) => void): string {
    const keys: string[] = [];
    const { successor } = this.#space;
    expand(words, () => {
      const isWithin = this.#space.within(); // evaluate the actual state, before canonicalization
      this.#permutations.canonicalize(successor);
      keys.push(`${successor.join()} ${isWithin}`);
    });
    return keys.sort().join('\n');
  }

  #fail(subject: string, words: Uint32Array, permuted: Uint32Array, problem: string): never {
    const path = [
      { action: subject, state: this.#space.state(words) },
      { action: `the same state with renamed nodes, which ${problem}`, state: this.#space.state(permuted) },
    ];
    throw new QuorateError('not-symmetric', `symmetry does not hold:\n${formatPath(path)}`);
  }
}
