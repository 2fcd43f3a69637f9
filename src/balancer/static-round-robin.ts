import { greatestCommonDivisor } from '../core/arithmetic.ts';
import { InvalidOptionError } from '../core/errors.ts';
import type { Lease, NodesLike, PickView } from './balancer.ts';
import { pickByCredit } from './candidates.ts';
import { checkNode, drawRandom } from './checks.ts';
import { Members, UncountedMember } from './members.ts';

const MAX_NODES = 4096;
const MAX_WEIGHT = 256;

/** Options of {@link StaticRoundRobin}. */
export interface StaticRoundRobinOptions {
  /**
   * Picks a random start in the table; must return a number in [0, 1). Use it when many clients make few requests each.
   *
   * @defaultValue none: at the first slot
   */
  readonly random?: () => number;
}

/**
 * Weighted round robin from a table, like HAProxy's `static-rr`: weights 4/3/2 give `ababcaabc`.
 *
 * It is the fastest weighted strategy. Use it when weights rarely change: each change rebuilds the table, which takes
 * 20 ms for 1,000 servers with 50 table slots each. If weights change often use `EarliestDeadlineFirst`; to spread the
 * picks of heavy servers, `SmoothWeightedRoundRobin`.
 *
 * Weights are whole numbers from 0 to 256, for at most 4,096 servers. O(1); O(slots * servers) at the first pick after
 * a change. After a change it continues at the same position in the round. If weights change as often as requests
 * arrive, a server may get no requests.
 */
export class StaticRoundRobin extends Members<UncountedMember> {
  /** The class name as a literal, because minifiers rename classes. @internal */
  static override get name(): string {
    return 'StaticRoundRobin';
  }

  /** {@inheritDoc Balancer.weighting} */
  readonly weighting = 'whole';
  #nodes: readonly UncountedMember[] = [];
  #table = new Uint16Array(0);
  /**
   * The table index of the next pick. Until the table is first built, it holds the starting position as a fraction in
   * [0, 1).
   */
  #next: number;
  #totalWeight = 1;

  /** @throws InvalidOptionError */
  constructor(nodes: NodesLike = [], options: StaticRoundRobinOptions = {}) {
    super();
    const { random = () => 0 } = options;
    this.#next = drawRandom(random);
    this.addAll(nodes);
  }

  /**
   * Adds a server, or changes its weight.
   *
   * @param weight - a whole number from 0 to 256. Default: 1
   * @throws InvalidOptionError for an invalid name or weight, or for a new server when there are already 4,096
   */
  override add(node: string, weight = 1): void {
    checkNode(node, weight);
    if (weight > MAX_WEIGHT || weight % 1 !== 0)
      throw new InvalidOptionError(`weight of ${node}`, weight, `a whole number from 0 to ${MAX_WEIGHT}`);
    super.add(node, weight);
  }

  /** {@inheritDoc Balancer.pick} */
  pick(context: unknown, view?: PickView): Lease;
  /** Chooses a server for a request. @throws NoNodeError when all servers are down or have weight 0 */
  pick(): Lease;
  pick(_context?: unknown, view?: PickView): Lease {
    const active = this.active();
    if (view === undefined) {
      const table = this.#table;
      const member = active[table[this.#next]!]!;
      this.#next = this.#next + 1 === table.length ? 0 : this.#next + 1;
      if (member.reasons === 0) return member.lease();
    }
    // The request has restrictions (`view`), or the scheduled server is unavailable, so bypass the table.
    return pickByCredit(this.candidates(active, view)).lease();
  }

  /** @internal */
  protected member(node: string, order: number): UncountedMember {
    if (this.size === MAX_NODES) throw new InvalidOptionError('nodes', MAX_NODES + 1, `at most ${MAX_NODES}`);
    return new UncountedMember(node, order);
  }

  /** Rebuilds the table after servers or weights have changed. @internal */
  protected override changed(active: readonly UncountedMember[]): void {
    const weights = active.map(({ weight }) => weight);
    const divisor = weights.reduce(greatestCommonDivisor);
    const table = buildTable(weights.map((weight) => weight / divisor));
    this.#next = this.#resumePosition(active) % table.length;
    this.#table = table;
    this.#totalWeight = table.length * divisor;
    this.#nodes = active;
  }

  /**
   * Returns the index at which to continue after the table is rebuilt, so that a change does not restart the cycle. It
   * counts the slots that the remaining servers have already used in this cycle, plus a proportional share for new
   * servers.
   */
  #resumePosition(active: readonly UncountedMember[]): number {
    const staying = new Set(active);
    let usedSlots = 0;
    for (const i of this.#table.subarray(0, this.#next)) if (staying.has(this.#nodes[i]!)) usedSlots++;
    const before = new Set(this.#nodes);
    const addedWeight = active.reduce((sum, member) => (before.has(member) ? sum : sum + member.weight), 0);
    return usedSlots + Math.floor((addedWeight * this.#next) / this.#totalWeight);
  }
}

/**
 * Builds the table of server indexes for one cycle, using credits. A server starts with one credit, and earns `weight`
 * more at evenly spaced slots. Each slot goes to the first server with the most credits, and costs it one.
 *
 * To avoid updating every server at every slot, each earned credit is encoded in advance as
 * `slot * MAX_NODES + serverIndex`, and these events are sorted.
 */
function buildTable(weights: readonly number[]): Uint16Array<ArrayBuffer> {
  const slots = weights.reduce((a, b) => a + b);
  const creditEvents = new Float64Array(slots);
  let eventIndex = 0;
  weights.forEach((weight, i) => {
    for (let round = 1; round <= weight; round++)
      creditEvents[eventIndex++] = Math.ceil((round * slots) / weight) * MAX_NODES + i;
  });
  creditEvents.sort();
  eventIndex = 0;
  const credits = new Uint8Array(weights.length).fill(1);
  let maxCredit = 1;
  return new Uint16Array(slots).map((_, slot) => {
    for (; creditEvents[eventIndex]! < (slot + 2) * MAX_NODES; eventIndex++) {
      const i = creditEvents[eventIndex]! % MAX_NODES;
      maxCredit = Math.max(maxCredit, ++credits[i]!);
    }
    let picked = credits.indexOf(maxCredit);
    while (picked === -1) picked = credits.indexOf(--maxCredit); // some server always has a credit
    credits[picked]!--;
    return picked;
  });
}
