import { LinkedMap } from '../../../base/collections/linked-map.ts';
import { copyBytes } from '../../../base/core/bytes.ts';
import { checkNodeId, isNodeId, type NodeId } from '../../../base/core/node-id.ts';
import {
  reportDrain,
  type Channel,
  type ChannelOptions,
  type DropReason,
  type PeerProblem,
  type PeerStatus,
  type SendQueue,
  type Transport,
  type TransportStatus,
} from '../../../base/core/transport.ts';
import { Channels } from '../channels.ts';
import { CodecChannel } from '../codec-port.ts';
import { Counters } from '../counters.ts';
import type { LocalChannel, ChannelHost } from '../port.ts';
import { AddressCheck, ECHO_CHANNEL, PROBE_CHANNEL } from './address-check.ts';
import {
  damagedProblem,
  DroppedPackets,
  otherClusterProblem,
  oversizedProblem,
  unreadableProblem,
  type DropKind,
} from './dropped-packets.ts';
import { checkAddress, type CheckedOptions } from './options.ts';
import { asByteArray, encodePacket, parsePacket, type Packet } from './packet.ts';
import { Peer } from './peer.ts';
import { failureOfError, failureOfResult, type SendFailure } from './send-failure.ts';

/** A transport whose packets your own code delivers, made by `createTransport`. */
export interface CustomTransport extends Transport {
  /** The option `address`; `null` without it. */
  readonly address: string | null;
  /**
   * Accepts an incoming packet, and copies it. Never throws: unusable packets are dropped and counted in
   * `status().refused`. A packet that is damaged, too large or from another cluster, and a value that is not bytes,
   * also show in `status().problems`, and the first of a series goes to `onError` or `log`. Packets for other nodes are
   * only counted, so `send` may broadcast.
   */
  receive(packet: ArrayBufferLike | ArrayBufferView): void;
}

/** The limit on tracked peers. It bounds memory, since incoming packets can claim any number of sender ids. */
const MAX_PEERS = 4096;

/**
 * Each queued packet counts as at least this many bytes against `maxQueuedBytes`, because even a tiny packet holds a
 * pending `send` call in memory.
 */
const MIN_CHARGED_BYTES = 4096;

/**
 * The transport that `createTransport` returns. It sends packets through the user's `send` function, and routes
 * received packets to channels.
 */
export class CustomNode implements CustomTransport, ChannelHost {
  readonly id: NodeId;
  readonly channels: Channels<CodecChannel>;
  readonly #options: CheckedOptions;
  readonly #refused = new Counters();
  readonly #dropped: DroppedPackets;
  readonly #addresses: Map<NodeId, string>;
  /**
   * The addresses that the user configured, as opposed to addresses restored from a replicated log. They take
   * precedence over the reply address (`replyTo`) in a peer's packets.
   */
  readonly #userAddresses: Map<NodeId, string>;
  /** Known peers in LRU order, least recently used first. */
  readonly #peers = new LinkedMap<NodeId, Peer>();
  #closing: Promise<void> | null = null;

