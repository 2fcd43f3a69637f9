/**
 * A connection to another thread over a message port. Both sides first identify themselves with a hello packet.
 * Messages are then batched into packets, which the receiver acknowledges, because ports have no backpressure of their
 * own.
 */
import { inMicrotask } from '../../core/microtask.ts';
import type { NodeId } from '../../core/node-id.ts';
import { reportDrain, type DropReason, type PeerStatus } from '../../core/transport.ts';
import { encoder } from '../../core/utf8.ts';
import { Lifetime } from '../../core/waiting/index.ts';
import { FEATURES } from '../features.ts';
import { ConnectionRefusedError, type RefusalReason } from '../stream/refusal.ts';
import { encodeHello, findMismatch, parseHello, PROTOCOL_VERSION, type Hello } from './hello.ts';
import { openPort, type MessagePortLike, type OpenPort } from './message-port.ts';
import type { CheckedOptions } from './options.ts';
import { acknowledgement, packedBytes, PacketKind, createPacket, PacketReader, PacketWriter } from './packet.ts';

/**
 * The limit on packets in flight to a peer; further messages are batched. A few packets keep both threads busy. With
 * only a byte limit, a million ten-byte packets could pile up, each using hundreds of bytes of platform memory.
 */
export const MAX_PACKETS_IN_FLIGHT = 32;

/** The transport callbacks of a {@link PortConnection}. */
export interface ConnectionOwner {
  /** The other side's hello was accepted: messages can flow. */
  opened(connection: PortConnection): void;
  /** Called with each incoming message. */
  message(connection: PortConnection, channel: string, body: Uint8Array): void;
  /** The connection has ended. Called once, and last. `refusal` is set if one side refused the other. */
  ended(connection: PortConnection, refusal: ConnectionRefusedError | null): void;
}

/** One port and the node at its other end. */
export class PortConnection {
  readonly peer: NodeId;
  sent = 0;
  received = 0;
  dropped = 0;
  readonly #options: CheckedOptions;
  readonly #owner: ConnectionOwner;
  readonly #port: OpenPort;
  /** The peer's hello; `null` until the connection is open. */
  #hello: Hello | null = null;
  readonly #lifetime = new Lifetime('the connection');
  readonly #writer = new PacketWriter();
  /** The sizes of the message packets that the peer has not acknowledged yet, oldest first. */
  readonly #inFlight: number[] = [];
  #inFlightBytes = 0;
  /** Received packets that are not acknowledged yet. At most as many as the peer may have in flight. */
  #pendingAcks = 0;
  #flushScheduled = false;

