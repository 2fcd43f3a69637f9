import { checkOptionKeysLite, checkOptions } from '../../base/core/options.ts';
import { systemRandom } from '../../base/core/system.ts';
import { candidatesOf, canPick, runningSums, searchSums } from './candidates.ts';
import type { Lease, NodesLike } from './balancer.ts';
import { checkFunction, drawRandom } from './checks.ts';
import { CountedMember, hasEqualWeights, Members } from './members.ts';

/** The base class of strategies that draw two servers at random and pick the better one. */
export abstract class TwoChoices<M extends CountedMember> extends Members<M> {
  /** @internal */
  protected hasDerivedWeights = false;
  readonly #random: () => number;

  constructor(random: () => number) {
    super();
    this.#random = checkFunction('random', random);
  }

  /**
   * Called by layers that compute weights, such as slow start. Those weights must apply even to idle servers. @internal
   */
  useDerivedWeights(): void {
    this.hasDerivedWeights = true;
  }

  /** Returns a random number in [0, 1). @internal */
  protected draw(): number {
    return drawRandom(this.#random);
  }

  /** Whether the second server is a better choice than the first. @internal */
  protected abstract better(second: M, first: M): boolean;

  /**
   * Draws two distinct servers and returns the better one; ties go to the first. A single server is returned directly.
   *
   * @internal
   */
  protected choose(active: readonly M[]): M {
    const { length } = active;
    const drawn = this.draw() * length;
    const index = Math.floor(drawn);
    const first = active[index]!;
    if (!canPick(this, first)) return this.choose(candidatesOf(this, active));
    if (length === 1) return first;
    // The fractional part of the draw is uniform too. Reuse it to pick among the other servers, so that the two always
    // differ.
    const other = Math.floor((drawn - index) * (length - 1));
    const second = active[other < index ? other : other + 1]!;
    if (!canPick(this, second)) return this.choose(candidatesOf(this, active));
    return this.better(second, first) ? second : first;
  }
}

/** Options of {@link PowerOfTwoChoices}. */
export interface PowerOfTwoChoicesOptions {
  /** Returns a random number in [0, 1). @defaultValue `Math.random` */
  readonly random?: () => number;
  /**
   * Whether the two servers are drawn with probabilities proportional to their weights. Each server's share of requests
   * then follows its weight even while servers are idle. A pick then takes O(log servers).
   *
   * @defaultValue false: all servers are drawn equally often, and the heavier of two idle servers wins. Under
   * `SlowStart`, `AgentWeights` or `ReportedWeights`, servers are drawn by weight whenever their weights differ
   */
  readonly drawByWeight?: boolean;
}

/**
 * Draws two servers at random and picks the less busy one, by (requests in flight + 1) / weight (Mitzenmacher 2001,
 * "The Power of Two Choices in Randomized Load Balancing").
 *
 * **Start with this strategy.** It spreads requests almost as evenly as comparing all servers, and keeps many clients
 * from all picking the same one.
 *
 * With unequal weights, set `drawByWeight`; otherwise the lightest server gets nothing while others are idle. A server
 * that fails quickly has few requests in flight and so attracts more: add `OutlierEjection`, or use `PeakEwma`.
 *
 * O(1).
 */
export class PowerOfTwoChoices extends TwoChoices<CountedMember> {
  readonly #drawByWeight: boolean;
  #hasEqualWeights = true;
  /** The running sums of the active servers' weights, computed on first use. */
  #sums: Float64Array | undefined;

  /** @throws InvalidOptionError */
  constructor(nodes: NodesLike = [], options: PowerOfTwoChoicesOptions = {}) {
    checkOptionKeysLite('PowerOfTwoChoices', options, 'random drawByWeight');
    const { random = systemRandom, drawByWeight = false } = checkOptions('options', options);
    super(random);
    this.#drawByWeight = drawByWeight;
    this.addAll(nodes);
  }

  pick(): Lease {
    const active = this.active();
    const isWeighted = this.#drawByWeight || (this.hasDerivedWeights && !this.#hasEqualWeights);
    return (
      isWeighted ? this.#chooseByWeight(active, (this.#sums ??= runningSums(active))) : this.choose(active)
    ).lease();
  }

  #chooseByWeight(active: readonly CountedMember[], sums = runningSums(active)): CountedMember {
    const total = sums.at(-1)!;
    const index = searchSums(sums, this.draw() * total);
    const first = active[index]!;
    // Draw the second server from the rest, by skipping the first server's weight range.
    const point = this.draw() * (total - first.weight);
    const second = active[searchSums(sums, point < sums[index]! - first.weight ? point : point + first.weight)]!;
    if (!canPick(this, first) || !canPick(this, second)) return this.#chooseByWeight(candidatesOf(this, active));
    // The second wins only if, with this request, it is no more loaded than the first is now.
    return (second.inFlight + 1) * first.weight <= first.inFlight * second.weight ? second : first;
  }

  /** @internal */
  protected override changed(active: readonly CountedMember[]): void {
    this.#hasEqualWeights = hasEqualWeights(active);
    this.#sums = undefined;
  }

  /** @internal */
  protected member(node: string, order: number): CountedMember {
    return new CountedMember(node, order);
  }

  /** Whether `second` would have less load than `first` with one more request, relative to weight. @internal */
  protected better(second: CountedMember, first: CountedMember): boolean {
    return (second.inFlight + 1) * first.weight < (first.inFlight + 1) * second.weight;
  }
}

/**
 * `PowerOfTwoChoices` that draws by weight only while weights differ: O(1) for equal weights, O(log servers) for
 * others.
 */
export class TwoChoicesByWeight extends PowerOfTwoChoices {
  constructor(nodes: NodesLike, random: () => number) {
    super(nodes, { random });
    this.useDerivedWeights();
  }
}
