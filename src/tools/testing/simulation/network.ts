import type { NodeId } from '../../../core/node-id.ts';
import type { NumberRange } from '../../../core/options.ts';
import { checkBandwidth } from '../../../transport/memory/bandwidth.ts';
import type { Link } from './faults.ts';
import { resolveSettings, type Range } from './settings.ts';

/** The normal behaviour of the network, disks and clocks in a simulation. Faults are injected in addition. */
export interface Conditions {
  /** The range of message latencies, in milliseconds. */
  readonly latencyMs: Range;
  /**
   * The bandwidth of each link, in each direction. A message waits for earlier messages, is transmitted, and then
   * travels for its latency. Its size is estimated from its bytes, strings and fields. `heal` lifts the limit for new
   * messages.
   *
   * @defaultValue `Infinity`
   */
  readonly bytesPerSecond?: number;
  /** The share of messages that take `delayMs` longer, so that others overtake them. */
  readonly delayed: number;
  readonly delayMs: Range;
  /** The share of messages that are lost. */
  readonly loss: number;
  /** The share of messages that arrive twice. */
  readonly duplication: number;
  /** The range of times that a disk operation takes, in milliseconds. */
  readonly diskMs: Range;
  /** How much faster or slower clocks may run, as a fraction: 0.01 is 1 %. */
  readonly clockDrift: number;
}

/** The default conditions: a network, disks and clocks that are slightly unreliable. */
export const defaultConditions: Conditions = {
  latencyMs: [1, 10],
  delayed: 0.03,
  delayMs: [20, 300],
  loss: 0.03,
  duplication: 0.02,
  diskMs: [0.1, 10],
  clockDrift: 0.05,
};

/**
 * A reliable network and good disks, as after `heal`. Every protocol must work under these conditions.
 */
export const calmConditions: Conditions = {
  latencyMs: [1, 10],
  delayed: 0,
  delayMs: [0, 0],
  loss: 0,
  duplication: 0,
  diskMs: [0.1, 2],
  clockDrift: 0,
};

/** Validates `conditions`, and fills in omitted fields from `base`. @throws InvalidOptionError */
export function resolveConditions(conditions: Partial<Conditions> = {}, base = defaultConditions): Conditions {
  const { bytesPerSecond: baseLimit, ...defaults } = base;
  const { bytesPerSecond = baseLimit, ...overrides } = conditions;
  const resolved = resolveSettings('conditions', defaults, overrides, limitsOfCondition);
  if (bytesPerSecond === undefined) return resolved;
  return { ...resolved, bytesPerSecond: checkBandwidth('conditions.bytesPerSecond', bytesPerSecond) };
}

/**
 * Returns the valid range of a numeric field of {@link Conditions}. All are fractions from 0 to 1, but `clockDrift`
 * must stay below 1, or a clock could stop.
 */
function limitsOfCondition(name: string): NumberRange {
  return { min: 0, max: name === 'clockDrift' ? 0.99 : 1, integer: false };
}

/** A message in flight in a simulation. */
export interface Delivery {
  readonly from: NodeId;
  readonly to: NodeId;
  arrive(): void;
}

/**
 * Simulates faults of one-way links between nodes. A cut link drops its messages, and a clogged link buffers them until
 * the fault ends.
 */
export class SimulatedNetwork {
  /** For each disconnected link, the active faults that cut it. Faults can overlap. */
  readonly #cutLinks = new Map<string, Set<readonly Link[]>>();
  readonly #cloggedLinks = new Map<string, Delivery[]>();

  /** Whether messages pass a link now. */
  connected(from: NodeId, to: NodeId): boolean {
    return this.#cutLinks.size === 0 || !this.#cutLinks.has(keyOf(from, to));
  }

  /** Delivers a message that has arrived: now, later when its link is clogged, or never when it is cut. */
  deliver(delivery: Delivery): void {
    const { from, to } = delivery;
    if (!this.connected(from, to)) return;
    const bufferedMessages = this.#cloggedLinks.size === 0 ? undefined : this.#cloggedLinks.get(keyOf(from, to));
    if (bufferedMessages === undefined) delivery.arrive();
    else bufferedMessages.push(delivery);
  }

  /** Cuts links; the function that is returned ends this cut. A link stays cut until all its cuts have ended. */
  cut(links: readonly Link[]): () => void {
    const cut = [...links];
    for (const [from, to] of cut) {
      const key = keyOf(from, to);
      this.#cutLinks.getOrInsert(key, new Set()).add(cut);
    }
    return () => {
      for (const [from, to] of cut) this.#endCut(keyOf(from, to), cut);
    };
  }

  #endCut(key: string, cut: readonly Link[]): void {
    const cuts = this.#cutLinks.get(key);
    cuts?.delete(cut);
    if (cuts?.size === 0) this.#cutLinks.delete(key);
  }

  /** Holds back messages on `links`, until the returned function is called. */
  clog(links: readonly Link[]): () => void {
    const fresh = links.map(([from, to]) => keyOf(from, to)).filter((key) => !this.#cloggedLinks.has(key));
    const bufferedMessages = fresh.map((key): [string, Delivery[]] => [key, []]);
    for (const [key, deliveries] of bufferedMessages) this.#cloggedLinks.set(key, deliveries);
    return () => {
      for (const [key, deliveries] of bufferedMessages)
        if (this.#cloggedLinks.get(key) === deliveries) this.#unclog(key);
    };
  }

  #unclog(key: string): void {
    const bufferedMessages = this.#cloggedLinks.get(key) ?? [];
    this.#cloggedLinks.delete(key);
    for (const delivery of bufferedMessages) this.deliver(delivery);
  }

  /** Restores `links`, and delivers their held-back messages. */
  restore(links: readonly Link[]): void {
    for (const [from, to] of links) this.#cutLinks.delete(keyOf(from, to));
    for (const [from, to] of links) this.#unclog(keyOf(from, to));
  }

  /** Restores all links, and delivers all held-back messages. */
  heal(): void {
    this.#cutLinks.clear();
    for (const key of [...this.#cloggedLinks.keys()]) this.#unclog(key);
  }
}

function keyOf(from: NodeId, to: NodeId): string {
  return `${from} ${to}`;
}
