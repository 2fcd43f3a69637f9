import { LinkedMap } from '../../../core/collections/linked-map.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { systemRandom } from '../../../core/system.ts';
import type { PingAnswered } from '../commands.ts';
import type { Membership } from '../membership.ts';
import { distance, type Coordinate } from './coordinate.ts';
import { NetworkPosition } from './position.ts';

/** How many coordinates are cached, for the members that answered most recently. They take a few megabytes. */
const MAX_PEERS = 16_384;

/** The coordinate that a member last reported. */
interface PeerCoordinate {
  readonly name: NodeId;
  readonly coordinate: Coordinate;
}

/**
 * Estimates the round-trip times between the members of a group, from the pings that they send anyway. Create one for
 * each `Membership`. Good enough to prefer nearby servers, but not to set timeouts: half of the estimates are wrong by
 * 5 % or more, and some by much more. The coordinates that members report are not verified.
 *
 * There is an estimate for a member once it has answered a ping. With the defaults, pinging all members takes one
 * second per member.
 */
export class Distances {
  readonly #membership: Pick<Membership, 'on' | 'off' | 'locate'>;
  readonly #position: NetworkPosition;
  readonly #peers = new LinkedMap<NodeId, PeerCoordinate>();

  /** @param random - a source of random numbers, uniform in [0, 1); by default `systemRandom` */
  constructor(membership: Pick<Membership, 'on' | 'off' | 'locate'>, random: () => number = systemRandom) {
    this.#membership = membership;
    this.#position = new NetworkPosition(random);
    membership.on('answered', this.#onAnswered);
    membership.locate(this.#position.coordinate);
  }

  /** The estimated round-trip time to a member, in milliseconds; `undefined` if its coordinates are unknown. */
  to(member: NodeId): number | undefined {
    const peer = this.#peers.get(member);
    return peer && distance(this.#position.coordinate, peer.coordinate);
  }

  /**
   * The estimated round-trip time between two other members, in milliseconds; `undefined` if the coordinates of either
   * are unknown.
   */
  between(a: NodeId, b: NodeId): number | undefined {
    const [from, to] = [this.#peers.get(a), this.#peers.get(b)];
    return from && to && distance(from.coordinate, to.coordinate);
  }

  /** Stops measuring. The current estimates stay available. */
  close(): void {
    this.#membership.off('answered', this.#onAnswered);
  }

  /** Calls {@link close}, for `using`. */
  [Symbol.dispose](): void {
    this.close();
  }

  /** Updates the local position from a ping's reply. `locate` publishes it in this member's own replies. */
  readonly #onAnswered = ({ peer, roundTripMs, coordinate }: PingAnswered): void => {
    if (coordinate === null || !this.#position.observe(peer, roundTripMs, coordinate)) return;
    this.#peers.set(peer, { name: peer, coordinate });
    if (this.#peers.size > MAX_PEERS) this.#peers.delete(this.#peers.first!.name);
    this.#membership.locate(this.#position.coordinate);
  };
}
