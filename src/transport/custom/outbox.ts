/**
 * The send queue for one peer. The carrier behind `send` is usually one queue for all packets, so it gets only a window
 * of each lane at a time. Each channel has a lane for its large messages and one for the others. So bulk data delays a
 * heartbeat by a window at most, and cannot take its place in the queue.
 */
import { copyBytes } from '../../core/bytes.ts';
import type { Cancel, Clock } from '../../core/clock.ts';
import { systemRandom } from '../../core/system.ts';
import { reportDrain, type DropReason } from '../../core/transport.ts';
import { Lifetime } from '../../core/waiting/index.ts';
import { WindowSize } from '../flow-window.ts';
import { ECHO_CHANNEL, PartSupport, PROBE_CHANNEL } from './part-support.ts';
import {
  encodePart,
  LOST_MS,
  MIN_CHARGED_BYTES,
  MISSING_CHANNEL,
  parseMissing,
  PART_CHANNEL,
  PART_HEADER_BYTES,
} from './parts.ts';
import { MIN_SPLIT_BYTES, type Peer } from './peer.ts';
import { unsettledFailure, type SendFailure } from './send-failure.ts';

/** The smallest window of a lane: 0.2 s on a link of 20 Mbit/s. */
const MIN_WINDOW_BYTES = 512 * 1024;
/** After this time, a packet whose `send` has not settled stops holding its lane back. */
const LATE_MS = 2000;
const CHECK_EVERY_MS = 500;

/** The share of `maxQueuedBytes` that a lane may use even if other lanes have filled the queue. */
const RESERVED_SHARE = 1 / 16;

/** How often a message is sent again in smaller parts. Each refusal halves their size. */
const MAX_RETRIES = 12;

/** After this many of its parts have failed in a row, the rest of a message is not sent. */
const MAX_FAILED_PARTS = 8;

/** The channels of the transport's own packets, which the counters leave out. */
const OWN_CHANNELS = [PROBE_CHANNEL, ECHO_CHANNEL, PART_CHANNEL, MISSING_CHANNEL];

export interface OutboxHost {
  readonly clock: Clock;
  readonly maxQueuedBytes: number;
  /** The largest message that is sent in one packet, unless the carrier has refused that size. */
  readonly maxWholeBytes: number;
  /** Copies the body into a packet, and passes that to `send` in a later microtask. Calls `settle` afterwards. */
  send(peer: Peer, channel: string, body: Uint8Array, settle: (failure: SendFailure | null) => void): void;
  report(failure: SendFailure): void;
}

interface Lane {
  readonly name: string;
  readonly isLarge: boolean;
  readonly waiting: Message[];
  queuedBytes: number;
  windowBytes: number;
}

interface Message {
  readonly channel: string;
  readonly body: Uint8Array;
  readonly lane: Lane;
  readonly retries: number;
  /** Set once the first part is sent. */
  split?: { readonly id: number; readonly partBytes: number; failures: number; hasSent: boolean };
  sentBytes: number;
  /** The packets whose `send` has not settled, plus one while the message is in `waiting`. */
  unfinished: number;
  hasFailed: boolean;
}

interface PendingPacket {
  readonly message: Message;
  readonly bytes: number;
  readonly sentAt: number;
  /** The bytes of all lanes that the carrier had once it got this packet. */
  readonly inFlightBytes: number;
}

const chargeOf = (body: Uint8Array): number => Math.max(body.length, MIN_CHARGED_BYTES);

function partOf({ channel, body, split }: Message, offset: number): Uint8Array {
  const data = body.subarray(offset, offset + split!.partBytes);
  return encodePart({ channel, id: split!.id, messageBytes: body.length, offset, data });
}

export class Outbox {
  readonly peer: Peer;
  readonly support: PartSupport;
  readonly #host: OutboxHost;
  readonly #lanes = new Map<string, Lane>();
  /** How many bytes of a lane the carrier has at a time. It follows the time that `send` takes to settle. */
  readonly #window = new WindowSize(MIN_WINDOW_BYTES);
  #inFlightBytes = 0;
  /** The packets whose `send` has not settled, oldest first: before `LATE_MS`, and afterwards. */
  readonly #recent = new Set<PendingPacket>();
  readonly #late = new Set<PendingPacket>();
  /** The split messages that have left the queue, oldest first, in case the peer lacks parts of them. */
  readonly #kept = new Map<number, { readonly message: Message; readonly at: number }>();
  #keptBytes = 0;
  #cancelCheck: Cancel | undefined;
  readonly #lifetime = new Lifetime('the outbox');

