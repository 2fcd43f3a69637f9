import { isBytes } from '../../../base/core/bytes.js';
import type { MemoryNetworkCore } from './node.js';

/** A message in flight. Its content is encoded if the network has a codec. */
export interface Parcel {
  readonly channel: string;
  readonly content: unknown;
}

/**
 * Messages in flight from one node to another. All waiting messages arrive together: in the next microtask, or after
 * the latency, timed by one timer.
 */
export class Outbox {
  readonly #network: MemoryNetworkCore;
  readonly #deliver: (parcel: Parcel) => void;
  #waiting: Waiting[] = [];
  /** How many messages at the front of the queue have been delivered. They are removed in bulk. */
  #arrived = 0;
  #scheduled = false;

  constructor(network: MemoryNetworkCore, deliver: (parcel: Parcel) => void) {
    this.#network = network;
    this.#deliver = deliver;
  }

  /** Encoded bytes in flight; 0 when the network has no codec. */
  get queuedBytes(): number {
    let bytes = 0;
    for (let i = this.#arrived; i < this.#waiting.length; i++) {
      const { content } = this.#waiting[i]!.parcel;
      if (isBytes(content)) bytes += content.length;
    }
    return bytes;
  }

  /** Queues a message. Returns false if too many messages are in flight. */
  add(parcel: Parcel): boolean {
    const { latencyMs, clock, maxQueuedMessages } = this.#network;
    if (this.#waiting.length - this.#arrived >= maxQueuedMessages) return false;
    this.#waiting.push({ parcel, dueAt: latencyMs > 0 ? clock!.now() + latencyMs : 0 });
    this.#schedule();
    return true;
  }

  /** Drops all messages in flight. */
  clear(): void {
    this.#waiting = [];
    this.#arrived = 0;
  }

  #schedule(): void {
    const first = this.#waiting[this.#arrived];
    if (this.#scheduled || first === undefined) return;
    this.#scheduled = true;
    const { latencyMs, clock } = this.#network;
    if (latencyMs === 0) queueMicrotask(() => this.#arrive(0));
    else clock!.after(first.dueAt - clock!.now(), () => this.#arrive(clock!.now()));
  }

  /**
   * Delivers the due messages, and stops if a listener disconnects the link. Messages sent meanwhile wait for the next
   * round.
   */
  #arrive(now: number): void {
    this.#scheduled = false;
    const waiting = this.#waiting;
    const end = waiting.length;
    while (this.#waiting === waiting && this.#arrived < end && waiting[this.#arrived]!.dueAt <= now) {
      this.#deliver(waiting[this.#arrived++]!.parcel);
    }
    if (this.#arrived * 2 >= this.#waiting.length) {
      this.#waiting.splice(0, this.#arrived);
      this.#arrived = 0;
    }
    this.#schedule();
  }
}

interface Waiting {
  readonly parcel: Parcel;
  /** The delivery time on the network's clock; 0 without latency. */
  readonly dueAt: number;
}
