import { systemRandom } from '../core/system.ts';
import type { Lease, NodesLike, PickView } from './balancer.ts';
import { canPick, isBusier, runningSums, searchSums } from './candidates.ts';
import { drawRandom } from './checks.ts';
import { CountedMember, hasEqualWeights, Members } from './members.ts';

/** The base class of strategies that draw two servers at random, by weight, and pick the better one. */
export abstract class TwoChoices<M extends CountedMember> extends Members<M> {
  readonly #random: () => number;
  /** The running sums of the active servers' weights; undefined while those are equal. */
  #sums: Float64Array | undefined;

  constructor(random: () => number) {
    super();
    this.#random = random;
  }

  /** {@inheritDoc Balancer.pick} */
  pick(context: unknown, view?: PickView): Lease;
  /** Chooses a server for a request. @throws NoNodeError when all servers are down or have weight 0 */
  pick(): Lease;
  pick(_context?: unknown, view?: PickView): Lease {
    const active = this.active();
    return (
      this.#sums === undefined ? this.#choose(active, view) : this.#chooseByWeight(active, view, this.#sums)
    ).lease();
  }

  /** Whether the second server is a better choice than the first, which has the same weight. @internal */
  protected abstract better(second: M, first: M): boolean;

  /**
   * Whether the second server should take the request from the first, which has another weight. That needs a clear
   * reason, since the first draw alone gives each server its share.
   *
   * @internal
   */
  protected farBetter(second: M, first: M): boolean {
    return isBusier(first, second);
  }

  /** @internal */
  protected override changed(active: readonly M[]): void {
    this.#sums = hasEqualWeights(active) ? undefined : runningSums(active);
  }

  /** Draws two distinct servers and returns the better one; ties go to the first. A single server is returned directly. */
  #choose(active: readonly M[], view: PickView | undefined): M {
    const { length } = active;
    const drawn = drawRandom(this.#random) * length;
    const index = Math.floor(drawn);
    const first = active[index]!;
    if (!canPick(first, view)) return this.#choose(this.candidates(active, view), view);
    if (length === 1) return first;
    // The fractional part of the draw is uniform too. Reuse it to pick among the other servers, so that the two always
    // differ.
    const other = Math.floor((drawn - index) * (length - 1));
    const second = active[other < index ? other : other + 1]!;
    if (!canPick(second, view)) return this.#choose(this.candidates(active, view), view);
    return this.better(second, first) ? second : first;
  }

  #chooseByWeight(active: readonly M[], view: PickView | undefined, sums = runningSums(active)): M {
    const total = sums[sums.length - 1]!;
    const index = searchSums(sums, drawRandom(this.#random) * total);
    const first = active[index]!;
    // Draw the second server from the rest, by skipping the first server's weight range.
    const point = drawRandom(this.#random) * (total - first.weight);
    const second = active[searchSums(sums, point < sums[index]! - first.weight ? point : point + first.weight)]!;
    if (!canPick(first, view) || !canPick(second, view))
      return this.#chooseByWeight(this.candidates(active, view), view);
    const isBetter = first.weight === second.weight ? this.better(second, first) : this.farBetter(second, first);
    return isBetter ? second : first;
  }
}

/** Options of {@link PowerOfTwoChoices}. */
export interface PowerOfTwoChoicesOptions {
  /** Returns a random number in [0, 1). @defaultValue `Math.random` */
  readonly random?: () => number;
}

/**
 * Draws two servers at random and picks the one with fewer requests in flight (Mitzenmacher 2001,
 * "The Power of Two Choices in Randomized Load Balancing").
 *
 * **Start with this strategy.** It spreads requests almost as evenly as comparing all servers, and keeps many clients
 * from all picking the same one.
 *
 * Servers are drawn by weight, so their shares follow the weights at any load. A server that fails quickly has few
 * requests in flight and so attracts more: add `OutlierEjection`, or use `PeakEwma`.
 *
 * O(1), or O(log servers) while weights differ.
 */
export class PowerOfTwoChoices extends TwoChoices<CountedMember> {
  /** @throws InvalidOptionError */
  constructor(nodes: NodesLike = [], options: PowerOfTwoChoicesOptions = {}) {
    super(options.random ?? systemRandom);
    this.addAll(nodes);
  }

  /** @internal */
  protected member(node: string, order: number): CountedMember {
    return new CountedMember(node, order);
  }

  /** @internal */
  protected better(second: CountedMember, first: CountedMember): boolean {
    return second.inFlight < first.inFlight;
  }
}