  constructor(peer: NodeId, port: MessagePortLike, owner: ConnectionOwner, options: CheckedOptions) {
    this.peer = peer;
    this.#options = options;
    this.#owner = owner;
    this.#port = openPort(port, {
      message: (data) => this.#receive(data),
      onMessageError: () => this.refuse('malformed', 'it posted a message that cannot be deserialized'),
      onClose: () => this.#end(null),
    });
    this.#sendHello(false);
  }

  /** Whether messages can flow. */
  get isOpen(): boolean {
    return this.#hello !== null && !this.#lifetime.isClosed;
  }

  /** Whether the connection was ever open. */
  get wasOpen(): boolean {
    return this.#hello !== null;
  }

  /** The bytes that are buffered locally or not yet acknowledged by the peer. */
  get queuedBytes(): number {
    return this.#writer.bufferedBytes + this.#inFlightBytes;
  }

  status(): PeerStatus {
    const { peer: id, isOpen: connected, sent, received, dropped, queuedBytes } = this;
    const featureFields = this.#hello === null ? {} : { features: [...this.#hello.features] };
    return { id, connected, ...featureFields, sent, received, dropped, queuedBytes };
  }

  /** The largest message that both sides accept, in bytes; `undefined` while messages cannot flow. */
  get maxMessageBytes(): number | undefined {
    return this.#hello === null || this.#lifetime.isClosed
      ? undefined
      : Math.min(this.#options.maxMessageBytes, this.#hello.maxMessageBytes);
  }

  /** Queues a copy of a message. Returns the reason if it was dropped, otherwise `null`. */
  send(channel: string, body: Uint8Array): DropReason | null {
    const { maxMessageBytes } = this;
    if (maxMessageBytes === undefined) return 'unreachable';
    if (body.length > maxMessageBytes) return 'too-large';
    if (this.queuedBytes + packedBytes(channel, body) > this.#options.maxQueuedBytes) return 'queue-full';
    this.#writer.append(channel, body);
    this.#scheduleFlush();
    return null;
  }

  /** Closes the port because of data received from the peer, and sends the peer the reason. */
  refuse(reason: RefusalReason, detail: string, cause?: unknown): void {
    if (this.#lifetime.isClosed) return;
    this.#port.post(createPacket(PacketKind.refused, encoder.encode(reason)));
    this.#end(new ConnectionRefusedError(reason, this.peer, detail, cause));
  }

  /** Flushes the queue, sends `bye`, and closes the port. */
  close(): void {
    if (this.#lifetime.isClosed) return;
    if (this.#writer.bufferedBytes > 0) this.#port.post(this.#writer.take(this.#pendingAcks));
    this.#port.post(createPacket(PacketKind.bye));
    this.#end(null);
  }

  #receive(data: unknown): void {
    if (this.#lifetime.isClosed) return;
    try {
      if (isUnsharedBytes(data)) this.#onPacket(data);
      else this.refuse('malformed', 'it posted something other than bytes');
    } catch (error) {
      this.refuse('malformed', 'it posted bytes that are not a packet', error);
    }
  }

  /** Dispatches a packet by its kind. @throws MalformedError */
  #onPacket(bytes: Uint8Array): void {
    const kind = bytes[0];
    if (kind === PacketKind.hello) this.#onHello(parseHello(bytes.subarray(1)));
    else if (kind === PacketKind.bye) this.#end(null);
    else if (kind === PacketKind.refused) this.#refusedByPeer(bytes);
    else if (kind !== PacketKind.messages) this.refuse('malformed', `it posted a packet of an unknown kind, ${kind}`);
    else if (this.#hello === null) this.refuse('malformed', 'a message came before the hello');
    else this.#onMessages(new PacketReader(bytes, this.#options.maxMessageBytes));
  }

  #onHello(hello: Hello): void {
    if (this.#hello !== null) {
      if (!hello.answer) this.refuse('malformed', 'it said hello twice: a port serves one connection');
      return;
    }
    const mismatch = findMismatch(this.#localHello(true), hello);
    if (mismatch !== null) return this.refuse(mismatch.reason, mismatch.detail);
    this.#hello = hello;
    if (!hello.answer) this.#sendHello(true);
    this.#owner.opened(this);
  }

  #onMessages(packet: PacketReader): void {
    this.#onAcknowledged(packet.ackCount);
    if (!packet.hasMore) return;
    while (packet.hasMore && !this.#lifetime.isClosed) {
      const { channel, body } = packet.next();
      this.#owner.message(this, channel, body);
    }
    this.#pendingAcks++;
    this.#scheduleFlush();
  }

  /** Frees the send window for packets that the peer has acknowledged. */
  #onAcknowledged(packets: number): void {
    if (packets > this.#inFlight.length) {
      this.refuse('malformed', `it acknowledged ${packets} of ${this.#inFlight.length} pending packets`);
      return;
    }
    for (const size of this.#inFlight.splice(0, packets)) {
      this.#inFlightBytes -= size;
      reportDrain(this, size);
    }
    if (packets > 0) this.#scheduleFlush();
  }

  #refusedByPeer(bytes: Uint8Array): void {
    const reason = String.fromCharCode(...bytes.subarray(1, 65)).replace(/[^\x20-\x7e]/g, '?');
    this.#end(new ConnectionRefusedError('refused-by-peer', this.peer, `the reason it gave is: ${reason}`));
  }

  /** Batches all messages and acknowledgements of one event into a single packet. */
  #scheduleFlush(): void {
    if (this.#flushScheduled) return;
    this.#flushScheduled = true;
    inMicrotask(this.#flush);
  }

  readonly #flush = (): void => {
    this.#flushScheduled = false;
    if (this.#lifetime.isClosed) return;
    const ackCount = this.#pendingAcks;
    if (this.#writer.bufferedBytes > 0 && this.#inFlight.length < MAX_PACKETS_IN_FLIGHT) {
      this.#inFlight.push(this.#writer.bufferedBytes);
      this.#inFlightBytes += this.#writer.bufferedBytes;
      this.#port.post(this.#writer.take(ackCount));
    } else if (ackCount > 0) {
      this.#port.post(acknowledgement(ackCount));
    }
    this.#pendingAcks = 0;
  };

  #sendHello(isReply: boolean): void {
    this.#port.post(createPacket(PacketKind.hello, encodeHello(this.#localHello(isReply))));
  }

  #localHello(isReply: boolean): Hello {
    const { id, cluster, maxMessageBytes } = this.#options;
    return {
      version: PROTOCOL_VERSION,
      cluster,
      id,
      to: this.peer,
      maxMessageBytes,
      answer: isReply,
      features: FEATURES,
    };
  }

  #end(refusal: ConnectionRefusedError | null): void {
    if (this.#lifetime.isClosed) return;
    void this.#lifetime.close();
    this.#port.close();
    reportDrain(this, null);
    this.#owner.ended(this, refusal);
  }
}

/** Whether a value is a Uint8Array that is not backed by shared memory. Unlike `instanceof`, works across realms. */
function isUnsharedBytes(value: unknown): value is Uint8Array {
  const is = (what: unknown, name: string): boolean => Object.prototype.toString.call(what) === `[object ${name}]`;
  return is(value, 'Uint8Array') && is((value as Uint8Array).buffer, 'ArrayBuffer');
}
