import { sum } from '../core/arithmetic.ts';
import type { Lease, NodesLike, PickView } from './balancer.ts';
import { pickByCredit } from './candidates.ts';
import { UncountedMembers, type UncountedMember } from './members.ts';

/**
 * Weighted round robin that interleaves the servers, like nginx: weights 5/1/1 give `aabacaa`, and 4/3/2 give
 * `abcabacba`.
 *
 * Use it for a few servers. With thousands of them, or many clients that make few requests each, use
 * `EarliestDeadlineFirst`. With this strategy, all clients begin with the heaviest server.
 *
 * O(servers). With whole weights, each server's share of requests is exact. After the servers or weights change, no
 * server gets far more or fewer requests than its share: the credit of a server that leaves is divided among the
 * others, and a new one begins at zero (Stoica & Abdel-Wahab 1995, "Earliest Eligible Virtual Deadline First").
 */
export class SmoothWeightedRoundRobin extends UncountedMembers {
  #nodes: readonly UncountedMember[] = [];
  #weights = new Float64Array(0);
  #currentWeights = new Float64Array(0);
  #total = 1;

  /** @throws InvalidOptionError */
  constructor(nodes: NodesLike = []) {
    super();
    this.addAll(nodes);
  }

  /** {@inheritDoc Balancer.pick} */
  pick(context: unknown, view?: PickView): Lease;
  /** Chooses a server for a request. @throws NoNodeError when all servers are down or have weight 0 */
  pick(): Lease;
  pick(_context?: unknown, view?: PickView): Lease {
    const active = this.active();
    // Bypass the schedule if the request has restrictions (`view`), or the scheduled server is unavailable.
    const scheduled = view === undefined ? active[this.#advance()] : undefined;
    return (scheduled?.reasons === 0 ? scheduled : pickByCredit(this.candidates(active, view))).lease();
  }

  /** Returns the index of the next server in the schedule. */
  #advance(): number {
    const weights = this.#weights;
    const currentWeights = this.#currentWeights;
    let picked = 0;
    let highest = -Infinity;
    for (let i = 0; i < weights.length; i++) {
      const current = currentWeights[i]! + weights[i]!;
      currentWeights[i] = current;
      if (current > highest) {
        highest = current;
        picked = i;
      }
    }
    currentWeights[picked] = highest - this.#total;
    return picked;
  }

  /**
   * Carries each server's running score (nginx's `current_weight`) over to the new server list, and shifts the scores
   * so that they sum to 0.
   *
   * @internal
   */
  protected override changed(active: readonly UncountedMember[]): void {
    const previousCredits = new Map(this.#nodes.map((member, i) => [member, this.#currentWeights[i]! / this.#total]));
    const weights = new Float64Array(active.map(({ weight }) => weight));
    const total = sum(weights);
    const currentWeights = new Float64Array(active.map((member) => (previousCredits.get(member) ?? 0) * total));
    const leftover = sum(currentWeights) / total;
    this.#currentWeights = currentWeights.map((current, i) => current - leftover * weights[i]!);
    this.#nodes = active;
    this.#weights = weights;
    this.#total = total;
  }
}
