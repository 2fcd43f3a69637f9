import { LinkedMap } from '../../../base/collections/linked-map.js';
import { checkBytes, copyBytes } from '../../../base/core/bytes.js';
import { isTemporary } from '../../../base/core/error-meaning.js';
import { checkNodeId, isNodeId, type NodeId } from '../../../base/core/node-id.js';
import { reasonOf } from '../../../base/core/reason.js';
import type {
  Channel,
  ChannelOptions,
  DropReason,
  PeerStatus,
  Transport,
  TransportStatus,
} from '../../../base/core/transport.js';
import { Channels } from '../channels.js';
import { CodecPort } from '../codec-port.js';
import { Counters } from '../counters.js';
import type { Port, PortHost } from '../port.js';
import { checkAddress, type CheckedOptions } from './options.js';
import { encodePacket, parsePacket } from './packet.js';

/** A transport whose packets your own code delivers, made by `createTransport`. */
export interface CustomTransport extends Transport {
  /** The option `address`; `null` without it. */
  readonly address: string | null;
  /**
   * Takes a packet that has arrived, and copies it. Damaged ones, and those for other nodes, are dropped and counted in `status().refused`.
   *
   * @throws InvalidOptionError if the packet is not a `Uint8Array`
   */
  receive(packet: Uint8Array): void;
}

/** What is counted of a peer, and why the last packet for it failed. */
interface Peer {
  readonly id: NodeId;
  readonly counts: { sent: number; received: number; dropped: number; queuedBytes: number };
  failure: string | null;
  /** The address that its last packet named. */
  replyTo: string;
}

/** Of so many peers there are counts. Packets can name any number of senders. */
const MOST_PEERS = 4096;

/** What a packet counts for at least: each is a call that is under way. */
const LEAST_BYTES = 4096;

/** The channels of one node, and its peers. */
export class CustomNode implements CustomTransport, PortHost {
  readonly id: NodeId;
  readonly channels: Channels<CodecPort>;
  readonly #options: CheckedOptions;
  readonly #refused = new Counters();
  readonly #addresses: Map<NodeId, string>;
  /** The one that was used last comes last. */
  readonly #peers = new LinkedMap<NodeId, Peer>();
  #closing: Promise<void> | null = null;

  constructor(options: CheckedOptions) {
    this.id = options.id;
    this.#options = options;
    this.#addresses = new Map(options.addresses);
    const supports = { ordered: false, maxBytes: options.maxMessageBytes };
    this.channels = new Channels(this.#refused, (name) => new CodecPort(name, supports, this, options));
  }

  get address(): string | null {
    return this.#options.address;
  }

  channel(name: string, options?: ChannelOptions): Channel {
    const port = this.channels.open(name, options);
    port.suggest(options?.codec);
    return port;
  }

  setAddress(id: NodeId, address: string | null): void {
    checkNodeId('id', id);
    if (address !== null) checkAddress('address', address);
    if (address === null || id === this.id) this.#addresses.delete(id);
    else this.#addresses.set(id, address);
  }

  receive(bytes: Uint8Array): void {
    const packet = parsePacket(copyBytes(checkBytes('packet', bytes)));
    if (this.#closing !== null) return;
    if (packet === null) return this.#refused.add('malformed');
    if (packet.to !== this.id) return this.#refused.add('unexpected-id');
    if (packet.body.length > this.#options.maxMessageBytes) return this.#refused.add('too-large');
    const port = this.channels.listening(packet.channel);
    if (port === null) return;
    let message: unknown;
    try {
      message = port.codec.decode(packet.body);
    } catch {
      return this.#refused.add('malformed');
    }
    const peer = this.#peer(packet.from);
    peer.counts.received++;
    peer.replyTo = packet.replyTo;
    port.deliver(packet.from, message);
  }

  status(): TransportStatus {
    const ids = new Set([...this.#addresses.keys(), ...Array.from(this.#peers.values(), ({ id }) => id)]);
    const peers = Array.from(ids, (id) => this.#statusOf(this.#peers.get(id) ?? newPeer(id)));
    return { address: this.#closing === null ? this.#options.address : null, peers, refused: this.#refused.toRecord() };
  }

  #statusOf({ id, counts, failure }: Peer): PeerStatus {
    const remedy = 'check that it runs and that its address is correct';
    return {
      id,
      ...(this.#options.address !== null && { address: this.#addresses.get(id) ?? null }),
      connected: this.#closing === null && failure === null && this.#addressOf(id) !== undefined,
      ...(failure !== null && { problem: { reason: 'unreachable', message: failure, remedy } }),
      ...counts,
    };
  }

  close(): Promise<void> {
    return (this.#closing ??= Promise.resolve().then(async () => void (await this.#options.close())));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  // For the ports of channels.

  /** There are no connections, so listeners hear of no peers. */
  connectedPeers(): Iterable<NodeId> {
    return [];
  }

  maxBytesTo(to: NodeId): number | undefined {
    return this.#addressOf(to) === undefined ? undefined : this.#options.maxMessageBytes;
  }

  trySend(port: Port, to: NodeId, message: unknown): DropReason | null {
    if (this.#closing !== null) return 'closed';
    const address = this.#addressOf(to);
    if (address === undefined) return 'unreachable';
    const { maxMessageBytes, maxQueuedBytes } = this.#options;
    const body = (port as CodecPort).encode(message);
    const peer = this.#peer(to);
    const { counts } = peer;
    const isTooLarge = body.length > maxMessageBytes;
    if (isTooLarge || counts.queuedBytes >= maxQueuedBytes) {
      counts.dropped++;
      return isTooLarge ? 'too-large' : 'queue-full';
    }
    const replyTo = this.#options.address ?? '';
    void this.#carry(encodePacket({ from: this.id, replyTo, to, channel: port.name, body }), peer, address);
    return null;
  }

  async #carry(packet: Uint8Array<ArrayBuffer>, peer: Peer, address: string): Promise<void> {
    const bytes = Math.max(packet.length, LEAST_BYTES);
    peer.counts.sent++;
    peer.counts.queuedBytes += bytes;
    await Promise.resolve(); // it may deliver at once, and no listener may be called within `send`
    try {
      await this.#options.send(packet, { id: peer.id, address });
      peer.failure = null;
    } catch (error) {
      if (peer.failure === null && this.#closing === null) this.#options.reportProblem(error, isTemporary(error));
      peer.failure = reasonOf(error);
    }
    peer.counts.queuedBytes -= bytes;
  }

  /** `undefined` for a node that cannot be reached. */
  #addressOf(id: NodeId): string | undefined {
    if (id === this.id || !isNodeId(id)) return undefined;
    const address = this.#addresses.get(id) ?? this.#peers.get(id)?.replyTo ?? '';
    return address === '' && this.#options.address !== null ? undefined : address;
  }

  #peer(id: NodeId): Peer {
    const known = this.#peers.use(id);
    if (known !== undefined) return known;
    if (this.#peers.size === MOST_PEERS) this.#peers.delete(this.#peers.first!.id);
    const peer = newPeer(id);
    this.#peers.set(id, peer);
    return peer;
  }
}

function newPeer(id: NodeId): Peer {
  return { id, counts: { sent: 0, received: 0, dropped: 0, queuedBytes: 0 }, failure: null, replyTo: '' };
}
