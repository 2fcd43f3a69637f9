import { checkBytes, copyBytes } from '../../core/bytes.ts';
import type { Clock } from '../../core/clock.ts';
import { LinkedMap } from '../../core/collections/linked-map.ts';
import { checkNodeId, isNodeId, type NodeId } from '../../core/node-id.ts';
import { systemClock } from '../../core/system.ts';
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
} from '../../core/transport.ts';
import { Lifetime } from '../../core/waiting/index.ts';
import { Channels } from '../channels.ts';
import { CodecChannel } from '../codec-port.ts';
import { Counters } from '../counters.ts';
import type { LocalChannel, ChannelHost } from '../port.ts';
import {
  damagedProblem,
  DroppedPackets,
  otherClusterProblem,
  oversizedProblem,
  unreadableProblem,
  type DropKind,
} from './dropped-packets.ts';
import { checkAddress, type CheckedOptions } from './options.ts';
import { Outbox, type OutboxHost } from './outbox.ts';
import { asByteArray, encodePacket, parsePacket, type Packet } from './packet.ts';
import { answerTo, ECHO_CHANNEL, PROBE_CHANNEL } from './part-support.ts';
import { MISSING_CHANNEL, parsePart, PART_CHANNEL, PartCollector } from './parts.ts';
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

/** How many messages of the largest size may arrive in parts at once. */
const MAX_UNFINISHED_MESSAGES = 8;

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
  /** Known peers in LRU order, least recently used first. */
  readonly #outboxes = new LinkedMap<NodeId, Outbox>();
  readonly #outboxHost: OutboxHost;
  readonly #parts: PartCollector;
  readonly #lifetime = new Lifetime('the transport');

  /** @param clock - times the send window and the parts of large messages */
  constructor(options: CheckedOptions, clock: Clock = systemClock) {
    this.id = options.id;
    this.receive = this.receive.bind(this); // it is often passed as a listener
    this.#options = options;
    this.#dropped = new DroppedPackets(options.report);
    this.#addresses = new Map(options.addresses);
    const maxUnfinishedBytes = MAX_UNFINISHED_MESSAGES * Math.max(options.maxMessageBytes, options.maxQueuedBytes);
    this.#parts = new PartCollector(
      clock,
      maxUnfinishedBytes,
      (to, request) => void this.#outboxTo(to).add(MISSING_CHANNEL, request),
    );
    this.#outboxHost = {
      clock,
      maxQueuedBytes: options.maxQueuedBytes,
      maxWholeBytes: options.maxWholeBytes,
      send: (peer, channel, body, settle) => void this.#send(peer, channel, body, settle),
      report: ({ error, isExpected }) => options.reportProblem(error, isExpected),
    };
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

  setAddress(id: NodeId, address: string | null): void {
    checkNodeId('id', id);
    if (address !== null) checkAddress('address', address);
    if (address === null || id === this.id) this.#addresses.delete(id);
    else this.#addresses.set(id, address);
  }

  receive(value: ArrayBufferLike | ArrayBufferView): void {
    if (this.#lifetime.isClosed) return;
    const { clusters } = this.#options;
    const bytes = asByteArray(value);
    const packet = bytes === null ? null : parsePacket(copyBytes(bytes));
    if (packet === null) return this.#drop('malformed', damagedProblem(this.id, value));
    if (packet.to !== this.id) return this.#refused.add('unexpected-id');
    if (!clusters.includes(packet.cluster ?? null))
      return this.#drop('cluster', otherClusterProblem(packet, clusters[0] ?? null));
    if (packet.channel === PART_CHANNEL) return this.#receivePart(packet);
    if (this.#isOversized(packet, packet.body.length)) return;
    if (packet.channel === ECHO_CHANNEL) return this.#outboxes.get(packet.from)?.support.recordEcho(packet.body);
    if (packet.channel === MISSING_CHANNEL) return this.#outboxes.get(packet.from)?.resend(packet.body);
    if (packet.channel !== PROBE_CHANNEL) return this.#deliver(packet);
    this.#recordSender(packet).add(ECHO_CHANNEL, answerTo(packet.body));
  }

  #receivePart(packet: Packet): void {
    const part = parsePart(packet.body);
    if (part === null) return this.#drop('malformed', unreadableProblem(packet));
    if (this.#isOversized(packet, part.messageBytes)) return;
    this.#recordSender(packet);
    const body = this.#parts.add(packet.from, part);
    if (body !== undefined) this.#deliver({ ...packet, channel: part.channel, body });
  }

  #isOversized(packet: Packet, messageBytes: number): boolean {
    const { maxMessageBytes } = this.#options;
    if (messageBytes > maxMessageBytes)
      this.#drop('too-large', oversizedProblem(packet, messageBytes, maxMessageBytes));
    return messageBytes > maxMessageBytes;
  }

  #deliver(packet: Packet): void {
    const channel = this.channels.listening(packet.channel);
    if (channel === null) return;
    let message: unknown;
    try {
      message = channel.decode(channel.codec, packet.body);
    } catch {
      return this.#drop('malformed', unreadableProblem(packet));
    }
    this.#dropped.recordAccepted();
    this.#recordSender(packet).peer.counts.received++;
    channel.deliver(packet.from, message);
  }

  #recordSender({ from, replyTo }: Packet): Outbox {
    const outbox = this.#outboxTo(from);
    outbox.peer.replyTo = replyTo;
    outbox.support.recordPacket();
    return outbox;
  }

  #drop(kind: DropKind, problem: PeerProblem): void {
    this.#refused.add(kind);
    this.#dropped.recordDrop(kind, problem);
  }

  status(): TransportStatus {
    const ids = new Set([...this.#addresses.keys(), ...Array.from(this.#outboxes.values(), ({ peer }) => peer.id)]);
    const peers = Array.from(ids, (id) => this.#statusOf(this.#outboxes.get(id)?.peer ?? new Peer(id)));
    const { problems } = this.#dropped;
    return {
      address: this.#lifetime.isClosed ? null : this.#options.address,
      peers,
      refused: this.#refused.toRecord(),
      ...(problems.length > 0 && { problems }),
    };
  }

  #statusOf({ id, counts, isReached, problem }: Peer): PeerStatus {
    return {
      id,
      ...(this.#options.address !== null && { address: this.#addresses.get(id) ?? null }),
      connected: !this.#lifetime.isClosed && isReached && this.#addressOf(id) !== undefined,
      ...(problem !== undefined && { problem }),
      ...counts,
    };
  }

  hasLearnedAddress(id: NodeId): boolean {
    return Boolean(this.#outboxes.get(id)?.peer.replyTo);
  }

  close(): Promise<void> {
    this.#parts.close();
    for (const outbox of this.#outboxes.values()) {
      outbox.close();
      reportDrain(outbox.peer, null);
    }
    return this.#lifetime.close(() => Promise.resolve().then(async () => void (await this.#options.close())));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  // The ChannelHost methods, which channels call.

  get isOpen(): boolean {
    return !this.#lifetime.isClosed;
  }

  /** Always empty: this transport has no connections, so listeners get no peer events. */
  connectedPeers(): Iterable<NodeId> {
    return [];
  }

  maxBytesTo(to: NodeId): number | undefined {
    return this.#addressOf(to) === undefined ? undefined : this.#options.maxMessageBytes;
  }

  advisedBytesTo(to: NodeId): number {
    const outbox = this.#outboxes.get(to);
    return outbox?.support.joinsParts === false ? outbox.peer.advisedBytes : Infinity;
  }

  sendQueueTo(to: NodeId): SendQueue | null {
    return this.isOpen && this.#addressOf(to) !== undefined ? this.#outboxTo(to).peer : null;
  }

  trySend(channel: LocalChannel, to: NodeId, message: unknown): DropReason | null {
    if (this.#lifetime.isClosed) return 'closed';
    if (this.#addressOf(to) === undefined) return 'unreachable';
    const body = checkBytes('the result of encode', (channel as CodecChannel).encode(message));
    const outbox = this.#outboxTo(to);
    const { peer, support } = outbox;
    const isRefused = support.joinsParts === false && peer.exceedsKnownLimit(body.length);
    if (isRefused) support.refresh(); // the peer may have been upgraded
    const reason =
      isRefused || body.length > this.#options.maxMessageBytes ? 'too-large' : outbox.add(channel.name, body);
    peer.counts[reason === null ? 'sent' : 'dropped']++;
    return reason;
  }

  async #send(
    { id }: Peer,
    channel: string,
    body: Uint8Array,
    settle: (failure: SendFailure | null) => void,
  ): Promise<void> {
    const { clusters, address: replyTo } = this.#options;
    const address = this.#addressOf(id);
    const packet = encodePacket({
      cluster: clusters[0] ?? null,
      from: this.id,
      replyTo: replyTo ?? '',
      to: id,
      channel,
      body,
    });
    const packetBytes = packet.length; // `send` may transfer the packet, which empties it
    await Promise.resolve(); // delivery may be synchronous, but listeners must not run inside `send`
    let failure: SendFailure | null = null;
    try {
      // Without an address, which may be removed while a message waits, the packet is lost.
      const result = address === undefined ? undefined : this.#options.send(packet, { id, address });
      if (result !== undefined) failure = failureOfResult(await Promise.resolve(result), id, packetBytes);
    } catch (error) {
      failure = failureOfError(error);
    }
    settle(failure);
  }

  /** Returns the address to pass to `send`, or `undefined` if the node cannot be reached. */
  #addressOf(id: NodeId): string | undefined {
    if (id === this.id || !isNodeId(id)) return undefined;
    const address = this.#addresses.get(id) ?? this.#outboxes.get(id)?.peer.replyTo ?? '';
    return address === '' && this.#options.address !== null ? undefined : address;
  }

  #outboxTo(id: NodeId): Outbox {
    const existing = this.#outboxes.use(id);
    if (existing !== undefined) return existing;
    if (this.#outboxes.size === MAX_PEERS) this.#outboxes.delete(this.#outboxes.first!.peer.id);
    const outbox = new Outbox(new Peer(id), this.#outboxHost);
    this.#outboxes.set(id, outbox);
    return outbox;
  }
}
