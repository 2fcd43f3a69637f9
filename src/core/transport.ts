import type { Clock } from './clock.ts';
import type { Codec } from './codec.ts';
import type { NodeId } from './node-id.ts';

/**
 * Carries messages between nodes with datagram semantics. A message may be lost, duplicated or reordered, but is never
 * corrupted or delivered to the wrong node. Sending never waits.
 */
export interface Transport extends AsyncDisposable {
  /** The id of the local node. */
  readonly id: NodeId;
  /**
   * Returns the channel with this name, and creates it on first use. Protocols that share a transport use one channel
   * each. Both ends of a channel must use the same name and codec.
   */
  channel(name: string, options?: ChannelOptions): Channel;
  /**
   * Sets the address of a node, in the transport's format (`host:port` for TCP); `null` removes it. A node without an
   * address can still get replies while it is connected. An address for the local node is validated, but has no effect.
   *
   * @throws InvalidOptionError if the node id or the address is invalid
   */
  setAddress(id: NodeId, address: string | null): void;
  /** Counters and queue sizes, as of now. */
  status(): TransportStatus;
  /** Whether a peer's packets have told this transport where to reach it. @internal */
  hasLearnedAddress?(id: NodeId): boolean;
  /** Stops listening, closes connections, frees the port. Closing twice is harmless. */
  close(): Promise<void>;
}

/**
 * Options of a {@link Channel}. If several calls open the same channel, the first call that sets an option decides its
 * value.
 */
export interface ChannelOptions {
  /**
   * Encodes the messages of this channel, on transports that encode messages. Use it if a protocol has its own format
   * for frequent messages. The UDP and message port transports refuse it: name the codec in their option `codecs`.
   *
   * @defaultValue the codec of the transport
   */
  readonly codec?: Codec;
  /**
   * Sends every message of this channel over a connection, even if the transport also has datagrams. Use it for
   * messages that must not be lost because of their size, or to test whether connections work where datagrams do not.
   * It affects only what this side sends.
   *
   * @defaultValue `false`: a message that fits into a datagram is sent as one
   */
  readonly stream?: boolean;
  /** The name of another channel, whose messages this channel's messages neither overtake nor fall behind. @internal */
  readonly orderedWith?: string;
  /** Whether the protocol limits its own data in flight, so that a connection need not hold its messages back. @internal */
  readonly hasFlowControl?: boolean;
}

/**
 * A named part of a {@link Transport} that carries the messages of one protocol.
 *
 * In a custom implementation, `send` must return `false` when too many messages wait. Otherwise the underlying socket
 * or port queues without a limit. `send` must not call a listener, and the memory of a delivered message must not be
 * reused.
 *
 * `listen` reports the peers that are already connected, in a later microtask and never within the call. The
 * transport's `close` tells its own listeners that the peers are gone before it resolves. Nothing is delivered after
 * that.
 */
export interface Channel {
  /** The name that both ends use. */
  readonly name: string;
  /** The ordering guarantee and size limits of this channel. */
  readonly supports: ChannelSupport;
  /**
   * Queues a message for sending and returns at once. Never throws for an unreachable peer. Returns `false` if the
   * message was dropped locally (not connected, queue full, too large or closed). `true` does not guarantee delivery.
   *
   * @throws QuorateError with code `not-encodable` if the message contains a value that cannot be encoded
   */
  send(to: NodeId, message: unknown): boolean;
  /**
   * Like `send`, but returns why the message was dropped locally, or `null` if it was not. A custom transport may omit
   * this method, so callers should use {@link trySend}, which works without it.
   */
  trySend?(to: NodeId, message: unknown): DropReason | null;
  /**
   * The size limit for an encoded message to this peer, in bytes: the lower of the peer's limit and the local limit.
   * `undefined` while the peer is not connected. A transport may omit this method if all nodes have the same limit.
   */
  maxBytesTo?(to: NodeId): number | undefined;
  /**
   * The estimated largest message that reaches this peer, for sizing batches; `Infinity` until a message is rejected in
   * transit. `undefined` if `maxBytesTo` is certain.
   *
   * @internal
   */
  advisedBytesTo?(to: NodeId): number | undefined;
  /**
   * The queue that `drained` watches. `null` if the peer is unreachable, and `undefined` if the queue is not known.
   *
   * @internal
   */
  sendQueueTo?(to: NodeId): SendQueue | null | undefined;
  /**
   * Describes this side of the channel, as of now. A custom transport may omit this method, but without it
   * `openRequests` cannot deliver a node's requests to itself.
   */
  localEnd?(): LocalEnd | undefined;
  /**
   * Starts delivering messages to `listener`. A channel has at most one listener, and drops incoming messages while it
   * has none.
   *
   * @returns a function that stops delivery
   * @throws QuorateError with code `channel-in-use` if the channel already has a listener
   */
  listen(listener: ChannelListener): () => void;
}

