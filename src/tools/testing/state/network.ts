import type { Clock } from '../../../core/clock.ts';
import { messagePackCodec } from '../../../core/codec/messagepack.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { trySend, type Channel, type ChannelListener, type Transport } from '../../../core/transport.ts';
import { MemoryNetwork } from '../../../transport/memory.ts';
import { checkBandwidth, Transmitters } from '../../../transport/memory/bandwidth.ts';

/** How unreliable the network and the disks of a test cluster are. Each is off if left out. */
export interface Disturbances {
  /** The share of messages that are lost, from 0 to 1. */
  readonly loss?: number;
  /** The share of messages that arrive twice, from 0 to 1. */
  readonly duplication?: number;
  /**
   * Each message takes a random time up to this, in milliseconds. In a test cluster, messages then overtake each other.
   */
  readonly maxDelayMs?: number;
  /** The bandwidth of each link, in each direction. Message sizes are estimated. */
  readonly bytesPerSecond?: number;
  /** Each write to a journal takes a random time up to this, in milliseconds. A crash loses pending writes. */
  readonly maxWriteMs?: number;
}

/** Checks disturbances and fills in the defaults. @throws InvalidOptionError */
export function checkDisturbances(options: Disturbances): Required<Disturbances> {
  checkOptionKeys('disturb', options, 'loss duplication maxDelayMs maxWriteMs bytesPerSecond');
  const check = (name: keyof Disturbances, max: number): number =>
    checkNumber(name, options[name] ?? 0, { min: 0, max, integer: false });
  return {
    loss: check('loss', 1),
    duplication: check('duplication', 1),
    maxDelayMs: check('maxDelayMs', 3_600_000),
    bytesPerSecond: checkBandwidth('bytesPerSecond', options.bytesPerSecond),
    maxWriteMs: check('maxWriteMs', 3_600_000),
  };
}

/** A `MemoryNetwork` that tracks partitions, and can lose, delay and duplicate messages. */
export class FaultyNetwork {
  disturbances = checkDisturbances({});
  /** Uses a codec, so that sender and receiver never share a message object. */
  readonly #network = new MemoryNetwork({ codec: messagePackCodec() });
  readonly #transmitters = new Transmitters();
  readonly #clock: Clock;
  readonly #random: () => number;
  readonly #ids: Set<NodeId>;
  readonly #isolated = new Set<NodeId>();
  /** The side of each node in the partition. Nodes without a side reach all others. */
  #sides: ReadonlyMap<NodeId, number> = new Map();
  readonly #isLikeTcp: boolean;
  #clients = 0;

  /** @param isLikeTcp - whether messages keep their order, and take at least a millisecond */
  constructor(members: readonly NodeId[], clock: Clock, random: () => number, isLikeTcp = false) {
    this.#isLikeTcp = isLikeTcp;
    this.#ids = new Set(members);
    this.#clock = clock;
    this.#random = random;
  }

  /** The ids of all members and clients. */
  get ids(): NodeId[] {
    return [...this.#ids];
  }

  newClientId(): NodeId {
    let id = `client-${++this.#clients}`;
    while (this.#ids.has(id)) id += '-1'; // a member has this name
    return id;
  }

  /** Opens the transport of a member or a client. */
  transport(id: NodeId): Transport {
    this.#ids.add(id);
    for (const other of this.#ids) if (!this.canReach(id, other)) this.#network.disconnect(id, other);
    const inner = this.#network.transport(id);
    let isOpen = true;
    const close = (): Promise<void> => {
      isOpen = false;
      return inner.close();
    };
    return {
      id,
      channel: (name, options) =>
        this.#withDisturbances(id, inner.channel(name, options), (from) => isOpen && this.canReach(from, id)),
      setAddress: (peer, address) => inner.setAddress(peer, address),
      status: () => inner.status(),
      close,
      [Symbol.asyncDispose]: close,
    };
  }

  isIsolated(id: NodeId): boolean {
    return this.#isolated.has(id);
  }

  /** Whether two nodes can reach each other. */
  canReach(a: NodeId, b: NodeId): boolean {
    if (a === b) return true;
    if (this.#isolated.has(a) || this.#isolated.has(b)) return false;
    return !this.#sides.has(a) || !this.#sides.has(b) || this.#sides.get(a) === this.#sides.get(b);
  }

  /** Replaces the partition. */
  partition(groups: readonly (readonly NodeId[])[]): void {
    this.#change(() => (this.#sides = new Map(groups.flatMap((ids, side) => ids.map((id) => [id, side] as const)))));
  }

  isolate(id: NodeId): void {
    this.#change(() => this.#isolated.add(id));
  }

  /** Ends all partitions and isolations. */
  reconnect(): void {
    this.#change(() => this.#isolated.clear());
    this.partition([]);
  }

  #change(change: () => unknown): void {
    const { ids } = this;
    const pairs = ids.flatMap((a, at) => ids.slice(0, at).map((b) => ({ a, b, wasLinked: this.canReach(a, b) })));
    change();
    for (const { a, b, wasLinked } of pairs) {
      if (wasLinked !== this.canReach(a, b)) this.#network[wasLinked ? 'disconnect' : 'connect'](a, b);
    }
  }

  #withDisturbances(id: NodeId, channel: Channel, reaches: (from: NodeId) => boolean): Channel {
    const listen = (listener: ChannelListener): (() => void) => {
      let isListening = true;
      const queues = new Map<NodeId, unknown[]>();
      const stop = channel.listen({
        message: (from, sent) => {
          if (!queues.has(from)) queues.set(from, []);
          this.#deliver(sent, this.#transmit(from, id, sent), this.#isLikeTcp ? queues.get(from)! : [], (message) => {
            if (isListening && reaches(from)) listener.message(from, message);
          });
        },
        peer: (peer, up) => listener.peer?.(peer, up),
      });
      return () => {
        isListening = false;
        stop();
      };
    };
    return {
      name: channel.name,
      supports: { ...channel.supports, ordered: this.#isLikeTcp },
      send: (to, message) => channel.send(to, message),
      trySend: (to, message) => trySend(channel, to, message),
      // Disturbances apply at the receiver, so the sender's queue is always empty by the next timer.
      sendQueueTo: (to) => channel.sendQueueTo?.(to) && { queuedBytes: 0, clock: this.#clock },
      localEnd: () => channel.localEnd?.(),
      listen,
    };
  }

  /** Returns the whole milliseconds until the link has transmitted a message. */
  #transmit(from: NodeId, to: NodeId, message: unknown): number {
    const { bytesPerSecond } = this.disturbances;
    if (bytesPerSecond === Infinity) return 0;
    return Math.ceil(this.#transmitters.of(from, to).transmit(message, this.#clock.now(), bytesPerSecond));
  }

  /**
   * Passes a message to `receive`, subject to random loss, duplication and delay.
   *
   * @param queue - the in-flight messages that this message must not overtake
   */
  #deliver(message: unknown, transmitMs: number, queue: unknown[], receive: (message: unknown) => void): void {
    const { loss, duplication } = this.disturbances;
    const maxDelayMs = Math.max(this.disturbances.maxDelayMs, this.#isLikeTcp ? 1 : 0);
    const arrive = (): void => receive(queue.shift());
    if (this.#random() < loss) return;
    for (let copies = this.#random() < duplication ? 2 : 1; copies > 0; copies--) {
      queue.push(message);
      if (transmitMs + maxDelayMs === 0) arrive();
      else this.#clock.after(transmitMs + Math.ceil(this.#random() * maxDelayMs), arrive);
    }
  }
}
