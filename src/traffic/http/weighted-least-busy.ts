import { observeLease, type Lease, type NodesLike, type PickView } from '../../balancer/balancer.ts';
import { MIN_RELATIVE_WEIGHT, pickByCredit } from '../../balancer/candidates.ts';
import { hasEqualWeights, type Member } from '../../balancer/members.ts';
import { NginxLeastConnections, type SmoothMember } from '../../balancer/nginx-least-connections.ts';
import { sum } from '../../core/arithmetic.ts';
import type { CountedLoad, OpenStreams } from './open-streams.ts';
import type { ResponseTimes } from './response-times.ts';

/**
 * The server that round robin chose counts as overloaded if its load per unit of weight is more than this many times
 * that of another server.
 */
const OVERLOAD_FACTOR = 3;
/** Servers that together have less than this share of the pool's weight are canaries, however fast they are. */
const MIN_FASTER_SHARE = 1 / 3;

/** How a pool lets its strategy stop counting the requests that stay open. */
export interface LoadTracking {
  readonly streams: OpenStreams;
  /** Called with the load of each pick. */
  readonly onCounted: (load: CountedLoad) => void;
}

/**
 * The default strategy of a server pool. Weighted round robin decides each server's share of the requests, and among
 * servers of equal weight the least busy is picked. Plain least connections would send every request to a low-weight
 * canary whenever the canary is idle.
 *
 * If the chosen server is overloaded or slow, a substitute takes the request. Load alone cannot tell a slow server from
 * a busy server beside an idle canary, so a substitute with a much lower weight needs the evidence of response times. A
 * failing server is never a substitute: it answers at once, so it always looks idle. A pick is O(servers).
 */
export class WeightedLeastBusy extends NginxLeastConnections {
  #hasEqualWeights = true;
  /** The servers whose last request failed. */
  #failingServers = new Set<Member>();
  readonly #times: ResponseTimes | undefined;
  readonly #tracking: LoadTracking | undefined;

  /** @param times - detects hung and slow servers, for which a substitute of any weight is allowed */
  constructor(nodes: NodesLike = [], times?: ResponseTimes, tracking?: LoadTracking) {
    super(nodes);
    this.#times = times;
    this.#tracking = tracking;
  }

  override pickNode(node: string, view?: PickView): Lease | undefined {
    this.#tracking?.streams.release();
    const lease = super.pickNode(node, view);
    return lease && this.#track(lease);
  }

  override pick(_context?: unknown, view?: PickView): Lease {
    const active = this.active();
    this.#tracking?.streams.release();
    const member =
      this.#hasEqualWeights && !this.#mayFavorFailing(active)
        ? this.leastBusyOf(view === undefined ? active : this.candidates(active, view))
        : this.#choose(this.candidates(active, view));
    const lease = observeLease(this.#track(member.lease()), (result) => {
      if (result?.failed === true) this.#failingServers.add(member);
      else if (result?.aborted !== true) this.#failingServers.delete(member);
    });
    return this.#hasEqualWeights || this.#times === undefined ? lease : this.#times.watch(member, lease);
  }

  #track(lease: Lease): Lease {
    if (this.#tracking === undefined) return lease;
    const load = this.#tracking.streams.track(lease);
    this.#tracking.onCounted(load);
    return load;
  }

  /** Whether plain least connections could prefer a failing server to a busy one. */
  #mayFavorFailing(active: readonly Member[]): boolean {
    const failing = this.#failingServers;
    return (
      failing.size > 0 && active.some((member) => failing.has(member)) && active.some(({ inFlight }) => inFlight > 0)
    );
  }

  /**
   * Returns the least busy server with the same weight as `scheduled`, the server that round robin chose. Failing
   * servers are never substitutes. If `scheduled` itself is failing, it is replaced only by a server that is less busy.
   */
  #leastBusyPeer(scheduled: SmoothMember, candidates: readonly SmoothMember[]): SmoothMember {
    const limit = this.#failingServers.has(scheduled) ? scheduled.inFlight : Infinity;
    const peers = candidates.filter(
      (peer) => peer.weight === scheduled.weight && peer.inFlight < limit && !this.#failingServers.has(peer),
    );
    return peers.length === 0 ? scheduled : this.leastBusyOf(peers);
  }

  #choose(candidates: readonly SmoothMember[]): SmoothMember {
    const scheduled = this.#leastBusyPeer(pickByCredit(candidates), candidates);
    const { weight } = scheduled;
    const minWeight = this.#times?.hasStalled(scheduled) ? 0 : MIN_RELATIVE_WEIGHT * weight;
    // The margin of one request on each side keeps small counts from looking like overload.
    const isFarLessBusy = (other: Member): boolean =>
      other.weight > minWeight &&
      (scheduled.inFlight - 1) / weight > (OVERLOAD_FACTOR * (other.inFlight + 1)) / other.weight;
    const faster = this.#fasterServers(scheduled, candidates);
    const isFasterAndLessBusy = (other: Member): boolean =>
      faster.has(other) && scheduled.inFlight / weight > other.inFlight / other.weight;
    const substitutes = candidates.filter(
      (other) => (isFarLessBusy(other) || isFasterAndLessBusy(other)) && !this.#failingServers.has(other),
    );
    return substitutes.length === 0 ? scheduled : this.leastBusyOf(substitutes);
  }

  /** The servers that are far faster than `scheduled`, unless they are canaries. */
  #fasterServers(scheduled: Member, candidates: readonly Member[]): ReadonlySet<Member> {
    const faster = candidates.filter((other) => this.#times?.isFarSlower(scheduled, other));
    const canTakeOver = faster.length > 0 && weightOf(faster) / weightOf(this.active()) >= MIN_FASTER_SHARE;
    if (!canTakeOver) return new Set();
    // A canary beside the servers that take over is usually idle, and would get most of the requests.
    const minWeight = MIN_RELATIVE_WEIGHT * faster.reduce((max, { weight }) => Math.max(max, weight), 0);
    return new Set(faster.filter(({ weight }) => weight > minWeight));
  }

  /** @internal */
  protected override changed(active: readonly SmoothMember[]): void {
    super.changed(active);
    // A server that joins or returns starts level with the others.
    this.#tracking?.streams.release(0);
    this.#hasEqualWeights = hasEqualWeights(active);
    this.#failingServers = new Set(active.filter((member) => this.#failingServers.has(member)));
  }
}

function weightOf(members: readonly Member[]): number {
  return sum(members.map(({ weight }) => weight));
}