/** The messages that wait to be sent to one peer. */
export interface SendQueue {
  /** The size of the queue. A queue of messages that are not encoded counts each as one byte. */
  readonly queuedBytes: number;
  /** The clock of a simulated network. */
  readonly clock?: Clock | null;
  /**
   * Set by `drained`. The transport calls each watcher with the number of bytes that have just left the queue, or with
   * `null` if the connection has ended.
   */
  watchers?: Set<(bytes: number | null) => void>;
  /** How often `drained` has waited for this queue. */
  waits?: number;
}

/** Tells the watchers of a queue how many bytes have left it, or with `null` that the connection has ended. @internal */
export function reportDrain(queue: SendQueue, bytes: number | null): void {
  queue.watchers?.forEach((watcher) => watcher(bytes));
}

/** The local side of a {@link Channel}: what is needed to treat a node's message to itself like any other. */
export interface LocalEnd {
  /** The id of the local node. */
  readonly id: NodeId;
  /** The codec of the channel. Absent if the transport does not encode messages. */
  readonly codec?: Codec | null | undefined;
  /** Whether the transport is closed. */
  readonly isClosed?: boolean | undefined;
  /** Whether the transport reaches every peer by its id. @internal */
  readonly needsNoAddresses?: boolean | undefined;
}

/**
 * Why a {@link Channel} dropped a message locally. `unreachable`: the peer is not connected, or has no address.
 * `queue-full`: the send queue for the peer is full. `too-large`: the message exceeds the size limit of one side, so a
 * retry cannot help. `closed`: the transport is closed. `dropped`: the transport gives no reason.
 */
export type DropReason = 'unreachable' | 'queue-full' | 'too-large' | 'closed' | 'dropped';

/** Sends a message on any {@link Channel}. Returns why it was dropped locally, or `null` if it was not. */
export function trySend(channel: Channel, to: NodeId, message: unknown): DropReason | null {
  if (channel.trySend !== undefined) return channel.trySend(to, message);
  return channel.send(to, message) ? null : 'dropped';
}

/** Receives what arrives on a {@link Channel}. Calls never happen inside `send` or `listen`. */
export interface ChannelListener {
  /** Called when a message arrives. The message is untrusted: validate it before use. */
  message(from: NodeId, message: unknown): void;
  /** Called when the transport notices that a peer connected or disconnected. This is only a hint. */
  peer?(id: NodeId, up: boolean): void;
  /**
   * Called instead of `peer(id, false)` if the connection ended because the transport on either side stopped waiting
   * for the other. The peer may only be slow. `peer(id, false)` follows if its process then turns out to be gone.
   *
   * @internal
   */
  timedOut?(id: NodeId): void;
}

/** The ordering guarantee and size limits of a {@link Channel}. */
export interface ChannelSupport {
  /**
   * Whether this channel's messages between two nodes arrive in the order in which they were sent, as long as the nodes
   * stay connected. Messages of different channels can overtake each other.
   */
  readonly ordered: boolean;
  /** The largest encoded message, in bytes. */
  readonly maxBytes: number;
  /**
   * The largest encoded message that fits into one datagram, in bytes. Larger messages need a connection, so protocols
   * that pack their messages stop at this size. Absent if the transport sends all messages up to `maxBytes` in the same
   * way.
   */
  readonly maxDatagramBytes?: number;
}

