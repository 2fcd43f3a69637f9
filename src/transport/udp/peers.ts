import { formatAddress, type HostPort } from '../../core/address.ts';
import { LinkedMap } from '../../core/collections/linked-map.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { PeerStatus } from '../../core/transport.ts';
import { Target, type Endpoint, type AddressResolver } from './target.ts';

/** The transport's state for one peer. */
export class UdpPeer {
  readonly id: NodeId;
  /** The configured address; `null` if the address is known only from the peer's datagrams. */
  target: Target | null = null;
  /** The source address of the peer's last valid datagram. */
  source: Endpoint | null = null;
  /** When the peer's last valid message arrived, in monotonic milliseconds. */
  lastSeenAt = Number.NEGATIVE_INFINITY;
  sent = 0;
  received = 0;
  dropped = 0;
  sentBytes = 0;
  receivedBytes = 0;
  queuedBytes = 0;

  constructor(id: NodeId) {
    this.id = id;
  }

  /** The current destination, or `null` if unknown. A configured address takes precedence over a learned one. */
  endpoint(): Endpoint | null {
    return this.target === null ? this.source : this.target.endpoint();
  }

  /** @param seenSince - the peer counts as connected if it was seen at or after this time */
  status(seenSince: number): PeerStatus {
    const { id, target, sent, received, dropped, sentBytes, receivedBytes, queuedBytes } = this;
    const address = target === null ? null : formatAddress(target.hostPort.host, target.hostPort.port);
    const connected = this.lastSeenAt >= seenSince;
    return { id, address, connected, sent, received, dropped, sentBytes, receivedBytes, queuedBytes };
  }
}

/**
 * A transport's peers. Configured peers stay until their address is removed. Peers learned from incoming messages are
 * kept so that they can be answered, in an LRU cache of size `maxLearned`. All operations are O(1).
 */
export class PeerTable {
  readonly #maxLearned: number;
  readonly #onEvicted: () => void;
  readonly #configuredPeers = new Map<NodeId, UdpPeer>();
  /** Learned peers, least recently seen first. */
  readonly #learnedPeers = new LinkedMap<NodeId, UdpPeer>();

  /** @param onEvicted - called for each evicted peer */
  constructor(maxLearned: number, onEvicted: () => void) {
    this.#maxLearned = maxLearned;
    this.#onEvicted = onEvicted;
  }

  *[Symbol.iterator](): Iterator<UdpPeer> {
    yield* this.#configuredPeers.values();
    yield* this.#learnedPeers.values();
  }

  get(id: NodeId): UdpPeer | undefined {
    return this.#configuredPeers.get(id) ?? this.#learnedPeers.get(id);
  }

  /** Like `setTarget`, but takes a host and port. Does nothing if the address is unchanged. */
  setAddress(id: NodeId, hostPort: HostPort | null, resolver: AddressResolver): void {
    const current = this.get(id)?.target?.hostPort;
    if (hostPort !== null && current?.host === hostPort.host && current.port === hostPort.port) return;
    this.setTarget(id, hostPort === null ? null : new Target(hostPort, resolver));
  }

  /**
   * Sets a peer's configured address. With `null`, falls back to its learned address, or removes the peer if it has
   * none.
   */
  setTarget(id: NodeId, target: Target | null): void {
    const peer = this.get(id) ?? new UdpPeer(id);
    peer.target = target;
    this.#configuredPeers.delete(id);
    this.#learnedPeers.delete(id);
    if (target !== null) this.#configuredPeers.set(id, peer);
    else if (peer.source !== null) this.#learn(peer);
  }

  /**
   * Records a valid message from a peer.
   *
   * @param from - the datagram's source; `null` if the message came over a connection, which gives no reply address
   */
  markSeen(id: NodeId, from: Endpoint | null, now: number): UdpPeer {
    const configured = this.#configuredPeers.get(id);
    const peer = configured ?? this.#learnedPeers.get(id) ?? new UdpPeer(id);
    peer.lastSeenAt = now;
    const { source } = peer;
    if (from !== null && (source?.port !== from.port || source.address !== from.address)) {
      peer.source = { address: from.address, port: from.port };
    }
    if (configured === undefined) this.#learn(peer);
    return peer;
  }

  #learn(peer: UdpPeer): void {
    this.#learnedPeers.set(peer.id, peer); // moves it to the end
    if (this.#learnedPeers.size <= this.#maxLearned) return;
    this.#learnedPeers.delete(this.#learnedPeers.first!.id);
    this.#onEvicted();
  }
}
