import { isBytes } from '../../core/bytes.ts';
import type { Cancel } from '../../core/clock.ts';
import { inMicrotask } from '../../core/microtask.ts';
import { reportDrain, type SendQueue } from '../../core/transport.ts';
import { Transmitter } from './bandwidth.ts';
import type { MemoryNetworkCore } from './node.ts';

/** A message in flight. Its content is encoded if the network has a codec. */
export interface MemoryPacket {
  readonly channel: string;
  readonly content: unknown;
}

/**
 * The messages in flight from one node to another in a `MemoryNetwork`. Without latency or a bandwidth limit, they are
 * delivered in the next microtask. Otherwise a single timer delivers each message when its transmission time and the
 * latency have passed.
 */
export class DeliveryQueue {
  /** This queue as `drained` sees it. It counts messages, since they may not be encoded. */
  readonly sendQueue: SendQueue & { queuedBytes: number };
  readonly #network: MemoryNetworkCore;
  readonly #deliver: (packet: MemoryPacket) => void;
  #queue: QueuedPacket[] = [];
  /** How many messages at the front of the queue have been delivered. They are removed in bulk. */
  #deliveredCount = 0;
  #isScheduled = false;
  #cancelTimer: Cancel | undefined;
  /** `null` without a bandwidth limit. */
  #transmitter: Transmitter | null;

  constructor(network: MemoryNetworkCore, deliver: (packet: MemoryPacket) => void) {
    this.#network = network;
    this.#deliver = deliver;
    this.sendQueue = { queuedBytes: 0, clock: network.clock };
    this.#transmitter = network.bytesPerSecond < Infinity ? new Transmitter() : null;
  }

  /** Encoded bytes in flight; 0 when the network has no codec. */
  get queuedBytes(): number {
    let bytes = 0;
    for (let i = this.#deliveredCount; i < this.#queue.length; i++) {
      const { content } = this.#queue[i]!.packet;
      if (isBytes(content)) bytes += content.length;
    }
    return bytes;
  }

  /** Queues a message. Returns false if too many messages are in flight. */
  add(packet: MemoryPacket): boolean {
    const { latencyMs, bytesPerSecond, clock, maxQueuedMessages } = this.#network;
    if (this.sendQueue.queuedBytes >= maxQueuedMessages) return false;
    const now = this.#isInstant ? 0 : clock!.now();
    const transmitMs = this.#transmitter?.transmit(packet.content, now, bytesPerSecond) ?? 0;
    this.#queue.push({ packet, dueAt: now + transmitMs + latencyMs });
    this.sendQueue.queuedBytes++;
    this.#schedule();
    return true;
  }

  /** Drops all messages in flight. */
  clear(): void {
    this.#queue = [];
    this.#deliveredCount = 0;
    this.sendQueue.queuedBytes = 0;
    reportDrain(this.sendQueue, null);
    if (this.#transmitter === null) return;
    // Reset the link and cancel the timer. The timer is set for a dropped message, and would delay a new message that
    // is due sooner.
    this.#transmitter = new Transmitter();
    this.#cancelTimer?.();
    this.#isScheduled = false;
  }

  get #isInstant(): boolean {
    return this.#network.latencyMs === 0 && this.#transmitter === null;
  }

  #schedule(): void {
    const first = this.#queue[this.#deliveredCount];
    if (this.#isScheduled || first === undefined) return;
    this.#isScheduled = true;
    const { clock } = this.#network;
    if (this.#isInstant) inMicrotask(() => this.#deliverDue(0));
    else this.#cancelTimer = clock!.after(first.dueAt - clock!.now(), () => this.#deliverDue(clock!.now()));
  }

  /**
   * Delivers the due messages, and stops if a listener disconnects the link. Messages sent meanwhile wait for the next
   * round.
   */
  #deliverDue(now: number): void {
    this.#isScheduled = false;
    const queue = this.#queue;
    const end = queue.length;
    while (this.#queue === queue && this.#deliveredCount < end && queue[this.#deliveredCount]!.dueAt <= now) {
      this.sendQueue.queuedBytes--;
      reportDrain(this.sendQueue, 1);
      this.#deliver(queue[this.#deliveredCount++]!.packet);
    }
    if (this.#deliveredCount * 2 >= this.#queue.length) {
      this.#queue.splice(0, this.#deliveredCount);
      this.#deliveredCount = 0;
    }
    this.#schedule();
  }
}

interface QueuedPacket {
  readonly packet: MemoryPacket;
  /** The delivery time on the network's clock; 0 without latency and bandwidth limit. */
  readonly dueAt: number;
}
