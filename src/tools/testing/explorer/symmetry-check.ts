import { QuorateError } from '../../../base/core/errors.js';
import { formatPath } from './format-path.js';
import type { Space } from './space.js';

/** The first `ALWAYS_CHECKED` expanded states are all checked, and then one in every `SAMPLE_INTERVAL`. */
const ALL_OF = 1000;
const ONE_OF = 64;

/** The part of {@link Renamings} that the check uses. */
interface Renames {
  readonly count: number;
  represent(words: Uint32Array): void;
  renamed(way: number, words: Uint32Array): Uint32Array;
}

/**
 * Verifies a declared symmetry against the machines' behaviour. Renamed initial states must be initial states, and a
 * renamed state must lead to the renamed successors, with the same bounds. It samples states to keep the cost low.
 */
export class SymmetryCheck {
  readonly #space: Pick<Space<unknown>, 'found' | 'within' | 'state'>;
  readonly #renamings: Renames;
  #count = 0;

  constructor(space: Pick<Space<unknown>, 'found' | 'within' | 'state'>, renamings: Renames) {
    this.#space = space;
    this.#renamings = renamings;
  }

  /** @throws QuorateError with code `not-symmetric` */
  starts(visitStarts: (found: () => void) => void): void {
    const starts: Uint32Array[] = [];
    visitStarts(() => starts.push(this.#space.found.slice()));
    const texts = new Set(starts.map((words) => words.join()));
    for (const words of starts) {
      for (let way = 0; way < this.#renamings.count; way++) {
        const renamed = this.#renamings.renamed(way, words);
        if (!texts.has(renamed.join())) this.#refuse('an initial state', words, renamed, 'is not an initial state');
      }
    }
  }

  /** @throws QuorateError with code `not-symmetric` */
  steps(words: Uint32Array, expand: (words: Uint32Array, found: () => void) => void): void {
    const count = this.#count++;
    if (this.#renamings.count === 0 || (count >= ALL_OF && count % ONE_OF !== 0)) return;
    const renamed = this.#renamings.renamed(count % this.#renamings.count, words);
    const [one, other] = [words, renamed].map((from) => this.#successors(from, expand));
    if (one !== other) this.#refuse('a state', words, renamed, 'leads to different states');
  }

  /** Returns a string that describes a state's successors, up to renaming. */
  #successors(words: Uint32Array, expand: (words: Uint32Array, found: () => void) => void): string {
    const texts: string[] = [];
    const { found } = this.#space;
    expand(words, () => {
      const isWithin = this.#space.within(); // evaluate the actual state, before canonicalization
      this.#renamings.represent(found);
      texts.push(`${found.join()} ${isWithin}`);
    });
    return texts.sort().join('\n');
  }

  #refuse(what: string, words: Uint32Array, renamed: Uint32Array, problem: string): never {
    const path = [
      { action: what, state: this.#space.state(words) },
      { action: `the same state with renamed nodes, which ${problem}`, state: this.#space.state(renamed) },
    ];
    throw new QuorateError('not-symmetric', `symmetry does not hold:\n${formatPath(path)}`);
  }
}
