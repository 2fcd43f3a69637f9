import { ClosedError, InvalidOptionError } from '../../core/errors.ts';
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
import { checkSignal, PendingCalls, Lifetime } from '../../core/waiting/index.ts';
import { Channels } from '../channels.ts';
import { CodecChannel, refuseCodec } from '../codec-port.ts';
import { Counters } from '../counters.ts';
import type { LocalChannel, ChannelHost } from '../port.ts';
import type { ConnectionRefusedError } from '../stream/refusal.ts';
import { PortConnection, type ConnectionOwner } from './connection.ts';
import type { MessagePortLike } from './message-port.ts';
import type { CheckedOptions } from './options.ts';

/** A transport over message ports, made by `openPortTransport`. */
export interface PortTransport extends Transport {
  /**
   * Connects to a node through a port, replacing any earlier port to that node. The node must hold the other end. The
   * transport takes over the port: use it for nothing else, and for one connection only. When the connection ends, a
   * `MessagePort` (also `parentPort`) is closed, but a `Worker` is not terminated.
   *
   * @throws InvalidOptionError
   * @throws ClosedError when the transport is closed
   */
  connect(id: NodeId, port: MessagePortLike): void;
  /** Sends the messages queued for a node and releases its port. Does nothing if the node has no port. */
  disconnect(id: NodeId): void;
  /**
   * Resolves once the peer is connected, or immediately if it already is. It also waits for a peer that has no port.
   *
   * @throws ClosedError if the transport closes before the peer connects; `signal.reason` if the signal aborts first
   */
  connected(id: NodeId, options?: { readonly signal?: AbortSignal }): Promise<void>;
}

/** The transport over message ports, with one connection per peer. */
export class PortNode implements PortTransport, ChannelHost, ConnectionOwner {
  readonly id: NodeId;
  readonly #options: CheckedOptions;
  readonly #refused = new Counters();
  readonly channels: Channels<CodecChannel>;
  readonly #waiters = new PendingCalls();
  /** One connection for each port that is still in use. */
  readonly #connections = new Map<NodeId, PortConnection>();
  readonly #lifetime = new Lifetime('the transport');

  constructor(options: CheckedOptions) {
    this.id = options.id;
    this.#options = options;
    const supports = { ordered: true, maxBytes: options.maxMessageBytes };
    this.channels = new Channels(this.#refused, (name) => new CodecChannel(name, supports, this, options));
    for (const [peer, port] of options.ports) this.connect(peer, port);
  }

  connect(id: NodeId, port: MessagePortLike): void {
    checkNodeId('id', id);
    if (id === this.id) throw new InvalidOptionError('id', id, 'the id of another node, not of this one');
    this.#lifetime.requireOpen();
    this.disconnect(id);
    this.#connections.set(id, new PortConnection(id, port, this, this.#options));
  }

  disconnect(id: NodeId): void {
    this.#connections.get(id)?.close();
  }

  channel(name: string, options?: ChannelOptions): Channel {
    const channel = this.channels.open(name, options);
    refuseCodec(channel, options?.codec);
    return channel;
  }

  /** Checks the id; nodes are reached by ports, and addresses are not used. */
  setAddress(id: NodeId, _address: string | null): void {
    checkNodeId('id', id);
  }

  async connected(id: NodeId, options: { readonly signal?: AbortSignal } = {}): Promise<void> {
    checkSignal(checkOptionKeys('connected', options, 'signal').signal);
    this.#lifetime.requireOpen();
    const isConnected = (): true | undefined => this.#connections.get(id)?.isOpen === true || undefined;
    if (!isConnected()) await this.#waiters.until({ clock: systemClock, signal: options.signal }, isConnected);
  }

  status(): TransportStatus {
    const peers = Array.from(this.#connections.values(), (connection) => connection.status());
    return { address: null, peers, refused: this.#refused.toRecord() };
  }

  close(): Promise<void> {
    return this.#lifetime.close(() => this.#close());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  // The ChannelHost methods, which channels call.

  get isOpen(): boolean {
    return !this.#lifetime.isClosed;
  }

  *connectedPeers(): Iterable<NodeId> {
    for (const { peer, isOpen } of this.#connections.values()) if (isOpen) yield peer;
  }

  trySend(channel: LocalChannel, to: NodeId, message: unknown): DropReason | null {
    const connection = this.#connections.get(to);
    if (connection === undefined) return this.#lifetime.isClosed ? 'closed' : 'unreachable';
    const dropped = connection.isOpen
      ? connection.send(channel.name, (channel as CodecChannel).encode(message))
      : 'unreachable';
    if (dropped === null) connection.sent++;
    else connection.dropped++;
    return dropped;
  }

  maxBytesTo(to: NodeId): number | undefined {
    return this.#connections.get(to)?.maxMessageBytes;
  }

  sendQueueTo(to: NodeId): SendQueue | null {
    const connection = this.#connections.get(to);
    return connection?.isOpen === true ? connection : null;
  }

  // The ConnectionOwner methods, which connections call.

  opened({ peer }: PortConnection): void {
    this.#waiters.check();
    this.channels.notify(peer, true);
  }

  message(connection: PortConnection, name: string, body: Uint8Array): void {
    const channel = this.channels.listening(name);
    if (channel === null) return;
    let message: unknown;
    try {
      message = channel.decode(channel.codec, body);
    } catch (error) {
      connection.refuse('malformed', `a message on channel ${name} is malformed`, error);
      return;
    }
    connection.received++;
    channel.deliver(connection.peer, message);
  }

  ended(connection: PortConnection, refusal: ConnectionRefusedError | null): void {
    if (this.#connections.get(connection.peer) === connection) this.#connections.delete(connection.peer);
    if (connection.wasOpen) this.channels.notify(connection.peer, false);
    if (refusal === null) return;
    this.#refused.add(refusal.reason);
    this.#options.reportProblem(refusal, false);
  }

  async #close(): Promise<void> {
    await Promise.resolve(); // so that no listener runs inside the call of `close`
    for (const connection of this.#connections.values()) connection.close();
    this.#waiters.rejectAll(new ClosedError('the transport'));
  }
}
