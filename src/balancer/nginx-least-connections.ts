import type { Lease, NodesLike, PickView } from './balancer.ts';
import { CountedMember, Members } from './members.ts';

/** A server with its state in the smooth weighted round robin. */
export class SmoothMember extends CountedMember {
  /** The server's running score, called `current_weight` in nginx. */
  current = 0;
}

/**
 * Picks the server with the fewest requests in flight relative to its weight, like nginx's `least_conn`. Tied servers
 * take turns by weight: 5/1/1 gives `aabacaa` for requests that end at once.
 *
 * Use it when one balancer sees all requests, and idle servers should get shares by weight. With many clients use
 * `LeastOutstanding`. It is slow with thousands of servers.
 *
 * O(servers).
 */
export class NginxLeastConnections extends Members<SmoothMember> {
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
    return this.leastBusyOf(view === undefined ? active : this.candidates(active, view)).lease();
  }

  /** Returns the least loaded of `members`. Skips servers that are full, whose `reasons` are not 0. @internal */
  protected leastBusyOf(members: readonly SmoothMember[]): SmoothMember {
    let best = members[0]!;
    let ties = 0;
    for (const member of members) {
      if (member.reasons !== 0) return this.leastBusyOf(this.candidates(members, undefined));
      const loadDifference = member.inFlight * best.weight - best.inFlight * member.weight;
      if (loadDifference < 0) {
        best = member;
        ties = 1;
      } else if (loadDifference === 0) ties++;
    }
    return ties > 1 ? breakTie(members, best) : best;
  }

  /** @internal */
  protected member(node: string, order: number): SmoothMember {
    return new SmoothMember(node, order);
  }

  /** Clamps the scores to the new total weight after the server list changes. @internal */
  protected override changed(active: readonly SmoothMember[]): void {
    const total = active.reduce((sum, { weight }) => sum + weight, 0);
    for (const member of active) member.current = Math.max(-total, Math.min(member.current, total));
  }
}

/** Picks by smooth weighted round robin among the servers that have the given server's load. */
export function breakTie(active: readonly SmoothMember[], { inFlight, weight }: SmoothMember): SmoothMember {
  let total = 0;
  let best: SmoothMember | undefined;
  for (const member of active) {
    if (member.inFlight * weight !== inFlight * member.weight) continue;
    total += member.weight;
    member.current += member.weight;
    if (best === undefined || member.current > best.current) best = member;
  }
  best!.current -= total;
  return best!;
}
