import { isBytes } from '../../../core/bytes.ts';
import type { NodeId } from '../../../core/node-id.ts';

/** One event of a simulation: an input that a node took, or what happened to it. */
export interface TraceEvent {
  /** When the event happened, in virtual milliseconds. */
  readonly at: number;
  readonly node: NodeId;
  /** What happened: an input to the node, a fault, or the start of the node. */
  readonly what: { readonly type: string };
}

/** Formats an event of a simulation as one line of text. */
export function formatEvent({ at, node, what }: TraceEvent): string {
  return `${at.toFixed(3)} ${node} ${JSON.stringify(what, replacer)}`;
}

function replacer(_key: string, value: unknown): unknown {
  if (typeof value === 'bigint') return String(value);
  return isBytes(value) ? `${value.length} bytes` : value;
}

const bits = new DataView(new ArrayBuffer(8));

/**
 * Hashes a trace incrementally, with 32-bit FNV-1a over each event's exact time, node and type. Different runs collide
 * with a probability of one in four billion. Also keeps the latest events for error messages.
 */
export class Trace {
  // The latest events, in three parallel ring buffers.
  readonly #times: Float64Array;
  readonly #nodes: NodeId[] = [];
  readonly #details: TraceEvent['what'][] = [];
  readonly #capacity: number;
  readonly #stringHashes = new Map<string, number>();
  #added = 0;
  #hash = 0x811c_9dc5;

  /** @param capacity - how many events to keep */
  constructor(capacity: number) {
    this.#capacity = capacity;
    this.#times = new Float64Array(capacity);
  }

  /** The hash of everything so far. */
  get hash(): number {
    return this.#hash >>> 0;
  }

  /** The last events, oldest first. */
  get recent(): readonly TraceEvent[] {
    const first = Math.max(0, this.#added - this.#capacity);
    return Array.from({ length: this.#added - first }, (_, i) => {
      const slot = (first + i) % this.#capacity;
      return { at: this.#times[slot]!, node: this.#nodes[slot]!, what: this.#details[slot]! };
    });
  }

  /** Adds an event. */
  add(at: number, node: NodeId, what: TraceEvent['what']): void {
    const slot = this.#added++ % this.#capacity;
    this.#times[slot] = at;
    this.#nodes[slot] = node;
    this.#details[slot] = what;
    bits.setFloat64(0, at);
    this.#mix(bits.getInt32(0));
    this.#mix(bits.getInt32(4));
    this.#mix(this.#hashString(node));
    this.#mix(this.#hashString(what.type));
    const { message } = what as { message?: { readonly type?: string } };
    if (message?.type !== undefined) this.#mix(this.#hashString(message.type));
  }

  #mix(value: number): void {
    this.#hash = Math.imul(this.#hash ^ value, 0x0100_0193);
  }

  #hashString(text: string): number {
    let code = this.#stringHashes.get(text);
    if (code === undefined) {
      code = 0x811c_9dc5;
      for (let i = 0; i < text.length; i++) code = Math.imul(code ^ text.charCodeAt(i), 0x0100_0193);
      this.#stringHashes.set(text, code);
    }
    return code;
  }
}
