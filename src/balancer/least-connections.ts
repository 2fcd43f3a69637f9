import type { Lease, NodesLike, PickView } from './balancer.ts';
import { canPick } from './candidates.ts';
import { Members, IndexedMember } from './members.ts';

/**
 * A server with the time of its last load change. Among equally loaded servers, the one unchanged for longest is
 * picked.
 */
class TimestampedMember extends IndexedMember {
  /** A logical timestamp of when the server was added or its load last changed. It breaks ties. */
  turn = 0;
}

/**
 * Picks the server with the fewest requests in flight relative to its weight, like `leastconn` in HAProxy. As there, idle
 * servers come first, whatever their weight. Ties go to the server that has waited longest.
 *
 * Use it when one balancer sees all requests, and requests are long or vary in duration. With many clients, or for
 * a canary, use `LeastOutstanding`, whose shares follow the weights at any load.
 *
 * A new server gets all requests until it has as many as the others; add `SlowStart` to prevent that. A server that
 * fails quickly also attracts requests; add `OutlierEjection` to take it out.
 *
 * O(log servers); O(servers) for the first pick after a change.
 */
export class LeastConnections extends Members<TimestampedMember> {
  #logicalTime = 0;
  #servers: readonly TimestampedMember[] = [];
  /** The load of each active server, by index. */
  #loads = new Float64Array(0);
  #changedAt = new Float64Array(0);
  /**
   * A tournament tree: slot i holds the winner of slots 2i and 2i + 1, and the last n slots hold the n nodes. An
   * example with five nodes, where node 3 has the least load:
   *
   *                   1: node 3
   *           2: node 3         3: node 1
   *      4: node 3   5: node 0   6: node 1   7: node 2
   *  8: node 3   9: node 4
   */
  #winners = new Uint32Array(0);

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
    const winner = active[this.#winners[1]!]!;
    if (canPick(winner, view)) return winner.lease();
    return this.candidates(active, view)
      .reduce((a, b) => ((loadOf(b) - loadOf(a) || b.turn - a.turn) < 0 ? b : a))
      .lease();
  }

  /** @internal */
  protected member(node: string, order: number): TimestampedMember {
    const member = new TimestampedMember(node, order, this);
    member.turn = ++this.#logicalTime;
    return member;
  }

  /** Rebuilds the tree after the server list changes, and stores each server's index in its `place`. @internal */
  protected override changed(active: readonly TimestampedMember[]): void {
    const { length } = active;
    this.#servers = active;
    this.#loads = new Float64Array(active.map(loadOf));
    this.#changedAt = new Float64Array(active.map(({ turn }) => turn));
    const winners = (this.#winners = new Uint32Array(2 * length));
    active.forEach((member, index) => (member.place = winners[length + index] = index));
    for (let i = length - 1; i > 0; i--) {
      winners[i] = winnerOf(winners[2 * i]!, winners[2 * i + 1]!, this.#loads, this.#changedAt);
    }
  }

  /** Updates the tree after a request on this server has started or ended. @internal */
  loadChanged(member: TimestampedMember): void {
    const { place: index } = member;
    member.turn = ++this.#logicalTime;
    if (this.#servers[index] !== member) return; // the server is removed or unavailable
    const winners = this.#winners;
    const [loads, changedAt] = [this.#loads, this.#changedAt];
    loads[index] = loadOf(member);
    changedAt[index] = member.turn;
    let winner = index;
    for (let i = loads.length + index; i > 1;) {
      winner = winnerOf(winner, winners[i ^ 1]!, loads, changedAt);
      i >>= 1;
      // If this server neither won this match before nor wins it now, nothing above changes.
      if (winner !== index && winners[i] !== index) return;
      winners[i] = winner;
    }
  }
}

/** A server's load with one more request, relative to its weight. As in HAProxy, an idle server has load 0. */
function loadOf({ inFlight, weight }: TimestampedMember): number {
  return inFlight === 0 ? 0 : (inFlight + 1) / weight;
}

/**
 * Returns the index of the server with less load, or on a tie the longer wait. Branchless on purpose: the outcome is
 * unpredictable, and a misprediction costs more than the arithmetic.
 */
function winnerOf(a: number, b: number, loads: Float64Array, changedAt: Float64Array): number {
  const difference = loads[b]! - loads[a]! || changedAt[b]! - changedAt[a]!;
  return a ^ ((a ^ b) & -Number(difference < 0));
}
