/** Splits a large message into parts that each fit into a packet, and joins them again. */
import { ByteReader, ByteWriter } from '../../../base/codec/bytes.ts';
import { LinkedMap } from '../../../base/collections/linked-map.ts';
import { isCount } from '../../../base/core/parsing.ts';
import type { NodeId } from '../../../base/core/node-id.ts';
import { PROBLEM_RETENTION_MS } from './dropped-packets.ts';

/** The channel of the packets that carry parts. */
export const PART_CHANNEL = 'quorate.part';

/** An upper bound on what a part adds to its data. */
export const PART_HEADER_BYTES = 100;

/**
 * Each packet that is held in memory counts as at least this many bytes, because even a tiny packet has objects around
 * it.
 */
export const MIN_CHARGED_BYTES = 4096;

/** A range of an encoded message. The parts of one message do not overlap. */
export interface Part {
  readonly channel: string;
  /** A random number that tells the messages of one sender apart. */
  readonly id: number;
  readonly messageBytes: number;
  readonly offset: number;
  readonly data: Uint8Array;
}

const writer = /* @__PURE__ */ new ByteWriter();

/** Returns the body of a packet, valid until the next call. */
export function encodePart({ channel, id, messageBytes, offset, data }: Part): Uint8Array {
  writer.begin();
  writer.ascii(channel);
  for (const number of [id, messageBytes, offset]) writer.number(number);
  writer.block(data);
  return writer.written();
}

/** Parses untrusted bytes; `null` if they are not a part. */
export function parsePart(body: Uint8Array): Part | null {
  const reader = new ByteReader(body);
  try {
    const channel = reader.ascii();
    const [id, messageBytes, offset] = [reader.number(), reader.number(), reader.number()];
    const data = reader.block();
    reader.end();
    const isValid = isCount(messageBytes) && isCount(offset) && offset + data.length <= messageBytes;
    return isValid ? { channel, id, messageBytes, offset, data } : null;
  } catch {
    return null;
  }
}

interface Unfinished {
  readonly key: string;
  /** The data that has arrived, by offset. */
  readonly parts: Map<number, Uint8Array>;
  bytes: number;
  chargedBytes: number;
  lastAt: number;
}

/** Collects parts in any order. A message whose parts stop arriving is dropped, like any other lost message. */
export class PartCollector {
  readonly #maxBytes: number;
  /** The least recently continued message first. */
  readonly #messages = new LinkedMap<string, Unfinished>();
  #bytes = 0;

  /** @param maxBytes - the limit for all unfinished messages together */
  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Returns the message if this part completes it. */
  add(from: NodeId, { channel, id, messageBytes, offset, data }: Part): Uint8Array | undefined {
    const key = `${from} ${channel} ${id} ${messageBytes}`;
    const message = this.#messages.use(key) ?? { key, parts: new Map(), bytes: 0, chargedBytes: 0, lastAt: 0 };
    if (message.parts.has(offset)) return undefined;
    if (message.parts.size === 0) this.#messages.set(key, message);
    const charge = Math.max(data.length, MIN_CHARGED_BYTES);
    message.parts.set(offset, data);
    message.bytes += data.length;
    message.chargedBytes += charge;
    message.lastAt = performance.now();
    this.#bytes += charge;
    if (message.bytes >= messageBytes) this.#remove(message);
    this.#evict(message.lastAt);
    if (message.bytes !== messageBytes) return undefined;
    const whole = new Uint8Array(messageBytes);
    for (const [at, bytes] of message.parts) whole.set(bytes, at);
    return whole;
  }

  #evict(now: number): void {
    for (let oldest; (oldest = this.#messages.first); this.#remove(oldest))
      if (this.#bytes <= this.#maxBytes && now - oldest.lastAt < PROBLEM_RETENTION_MS) return;
  }

  #remove({ key, chargedBytes }: Unfinished): void {
    this.#messages.delete(key);
    this.#bytes -= chargedBytes;
  }
}
