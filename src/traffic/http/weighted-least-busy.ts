import { observeLease, type Lease, type NodesLike } from '../balancer/balancer.js';
import { candidatesOf, takeTurn } from '../balancer/candidates.js';
import { hasEqualWeights, type Member } from '../balancer/members.js';
import { NginxLeastConnections, type SmoothMember } from '../balancer/nginx-least-connections.js';
import type { StallDetector } from './stall-detector.js';

/** A server loses its turn when it is this many times as busy as another, relative to their weights. */
const OVERLOAD_FACTOR = 3;
/** Only a server with more than this fraction of another's weight takes over that server's turns. */
const MIN_RELATIVE_WEIGHT = 1 / 3;

/**
 * The default strategy of a server pool. Weights decide each server's share of the requests, and among servers of equal
 * weight the least busy is picked. Plain least connections would give a canary every request while it is idle.
 *
 * A slow server loses its turns, but not to a much lighter server or a failing one: a broken canary answers at
 * once, and so always looks idle. O(servers).
 */
export class WeightedLeastBusy extends NginxLeastConnections {
  #hasEqualWeights = true;
  /** The servers whose last request failed. */
  #failing = new Set<Member>();
  readonly #stalls: StallDetector | undefined;

  /** @param stalls - lets even a much lighter server take the turns of a server that has stalled */
  constructor(nodes: NodesLike = [], stalls?: StallDetector) {
    super(nodes);
    this.#stalls = stalls;
  }

  override pick(): Lease {
    const active = this.active();
    const member =
      this.#hasEqualWeights && !this.#mayFavorFailing(active)
        ? this.leastBusyOf(this.pickView === undefined ? active : candidatesOf(this, active))
        : this.#choose(candidatesOf(this, active));
    const lease = observeLease(member.lease(), (result) => {
      if (result?.failed === true) this.#failing.add(member);
      else if (result?.aborted !== true) this.#failing.delete(member);
    });
    return this.#hasEqualWeights || this.#stalls === undefined ? lease : this.#stalls.watch(member, lease);
  }

  /** Whether plain least connections could prefer a failing server to a busy one. */
  #mayFavorFailing(active: readonly Member[]): boolean {
    const failing = this.#failing;
    return (
      failing.size > 0 && active.some((member) => failing.has(member)) && active.some(({ inFlight }) => inFlight > 0)
    );
  }

  /** The least busy server with the weight of the server whose turn it is. A failing server gets only its own turns. */
  #leastBusyPeer(due: SmoothMember, candidates: readonly SmoothMember[]): SmoothMember {
    const limit = this.#failing.has(due) ? due.inFlight : Infinity;
    const peers = candidates.filter(
      (peer) => peer.weight === due.weight && peer.inFlight < limit && !this.#failing.has(peer),
    );
    return peers.length === 0 ? due : this.leastBusyOf(peers);
  }

  #choose(candidates: readonly SmoothMember[]): SmoothMember {
    const scheduled = this.#leastBusyPeer(takeTurn(candidates), candidates);
    const { weight } = scheduled;
    const minWeight = this.#stalls?.hasStalled(scheduled) ? 0 : MIN_RELATIVE_WEIGHT * weight;
    const canTakeOver = (other: Member): boolean =>
      other.weight > minWeight &&
      // The margin of one request on each side keeps small counts from looking like overload.
      (scheduled.inFlight - 1) / weight > (OVERLOAD_FACTOR * (other.inFlight + 1)) / other.weight &&
      !this.#failing.has(other);
    const substitutes = candidates.filter(canTakeOver);
    return substitutes.length === 0 ? scheduled : this.leastBusyOf(substitutes);
  }

  /** @internal */
  protected override changed(active: readonly SmoothMember[]): void {
    super.changed(active);
    this.#hasEqualWeights = hasEqualWeights(active);
    this.#failing = new Set(active.filter((member) => this.#failing.has(member)));
  }
}
