import type { NodeId } from '../../../core/node-id.ts';
import {
  trySend,
  type Channel,
  type ChannelListener,
  type ChannelOptions,
  type DropReason,
  type LocalEnd,
  type SendQueue,
  type Transport,
  type TransportStatus,
} from '../../../core/transport.ts';
import { VOLUME_ID_LENGTH } from './volume.ts';

/**
 * A wrapper around the transport of a pod. It blocks all messages until it is opened for a cluster. It then appends the
 * cluster's name to each channel name, so that two clusters with the same member ids never exchange log messages.
 */
export class GatedTransport implements Transport {
  readonly id: NodeId;
  readonly #transport: Transport;
  readonly #channels = new Map<string, GatedChannel>();
  #cluster: string | null = null;

  constructor(transport: Transport) {
    this.id = transport.id;
    this.#transport = transport;
  }

  /**
   * Returns the underlying transport, on which clients are served. A transport that is not gated is returned unchanged.
   */
  static unwrap(transport: Transport): Transport {
    return transport instanceof GatedTransport ? transport.#transport : transport;
  }

  /** Lets the messages of this cluster pass. Call it only once. */
  open(cluster: string): void {
    this.#cluster = cluster;
    for (const channel of this.#channels.values()) channel.open(cluster);
  }

  channel(name: string, options?: ChannelOptions): Channel {
    const existing = this.#channels.get(name);
    if (existing !== undefined) return existing;
    const channelOf = (cluster: string): Channel =>
      this.#transport.channel(cluster === '' ? name : `${name}@${cluster}`, options);
    const channel = new GatedChannel(name, channelOf);
    this.#channels.set(name, channel);
    if (this.#cluster !== null) channel.open(this.#cluster);
    return channel;
  }

  setAddress(id: NodeId, address: string | null): void {
    this.#transport.setAddress(id, address);
  }

  status(): TransportStatus {
    return this.#transport.status();
  }

  close(): Promise<void> {
    return this.#transport.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

class GatedChannel implements Channel {
  readonly name: string;
  readonly supports: Channel['supports'];
  readonly #channelOf: (cluster: string) => Channel;
  #channel: Channel | null = null;
  #listener: ChannelListener | null = null;
  #stopListening: (() => void) | undefined;

  /** @throws InvalidOptionError if the name would be too long with a cluster suffix */
  constructor(name: string, channelOf: (cluster: string) => Channel) {
    this.name = name;
    // The cluster is not known yet, so use a placeholder name of the same length.
    this.supports = channelOf('0'.repeat(VOLUME_ID_LENGTH)).supports;
    this.#channelOf = channelOf;
  }

  open(cluster: string): void {
    this.#channel = this.#channelOf(cluster);
    if (this.#listener !== null) this.#stopListening = this.#channel.listen(this.#listener);
  }

  send(to: NodeId, message: unknown): boolean {
    return this.trySend(to, message) === null;
  }

  trySend(to: NodeId, message: unknown): DropReason | null {
    return this.#channel === null ? 'unreachable' : trySend(this.#channel, to, message);
  }

  maxBytesTo(to: NodeId): number | undefined {
    return this.#channel?.maxBytesTo?.(to);
  }

  sendQueueTo(to: NodeId): SendQueue | null | undefined {
    return this.#channel === null ? null : this.#channel.sendQueueTo?.(to);
  }

  localEnd(): LocalEnd | undefined {
    return (this.#channel ?? this.#channelOf('0'.repeat(VOLUME_ID_LENGTH))).localEnd?.();
  }

  listen(listener: ChannelListener): () => void {
    this.#stopListening = this.#channel?.listen(listener);
    this.#listener = listener;
    return () => {
      this.#listener = null;
      this.#stopListening?.();
    };
  }
}
