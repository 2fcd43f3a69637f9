import { NoNodeError, type Lease, type NodesLike, type PickView } from './balancer.ts';
import { pickByCredit, canPick } from './candidates.ts';
import { drawRandom } from './checks.ts';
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

/** With unequal weights, a random start skips up to this many picks of the schedule. */
const MAX_SKIPPED = 1000;

/**
 * Picks one server after the other, in the order in which they were added. With unequal weights, each server gets its
 * share of the turns, interleaved as in nginx.
 *
 * Use it when requests are all alike. If some take far longer, `LeastOutstanding` and `PowerOfTwoChoices` avoid the
 * busy servers. O(1), or O(servers) while weights differ; for thousands of weighted servers, use
 * `EarliestDeadlineFirst`.
 */
export class RoundRobin extends UncountedMembers {
  readonly #random: (() => number) | undefined;
  /** The sequence number (`Member.order`) of the last picked server; -1 before the first pick. */
  #lastOrder = -1;
  #next = 0;
  #hasEqualWeights = true;

  /** @throws InvalidOptionError */
  constructor(nodes: NodesLike = [], options: RoundRobinOptions = {}) {
    super();
    this.#random = options.random;
    this.addAll(nodes);
  }

  /** {@inheritDoc Balancer.pick} */
  pick(context: unknown, view?: PickView): Lease;
  /** Chooses a server for a request. @throws NoNodeError when all servers are down or have weight 0 */
  pick(): Lease;
  pick(_context?: unknown, view?: PickView): Lease {
    const active = this.active();
    if (!this.#hasEqualWeights) return this.#lease(this.#takeTurn(active, view));
    let index = this.#next;
    while (!canPick(active[index]!, view)) {
      index = (index + 1) % active.length;
      if (index === this.#next) throw new NoNodeError(this.size);
    }
    this.#next = index + 1 === active.length ? 0 : index + 1;
    return this.#lease(active[index]!);
  }

  #lease(member: Member): Lease {
    this.#lastOrder = member.order;
    return member.lease();
  }

  #takeTurn(active: readonly Member[], view: PickView | undefined): Member {
    const member = pickByCredit(active, view);
    if (canPick(member, view)) return member;
    throw new NoNodeError(this.size);
  }

  /** Finds where to continue the rotation after the server list has changed. @internal */
  protected override changed(active: readonly Member[]): void {
    this.#hasEqualWeights = hasEqualWeights(active);
    const start = this.#lastOrder === -1 && this.#random ? drawRandom(this.#random) : 0;
    if (this.#hasEqualWeights) this.#next = Math.floor(start * active.length) || indexAfter(active, this.#lastOrder);
    else for (let skipped = 1; skipped <= start * MAX_SKIPPED; skipped++) pickByCredit(active);
  }
}
