import type { Codec } from './codec.js';
import type { NodeId } from './node-id.js';

/**
 * Carries messages between nodes with datagram semantics: a message may be lost, duplicated or reordered; it is never
 * corrupted and never delivered to another node. Nothing here waits for anything.
 */
export interface Transport extends AsyncDisposable {
  /** The node at this end. */
  readonly id: NodeId;
  /**
   * The channel of that name, made on first use. Protocols that share a transport use one channel each; both ends of a
   * channel use the same name, and the same codec.
   */
  channel(name: string, options?: ChannelOptions): Channel;
  /**
   * Says where a node is reached, in the form the transport uses (for TCP `host:port`); `null` forgets it. A node
   * without an address can still be answered while it is connected. That of this node itself is checked, and changes nothing.
   *
   * @throws InvalidOptionError when it is no node id, or no address in that form
   */
  setAddress(id: NodeId, address: string | null): void;
  /** Counters and queue sizes, as of now. */
  status(): TransportStatus;
  /** Stops listening, closes connections, frees the port. Closing twice is harmless. */
  close(): Promise<void>;
}

/** What a protocol may say of its {@link Channel}; the first that says something counts. */
export interface ChannelOptions {
  /**
   * Turns the messages of this channel into bytes, where the transport does so at all: for protocols that have a form of
   * their own for messages of which there are many. The transports over UDP and over message ports warn of it,
   * and take only their option `codecs`. @defaultValue that of the transport
   */
  readonly codec?: Codec;
  /**
   * Sends each message of this channel over a connection, where the transport has datagrams as well: for what must not be lost for
   * its size alone, and to find out whether connections work where datagrams do not. Each side decides for what it sends.
   *
   * @defaultValue `false`: what fits into a datagram travels as one
   */
  readonly stream?: boolean;
}

/** One protocol's share of a {@link Transport}. */
export interface Channel {
  /** The name that both ends use. */
  readonly name: string;
  /** What this channel promises beyond datagrams. */
  readonly supports: ChannelSupport;
  /**
   * Hands a message over for sending and returns at once. Never throws for an unreachable peer. `false`: it was
   * dropped here (not connected, queue full, too large, closed); `true` promises nothing.
   *
   * @throws QuorateError with code `not-encodable` when the message holds what messages must not hold
   */
  send(to: NodeId, message: unknown): boolean;
  /**
   * As `send`, and says why the message was dropped here; `null` when it was not. May be left out by a transport of your own:
   * call {@link trySend}, which does without it.
   */
  trySend?(to: NodeId, message: unknown): DropReason | null;
  /**
   * The largest encoded message that flows to this peer, in bytes: what it takes, or what this side sends, whichever is less.
   * `undefined` while it is not connected. May be left out where all nodes have the same limit.
   */
  maxBytesTo?(to: NodeId): number | undefined;
  /**
   * Starts delivery to `listener`, at most one at a time; what arrives while none listens is dropped.
   *
   * @returns a function that stops delivery
   * @throws QuorateError with code `channel-in-use` when somebody listens already
   */
  listen(listener: ChannelListener): () => void;
}

/**
 * Why a {@link Channel} dropped a message at once. `unreachable`: the peer is not connected, or has no address. `queue-full`: too
 * much waits to be sent to it. `too-large`: the message is larger than one of the two sides takes, now and always. `closed`: the
 * transport is. `dropped`: the transport does not say why.
 */
export type DropReason = 'unreachable' | 'queue-full' | 'too-large' | 'closed' | 'dropped';

/** Sends a message, and returns why it was dropped at once; `null` when it was not. For any {@link Channel}. */
export function trySend(channel: Channel, to: NodeId, message: unknown): DropReason | null {
  if (channel.trySend !== undefined) return channel.trySend(to, message);
  return channel.send(to, message) ? null : 'dropped';
}

