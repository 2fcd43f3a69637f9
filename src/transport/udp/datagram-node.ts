import type { RemoteInfo, Socket } from 'node:dgram';
import { parseAddress } from '../../core/address.ts';
import { checkNodeId, type NodeId } from '../../core/node-id.ts';
import {
  reportDrain,
  type Channel,
  type ChannelOptions,
  type DropReason,
  type SendQueue,
  type Transport,
  type TransportStatus,
} from '../../core/transport.ts';
import { Lifetime } from '../../core/waiting/index.ts';
import { Channels } from '../channels.ts';
import { refuseCodec, type CodecChannel } from '../codec-port.ts';
import { Counters } from '../counters.ts';
import type { LocalChannel, ChannelHost } from '../port.ts';
import type { AddressedMessage } from './datagram.ts';
import type { CheckedOptions } from './options.ts';
import { PeerTable, type UdpPeer } from './peers.ts';
import type { BoundSocket } from './socket.ts';
import type { Endpoint, AddressResolver } from './target.ts';

/**
 * The base class of the UDP and gossip transports: the channels and peers of one node, and a socket for datagrams.
 */
export abstract class DatagramNode<NodeChannel extends CodecChannel> implements Transport, ChannelHost {
  readonly id: NodeId;
  readonly address: string;
  readonly channels: Channels<NodeChannel>;
  protected readonly refused = new Counters();
  readonly #options: Omit<CheckedOptions, 'secrets'>;
  readonly #socket: Socket;
  readonly #resolver: AddressResolver;
  readonly #peers: PeerTable;
  /** The bytes passed to the OS but not yet sent. */
  #queuedBytes = 0;
  readonly #lifetime = new Lifetime('the transport');

  constructor(options: Omit<CheckedOptions, 'secrets'>, { socket, address, resolver }: BoundSocket) {
    this.id = options.id;
    this.address = address;
    this.#options = options;
    this.#socket = socket;
    this.#resolver = resolver;
    this.channels = new Channels(this.refused, (name) => this.createChannel(name));
    this.#peers = new PeerTable(options.maxLearnedPeers, () => this.refused.add('peer-evicted'));
    socket.on('message', (bytes, from) => this.isOpen && this.receive(bytes, from));
    socket.on('error', (error) => {
      this.refused.add('receive-failed'); // affects one datagram; the socket stays open
      options.report(error);
    });
    for (const [peer, hostPort] of options.addresses) this.#peers.setAddress(peer, hostPort, resolver);
  }

  channel(name: string, options?: ChannelOptions): Channel {
    const channel = this.channels.open(name, options);
    refuseCodec(channel, options?.codec);
    return channel;
  }

  setAddress(id: NodeId, address: string | null): void {
    checkNodeId('id', id);
    const hostPort = address === null ? null : parseAddress('address', address);
    if (this.isOpen && id !== this.id) this.#peers.setAddress(id, hostPort, this.#resolver);
  }

  status(): TransportStatus {
    const seenSince = performance.now() - this.#options.heardWithinMs;
    return {
      address: this.isOpen ? this.address : null,
      peers: Array.from(this.#peers, (peer) => peer.status(seenSince)),
      refused: this.refused.toRecord(),
    };
  }

  close(): Promise<void> {
    for (const peer of this.#peers) reportDrain(peer, null);
    return this.#lifetime.close(() => this.release());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  // The ChannelHost methods, which channels call.

  /** Always empty, since there are no lasting connections. */
  connectedPeers(): Iterable<NodeId> {
    return [];
  }

  trySend(channel: LocalChannel, to: NodeId, message: unknown): DropReason | null {
    const peer = this.#peers.get(to);
    if (peer === undefined) return this.isOpen ? 'unreachable' : 'closed';
    const dropped = this.isOpen ? this.send(channel as NodeChannel, peer, message) : 'closed';
    if (dropped !== null) peer.dropped++;
    return dropped;
  }

  /**
   * Returns this node's own message size limit, since peers do not announce theirs; `undefined` if the peer is
   * unreachable.
   */
  maxBytesTo(to: NodeId, channel: LocalChannel): number | undefined {
    const isReachable = this.isOpen && (this.#peers.get(to)?.endpoint() ?? null) !== null;
    return isReachable ? channel.supports.maxBytes : undefined;
  }

  sendQueueTo(to: NodeId): SendQueue | null {
    const peer = this.#peers.get(to);
    // A gossip peer without an address can still have messages queued, on a connection that it has opened.
    return this.isOpen && peer !== undefined && (peer.queuedBytes > 0 || peer.endpoint() !== null) ? peer : null;
  }

  // Hooks and helpers for subclasses.

  protected abstract createChannel(name: string): NodeChannel;
  protected abstract send(channel: NodeChannel, peer: UdpPeer, message: unknown): DropReason | null;
  /**
   * Handles an incoming datagram. It must never reply to a rejected datagram, because the source address may be
   * spoofed.
   */
  protected abstract receive(bytes: Buffer, from: RemoteInfo): void;

  get isOpen(): boolean {
    return !this.#lifetime.isClosed;
  }

  protected release(): Promise<void> {
    return new Promise((resolve) => this.#socket.close(resolve));
  }

  /** Sends a datagram and updates the peer's counters. Returns the reason if it was dropped, otherwise `null`. */
  protected postDatagram(peer: UdpPeer, { address, port }: Endpoint, bytes: Uint8Array): DropReason | null {
    const { length } = bytes;
    if (this.#queuedBytes + length > this.#options.maxQueuedBytes) return 'queue-full';
    peer.sent++;
    peer.sentBytes += length;
    peer.queuedBytes += length;
    this.#queuedBytes += length;
    this.#socket.send(bytes, port, address, (error) => {
      peer.queuedBytes -= length;
      this.#queuedBytes -= length;
      reportDrain(peer, length);
      if (error === null) return;
      peer.sent--; // the OS rejected it: no route, or too large for the interface
      peer.dropped++;
    });
    return null;
  }

  /** Decodes a message and hands it to its channel. @param source - where it came from, if it was a datagram */
  protected accept({ from, channel: name, body }: AddressedMessage, source: Endpoint | null): void {
    const peer = this.#peers.markSeen(from, source, performance.now());
    const channel = this.channels.listening(name);
    if (channel === null) return;
    let message: unknown;
    try {
      message = channel.decode(channel.codec, body);
    } catch {
      return this.refused.add('malformed');
    }
    peer.received++;
    peer.receivedBytes += body.length;
    channel.deliver(peer.id, message);
  }
}
