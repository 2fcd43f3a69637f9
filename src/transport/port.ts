/** The channel class that all built-in transports use, and the interface through which it calls its transport. */
import { callListeners } from '../core/call-listener.ts';
import type { Codec } from '../core/codec.ts';
import { inMicrotask } from '../core/microtask.ts';
import type { NodeId } from '../core/node-id.ts';
import type { Channel, ChannelListener, ChannelSupport, DropReason, LocalEnd, SendQueue } from '../core/transport.ts';

/** What a {@link LocalChannel} needs from the transport that it belongs to. */
export interface ChannelHost {
  readonly id: NodeId;
  readonly isOpen: boolean;
  readonly needsNoAddresses?: boolean;
  /** The registry of channels that have a listener. See `Channels`. */
  readonly channels: {
    attach(channel: LocalChannel): void;
    detach(channel: LocalChannel): void;
  };
  /** The peers that are currently connected. */
  connectedPeers(): Iterable<NodeId>;
  /** See `Channel.trySend`. */
  trySend(channel: LocalChannel, to: NodeId, message: unknown): DropReason | null;
  /** See `Channel.maxBytesTo`. */
  maxBytesTo(to: NodeId, channel: LocalChannel): number | undefined;
  /** See `Channel.advisedBytesTo`. */
  advisedBytesTo?(to: NodeId): number;
  /** See `Channel.sendQueueTo`. */
  sendQueueTo?(to: NodeId): SendQueue | null;
}

/** The longest name of a channel, in characters. */
export const MAX_CHANNEL_NAME_LENGTH = 64;

const PRINTABLE = /^[\x21-\x7e]+$/;

/** Whether a value from outside is a valid name of a channel: 1 to 64 printable ASCII characters, no spaces. */
export function isChannelName(value: unknown): value is string {
  return typeof value === 'string' && value.length <= MAX_CHANNEL_NAME_LENGTH && PRINTABLE.test(value);
}

/**
 * Decodes a channel's messages in place of `codec.decode`, so that the channel's owner can refuse one that needs too
 * much memory.
 *
 * @throws as a codec does for a malformed message
 */
export type DecodingGuard = (codec: Codec, bytes: Uint8Array) => unknown;

/**
 * The `Channel` implementation shared by all built-in transports. It has at most one listener, which also learns of
 * peers that connected earlier.
 */
export class LocalChannel implements Channel {
  readonly name: string;
  readonly supports: ChannelSupport;
  readonly #host: ChannelHost;
  #listener: ChannelListener | null = null;
  #guard: DecodingGuard | null = null;
  /**
   * Whether the listener has received the initial peers. Peer events are suppressed until then, to avoid duplicates.
   */
  #hasAnnouncedPeers = false;

  constructor(name: string, supports: ChannelSupport, host: ChannelHost) {
    this.name = name;
    this.supports = supports;
    this.#host = host;
  }

  get hasListener(): boolean {
    return this.#listener !== null;
  }

  send(to: NodeId, message: unknown): boolean {
    return this.#host.trySend(this, to, message) === null;
  }

  trySend(to: NodeId, message: unknown): DropReason | null {
    return this.#host.trySend(this, to, message);
  }

  maxBytesTo(to: NodeId): number | undefined {
    return this.#host.maxBytesTo(to, this);
  }

  advisedBytesTo(to: NodeId): number | undefined {
    return this.#host.advisedBytesTo?.(to);
  }

  sendQueueTo(to: NodeId): SendQueue | null | undefined {
    return this.#host.sendQueueTo?.(to);
  }

  localEnd(this: LocalChannel & { readonly codec?: Codec | null }): LocalEnd {
    const { id, isOpen, needsNoAddresses } = this.#host;
    return { id, codec: this.codec, isClosed: !isOpen, needsNoAddresses };
  }

  guardDecoding(guard: DecodingGuard): void {
    this.#guard = guard;
  }

  /** Decodes a message from a peer. @throws if the message is malformed */
  decode(codec: Codec, bytes: Uint8Array): unknown {
    return this.#guard === null ? codec.decode(bytes) : this.#guard(codec, bytes);
  }

  listen(listener: ChannelListener): () => void {
    this.#host.channels.attach(this);
    this.#listener = listener;
    this.#hasAnnouncedPeers = false;
    inMicrotask(() => this.#announcePeers(listener));
    let isStopped = false;
    return () => {
      if (isStopped) return;
      isStopped = true;
      this.#listener = null;
      this.#host.channels.detach(this);
    };
  }

  /** Hands a message to the listener. `callListeners` keeps an error in the listener from reaching the transport. */
  deliver(from: NodeId, message: unknown): void {
    const listener = this.#listener;
    if (listener !== null) callListeners(() => listener.message(from, message));
  }

  /** Notifies the listener that a peer has connected or disconnected. */
  notify(id: NodeId, up: boolean): void {
    const listener = this.#listener;
    if (this.#hasAnnouncedPeers && listener?.peer !== undefined) callListeners(() => listener.peer!(id, up));
  }

  /** Notifies the listener that a timeout has ended a peer's connection. */
  notifyTimedOut(id: NodeId): void {
    const listener = this.#listener;
    if (listener?.timedOut === undefined) this.notify(id, false);
    else if (this.#hasAnnouncedPeers) callListeners(() => listener.timedOut!(id));
  }

  /** Notifies the listener that a peer is gone, unless `notifyTimedOut` has already reported it as disconnected. */
  notifyGone(id: NodeId): void {
    if (this.#listener?.timedOut !== undefined) this.notify(id, false);
  }

  #announcePeers(listener: ChannelListener): void {
    if (this.#listener !== listener || this.#hasAnnouncedPeers) return;
    this.#hasAnnouncedPeers = true;
    for (const id of this.#host.connectedPeers()) {
      if (this.#listener === listener) callListeners(() => listener.peer?.(id, true));
    }
  }
}