  constructor(peer: Peer, host: OutboxHost) {
    this.peer = peer;
    this.#host = host;
    this.support = new PartSupport(
      host.clock,
      (question) => void this.add(PROBE_CHANNEL, question),
      () => this.#sendFromAll(),
    );
  }

  get #maxWholeBytes(): number {
    return Math.min(this.#host.maxWholeBytes, this.peer.acceptedBytes);
  }

  /** Queues a message. The body need only be valid during the call. */
  add(channel: string, body: Uint8Array, retries = 0): DropReason | null {
    const { counts } = this.peer;
    const { maxQueuedBytes } = this.#host;
    const isLarge = body.length > this.#maxWholeBytes;
    const name = isLarge ? `${channel} large` : channel;
    if (counts.queuedBytes >= maxQueuedBytes) this.#expire(); // the timer may be lost, as in Cloudflare Workers
    let lane = this.#lanes.get(name);
    const isFull = counts.queuedBytes >= maxQueuedBytes && (lane?.queuedBytes ?? 0) >= maxQueuedBytes * RESERVED_SHARE;
    if (isFull && retries === 0) return 'queue-full';
    if (lane === undefined)
      this.#lanes.set(name, (lane = { name, isLarge, waiting: [], queuedBytes: 0, windowBytes: 0 }));
    const isKept =
      body.length > MIN_SPLIT_BYTES || isLarge || lane.windowBytes >= this.#window.bytes || lane.waiting.length > 0;
    const message = {
      channel,
      body: isKept ? copyBytes(body) : body,
      lane,
      retries,
      sentBytes: 0,
      unfinished: 1,
      hasFailed: false,
    };
    lane.queuedBytes += chargeOf(body);
    counts.queuedBytes += chargeOf(body);
    lane.waiting.push(message);
    if (isLarge) this.support.refresh();
    this.#sendFrom(lane);
    return null;
  }

  /** Sends again the parts that the peer asks for, up to a window of them. */
  resend(request: Uint8Array): void {
    const { id = -1, gaps = [] } = parseMissing(request) ?? {};
    const message = this.#kept.get(id)?.message;
    if (message === undefined) return;
    const { partBytes } = message.split!;
    let budget = this.#window.bytes;
    for (let offset = 0; offset < message.body.length && budget > 0; offset += partBytes) {
      if (!gaps.some(([start, end]) => start <= offset && offset < end)) continue;
      this.add(PART_CHANNEL, partOf(message, offset));
      budget -= partBytes;
    }
  }

  /** Passes all waiting messages to `send`. */
  close(): void {
    void this.#lifetime.close();
    this.support.giveUp();
    this.#cancelCheck?.();
    this.#forget(Infinity);
  }

  #sendFromAll(): void {
    for (const lane of this.#lanes.values()) this.#sendFrom(lane);
  }

  #sendFrom(lane: Lane): void {
    while (lane.waiting.length > 0 && (lane.windowBytes < this.#window.bytes || this.#lifetime.isClosed)) {
      const message = lane.waiting[0]!;
      if (lane.isLarge && message.split === undefined && this.support.isPending) return;
      if (!message.hasFailed) this.#sendNext(message);
      if (!message.hasFailed && message.sentBytes < message.body.length) continue;
      lane.waiting.shift();
      this.#finish(message);
    }
  }

  /** Sends the next part of a message, or all of it. */
  #sendNext(message: Message): void {
    const { channel, body, lane, sentBytes: offset } = message;
    // A peer that never answers gets parts only if whole messages have been refused.
    const joinsParts = this.support.joinsParts ?? this.peer.acceptedBytes < Infinity;
    if (message.split === undefined && !(lane.isLarge && joinsParts)) {
      if (message.retries > 0) return this.#drop(message);
      message.sentBytes = body.length;
      return this.#sendPacket(message, channel, body);
    }
    const partBytes = Math.max(this.#maxWholeBytes - PART_HEADER_BYTES, 1);
    message.split ??= { id: systemRandom(), partBytes, failures: 0, hasSent: false };
    message.sentBytes += message.split.partBytes;
    this.#sendPacket(message, PART_CHANNEL, partOf(message, offset));
  }