/** Receives what arrives on a {@link Channel}. Calls never happen inside `send` or `listen`. */
export interface ChannelListener {
  /** A message arrived. It comes from outside: parse it before use. */
  message(from: NodeId, message: unknown): void;
  /** The transport noticed that a peer came or went. A hint, never a proof. */
  peer?(id: NodeId, up: boolean): void;
}

/** What a {@link Channel} promises. */
export interface ChannelSupport {
  /** Messages between two nodes that both stay connected arrive in the order in which they were sent. */
  readonly ordered: boolean;
  /** The largest encoded message, in bytes. */
  readonly maxBytes: number;
  /**
   * The largest encoded message that travels as one datagram, in bytes. Larger ones need a connection, so protocols that fill up
   * their messages stop here. Left out by transports that carry all messages in the same way, up to `maxBytes`.
   */
  readonly maxDatagramBytes?: number;
}

/** What a {@link Transport} counted since it was made. */
export interface TransportStatus {
  /** The address that others can dial; `null` when this transport does not listen. */
  readonly address: string | null;
  /** The peers that are known, by id. */
  readonly peers: readonly PeerStatus[];
  /** Connections or messages from outside that were refused, by reason. */
  readonly refused: Readonly<Record<string, number>>;
}

/** Why a {@link Transport} has no connection with a peer. */
export type PeerProblemReason =
  /** Nothing listens at its address. */
  | 'not-listening'
  /** No answer came in time. */
  | 'no-answer'
  /** The host name in its address is not known. */
  | 'unknown-host'
  /** The connection was accepted, and closed without a word: only one side may have TLS, or a proxy finds nobody behind it. */
  | 'hung-up'
  /** Dialing fails in another way. */
  | 'unreachable'
  /** It has another option `cluster`. */
  | 'other-cluster'
  /** It has another option `secret`, or only one of the two nodes has one. */
  | 'other-secret'
  /** One of the two certificates is missing, expired, signed by a foreign authority, or for another node. */
  | 'certificate'
  /** Only one of the two nodes has TLS. */
  | 'tls'
  /** It speaks another version of the protocol. */
  | 'other-version'
  /** What answers at its address is not a node of this library. */
  | 'other-program'
  /** Another node is at its address. */
  | 'other-member'
  /** Two processes use one id. */
  | 'same-id'
  /** One of the two nodes refuses the other for another reason. */
  | 'refused';

/** What keeps a {@link Transport} from a peer, as it noticed last. Plain data, for people; programs compare `reason`. */
export interface PeerProblem {
  readonly reason: PeerProblemReason;
  /** What is wrong, such as `nothing listens at 10.0.0.3:7000`. */
  readonly message: string;
  /** What to do about it. */
  readonly remedy: string;
}

/** What a {@link Transport} knows of one peer. */
export interface PeerStatus {
  readonly id: NodeId;
  /**
   * Where it is dialled, as `setAddress` or an option said, perhaps in another form; `null` when it is not. Left out where
   * addresses are not used. Nodes take back only what they find here: others go on dialling members that were removed.
   */
  readonly address?: string | null;
  /** Whether messages can flow now, as far as is known. */
  readonly connected: boolean;
  /**
   * What the peer can do beyond the first version of this library, as it said when it last connected. A newer form of a message
   * goes only to peers that name its feature. Left out by transports without a greeting, and while nothing is known.
   */
  readonly features?: readonly string[];
  /**
   * What went wrong last between this node and the peer. Left out while they are connected, except for `same-id`, and by
   * transports that do not know.
   */
  readonly problem?: PeerProblem;
  /** Messages handed over and not dropped here. */
  readonly sent: number;
  /** Messages delivered here. */
  readonly received: number;
  /** Bytes of the messages that were sent, and of those that were delivered. Left out by transports that have no bytes. */
  readonly sentBytes?: number;
  readonly receivedBytes?: number;
  /** Messages dropped here, for whatever reason. */
  readonly dropped: number;
  /** Bytes waiting to be sent. */
  readonly queuedBytes: number;
}
