import type { Clock } from '../core/clock.ts';
import type { Codec } from '../core/codec.ts';
import { InvalidOptionError, QuorateError } from '../core/errors.ts';
import { checkNodeId, type NodeId } from '../core/node-id.ts';
import { checkNumber, checkOptionKeys } from '../core/options.ts';
import type { Transport } from '../core/transport.ts';
import { checkBandwidth } from './memory/bandwidth.ts';
import { MemoryNode, type MemoryNetworkCore } from './memory/node.ts';

/** Options of {@link MemoryNetwork}. */
export interface MemoryNetworkOptions {
  /**
   * How long a message travels, in milliseconds. Needs `clock`.
   *
   * @defaultValue 0: messages arrive in a later microtask, before any timer
   */
  readonly latencyMs?: number;
  /**
   * The bandwidth of each link, in each direction. A message waits for earlier messages, is transmitted, and then
   * travels for `latencyMs`. Its size is exact with a `codec`, and estimated without. Needs `clock`.
   *
   * @defaultValue `Infinity`
   */
  readonly bytesPerSecond?: number;
  /** The clock for `latencyMs` and `bytesPerSecond`. @defaultValue none, which is enough without them */
  readonly clock?: Clock;
  /**
   * Encodes and decodes each message, so that both sides hold copies, as over a real network.
   *
   * @defaultValue none: messages are immutable once sent, so both sides may share them
   */
  readonly codec?: Codec;
  /**
   * How many messages may be in flight from one node to another. Further messages are dropped and counted.
   *
   * @defaultValue 65,536. That is far more than protocols keep in flight, but still limits the memory that a stalled
   * test uses
   */
  readonly maxQueuedMessages?: number;
}

/** Options for one node of a {@link MemoryNetwork}. */
export interface MemoryTransportOptions {
  /**
   * The largest encoded message that this node sends and accepts, in bytes. For testing nodes with different limits.
   * Needs the network's `codec`.
   *
   * @defaultValue none
   */
  readonly maxMessageBytes?: number;
}

/**
 * A network inside one process. Its transports reach each other by id; addresses are accepted but ignored. Messages
 * between two nodes arrive in order and exactly once, never during `send`. Messages in flight are lost only if a
 * node closes or is disconnected. For random loss, use the network of a `Simulation`.
 *
 * Without latency, messages are delivered in microtasks, so two nodes that answer each other forever keep timers from
 * running.
 *
 * For `bytesPerSecond`, a network with a `codec` counts the encoded bytes. Without one, as in simulations, a message's
 * size is estimated from its bytes, strings and fields.
 */
export class MemoryNetwork {
  readonly #nodes = new Map<NodeId, MemoryNode>();
  /** The disconnected pairs, each as two sorted ids joined by a space. Ids contain no spaces. */
  readonly #disconnectedPairs = new Set<string>();
  readonly #core: MemoryNetworkCore;

  /** @throws InvalidOptionError */
  constructor(options: MemoryNetworkOptions = {}) {
    checkOptionKeys('MemoryNetwork', options, 'latencyMs clock codec maxQueuedMessages bytesPerSecond');
    const latencyMs = checkNumber('latencyMs', options.latencyMs ?? 0, { min: 0, integer: false });
    if (latencyMs > 0 && options.clock === undefined) {
      throw new InvalidOptionError('clock', undefined, 'a Clock when latencyMs is above 0');
    }
    const bytesPerSecond = checkBandwidth('bytesPerSecond', options.bytesPerSecond);
    if (bytesPerSecond < Infinity && options.clock === undefined) {
      throw new InvalidOptionError('clock', undefined, 'a Clock when bytesPerSecond is set');
    }
    this.#core = {
      latencyMs,
      bytesPerSecond,
      clock: options.clock ?? null,
      codec: options.codec ?? null,
      maxQueuedMessages: checkNumber('maxQueuedMessages', options.maxQueuedMessages ?? 65_536, { min: 1 }),
      nodes: this.#nodes,
      areConnected: (a, b) => this.#nodes.has(a) && this.#nodes.has(b) && !this.#disconnectedPairs.has(pair(a, b)),
    };
  }

  /**
   * Opens the transport of a node and connects it with all others.
   *
   * @throws InvalidOptionError
   * @throws QuorateError with code `address-in-use` when that node has an open transport already
   */
  transport(id: NodeId, options: MemoryTransportOptions = {}): Transport {
    checkNodeId('id', id);
    const { maxMessageBytes } = checkOptionKeys('transport', options, 'maxMessageBytes');
    if (maxMessageBytes !== undefined) checkNumber('maxMessageBytes', maxMessageBytes, { min: 1 });
    if (maxMessageBytes !== undefined && this.#core.codec === null) {
      throw new InvalidOptionError('codec', undefined, 'set on the network when a node has maxMessageBytes');
    }
    if (this.#nodes.has(id)) {
      const remedy = 'close that transport first';
      throw new QuorateError('address-in-use', `node ${id} has an open transport on this network; ${remedy}`);
    }
    const node = new MemoryNode(id, this.#core, maxMessageBytes ?? Number.POSITIVE_INFINITY);
    node.changeLinks(node.otherIds(), () => this.#nodes.set(id, node));
    return node;
  }

  /** Disconnects two nodes. Messages in flight between them are lost. The nodes need not be open. */
  disconnect(a: NodeId, b: NodeId): void {
    this.#changeLink(a, b, () => this.#disconnectedPairs.add(pair(a, b)));
  }

  /** Undoes {@link MemoryNetwork.disconnect}. */
  connect(a: NodeId, b: NodeId): void {
    this.#changeLink(a, b, () => this.#disconnectedPairs.delete(pair(a, b)));
  }

  #changeLink(a: NodeId, b: NodeId, change: () => unknown): void {
    const node = this.#nodes.get(a);
    if (node === undefined) change();
    else node.changeLinks([b], change);
  }
}

function pair(a: NodeId, b: NodeId): string {
  return a < b ? `${a} ${b}` : `${b} ${a}`;
}