  constructor(options: CheckedOptions) {
    this.id = options.id;
    this.receive = this.receive.bind(this); // it is often passed as a listener
    this.#options = options;
    this.#dropped = new DroppedPackets(options.report);
    this.#addresses = new Map(options.addresses);
    this.#userAddresses = new Map(options.addresses);
    const supports = { ordered: false, maxBytes: options.maxMessageBytes };
    this.channels = new Channels(this.#refused, (name) => new CodecChannel(name, supports, this, options));
  }

  get address(): string | null {
    return this.#options.address;
  }

  channel(name: string, options?: ChannelOptions): Channel {
    const channel = this.channels.open(name, options);
    channel.setCodecIfUnset(options?.codec);
    return channel;
  }

  setAddress(id: NodeId, address: string | null, options?: { readonly stored?: boolean }): void {
    checkNodeId('id', id);
    if (address !== null) checkAddress('address', address);
    if (address === null || id === this.id) this.#addresses.delete(id);
    else this.#addresses.set(id, address);
    if (address === null) this.#userAddresses.delete(id);
    else if (options?.stored !== true) this.#userAddresses.set(id, address);
    const peer = this.#peers.get(id);
    if (peer !== undefined) this.#updateAddressCheck(peer);
  }

  receive(value: ArrayBufferLike | ArrayBufferView): void {
    if (this.#closing !== null) return;
    const { clusters, maxMessageBytes } = this.#options;
    const bytes = asByteArray(value);
    const packet = bytes === null ? null : parsePacket(copyBytes(bytes));
    if (packet === null) return this.#drop('malformed', damagedProblem(this.id, value));
    if (packet.to !== this.id) return this.#refused.add('unexpected-id');
    if (!clusters.includes(packet.cluster ?? null))
      return this.#drop('cluster', otherClusterProblem(packet, clusters[0] ?? null));
    if (packet.body.length > maxMessageBytes) return this.#drop('too-large', oversizedProblem(packet, maxMessageBytes));
    if (packet.channel === PROBE_CHANNEL) return this.#echo(packet);
    if (packet.channel === ECHO_CHANNEL) return this.#peers.get(packet.from)?.addressCheck?.recordEcho(packet.body);
    const channel = this.channels.listening(packet.channel);
    if (channel === null) return;
    let message: unknown;
    try {
      message = channel.codec.decode(packet.body);
    } catch {
      return this.#drop('malformed', unreadableProblem(packet));
    }
    this.#dropped.recordAccepted();
    const peer = this.#recordSender(packet);
    peer.counts.received++;
    peer.addressCheck?.recordPacket();
    channel.deliver(packet.from, message);
  }

  #recordSender({ from, replyTo }: Packet): Peer {
    const peer = this.#peer(from);
    if (peer.replyTo === replyTo) return peer;
    peer.replyTo = replyTo;
    this.#updateAddressCheck(peer);
    return peer;
  }

  #updateAddressCheck(peer: Peer): void {
    const { id, replyTo, addressCheck } = peer;
    const stored = this.#addresses.get(id) ?? replyTo;
    const fallback = this.#userAddresses.get(id) ?? replyTo;
    if (replyTo === '' || stored === replyTo || stored === fallback) peer.addressCheck = null;
    else if (addressCheck?.stored !== stored || addressCheck.fallback !== fallback)
      peer.addressCheck = new AddressCheck(
        stored,
        fallback,
        (to, body) => void this.#sendControl(peer, to, PROBE_CHANNEL, body),
      );
  }