/** The peers of a {@link Transport}, and its counters since it was created. */
export interface TransportStatus {
  /** The address that others can dial; `null` when this transport does not listen. */
  readonly address: string | null;
  /**
   * The peers that are known, by id.
   *
   * If an unreachable peer is not listed, the transport has no address for it.
   */
  readonly peers: readonly PeerStatus[];
  /** How many incoming connections or messages were refused, by reason. */
  readonly refused: Readonly<Record<string, number>>;
  /**
   * Why incoming packets were dropped recently: they were damaged, too large, or from another cluster. A problem is
   * cleared 3 seconds after its last packet if an intact one has arrived since, and otherwise after a minute. Absent if
   * there is none. Of this library's transports, only those from `createTransport` set it.
   */
  readonly problems?: readonly PeerProblem[];
}

/** Why a {@link Transport} has no connection with a peer. */
export type PeerProblemReason =
  /** Nothing listens at its address. */
  | 'not-listening'
  /** No answer came in time. */
  | 'no-answer'
  /** The host name in its address is not known. */
  | 'unknown-host'
  /**
   * The connection was accepted and then closed with no data. Perhaps only one side uses TLS, or a proxy has no
   * backend.
   */
  | 'hung-up'
  /** Dialing fails in another way. */
  | 'unreachable'
  /** The peer has a different `cluster` option, or its log has another cluster id. */
  | 'other-cluster'
  /** The peer has a different `secret` option, or only one of the two nodes has one. */
  | 'other-secret'
  /**
   * One of the two certificates is missing, expired, signed by an untrusted certificate authority, or for another node.
   */
  | 'certificate'
  /** Only one of the two nodes has TLS. */
  | 'tls'
  /** The peer uses a different protocol version. */
  | 'other-version'
  /** The program at the peer's address is not a node of this library. */
  | 'other-program'
  /** A different node is at the peer's address. */
  | 'other-member'
  /** Two processes use one id. */
  | 'same-id'
  /** One of the two nodes refuses the other for another reason. */
  | 'refused';

/**
 * The last problem that kept a {@link Transport} from reaching a peer. Plain data. The strings are human-readable;
 * programs should check `reason`.
 */
export interface PeerProblem {
  readonly reason: PeerProblemReason;
  /** What is wrong, such as `nothing listens at 10.0.0.3:7000`. */
  readonly message: string;
  /** What an operator can do to fix the problem. */
  readonly remedy: string;
}

/** What a {@link Transport} knows about one peer. */
export interface PeerStatus {
  readonly id: NodeId;
  /**
   * The address used to connect to the peer, from `setAddress` or an option, possibly in a different form; `null` if
   * there is none. Absent if the transport does not use addresses. When a member is removed, a cluster node clears its
   * address only if this field shows it. So a transport that omits this field keeps dialling removed members.
   */
  readonly address?: string | null;
  /** Whether messages can flow now, as far as is known. */
  readonly connected: boolean;
  /**
   * Whether the open connection is encrypted, by the option `secret` or by TLS. Absent while the peer is disconnected,
   * and on transports other than TCP and WebSocket.
   */
  readonly encrypted?: boolean;
  /**
   * The protocol features that the peer announced when it last connected. Absent until known, and on transports without
   * a handshake.
   */
  readonly features?: readonly string[];
  /**
   * The last problem between this node and the peer. Absent while they are connected (unless the reason is `same-id`,
   * or only large packets fail), and on transports that do not track problems.
   */
  readonly problem?: PeerProblem;
  /** Messages accepted for sending, not counting those dropped locally. */
  readonly sent: number;
  /** Messages received from the peer and delivered locally. */
  readonly received: number;
  /**
   * The total size of the messages sent to the peer, in bytes. `receivedBytes` is the same for messages from the peer.
   * Absent on transports that do not encode messages.
   */
  readonly sentBytes?: number;
  readonly receivedBytes?: number;
  /** The number of messages that this node dropped, for any reason. */
  readonly dropped: number;
  /** Bytes waiting to be sent. */
  readonly queuedBytes: number;
}
