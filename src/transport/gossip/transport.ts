/**
 * The gossip transport: UDP for small messages and TCP for large ones, on the same port. A `question` packet asks a
 * node for its id, and a `greeting` packet starts each connection.
 */
import type { RemoteInfo } from 'node:dgram';
import { isIP, type Server } from 'node:net';
import { parseAddress } from '../../core/address.ts';
import { ClosedError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { checkOptionKeys } from '../../core/options.ts';
import type { Channel, ChannelOptions, DropReason, Transport } from '../../core/transport.ts';
import { checkSignal } from '../../core/waiting/index.ts';
import { CodecChannel } from '../codec-port.ts';
import { MAX_CHANNEL_NAME_LENGTH } from '../port.ts';
import { DatagramNode } from '../udp/datagram-node.ts';
import type { UdpPeer } from '../udp/peers.ts';
import type { BoundSocket } from '../udp/socket.ts';
import { Target, type Endpoint } from '../udp/target.ts';
import { Envelope } from './envelope.ts';
import { IdentityProbes } from './identity-probes.ts';
import type { Keyring } from './keyring.ts';
import { largestOverhead, type CheckedGossipOptions } from './options.ts';
import { encodePacket, parsePacket, type Packet, type PacketKind } from './packet.ts';
import { GossipConnections, type GossipConnectionsOwner } from './streams.ts';

/** A transport for large groups, made by `openGossipTransport`. */
export interface GossipTransport extends Transport {
  /** The `host:port` that this transport listens on, with the actual port. Datagrams and connections share it. */
  readonly address: string;
  /** The keys that this transport encrypts with and accepts; `null` if it was opened without `secret`. */
  readonly keyring: Keyring | null;
  /**
   * Resolves to the id of the node at an address, which may be this node. It retries until that node answers, so pass a
   * `signal`.
   *
   * @throws InvalidOptionError when the address is wrong; QuorateError with code `same-id` when another process there
   * has the id of this node; {@link ClosedError} if the transport is closed; `signal.reason` if the signal aborts
   */
  identify(address: string, options?: { readonly signal?: AbortSignal }): Promise<NodeId>;
  /** Returns a function that looks up all addresses of a DNS name; `undefined` for an IP address. @internal */
  resolverOf?(address: string): (() => Promise<readonly string[]>) | undefined;
}

/** A channel that can be set to send all messages over connections instead of datagrams. */
class GossipChannel extends CodecChannel {
  stream = false;
}

const EMPTY = new Uint8Array(0);

/** Sends small messages as datagrams, and makes connections when they are needed. */
export class GossipNode extends DatagramNode<GossipChannel> implements GossipTransport, GossipConnectionsOwner {
  readonly keyring: Keyring | null;
  readonly #options: CheckedGossipOptions;
  readonly #envelope: Envelope;
  readonly #bound: BoundSocket;
  readonly #connections: GossipConnections;
  readonly #probes: IdentityProbes;

  /** @param server - a TCP server that listens on the same port as the UDP socket */
  constructor(options: CheckedGossipOptions, bound: BoundSocket, server: Server) {
    super(options, bound);
    const { id, keyring, maxMessageBytes } = options;
    this.keyring = keyring;
    this.#options = options;
    this.#envelope = new Envelope(keyring);
    this.#bound = bound;
    const longestChannel = 'x'.repeat(MAX_CHANNEL_NAME_LENGTH);
    const maxFrameBytes = maxMessageBytes + largestOverhead(options.cluster, id, longestChannel, true);
    this.#connections = new GossipConnections(server, { ...options, maxFrameBytes }, this.refused, this);
    server.on('error', options.report);
    this.#probes = new IdentityProbes(id, (to, body) => this.#sendDatagram(to, this.#encode('question', '', '', body)));
  }

  override channel(name: string, options: ChannelOptions = {}): Channel {
    const channel = this.channels.open(name, options);
    channel.setCodecIfUnset(options.codec);
    channel.stream ||= options.stream === true;
    return channel;
  }

  async identify(address: string, options: { readonly signal?: AbortSignal } = {}): Promise<NodeId> {
    checkSignal(checkOptionKeys('identify', options, 'signal').signal);
    const target = new Target(parseAddress('address', address), this.#bound.resolver);
    if (!this.isOpen) throw new ClosedError('the transport');
    return this.#probes.identify(target, options.signal);
  }

  resolverOf(address: string): (() => Promise<readonly string[]>) | undefined {
    const hostPort = parseAddress('address', address);
    if (isIP(hostPort.host) > 0) return undefined;
    const target = new Target(hostPort, this.#bound.resolver);
    return () => target.addresses();
  }

  protected override async release(): Promise<void> {
    await Promise.resolve(); // yield, so that the transport is marked closed before any callback runs
    this.#probes.close();
    await this.#connections.close();
    await super.release();
  }

  protected send(channel: GossipChannel, peer: UdpPeer, message: unknown): DropReason | null {
    const body = channel.encode(message);
    if (body.length > channel.supports.maxBytes) return 'too-large';
    const bytes = this.#encode('message', peer.id, channel.name, body);
    const endpoint = channel.stream || bytes.length > this.#options.maxDatagramBytes ? null : peer.endpoint();
    return endpoint === null ? this.#connections.send(peer, bytes) : this.postDatagram(peer, endpoint, bytes);
  }

  #encode(kind: PacketKind, to: NodeId, channel: string, body: Uint8Array): Buffer {
    const { id, cluster } = this.#options;
    return this.#envelope.wrap(encodePacket({ kind, cluster, from: id, to, channel }, body));
  }

  #sendDatagram({ address, port }: Endpoint, bytes: Buffer): void {
    if (this.isOpen) this.#bound.socket.send(bytes, port, address, () => {}); // a send error counts as packet loss
  }

  protected receive(bytes: Buffer, from: RemoteInfo): void {
    if (bytes.length > this.#options.maxDatagramBytes) return this.refused.add('too-large');
    if (from.port === 0) return this.refused.add('source');
    const packet = this.decodePacket(bytes);
    if (packet === null) return;
    const { kind, body } = packet;
    if (kind === 'message') return this.accept(packet, from);
    if (kind === 'answer') return this.#probes.onAnswer(packet.from, body);
    if (kind !== 'question') return this.refused.add('malformed');
    const answer = this.#probes.answer(body);
    if (answer !== null) this.#sendDatagram(from, this.#encode('answer', packet.from, '', answer));
  }

  // The GossipConnectionsOwner methods, which connections call.

  encodeGreeting(to: NodeId): Buffer {
    return this.#encode('greeting', to, '', EMPTY);
  }

  decodePacket(bytes: Buffer): Packet | null {
    const packet = this.#envelope.unwrap(bytes);
    const parsed = typeof packet === 'string' ? packet : (parsePacket(packet) ?? 'malformed');
    const refusal = typeof parsed === 'string' ? parsed : this.#findRefusal(parsed);
    if (refusal === null) return parsed as Packet;
    this.refused.add(refusal);
    return null;
  }

  deliver(packet: Packet): void {
    if (this.isOpen) this.accept(packet, null);
  }

  #findRefusal({ kind, cluster, from, to }: Packet): string | null {
    if (cluster !== this.#options.cluster) return 'cluster';
    if (kind === 'question') return null;
    if (to !== this.id) return 'receiver';
    return from === this.id && kind !== 'answer' ? 'own-id' : null;
  }

  protected createChannel(name: string): GossipChannel {
    const { id, cluster, keyring, maxDatagramBytes, maxMessageBytes } = this.#options;
    const maxPayloadBytes = maxDatagramBytes - largestOverhead(cluster, id, name, keyring !== null);
    const supports = { ordered: false, maxBytes: maxMessageBytes, maxDatagramBytes: maxPayloadBytes };
    return new GossipChannel(name, supports, this, this.#options);
  }
}
