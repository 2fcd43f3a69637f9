import { ClosedError } from '../../core/errors.ts';
import { checkNodeId, type NodeId } from '../../core/node-id.ts';
import { checkOptionKeys } from '../../core/options.ts';
import { systemClock } from '../../core/system.ts';
import type {
  Channel,
  ChannelOptions,
  DropReason,
  SendQueue,
  Transport,
  TransportStatus,
} from '../../core/transport.ts';
import { checkSignal, PendingCalls, holdProcessUntil, Lifetime } from '../../core/waiting/index.ts';
import { Channels } from '../channels.ts';
import type { LocalChannel, ChannelHost } from '../port.ts';
import type { StreamConnector } from './byte-stream.ts';
import { ChannelNumbers, NumberedChannel, type InboundChannel } from './channel-numbers.ts';
import { ListeningConnections } from './listening-connections.ts';
import type { CheckedStreamOptions } from './options.ts';
import { PeerConnections, type PeerConnectionsListener } from './peer-connections.ts';
import type { Peer } from './peer.ts';

/** A transport over connections that carry streams of bytes: one with each peer. */
export interface StreamTransport extends Transport {
  /** The address that peers connect to, with the actual port; `null` for a client. */
  readonly address: string | null;
  /**
   * Resolves once the peer is connected, or immediately if it already is. It also waits for a peer that has no address.
   *
   * @throws ClosedError if the transport closes before the peer connects; `signal.reason` if the signal aborts first
   * @throws ConnectionRefusedError with reason `not-admitted` if the peer's option `admit` refuses an attempt that began
   * after this call. The transport keeps redialing
   */
  connected(id: NodeId, options?: { readonly signal?: AbortSignal }): Promise<void>;
  /**
   * Closes the connection with a peer, and drops the messages that wait for it. The peer redials, and a WebSocket server
   * asks `admit` again, so call this after a logout or a ban. Does nothing if the peer is not connected.
   *
   * @throws InvalidOptionError if the id is invalid
   */
  disconnect(id: NodeId): void;
}

/** A stream transport that only dials: routes messages between its channels and its peer connections. */
export class DialingNode implements StreamTransport, ChannelHost, PeerConnectionsListener {
  readonly id: NodeId;
  readonly address: string | null;
  readonly channels: Channels<NumberedChannel>;
  readonly #numbers = new ChannelNumbers();
  readonly #connector: StreamConnector;
  readonly #connections: PeerConnections;
  readonly #waiters = new PendingCalls();
  readonly #lifetime = new Lifetime('the transport');

  constructor(options: CheckedStreamOptions, connector: StreamConnector, Connections = PeerConnections) {
    this.id = options.id;
    this.address = connector.address;
    this.#connector = connector;
    this.#connections = new Connections(options, connector, this);
    const supports = { ordered: true, maxBytes: options.maxFrameBytes - 1 };
    this.channels = new Channels(
      this.#connections.refused,
      (name) => new NumberedChannel(name, supports, this, options),
    );
    for (const [id, target] of options.addresses) this.#connections.setTarget(id, target);
  }

  channel(name: string, options: ChannelOptions = {}): Channel {
    const channel = this.channels.open(name, options);
    channel.setCodecIfUnset(options.codec);
    channel.queueName = options.orderedWith ?? channel.queueName;
    channel.hasFlowControl ||= options.hasFlowControl === true;
    return channel;
  }

  setAddress(id: NodeId, address: string | null): void {
    checkNodeId('id', id);
    const target = address === null ? null : this.#connector.checkAddress('address', address);
    if (!this.#lifetime.isClosed && id !== this.id) this.#connections.setTarget(id, target);
  }

  async connected(id: NodeId, options: { readonly signal?: AbortSignal } = {}): Promise<void> {
    checkSignal(checkOptionKeys('connected', options, 'signal').signal);
    this.#lifetime.requireOpen();
    const calledAt = performance.now();
    const isConnected = (): true | undefined => {
      const peer = this.#connections.peers.get(id);
      if (peer?.connection) return true;
      // An earlier attempt may have carried the cookie from before a login.
      if (peer?.notAdmitted && peer.notAdmitted.startedAt > calledAt) throw peer.notAdmitted.error;
      return undefined;
    };
    if (!isConnected()) await this.#waiters.until({ clock: systemClock, signal: options.signal }, isConnected);
  }

  disconnect(id: NodeId): void {
    this.#connections.disconnect(checkNodeId('id', id));
  }

  status(): TransportStatus {
    const { peers, refused } = this.#connections;
    const now = performance.now();
    return {
      address: this.#lifetime.isClosed ? null : this.address,
      peers: Array.from(peers.values(), (peer) => peer.status(now)),
      refused: refused.toRecord(),
    };
  }

  close(): Promise<void> {
    return this.#lifetime.close(() => holdProcessUntil(systemClock, this.#close()));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  // The ChannelHost methods, which channels call.

  get isOpen(): boolean {
    return !this.#lifetime.isClosed;
  }

  *connectedPeers(): Iterable<NodeId> {
    for (const peer of this.#connections.peers.values()) if (peer.connection !== null) yield peer.id;
  }

  trySend(channel: LocalChannel, to: NodeId, message: unknown): DropReason | null {
    const peer = this.#connections.peers.get(to);
    let dropped: DropReason | null = this.#lifetime.isClosed ? 'closed' : 'unreachable';
    if (peer === undefined) return dropped;
    if (peer.connection !== null) {
      const body = (channel as NumberedChannel).encode(message);
      dropped = peer.connection.send(this.#numbers.withNumber(channel as NumberedChannel), body);
      if (dropped === null) peer.sentBytes += body.length;
    }
    if (dropped === null) peer.sent++;
    else peer.dropped++;
    return dropped;
  }

  maxBytesTo(to: NodeId): number | undefined {
    return this.#connections.peers.get(to)?.connection?.maxMessageBytes ?? undefined;
  }

  sendQueueTo(to: NodeId): SendQueue | null {
    return this.#connections.peers.get(to)?.connection ?? null;
  }

  // The PeerConnectionsListener methods.

  message(peer: Peer, inbound: InboundChannel, body: Uint8Array): void {
    const channel =
      inbound.localChannel?.hasListener === true ? inbound.localChannel : this.channels.listening(inbound.name);
    inbound.localChannel = channel;
    if (channel === null) return;
    let message: unknown;
    try {
      message = channel.decode(channel.codec, body);
    } catch (error) {
      peer.connection?.refuse('malformed', `a message on channel ${inbound.name} is malformed`, error);
      return;
    }
    peer.received++;
    peer.receivedBytes += body.length;
    channel.deliver(peer.id, message);
  }

  notify(id: NodeId, up: boolean): void {
    if (up) this.#waiters.check();
    this.channels.notify(id, up);
  }

  notAdmitted(): void {
    this.#waiters.check();
  }

  async #close(): Promise<void> {
    await Promise.resolve(); // so that no listener runs inside the call of `close`
    const unbound = this.#connector.close();
    await this.#connections.close();
    this.#waiters.rejectAll(new ClosedError('the transport'));
    await unbound;
  }
}

/** A stream transport that dials and listens. */
export class StreamNode extends DialingNode {
  constructor(options: CheckedStreamOptions, connector: StreamConnector) {
    super(options, connector, ListeningConnections);
  }
}
