import type { Clock } from '../../core/clock.ts';
import type { Codec } from '../../core/codec.ts';
import { inMicrotask } from '../../core/microtask.ts';
import { checkNodeId, type NodeId } from '../../core/node-id.ts';
import type {
  Channel,
  ChannelOptions,
  DropReason,
  PeerStatus,
  SendQueue,
  Transport,
  TransportStatus,
} from '../../core/transport.ts';
import { Channels } from '../channels.ts';
import { Counters } from '../counters.ts';
import { LocalChannel, type ChannelHost } from '../port.ts';
import { DeliveryQueue, type MemoryPacket } from './outbox.ts';

/** The state shared by all nodes of a `MemoryNetwork`. */
export interface MemoryNetworkCore {
  readonly latencyMs: number;
  readonly bytesPerSecond: number;
  readonly clock: Clock | null;
  readonly codec: Codec | null;
  readonly maxQueuedMessages: number;
  readonly nodes: Map<NodeId, MemoryNode>;
  /** Whether messages flow between two nodes now. */
  areConnected(a: NodeId, b: NodeId): boolean;
}

/** A node's state for one peer. */
interface MemoryPeer {
  readonly outbox: DeliveryQueue;
  /** The peer instance last reported to listeners as connected; `null` if it was reported as disconnected. */
  reportedNode: MemoryNode | null;
  sent: number;
  received: number;
  dropped: number;
}

/** A channel with the codec that it uses: its own, or else the network's. */
class MemoryChannel extends LocalChannel {
  codec: Codec | null = null;
}

/** The transport of one node of a `MemoryNetwork`. */
export class MemoryNode implements Transport, ChannelHost {
  readonly id: NodeId;
  readonly maxMessageBytes: number;
  readonly #network: MemoryNetworkCore;
  readonly channels: Channels<MemoryChannel>;
  /** All other nodes on the network. */
  readonly #peers = new Map<NodeId, MemoryPeer>();
  readonly #refused = new Counters();

  constructor(id: NodeId, network: MemoryNetworkCore, maxMessageBytes: number) {
    this.id = id;
    this.maxMessageBytes = maxMessageBytes;
    this.#network = network;
    const supports = { ordered: true, maxBytes: maxMessageBytes };
    this.channels = new Channels(this.#refused, (name) => new MemoryChannel(name, supports, this));
  }

  channel(name: string, options: ChannelOptions = {}): Channel {
    const channel = this.channels.open(name, options);
    const { codec } = this.#network;
    if (channel.codec === null || channel.codec === codec) channel.codec = codec && (options.codec ?? codec);
    return channel;
  }

  /** Checks the id; all nodes of the network are reached without an address. */
  setAddress(id: NodeId, _address: string | null): void {
    checkNodeId('id', id);
  }

  status(): TransportStatus {
    const address = this.isOpen ? this.id : null;
    const peers = Array.from(this.#peers, ([id, peer]) => this.#peerStatus(id, peer));
    return { address, peers, refused: this.#refused.toRecord() };
  }

  async close(): Promise<void> {
    if (!this.isOpen) return;
    this.#network.nodes.delete(this.id);
    for (const [id, peer] of this.#peers) {
      peer.outbox.clear();
      this.linkChanged(id);
      this.#network.nodes.get(id)?.linkChanged(this.id);
    }
    await Promise.resolve(); // Let this node's listeners receive the disconnect events before `close` resolves.
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  trySend(channel: LocalChannel, to: NodeId, message: unknown): DropReason | null {
    const peer = this.#peers.get(to);
    if (peer === undefined) return this.isOpen ? 'unreachable' : 'closed';
    const { codec } = channel as MemoryChannel;
    const content = codec === null ? message : codec.encode(message);
    const dropped = this.#enqueue(peer.outbox, to, { channel: channel.name, content });
    if (dropped === null) peer.sent++;
    else peer.dropped++;
    return dropped;
  }

  maxBytesTo(to: NodeId): number | undefined {
    return this.#isLinked(to)
      ? Math.min(this.maxMessageBytes, this.#network.nodes.get(to)!.maxMessageBytes)
      : undefined;
  }

  sendQueueTo(to: NodeId): SendQueue | null {
    return this.#isLinked(to) ? (this.#peers.get(to)?.outbox.sendQueue ?? null) : null;
  }

  #enqueue(outbox: DeliveryQueue, to: NodeId, packet: MemoryPacket): DropReason | null {
    const maxBytes = this.maxBytesTo(to);
    if (maxBytes === undefined) return this.isOpen ? 'unreachable' : 'closed';
    if (maxBytes !== Number.POSITIVE_INFINITY && (packet.content as Uint8Array).length > maxBytes) return 'too-large';
    return outbox.add(packet) ? null : 'queue-full';
  }

  *connectedPeers(): Iterable<NodeId> {
    for (const [id, peer] of this.#peers) if (peer.reportedNode !== null) yield id;
  }

  /**
   * Handles a possible link change. Drops messages in flight on a broken link, and notifies listeners in a microtask.
   */
  linkChanged(id: NodeId): void {
    const peer = this.#peers.get(id) ?? this.#addPeer(id);
    if (!this.#isLinked(id)) peer.outbox.clear();
    inMicrotask(() => {
      const currentNode = this.#isLinked(id) ? this.#network.nodes.get(id)! : null;
      if (this.#peers.get(id) !== peer) return;
      if (!this.#network.nodes.has(id)) this.#peers.delete(id);
      if (peer.reportedNode === currentNode) return;
      if (peer.reportedNode !== null) this.channels.notify(id, false); // a restarted peer is first reported as down
      peer.reportedNode = currentNode;
      if (currentNode !== null) this.channels.notify(id, true);
    });
  }

  #addPeer(id: NodeId): MemoryPeer {
    const deliver = (packet: MemoryPacket): void => this.#network.nodes.get(id)?.receive(this.id, packet);
    const outbox = new DeliveryQueue(this.#network, deliver);
    const peer: MemoryPeer = { outbox, reportedNode: null, sent: 0, received: 0, dropped: 0 };
    this.#peers.set(id, peer);
    return peer;
  }

  /** Receives a message from another node of the network. */
  receive(from: NodeId, packet: MemoryPacket): void {
    const channel = this.channels.listening(packet.channel);
    if (channel === null) return;
    let message = packet.content;
    try {
      const { codec } = channel;
      if (codec !== null) message = channel.decode(codec, packet.content as Uint8Array);
    } catch {
      this.#refused.add('malformed');
      return;
    }
    this.#peers.get(from)!.received++;
    channel.deliver(from, message);
  }

  readonly needsNoAddresses = true;

  get isOpen(): boolean {
    return this.#network.nodes.get(this.id) === this;
  }

  #isLinked(id: NodeId): boolean {
    return this.isOpen && this.#network.areConnected(this.id, id);
  }

  #peerStatus(id: NodeId, peer: MemoryPeer): PeerStatus {
    const { sent, received, dropped, outbox } = peer;
    return { id, connected: this.#isLinked(id), sent, received, dropped, queuedBytes: outbox.queuedBytes };
  }
}
