/**
 * Detects a wrong symmetry declaration, which would make the model checker merge states that behave differently. States
 * are encoded as arrays of words, and "renaming" a state means permuting its node ids.
 */
import { QuorateError } from '../../../base/core/errors.js';
import { formatPath } from './format-path.js';
import type { StateSpace } from './space.js';

/** The number of states at the start of a search that are all checked for symmetry. */
const ALWAYS_CHECKED = 1000;
/** After the first `ALWAYS_CHECKED` states, only one state in this many is checked. */
const SAMPLE_INTERVAL = 64;

/** The part of {@link Renamings} that the check uses. */
interface Renamer {
  readonly count: number;
  canonicalize(words: Uint32Array): void;
  renamed(permutation: number, words: Uint32Array): Uint32Array;
}

/**
 * Verifies a declared symmetry against the machines' behaviour. Renamed initial states must be initial states, and a
 * renamed state must lead to the renamed successors, with the same bounds. It samples states to keep the cost low.
 */
export class SymmetryCheck {
  readonly #space: Pick<StateSpace<unknown>, 'successor' | 'within' | 'state'>;
  readonly #renamings: Renamer;
  #count = 0;

  constructor(space: Pick<StateSpace<unknown>, 'successor' | 'within' | 'state'>, renamings: Renamer) {
    this.#space = space;
    this.#renamings = renamings;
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
      for (let permutation = 0; permutation < this.#renamings.count; permutation++) {
        const renamed = this.#renamings.renamed(permutation, words);
        if (!keys.has(renamed.join())) this.#fail('an initial state', words, renamed, 'is not an initial state');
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
    if (this.#renamings.count === 0 || (count >= ALWAYS_CHECKED && count % SAMPLE_INTERVAL !== 0)) return;
    const renamed = this.#renamings.renamed(count % this.#renamings.count, words);
    const [one, other] = [words, renamed].map((from) => this.#successors(from, expand));
    if (one !== other) this.#fail('a state', words, renamed, 'leads to different states');
  }

  /** Returns a string that describes a state's successors, up to renaming. */
  #successors(words: Uint32Array, expand: (words: Uint32Array, successor: () => void) => void): string {
    const keys: string[] = [];
    const { successor } = this.#space;
    expand(words, () => {
      const isWithin = this.#space.within(); // evaluate the actual state, before canonicalization
      this.#renamings.canonicalize(successor);
      keys.push(`${successor.join()} ${isWithin}`);
    });
    return keys.sort().join('\n');
  }

  #fail(subject: string, words: Uint32Array, renamed: Uint32Array, problem: string): never {
    const path = [
      { action: subject, state: this.#space.state(words) },
      { action: `the same state with renamed nodes, which ${problem}`, state: this.#space.state(renamed) },
    ];
    throw new QuorateError('not-symmetric', `symmetry does not hold:\n${formatPath(path)}`);
  }
}