  /**
   * Echoes an address probe (see `AddressCheck`). The echo also goes to the sender's fallback address, in case the
   * sender has moved too.
   */
  #echo(probe: Packet): void {
    const peer = this.#recordSender(probe);
    for (const address of new Set([this.#addressOf(peer.id), peer.addressCheck?.fallback]))
      if (address !== undefined) void this.#sendControl(peer, address, ECHO_CHANNEL, probe.body);
  }

  /**
   * Sends an address probe or its echo. Failures are not reported, because the address being tested may not be the
   * address that messages use.
   */
  async #sendControl(peer: Peer, address: string, channel: string, body: Uint8Array): Promise<void> {
    const { id, counts } = peer;
    if (counts.queuedBytes >= this.#options.maxQueuedBytes || body.length > MIN_CHARGED_BYTES) return;
    counts.queuedBytes += MIN_CHARGED_BYTES;
    await Promise.resolve()
      .then(() => this.#options.send(this.#encode(id, channel, body), { id, address }))
      .then((result) => failureOfResult(result, id, body.length)) // releases the body of an error response
      .catch(() => {});
    counts.queuedBytes -= MIN_CHARGED_BYTES;
    reportDrain(peer, MIN_CHARGED_BYTES);
  }

  #encode(to: NodeId, channel: string, body: Uint8Array): Uint8Array<ArrayBuffer> {
    const { clusters, address } = this.#options;
    return encodePacket({ cluster: clusters[0] ?? null, from: this.id, replyTo: address ?? '', to, channel, body });
  }

  #drop(kind: DropKind, problem: PeerProblem): void {
    this.#refused.add(kind);
    this.#dropped.recordDrop(kind, problem);
  }

  status(): TransportStatus {
    const ids = new Set([...this.#addresses.keys(), ...Array.from(this.#peers.values(), ({ id }) => id)]);
    const peers = Array.from(ids, (id) => this.#statusOf(this.#peers.get(id) ?? new Peer(id)));
    const { problems } = this.#dropped;
    return {
      address: this.#closing === null ? this.#options.address : null,
      peers,
      refused: this.#refused.toRecord(),
      ...(problems.length > 0 && { problems }),
    };
  }

  #statusOf({ id, counts, isReached, problem }: Peer): PeerStatus {
    return {
      id,
      ...(this.#options.address !== null && { address: this.#addresses.get(id) ?? null }),
      connected: this.#closing === null && isReached && this.#addressOf(id) !== undefined,
      ...(problem !== undefined && { problem }),
      ...counts,
    };
  }

  hasLearnedAddress(id: NodeId): boolean {
    return Boolean(this.#peers.get(id)?.replyTo);
  }

  close(): Promise<void> {
    for (const peer of this.#peers.values()) reportDrain(peer, null);
    return (this.#closing ??= Promise.resolve().then(async () => void (await this.#options.close())));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  // The ChannelHost methods, which channels call.

  get isOpen(): boolean {
    return this.#closing === null;
  }

  /** Always empty: this transport has no connections, so listeners get no peer events. */
  connectedPeers(): Iterable<NodeId> {
    return [];
  }

  maxBytesTo(to: NodeId): number | undefined {
    return this.#addressOf(to) === undefined ? undefined : this.#options.maxMessageBytes;
  }

  advisedBytesTo(to: NodeId): number {
    return this.#peers.get(to)?.advisedBytes ?? Infinity;
  }

  sendQueueTo(to: NodeId): SendQueue | null {
    return this.isOpen && this.#addressOf(to) !== undefined ? this.#peer(to) : null;
  }

  trySend(channel: LocalChannel, to: NodeId, message: unknown): DropReason | null {
    if (this.#closing !== null) return 'closed';
    const address = this.#addressOf(to);
    if (address === undefined) return 'unreachable';
    const { maxMessageBytes, maxQueuedBytes } = this.#options;
    const body = (channel as CodecChannel).encode(message);
    const peer = this.#peer(to);
    const { counts } = peer;
    const isTooLarge = body.length > maxMessageBytes || peer.exceedsKnownLimit(body.length);
    if (isTooLarge || counts.queuedBytes >= maxQueuedBytes) {
      counts.dropped++;
      return isTooLarge ? 'too-large' : 'queue-full';
    }
    const packet = this.#encode(to, channel.name, body);
    void this.#sendPacket(packet, body.length, peer, address);
    return null;
  }

  async #sendPacket(packet: Uint8Array<ArrayBuffer>, messageBytes: number, peer: Peer, address: string): Promise<void> {
    const packetBytes = packet.length; // `send` may transfer the packet, which empties it
    const queuedBytes = Math.max(packetBytes, MIN_CHARGED_BYTES);
    peer.counts.sent++;
    peer.counts.queuedBytes += queuedBytes;
    await Promise.resolve(); // delivery may be synchronous, but listeners must not run inside `send`
    let failure: SendFailure | null;
    try {
      failure = failureOfResult(await this.#options.send(packet, { id: peer.id, address }), peer.id, packetBytes);
    } catch (error) {
      failure = failureOfError(error);
    }
    peer.counts.queuedBytes -= queuedBytes;
    if (failure === null) peer.recordSuccess(messageBytes);
    else if (peer.recordFailure(messageBytes, failure) && this.#closing === null)
      this.#options.reportProblem(failure.error, failure.isExpected);
    reportDrain(peer, peer.isReached ? queuedBytes : null);
  }

  /** Returns the address to pass to `send`, or `undefined` if the node cannot be reached. */
  #addressOf(id: NodeId): string | undefined {
    if (id === this.id || !isNodeId(id)) return undefined;
    const peer = this.#peers.get(id);
    const address = peer?.addressCheck?.address ?? this.#addresses.get(id) ?? peer?.replyTo ?? '';
    return address === '' && this.#options.address !== null ? undefined : address;
  }

  #peer(id: NodeId): Peer {
    const existing = this.#peers.use(id);
    if (existing !== undefined) return existing;
    if (this.#peers.size === MAX_PEERS) this.#peers.delete(this.#peers.first!.id);
    const peer = new Peer(id);
    this.#peers.set(id, peer);
    return peer;
  }
}
