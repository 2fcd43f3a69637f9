import { observeLease, type Lease, type RequestResult, type PickView } from '../../../balancer/balancer.ts';
import { hasEqualWeights, type Member } from '../../../balancer/members.ts';
import type { SmoothMember } from '../../../balancer/nginx-least-connections.ts';
import { replaceNodes } from '../../../balancer/replace-nodes.ts';
import { SmoothWeightedRoundRobin } from '../../../balancer/smooth-weighted-round-robin.ts';
import type { Clock } from '../../../core/clock.ts';
import { ResponseTimes } from '../../http/response-times.ts';
import { WeightedLeastBusy } from '../../http/weighted-least-busy.ts';

/**
 * The result of a connection that the server closed first. `DefaultTcpBalancer` recognises this object by identity;
 * other balancers see an ordinary success.
 */
export const CLOSED_BY_SERVER: RequestResult = { failed: false, aborted: false };

/** A server counts as "hanging up" if it closes a connection within this time after it was picked. */
const HANG_UP_MS = 1000;

/**
 * The TCP proxy's default balancer: weighted least connections, with a guard against servers that close new connections
 * at once ("hang up"), such as a database that is shutting down. Such a server always has the fewest connections, and
 * would get every new client. So while other servers keep their connections open, it gets only its round-robin share.
 * It is not ejected, because a healthy server also hangs up, for example on a wrong password.
 *
 * Limitation: if healthy servers close their connections quickly while a frozen server keeps its connections open, the
 * guard applies too, and the frozen server keeps getting its round-robin share.
 */
export class DefaultTcpBalancer extends WeightedLeastBusy {
  readonly #clock: Clock;
  readonly #roundRobin = new SmoothWeightedRoundRobin();
  /** When a server last hung up, and when it was first picked after that. */
  readonly #hangUps = new WeakMap<Member, { readonly at: number; pickedAt?: number }>();

  constructor(clock: Clock) {
    super([], new ResponseTimes(clock));
    this.#clock = clock;
  }

  override pick(_context?: unknown, view?: PickView): Lease {
    const now = this.#clock.now();
    const active = this.active();
    const serversKeepingConnections = active.filter((member) => this.#holdsConnections(member, now));
    let lease = super.pick(undefined, view);
    // With equal weights, check only the picked server. With unequal weights, check all servers: redirecting only one
    // server's picks to round robin would distort the weighted shares.
    const suspects = hasEqualWeights(active) ? [this.memberOf(lease.node)!] : active;
    if (suspects.some((member) => this.#onlyLooksIdle(member, serversKeepingConnections, now))) {
      lease.done({ aborted: true });
      lease = this.pickNode(this.#roundRobin.pick(undefined, view).node)!;
    }
    const member = this.memberOf(lease.node)!;
    const hangUp = this.#hangUps.get(member);
    if (hangUp !== undefined) hangUp.pickedAt ??= now;
    return observeLease(lease, (result) => {
      const endedAt = this.#clock.now();
      if (result === CLOSED_BY_SERVER && endedAt - now < HANG_UP_MS) this.#hangUps.set(member, { at: endedAt });
    });
  }

  /**
   * Whether a server seems to have few connections only because it hung up recently, while another server keeps its
   * connections open.
   */
  #onlyLooksIdle(member: Member, serversKeepingConnections: readonly Member[], now: number): boolean {
    const hangUp = this.#hangUps.get(member);
    if (hangUp === undefined || now - (hangUp.pickedAt ?? now) >= HANG_UP_MS) return false;
    return serversKeepingConnections.some((other) => other !== member);
  }

  #holdsConnections(member: Member, now: number): boolean {
    return member.inFlight > 0 && now - (this.#hangUps.get(member)?.at ?? -Infinity) >= HANG_UP_MS;
  }

  /** @internal */
  protected override changed(active: readonly SmoothMember[]): void {
    super.changed(active);
    replaceNodes(this.#roundRobin, new Map(active.map(({ node, weight }) => [node, weight])));
  }
}
