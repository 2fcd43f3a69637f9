import { LinkedMap } from '../../../base/collections/linked-map.js';
import { formatAddress, type HostPort } from '../../../base/core/address.js';
import type { NodeId } from '../../../base/core/node-id.js';
import type { PeerStatus } from '../../../base/core/transport.js';
import { Target, type Endpoint, type Resolving } from './target.js';

/** What the transport knows of one peer. */
export class UdpPeer {
  readonly id: NodeId;
  /** Where it was said to be; `null` when only its datagrams tell. */
  target: Target | null = null;
  /** Where its last valid datagram came from. */
  source: Endpoint | null = null;
  /** Monotonic milliseconds of that. */
  heardAt = Number.NEGATIVE_INFINITY;
  sent = 0;
  received = 0;
  dropped = 0;
  sentBytes = 0;
  receivedBytes = 0;
  queuedBytes = 0;

  constructor(id: NodeId) {
    this.id = id;
  }

  /** Where to send now; `null` while that is not known. What the program said comes before what datagrams say. */
  endpoint(): Endpoint | null {
    return this.target === null ? this.source : this.target.endpoint();
  }

  /** @param heardSince - when it must have been heard from to count as connected */
  status(heardSince: number): PeerStatus {
    const { id, target, sent, received, dropped, sentBytes, receivedBytes, queuedBytes } = this;
    const address = target === null ? null : formatAddress(target.told.host, target.told.port);
    const connected = this.heardAt >= heardSince;
    return { id, address, connected, sent, received, dropped, sentBytes, receivedBytes, queuedBytes };
  }
}

/**
 * The peers of a transport. Those with an address that the program told are there until it takes that back. Besides
 * them, so that they can be answered, those that were heard from: at most `maxLearned`, and the one that was silent for
 * longest makes room. Constant time for each call.
 */
export class PeerTable {
  readonly #maxLearned: number;
  readonly #evicted: () => void;
  readonly #told = new Map<NodeId, UdpPeer>();
  /** In the order in which they were last heard from. */
  readonly #learned = new LinkedMap<NodeId, UdpPeer>();

  /** @param evicted - called for each peer that made room */
  constructor(maxLearned: number, evicted: () => void) {
    this.#maxLearned = maxLearned;
    this.#evicted = evicted;
  }

  *[Symbol.iterator](): Iterator<UdpPeer> {
    yield* this.#told.values();
    yield* this.#learned.values();
  }

  get(id: NodeId): UdpPeer | undefined {
    return this.#told.get(id) ?? this.#learned.get(id);
  }

  /** As `tell`, with the address as the program gave it. One that is known already changes nothing. */
  tellAddress(id: NodeId, told: HostPort | null, resolving: Resolving): void {
    const known = this.get(id)?.target?.told;
    if (told !== null && known?.host === told.host && known.port === told.port) return;
    this.tell(id, told === null ? null : new Target(told, resolving));
  }

  /** Says where a peer is; `null` leaves it to its datagrams, and forgets it if there was none. */
  tell(id: NodeId, target: Target | null): void {
    const peer = this.get(id) ?? new UdpPeer(id);
    peer.target = target;
    this.#told.delete(id);
    this.#learned.delete(id);
    if (target !== null) this.#told.set(id, peer);
    else if (peer.source !== null) this.#learn(peer);
  }

  /**
   * Something valid came from a peer.
   *
   * @param from - where a datagram came from; `null` for what came over a connection, which says nothing of that
   */
  heard(id: NodeId, from: Endpoint | null, now: number): UdpPeer {
    const told = this.#told.get(id);
    const peer = told ?? this.#learned.get(id) ?? new UdpPeer(id);
    peer.heardAt = now;
    const { source } = peer;
    if (from !== null && (source?.port !== from.port || source.address !== from.address)) {
      peer.source = { address: from.address, port: from.port };
    }
    if (told === undefined) this.#learn(peer);
    return peer;
  }

  #learn(peer: UdpPeer): void {
    this.#learned.set(peer.id, peer); // the last one now
    if (this.#learned.size <= this.#maxLearned) return;
    this.#learned.delete(this.#learned.first!.id);
    this.#evicted();
  }
}