  #sendPacket(message: Message, channel: string, body: Uint8Array): void {
    this.#inFlightBytes += body.length;
    const packet = { message, bytes: body.length, sentAt: this.#host.clock.now(), inFlightBytes: this.#inFlightBytes };
    message.unfinished++;
    message.lane.windowBytes += packet.bytes;
    this.#recent.add(packet);
    this.#scheduleCheck();
    this.#host.send(this.peer, channel, body, (failure) => this.#settle(packet, failure));
  }

  #settle(packet: PendingPacket, failure: SendFailure | null): void {
    const { message, bytes } = packet;
    if (failure === null && this.peer.isDown) this.support.recordPacket(); // an outage explains an unanswered question
    if (failure === null) this.peer.recordSuccess(bytes);
    if (this.#recent.delete(packet)) message.lane.windowBytes -= bytes;
    else if (!this.#late.delete(packet)) return; // it has been counted as lost
    this.#inFlightBytes -= bytes;
    if (failure === null) this.#window.record(packet.inFlightBytes, this.#host.clock.now() - packet.sentAt);
    if (failure !== null) this.#fail(packet, failure);
    else if (message.split !== undefined) Object.assign(message.split, { failures: 0, hasSent: true });
    this.#finish(message);
    this.#sendFrom(message.lane);
  }

  #fail({ message, bytes }: PendingPacket, failure: SendFailure): void {
    if (this.peer.recordFailure(bytes, failure) && !this.#lifetime.isClosed) this.#host.report(failure);
    if (message.channel === PROBE_CHANNEL) this.support.giveUp();
    // Only a small packet can tell an outage that continues from a refusal of this size.
    if (this.peer.isDown && failure.mayBeTooLarge && bytes > MIN_SPLIT_BYTES && !this.#lifetime.isClosed)
      this.support.refresh();
    if (message.hasFailed) return;
    // After a temporary error, such as a timeout, the packet may have arrived. Sending it again would duplicate it.
    const isRefused = bytes > this.#maxWholeBytes && !this.peer.isDown && !failure.isExpected;
    const canRetry = this.support.joinsParts !== false && message.retries < MAX_RETRIES && !this.#lifetime.isClosed;
    if (isRefused && canRetry) {
      message.hasFailed = true;
      this.add(message.channel, message.body, message.retries + 1);
    } else if (message.split === undefined || ++message.split.failures >= MAX_FAILED_PARTS) this.#drop(message);
  }

  #drop(message: Message): void {
    message.hasFailed = true;
    if (!OWN_CHANNELS.includes(message.channel)) this.peer.counts.dropped++;
  }

  #finish(message: Message): void {
    if (--message.unfinished > 0) return;
    const { peer } = this;
    const { lane, body } = message;
    if (message.split !== undefined && !message.hasFailed) this.#keep(message);
    lane.queuedBytes -= chargeOf(body);
    peer.counts.queuedBytes -= chargeOf(body);
    if (lane.queuedBytes === 0) this.#lanes.delete(lane.name);
    reportDrain(peer, peer.isReached ? chargeOf(body) : null);
  }

  #keep(message: Message): void {
    const { id, hasSent } = message.split!;
    if (!hasSent) return this.#drop(message);
    const at = this.#host.clock.now();
    this.#kept.set(id, { message, at });
    this.#keptBytes += message.body.length;
    this.#forget(this.#lifetime.isClosed ? Infinity : at);
  }

  #forget(now: number): void {
    for (const [id, { message, at }] of this.#kept) {
      if (now - at < LOST_MS && this.#keptBytes <= this.#host.maxQueuedBytes) return;
      this.#kept.delete(id);
      this.#keptBytes -= message.body.length;
    }
  }

  #scheduleCheck(): void {
    if (this.#lifetime.isClosed) return;
    this.#cancelCheck ??= this.#host.clock.after(CHECK_EVERY_MS, () => {
      this.#cancelCheck = undefined;
      this.#expire();
      if (this.#recent.size + this.#late.size + this.#kept.size > 0) this.#scheduleCheck();
    });
  }

  /** A promise of `send` may never settle, as when it waits for an acknowledgement from a peer that is down. */
  #expire(): void {
    const now = this.#host.clock.now();
    for (const packet of this.#recent) {
      if (now - packet.sentAt < LATE_MS) break;
      this.#recent.delete(packet);
      this.#late.add(packet);
      packet.message.lane.windowBytes -= packet.bytes;
    }
    for (const packet of this.#late) {
      if (now - packet.sentAt < LOST_MS) break;
      this.#settle(packet, unsettledFailure(this.peer.id, LOST_MS));
    }
    this.#forget(now);
    this.#sendFromAll();
  }
}
