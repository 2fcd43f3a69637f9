import { checkOptionKeysLite, checkOptions } from '../../base/core/options.ts';
import { candidatesOf, canPick, pickByCredit } from './candidates.ts';
import { NoNodeError, type Lease, type NodesLike } from './balancer.ts';
import { checkFunction, drawRandom } from './checks.ts';
import { hasEqualWeights, indexAfter, UncountedMembers, type Member } from './members.ts';

/** Options of {@link RoundRobin}. */
export interface RoundRobinOptions {
  /**
   * Picks a random first server; must return a number in [0, 1). Use it when many clients make few requests each.
   *
   * @defaultValue none: begins with the first server
   */
  readonly random?: () => number;
}

/**
 * Picks one server after the other, in the order in which they were added. Ignores weights other than 0.
 *
 * Use it when servers and requests are all alike. If some requests take far longer, `LeastOutstanding` and
 * `PowerOfTwoChoices` avoid the busy servers. O(1).
 */
export class RoundRobin extends UncountedMembers {
  /** The class name as a literal, because minifiers rename classes. @internal */
  static override get name(): string {
    return 'RoundRobin';
  }

  /** {@inheritDoc Balancer.weighting} */
  readonly weighting = 'ignored';
  readonly #random: (() => number) | undefined;
  /** The sequence number (`Member.order`) of the last picked server; -1 before the first pick. */
  #lastOrder = -1;
  #next = 0;

  /** @throws InvalidOptionError */
  constructor(nodes: NodesLike = [], options: RoundRobinOptions = {}) {
    super();
    checkOptionKeysLite('RoundRobin', options, 'random');
    const { random } = checkOptions('options', options);
    this.#random = random && checkFunction('random', random);
    this.addAll(nodes);
  }

  pick(): Lease {
    const active = this.active();
    let index = this.#next;
    while (!canPick(this, active[index]!)) {
      index = (index + 1) % active.length;
      if (index === this.#next) throw new NoNodeError(this.size);
    }
    const member = active[index]!;
    this.#next = index + 1 === active.length ? 0 : index + 1;
    this.#lastOrder = member.order;
    return member.lease();
  }

  /** Finds where to continue the rotation after the server list has changed. @internal */
  protected override changed(active: readonly Member[]): void {
    if (this.#lastOrder === -1 && this.#random) this.#next = Math.floor(drawRandom(this.#random) * active.length);
    else this.#next = indexAfter(active, this.#lastOrder);
  }
}

/** `RoundRobin` while weights are equal, and otherwise a smooth weighted round robin in O(servers). */
export class WeightedRoundRobin extends RoundRobin {
  #hasEqualWeights = true;

  override pick(): Lease {
    const active = this.active();
    return this.#hasEqualWeights ? super.pick() : pickByCredit(candidatesOf(this, active)).lease();
  }

  /** @internal */
  protected override changed(active: readonly Member[]): void {
    super.changed(active);
    this.#hasEqualWeights = hasEqualWeights(active);
  }
}
