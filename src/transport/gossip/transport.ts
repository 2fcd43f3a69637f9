import type { RemoteInfo, Socket } from 'node:dgram';
import type { Server } from 'node:net';
import { checkNodeId, checkOptionKeys, ClosedError, parseAddress } from '../../core/index.js';
import type { Channel, ChannelOptions, DropReason, HostPort, NodeId, Transport } from '../../core/index.js';
import type { TransportStatus } from '../../core/index.js';
import { checkSignal } from '../../waiting/index.js';
import { Channels } from '../channels.js';
import { CodecPort } from '../codec-port.js';
import { Counters } from '../counters.js';
import type { Port, PortHost } from '../port.js';
import { deliver } from '../udp/deliver.js';
import { Outbox } from '../udp/outbox.js';
import { PeerTable, type UdpPeer } from '../udp/peers.js';
import type { BoundSocket } from '../udp/socket.js';
import { Target, type Endpoint, type Resolving } from '../udp/target.js';
import { Envelope } from './envelope.js';
import type { Keyring } from './keyring.js';
import { largestOverhead, type CheckedGossipOptions } from './options.js';
import { encodePacket, parsePacket, type Packet, type PacketKind } from './packet.js';
import { Questions } from './questions.js';
import { Streams, type StreamsUser } from './streams.js';

/** A transport for large groups, made by `openGossipTransport`. */
export interface GossipTransport extends Transport {
  /** `host:port` where this transport receives, with the port that it really got: the same for datagrams and connections. */
  readonly address: string;
  /** The keys that it encrypts with and accepts; `null` when it was opened without `secret`. */
  readonly keyring: Keyring | null;
  /**
   * The id of the node at an address. Asks until it answers, so give it a `signal`. Its own id at the address of this node.
   *
   * @throws InvalidOptionError when the address is wrong; QuorateError with code `same-id` when another process there has the id of
   * this node; {@link ClosedError}; the reason of the signal
   */
  identify(address: string, options?: { readonly signal?: AbortSignal }): Promise<NodeId>;
}

/** A channel whose messages may all need connections. */
class GossipPort extends CodecPort {
  stream = false;
}

const EMPTY = new Uint8Array(0);

/** The channels of one node, a socket for datagrams, and connections when they are needed. */
export class GossipNode implements GossipTransport, PortHost, StreamsUser {
  readonly id: NodeId;
  readonly address: string;
  readonly keyring: Keyring | null;
  readonly channels: Channels<GossipPort>;
  readonly #options: CheckedGossipOptions;
  readonly #envelope: Envelope;
  readonly #socket: Socket;
  readonly #resolving: Resolving;
  readonly #refused = new Counters();
  readonly #peers: PeerTable;
  readonly #outbox: Outbox;
  readonly #streams: Streams;
  readonly #questions: Questions;
  #closing: Promise<void> | null = null;

