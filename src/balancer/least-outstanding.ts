import { systemRandom } from '../core/system.ts';
import type { Lease, NodesLike, PickView } from './balancer.ts';
import { canPick, isBusier, pickByCredit, runningSums, searchSums } from './candidates.ts';
import { drawRandom } from './checks.ts';
import { hasEqualWeights, Members, indexAfter, IndexedMember } from './members.ts';

/** Options of {@link LeastOutstanding}. */
export interface LeastOutstandingOptions {
  /**
   * Returns a random number in [0, 1). It chooses the server to start with.
   *
   * @defaultValue `Math.random`, so that clients do not all begin with the same server
   */
  readonly random?: () => number;
}

/** The golden ratio, less 1. Its multiples, modulo 1, spread more evenly over [0, 1) than those of any other number. */
const GOLDEN_STEP = 0.618_033_988_749_895;

/**
 * Picks the server with the fewest open requests from this client. Tied servers take turns, starting with a random one.
 * With unequal weights, servers take turns by weight, and a server loses its turn if it has more than its share of the
 * open requests.
 *
 * Use it when several clients call the servers directly and requests vary in duration: requests pile up on a slow
 * server, which then gets fewer. A server that fails quickly attracts requests, so add `OutlierEjection`.
 *
 * O(log servers); O(servers) for the first pick after a change.
 */
export class LeastOutstanding extends Members<IndexedMember> {
  readonly #random: () => number;
  /** The sequence number (`Member.order`) of the last picked server; -1 before the first pick. */
  #lastPickedOrder = -1;
  /** The index at which the next scan starts. */
  #next = 0;
  #servers: readonly IndexedMember[] = [];
  /** A tree of minimums: entry i is the smaller of entries 2i and 2i + 1. The second half holds the servers' loads. */
  #minTree = new Float64Array(0);
  /** The running sums of the active servers' weights; undefined while those are equal. */
  #sums: Float64Array | undefined;
  /** The point of the weighted turns, as a fraction of the total weight. */
  #phase = 0;

  /** @throws InvalidOptionError */
  constructor(nodes: NodesLike = [], options: LeastOutstandingOptions = {}) {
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
    let member = active[this.#findLeastLoaded()]!;
    if (!canPick(member, view)) member = this.#leastLoadedOf(this.candidates(active, view));
    if (this.#sums !== undefined) member = this.#byWeight(active, view, this.#sums, member);
    this.#next = member.place + 1 === active.length ? 0 : member.place + 1;
    this.#lastPickedOrder = member.order;
    return member.lease();
  }

  /** @internal */
  protected member(node: string, order: number): IndexedMember {
    return new IndexedMember(node, order, this);
  }

  /** Rebuilds the tree after the server list changes, and stores each server's index in its `place`. @internal */
  protected override changed(active: readonly IndexedMember[]): void {
    const { length } = active;
    const isFirst = this.#lastPickedOrder === -1;
    if (isFirst) this.#phase = drawRandom(this.#random);
    this.#next = isFirst ? Math.floor(this.#phase * length) : indexAfter(active, this.#lastPickedOrder);
    this.#sums = hasEqualWeights(active) ? undefined : runningSums(active);
    this.#servers = active;
    let leafCount = 1;
    while (leafCount < length) leafCount *= 2;
    const tree = (this.#minTree = new Float64Array(2 * leafCount).fill(Infinity));
    active.forEach((member, index) => {
      member.place = index;
      tree[leafCount + index] = loadOf(member);
    });
    for (let i = leafCount - 1; i > 0; i--) tree[i] = Math.min(tree[2 * i]!, tree[2 * i + 1]!);
  }

  /** The server whose turn it is by weight, unless it has more than its share of the open requests. */
  #byWeight(
    active: readonly IndexedMember[],
    view: PickView | undefined,
    sums: Float64Array,
    leastLoaded: IndexedMember,
  ): IndexedMember {
    const turn = view === undefined ? active[this.#nextTurn(sums)] : undefined;
    const scheduled = turn?.reasons === 0 ? turn : pickByCredit(this.candidates(active, view));
    return isBusier(scheduled, leastLoaded) ? leastLoaded : scheduled;
  }

  /** The index of the server whose turn it is by weight. */
  #nextTurn(sums: Float64Array): number {
    const point = this.#phase * sums[sums.length - 1]!;
    this.#phase += this.#phase < 1 - GOLDEN_STEP ? GOLDEN_STEP : GOLDEN_STEP - 1;
    return searchSums(sums, point);
  }

  /** The index of the first server with the least load, scanning from `#next` and wrapping around. */
  #findLeastLoaded(): number {
    const tree = this.#minTree;
    const leafCount = tree.length >> 1;
    let i = leafCount + this.#next;
    while (tree[i] !== tree[1]) {
      while (i % 2 === 1) i >>= 1; // climb out of exhausted subtrees; past the last leaf, this wraps to the root
      i++;
    }
    while (i < leafCount) {
      i *= 2;
      if (tree[i] !== tree[1]) i++;
    }
    return i - leafCount;
  }

  /** Like `#findLeastLoaded`, but for a subset of the servers. O(servers). */
  #leastLoadedOf(candidates: readonly IndexedMember[]): IndexedMember {
    const hadTurn = ({ place }: IndexedMember): number => Number(place < this.#next);
    return candidates.reduce((a, b) => ((loadOf(b) - loadOf(a) || hadTurn(b) - hadTurn(a)) < 0 ? b : a));
  }

  /** Updates the tree after a request on this server has started or ended. @internal */
  loadChanged(member: IndexedMember): void {
    if (this.#servers[member.place] !== member) return; // the server is removed or unavailable
    const tree = this.#minTree;
    let i = (tree.length >> 1) + member.place;
    tree[i] = loadOf(member);
    for (i >>= 1; i > 0; i >>= 1) {
      const minimum = Math.min(tree[2 * i]!, tree[2 * i + 1]!);
      if (tree[i] === minimum) return;
      tree[i] = minimum;
    }
  }
}

/** A server's load with one more request, relative to its weight. It is finite even for a tiny weight. */
function loadOf({ inFlight, weight }: IndexedMember): number {
  return Math.min((inFlight + 1) / weight, Number.MAX_VALUE);
}
