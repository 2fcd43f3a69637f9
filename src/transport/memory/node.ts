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
  /** The nodes with which this one has exchanged messages. In a large network, most pairs never do. */
  readonly #peers = new Map<NodeId, MemoryPeer>();
  /** The links whose change listeners have yet to learn of, each with the node that they know as connected. */
  readonly #changedLinks = new Map<NodeId, MemoryNode | null>();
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
    const peers = this.otherIds().map((id) => this.#peerStatus(id));
    return { address, peers, refused: this.#refused.toRecord() };
  }

  async close(): Promise<void> {
    if (!this.isOpen) return;
    this.changeLinks(this.otherIds(), () => this.#network.nodes.delete(this.id));
    await Promise.resolve(); // Let this node's listeners receive the disconnect events before `close` resolves.
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  trySend(channel: LocalChannel, to: NodeId, message: unknown): DropReason | null {
    if (to === this.id || !this.#network.nodes.has(to)) return this.isOpen ? 'unreachable' : 'closed';
    const peer = this.#peerOf(to);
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
    return to !== this.id && this.#isLinked(to) ? this.#peerOf(to).outbox.sendQueue : null;
  }

  #enqueue(outbox: DeliveryQueue, to: NodeId, packet: MemoryPacket): DropReason | null {
    const maxBytes = this.maxBytesTo(to);
    if (maxBytes === undefined) return this.isOpen ? 'unreachable' : 'closed';
    if (maxBytes !== Number.POSITIVE_INFINITY && (packet.content as Uint8Array).length > maxBytes) return 'too-large';
    return outbox.add(packet) ? null : 'queue-full';
  }

  connectedPeers(): Iterable<NodeId> {
    const changed = this.#changedLinks;
    const ids = new Set([...this.otherIds(), ...changed.keys()]);
    return ids.values().filter((id) => (changed.has(id) ? changed.get(id) : this.#linkedNode(id)) !== null);
  }

  /** The other nodes of the network. */
  otherIds(): NodeId[] {
    return [...this.#network.nodes.keys()].filter((id) => id !== this.id);
  }

  /** Makes a change that affects this node's links to `ids`, and tells both ends of each link. */
  changeLinks(ids: readonly NodeId[], change: () => unknown): void {
    const others = ids.flatMap((id) => this.#network.nodes.get(id) ?? []);
    for (const other of others) {
      this.#notifySoon(other.id);
      other.#notifySoon(this.id);
    }
    change();
    for (const other of others) {
      this.#dropIfUnlinked(other.id);
      other.#dropIfUnlinked(this.id);
    }
  }

  /** Called before a link changes. Listeners learn of the result in a microtask. */
  #notifySoon(id: NodeId): void {
    if (!this.channels.hasListeners || this.#changedLinks.has(id)) return;
    const before = this.#changedLinks.getOrInsert(id, this.#linkedNode(id));
    inMicrotask(() => {
      this.#changedLinks.delete(id);
      const now = this.#linkedNode(id);
      if (now === before) return;
      if (before !== null) this.channels.notify(id, false); // a restarted peer is first reported as down
      if (now !== null) this.channels.notify(id, true);
    });
  }

  /** Drops the messages in flight on a broken link, and forgets a peer that has left. */
  #dropIfUnlinked(id: NodeId): void {
    const peer = this.#peers.get(id);
    if (peer === undefined || this.#isLinked(id)) return;
    peer.outbox.clear();
    if (!this.#network.nodes.has(id)) this.#peers.delete(id);
  }

  #linkedNode(id: NodeId): MemoryNode | null {
    return this.#isLinked(id) ? this.#network.nodes.get(id)! : null;
  }

  #peerOf(id: NodeId): MemoryPeer {
    return this.#peers.get(id) ?? this.#addPeer(id);
  }

  #addPeer(id: NodeId): MemoryPeer {
    const deliver = (packet: MemoryPacket): void => this.#network.nodes.get(id)?.receive(this.id, packet);
    const outbox = new DeliveryQueue(this.#network, deliver);
    return this.#peers.getOrInsert(id, { outbox, sent: 0, received: 0, dropped: 0 });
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
    this.#peerOf(from).received++;
    channel.deliver(from, message);
  }

  readonly needsNoAddresses = true;

  get isOpen(): boolean {
    return this.#network.nodes.get(this.id) === this;
  }

  #isLinked(id: NodeId): boolean {
    return this.isOpen && this.#network.areConnected(this.id, id);
  }

  #peerStatus(id: NodeId): PeerStatus {
    const { sent = 0, received = 0, dropped = 0, outbox } = this.#peers.get(id) ?? {};
    return { id, connected: this.#isLinked(id), sent, received, dropped, queuedBytes: outbox?.queuedBytes ?? 0 };
  }
}
