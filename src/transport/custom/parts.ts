/** Splits a large message into parts that each fit into a packet, and joins them again. */
import type { Cancel, Clock } from '../../core/clock.ts';
import { ByteReader, ByteWriter } from '../../core/codec/bytes.ts';
import { evictOldest } from '../../core/collections/evict.ts';
import { LinkedMap } from '../../core/collections/linked-map.ts';
import type { NodeId } from '../../core/node-id.ts';
import { isCount } from '../../core/parsing.ts';

/** The channel of the packets that carry parts. */
export const PART_CHANNEL = 'quorate.part';

/** The channel on which a receiver asks for lost parts. Otherwise a lossy carrier would rarely deliver all of them. */
export const MISSING_CHANNEL = 'quorate.missing';

/** How long a packet may be under way. After that it counts as lost, and both sides forget its message. */
export const LOST_MS = 15_000;

/** How long the receiver waits for the next part before it asks. The time doubles with each request for a message. */
const ASK_AFTER_MS = 200;
const MAX_GAPS = 64;
/** How many complete messages are remembered. */
const MAX_FINISHED = 4096;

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

/** Parses a request for lost parts: a message's id, and the start and end of each gap. `null` if it is malformed. */
export function parseMissing(body: Uint8Array): { id: number; gaps: [start: number, end: number][] } | null {
  const reader = new ByteReader(body);
  try {
    const missing = { id: reader.number(), gaps: [] as [number, number][] };
    while (reader.left > 0 && missing.gaps.length < MAX_GAPS) missing.gaps.push([reader.number(), reader.number()]);
    return missing;
  } catch {
    return null;
  }
}

function encodeMissing({ id, parts, messageBytes }: Unfinished): Uint8Array {
  const gaps: [number, number][] = [];
  let end = 0;
  for (const offset of [...parts.keys(), messageBytes].sort((a, b) => a - b)) {
    if (offset > end) gaps.push([end, offset]);
    end = offset + (parts.get(offset)?.length ?? 0);
  }
  writer.begin();
  for (const number of [id, ...gaps.slice(0, MAX_GAPS).flat()]) writer.number(number);
  return writer.written().slice();
}

interface Unfinished extends Pick<Part, 'id' | 'messageBytes'> {
  readonly key: string;
  readonly from: NodeId;
  /** The data that has arrived, by offset. */
  readonly parts: Map<number, Uint8Array>;
  bytes: number;
  chargedBytes: number;
  lastAt: number;
  askAfterMs: number;
}

/** Collects parts in any order, and asks for those that do not arrive. */
export class PartCollector {
  readonly #clock: Clock;
  readonly #maxBytes: number;
  /** The least recently continued message first. */
  readonly #messages = new LinkedMap<string, Unfinished>();
  /** Without these keys, a late part would begin its message again, and the message would be delivered twice. */
  readonly #finished = new Set<string>();
  readonly #ask: (to: NodeId, request: Uint8Array) => void;
  #bytes = 0;
  #cancelCheck: Cancel | undefined;

  /** @param maxBytes - the limit for all unfinished messages together */
  constructor(clock: Clock, maxBytes: number, ask: (to: NodeId, request: Uint8Array) => void) {
    this.#clock = clock;
    this.#ask = ask;
    this.#maxBytes = maxBytes;
  }

  /** Returns the message if this part completes it. */
  add(from: NodeId, { channel, id, messageBytes, offset, data }: Part): Uint8Array | undefined {
    const key = `${from} ${channel} ${id} ${messageBytes}`;
    if (this.#finished.has(key)) return undefined;
    const message = this.#messages.use(key) ?? {
      ...{ key, from, id, messageBytes, parts: new Map<number, Uint8Array>() },
      ...{ bytes: 0, chargedBytes: 0, lastAt: 0, askAfterMs: ASK_AFTER_MS },
    };
    if (message.parts.has(offset)) return undefined;
    if (message.parts.size === 0) this.#messages.set(key, message);
    const charge = Math.max(data.length, MIN_CHARGED_BYTES);
    message.parts.set(offset, data);
    message.bytes += data.length;
    message.chargedBytes += charge;
    message.lastAt = this.#clock.now();
    this.#bytes += charge;
    if (message.bytes >= messageBytes) this.#remove(message);
    this.#evict(message.lastAt);
    this.#scheduleCheck();
    if (message.bytes !== messageBytes) return undefined;
    evictOldest(this.#finished.add(key), MAX_FINISHED);
    const whole = new Uint8Array(messageBytes);
    for (const [at, bytes] of message.parts) whole.set(bytes, at);
    return whole;
  }

  close(): void {
    this.#cancelCheck?.();
    this.#evict(Infinity);
  }

  #scheduleCheck(): void {
    if (this.#messages.size === 0) return;
    this.#cancelCheck ??= this.#clock.after(ASK_AFTER_MS / 2, () => {
      const now = this.#clock.now();
      this.#cancelCheck = undefined;
      this.#evict(now);
      for (const message of this.#messages.values()) {
        if (now - message.lastAt < message.askAfterMs) continue;
        message.askAfterMs *= 2;
        this.#ask(message.from, encodeMissing(message));
      }
      this.#scheduleCheck();
    });
  }

  #evict(now: number): void {
    for (let oldest; (oldest = this.#messages.first); this.#remove(oldest))
      if (this.#bytes <= this.#maxBytes && now - oldest.lastAt < LOST_MS) return;
  }

  #remove({ key, chargedBytes }: Unfinished): void {
    this.#messages.delete(key);
    this.#bytes -= chargedBytes;
  }
}
