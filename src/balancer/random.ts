import { systemRandom } from '../core/system.ts';
import type { Lease, NodesLike, PickView } from './balancer.ts';
import { canPick, runningSums, searchSums } from './candidates.ts';
import { drawRandom } from './checks.ts';
import { hasEqualWeights, UncountedMembers, type UncountedMember } from './members.ts';

/** Options of {@link Random}. */
export interface RandomOptions {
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
export class Random extends UncountedMembers {
  readonly #random: () => number;
  /**
   * The alias table has one column per server, and a pick draws a column uniformly. This is the probability that the
   * column then yields its own server rather than its alias. Equal weights need no table.
   */
  #probabilities: Float64Array | undefined;
  /** The server that each column selects otherwise: its alias. */
  #aliases = new Int32Array(0);

  /** @throws InvalidOptionError */
  constructor(nodes: NodesLike = [], options: RandomOptions = {}) {
    super();
    this.#random = options.random ?? systemRandom;
    this.addAll(nodes);
  }

  /** {@inheritDoc Balancer.pick} */
  pick(context: unknown, view?: PickView): Lease;
  /** Chooses a server for a request. @throws NoNodeError when all servers are down or have weight 0 */
  pick(): Lease;
  pick(_context?: unknown, view?: PickView): Lease {
    const active = this.active();
    const drawn = drawRandom(this.#random) * active.length;
    const column = Math.floor(drawn);
    const isOwn = this.#probabilities === undefined || drawn - column < this.#probabilities[column]!;
    const member = active[isOwn ? column : this.#aliases[column]!]!;
    if (canPick(member, view)) return member.lease();
    const candidates = this.candidates(active, view);
    const sums = runningSums(candidates);
    return candidates[searchSums(sums, drawRandom(this.#random) * sums.at(-1)!)]!.lease();
  }

  /** Rebuilds the alias table after servers or weights have changed. @internal */
  protected override changed(active: readonly UncountedMember[]): void {
    this.#probabilities = undefined;
    if (hasEqualWeights(active)) return;
    const count = active.length;
    const total = active.reduce((sum, { weight }) => sum + weight, 0);
    const probabilities = new Float64Array(active.map(({ weight }) => (weight / total) * count));
    const aliases = new Int32Array(count);
    const underfull: number[] = [];
    const overfull: number[] = [];
    const classify = (i: number): number => (probabilities[i]! < 1 ? underfull : overfull).push(i);
    for (let i = 0; i < count; i++) classify(i);
    while (underfull.length > 0 && overfull.length > 0) {
      const small = underfull.pop()!;
      const large = overfull.pop()!;
      aliases[small] = large;
      probabilities[large]! -= 1 - probabilities[small]!;
      classify(large);
    }
    // Any remaining columns have probability 1, apart from rounding errors.
    this.#probabilities = probabilities;
    this.#aliases = aliases;
  }
}

/** Options of {@link WeightedRandom}. */
export type WeightedRandomOptions = RandomOptions;

/** Another name for {@link Random}, which follows weights. */
export class WeightedRandom extends Random {
  /** @throws InvalidOptionError */
  constructor(nodes: NodesLike = [], options: WeightedRandomOptions = {}) {
    super(nodes, options);
  }
}