  /** @param server - listens at the port of the socket */
  constructor(options: CheckedGossipOptions, { socket, address, resolving }: BoundSocket, server: Server) {
    const { id, keyring, maxLearnedPeers, maxQueuedBytes, maxMessageBytes } = options;
    this.id = id;
    this.address = address;
    this.keyring = keyring;
    this.#options = options;
    this.#envelope = new Envelope(keyring);
    this.#socket = socket;
    this.#resolving = resolving;
    this.channels = new Channels(this.#refused, (name) => this.#makePort(name));
    this.#peers = new PeerTable(maxLearnedPeers, () => this.#refused.add('peer-evicted'));
    this.#outbox = new Outbox(socket, maxQueuedBytes);
    const maxFrameBytes = maxMessageBytes + largestOverhead(options.cluster, id, 'x'.repeat(64), true);
    this.#streams = new Streams(server, { ...options, maxFrameBytes }, this.#refused, this);
    server.on('error', options.report);
    this.#questions = new Questions(id, (to, body) => this.#post(to, this.#pack('question', '', '', body)));
    socket.on('message', (bytes, from) => this.#receive(bytes, from));
    socket.on('error', (error) => {
      this.#refused.add('receive-failed'); // of one datagram; the socket goes on
      options.report(error);
    });
    for (const [peer, told] of options.addresses) this.#tell(peer, told);
  }

  channel(name: string, options: ChannelOptions = {}): Channel {
    const port = this.channels.open(name, options);
    port.suggest(options.codec);
    port.stream ||= options.stream === true;
    return port;
  }

  setAddress(id: NodeId, address: string | null): void {
    checkNodeId('id', id);
    const told = address === null ? null : parseAddress('address', address);
    if (this.#closing === null && id !== this.id) this.#tell(id, told);
  }

  async identify(address: string, options: { readonly signal?: AbortSignal } = {}): Promise<NodeId> {
    checkSignal(checkOptionKeys('identify', options, 'signal').signal);
    const target = new Target(parseAddress('address', address), this.#resolving);
    if (this.#closing !== null) throw new ClosedError('the transport');
    return this.#questions.who(target, options.signal);
  }

  status(): TransportStatus {
    const heardSince = performance.now() - this.#options.heardWithinMs;
    return {
      address: this.#closing === null ? this.address : null,
      peers: Array.from(this.#peers, (peer) => peer.status(heardSince)),
      refused: this.#refused.toRecord(),
    };
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    await Promise.resolve(); // so that `#closing` is set before anybody is told anything
    this.#questions.close();
    await this.#streams.close();
    await new Promise<void>((resolve) => this.#socket.close(resolve));
  }

  // For the ports.

  /** None: nobody is connected for long, and this says nothing rather than guess. */
  connectedPeers(): Iterable<NodeId> {
    return [];
  }

  trySend(port: Port, to: NodeId, message: unknown): DropReason | null {
    const peer = this.#peers.get(to);
    const dropped = this.#closing === null ? this.#send(port as GossipPort, peer, message) : 'closed';
    if (dropped !== null && peer !== undefined) peer.dropped++;
    return dropped;
  }

  /** The same for all: nobody tells what a peer takes. */
  maxBytesTo(to: NodeId, port: Port): number | undefined {
    const known = this.#closing === null && (this.#peers.get(to)?.endpoint() ?? null) !== null;
    return known ? port.supports.maxBytes : undefined;
  }

  #send(port: GossipPort, peer: UdpPeer | undefined, message: unknown): DropReason | null {
    if (peer === undefined) return 'unreachable';
    const body = port.encode(message);
    if (body.length > port.supports.maxBytes) return 'too-large';
    const bytes = this.#pack('message', peer.id, port.name, body);
    const endpoint = port.stream || bytes.length > this.#options.maxDatagramBytes ? null : peer.endpoint();
    return endpoint === null ? this.#streams.send(peer, bytes) : this.#outbox.post(peer, endpoint, bytes);
  }

  #pack(kind: PacketKind, to: NodeId, channel: string, body: Uint8Array): Buffer {
    const { id, cluster } = this.#options;
    return this.#envelope.wrap(encodePacket({ kind, cluster, from: id, to, channel }, body));
  }

  #post({ address, port }: Endpoint, bytes: Buffer): void {
    if (this.#closing === null) this.#socket.send(bytes, port, address, () => {}); // lost when the system does not take it
  }

  /** Nothing is ever answered to what is refused: a forged source would receive it. */
  #receive(bytes: Buffer, from: RemoteInfo): void {
    if (this.#closing !== null) return;
    if (bytes.length > this.#options.maxDatagramBytes) return this.#refused.add('too-large');
    if (from.port === 0) return this.#refused.add('source');
    const packet = this.open(bytes);
    if (packet === null) return;
    const { kind, body } = packet;
    if (kind === 'message') return this.#deliver(packet, from);
    if (kind === 'answer') return this.#questions.answered(packet.from, body);
    if (kind !== 'question') return this.#refused.add('malformed');
    const answer = this.#questions.answer(body);
    if (answer !== null) this.#post(from, this.#pack('answer', packet.from, '', answer));
  }

  // For the connections.

  greet(to: NodeId): Buffer {
    return this.#pack('greeting', to, '', EMPTY);
  }

  open(bytes: Buffer): Packet | null {
    const packet = this.#envelope.unwrap(bytes);
    const parsed = typeof packet === 'string' ? packet : (parsePacket(packet) ?? 'malformed');
    const refusal = typeof parsed === 'string' ? parsed : this.#findRefusal(parsed);
    if (refusal === null) return parsed as Packet;
    this.#refused.add(refusal);
    return null;
  }

  deliver(packet: Packet): void {
    if (this.#closing === null) this.#deliver(packet, null);
  }

  #findRefusal({ kind, cluster, from, to }: Packet): string | null {
    if (cluster !== this.#options.cluster) return 'cluster';
    if (kind === 'question') return null;
    if (to !== this.id) return 'receiver';
    return from === this.id && kind !== 'answer' ? 'own-id' : null;
  }

  /** @param source - where it came from, if it was a datagram */
  #deliver(message: Packet, source: Endpoint | null): void {
    const peer = this.#peers.heard(message.from, source, performance.now());
    deliver(this.channels, peer, message, this.#refused);
  }

  #tell(id: NodeId, told: HostPort | null): void {
    this.#peers.tellAddress(id, told, this.#resolving);
  }

  #makePort(name: string): GossipPort {
    const { id, cluster, keyring, maxDatagramBytes, maxMessageBytes } = this.#options;
    const room = maxDatagramBytes - largestOverhead(cluster, id, name, keyring !== null);
    const supports = { ordered: false, maxBytes: maxMessageBytes, maxDatagramBytes: room };
    return new GossipPort(name, supports, this, this.#options);
  }
}
