/** A network in virtual time for the stress scenarios. Whole nodes run on it, through custom transports. */
import { seededRandom } from 'quorate/core';
import type { VirtualClock } from 'quorate/testing';
import type { CustomTransport } from 'quorate/transport/custom';
import { checkCustomOptions } from '../../src/transport/custom/options.ts';
import { CustomNode } from '../../src/transport/custom/transport.ts';

export interface NetworkConditions {
  /** The bandwidth of each direction of a link. */
  readonly mbitPerSecond?: number;
  /** Whether all links of a sender share that bandwidth. */
  readonly sharesUplink?: boolean;
  readonly roundTripMs?: number;
  /** The largest random delay of a packet, which lets others overtake it. */
  readonly jitterMs?: number;
  /** Whether packets travel side by side, as HTTP requests do, so that small ones overtake large ones. */
  readonly isParallel?: boolean;
  /** Whether the transports promise to keep the order, as TCP does. */
  readonly isOrdered?: boolean;
  /** The share of packets that are lost. */
  readonly loss?: number;
  /** The share of packets that arrive again, up to five seconds later. */
  readonly redelivery?: number;
  readonly maxMessageBytes?: number;
  /** The size of the send queue to each peer. A packet stays in it until it is on the wire. */
  readonly maxQueuedBytes?: number;
}

/** A bottleneck that transmits packets in sequence, or side by side at equal rates. */
class Wire {
  readonly #clock: VirtualClock;
  readonly #isParallel: boolean;
  #packets: { leftMs: number; readonly sent: () => void }[] = [];
  #updatedAt = 0;
  #cancelTimer = (): void => {};

  constructor(clock: VirtualClock, isParallel: boolean) {
    this.#clock = clock;
    this.#isParallel = isParallel;
  }

  /** Resolves once a packet has had the whole wire for `ms`. */
  transmit(ms: number): Promise<void> {
    return new Promise((sent) => {
      this.#advance();
      this.#packets.push({ leftMs: ms, sent });
      this.#advance();
    });
  }

  #active() {
    return this.#isParallel ? this.#packets : this.#packets.slice(0, 1);
  }

  #advance(): void {
    const before = this.#active();
    for (const packet of before) packet.leftMs -= (this.#clock.now() - this.#updatedAt) / before.length;
    this.#updatedAt = this.#clock.now();
    const finished = before.filter(({ leftMs }) => leftMs < 1e-6);
    if (finished.length > 0) this.#packets = this.#packets.filter((packet) => !finished.includes(packet));
    for (const { sent } of finished) sent();
    this.#cancelTimer();
    const leftMs = this.#active().map((packet) => packet.leftMs);
    if (leftMs.length > 0)
      this.#cancelTimer = this.#clock.after(Math.min(...leftMs) * leftMs.length, () => this.#advance());
  }
}

export class StressNetwork {
  conditions: NetworkConditions;
  /** The directions that drop all packets, such as `a>b`. */
  readonly cuts = new Set<string>();
  /** The bytes sent to each node, including those that were lost. */
  readonly bytesTo = new Map<string, number>();
  /** The bytes that wait for the wire, by sender. */
  readonly queuedBy = new Map<string, number>();
  onSend = (_bytes: number): void => {};
  readonly #clock: VirtualClock;
  readonly #random: () => number;
  readonly #wires = new Map<string, Wire>();
  readonly #transports = new Map<string, CustomTransport>();

  constructor(clock: VirtualClock, conditions: NetworkConditions, seed: number) {
    this.#clock = clock;
    this.conditions = conditions;
    this.#random = seededRandom(seed);
  }

  /** How many messages the running transports have dropped without sending them. */
  get dropped(): number {
    const peers = [...this.#transports.values()].flatMap((transport) => transport.status().peers);
    return peers.reduce((sum, { dropped }) => sum + dropped, 0);
  }

  connect(id: string): CustomTransport {
    const { maxMessageBytes = 8 << 20, maxQueuedBytes = 16 << 20, isOrdered = false } = this.conditions;
    const limits = { maxMessageBytes, maxQueuedBytes };
    const options = checkCustomOptions({ id, ...limits, send: (packet, to) => this.#send(id, to.id, packet) });
    const transport = new CustomNode(options, this.#clock);
    Object.assign(transport.channel('any').supports, { ordered: isOrdered }); // all channels share this object
    this.#transports.set(id, transport);
    return transport;
  }

  async #send(from: string, to: string, packet: Uint8Array): Promise<void> {
    const { mbitPerSecond, roundTripMs = 2, jitterMs = 0, loss = 0, redelivery = 0 } = this.conditions;
    this.bytesTo.set(to, (this.bytesTo.get(to) ?? 0) + packet.length);
    this.onSend(packet.length);
    if (mbitPerSecond !== undefined) {
      this.queuedBy.set(from, (this.queuedBy.get(from) ?? 0) + packet.length);
      await this.#wireOf(from, to).transmit(packet.length / (125 * mbitPerSecond));
      this.queuedBy.set(from, this.queuedBy.get(from)! - packet.length);
    }
    if (this.cuts.has(`${from}>${to}`) || this.#random() < loss) return;
    const deliver = (): void => this.#transports.get(to)?.receive(packet);
    this.#clock.after(roundTripMs / 2 + jitterMs * this.#random(), deliver);
    if (this.#random() < redelivery) this.#clock.after(5000 * this.#random(), deliver);
  }

  #wireOf(from: string, to: string): Wire {
    const { sharesUplink = false, isParallel = false } = this.conditions;
    const key = sharesUplink ? from : `${from}>${to}`;
    if (!this.#wires.has(key)) this.#wires.set(key, new Wire(this.#clock, isParallel));
    return this.#wires.get(key)!;
  }
}
