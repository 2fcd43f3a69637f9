import { checkFewKeys, checkOptions } from '../../base/core/options.js';
import { systemRandom } from '../../base/core/system.js';
import type { Lease, NodesLike } from './balancer.js';
import { checkFunction, draw } from './checks.js';
import { UncountedMembers, type UncountedMember } from './members.js';

/** Options of {@link WeightedRandom}. */
export interface WeightedRandomOptions {
  /** Returns a random number in [0, 1). @defaultValue `Math.random` */
  readonly random?: () => number;
}

/**
 * Picks a random server, with a probability proportional to its weight, using the alias method (Walker 1977; Vose 1991,
 * "A Linear Algorithm For Generating Random Numbers With a Given Distribution").
 *
 * Use it when many clients make few requests each. For a single client, `EarliestDeadlineFirst` gives more exact
 * shares.
 *
 * O(1); O(servers) at the first pick after a change.
 */
export class WeightedRandom extends UncountedMembers {
  readonly #random: () => number;
  /** The probability that each column selects its own server. */
  #keeps = new Float64Array(0);
  /** The server that each column selects otherwise: its alias. */
  #others = new Int32Array(0);

  /** @throws InvalidOptionError */
  constructor(nodes: NodesLike = [], options: WeightedRandomOptions = {}) {
    super();
    checkFewKeys('WeightedRandom', options, 'random');
    this.#random = checkFunction('random', checkOptions('options', options).random ?? systemRandom);
    this.addAll(nodes);
  }

  pick(): Lease {
    const active = this.active();
    const drawn = draw(this.#random) * active.length;
    const column = Math.floor(drawn);
    return active[drawn - column < this.#keeps[column]! ? column : this.#others[column]!]!.lease();
  }

  /** @internal */
  protected override changed(active: readonly UncountedMember[]): void {
    const count = active.length;
    const total = active.reduce((sum, { weight }) => sum + weight, 0);
    const keeps = Float64Array.from(active, ({ weight }) => (weight / total) * count);
    const others = new Int32Array(count);
    const low: number[] = [];
    const high: number[] = [];
    const note = (i: number): number => (keeps[i]! < 1 ? low : high).push(i);
    for (let i = 0; i < count; i++) note(i);
    while (low.length > 0 && high.length > 0) {
      const short = low.pop()!;
      const long = high.pop()!;
      others[short] = long;
      keeps[long]! -= 1 - keeps[short]!;
      note(long);
    }
    // Any remaining columns have probability 1, apart from rounding errors.
    this.#keeps = keeps;
    this.#others = others;
  }
}
