/**
 * The wire format of range-based set reconciliation, in which two replicas compare checksums of key ranges to find
 * where they differ. A message covers the key space with consecutive ranges.
 */
import { checkBytes, joinBytes } from '../../../core/bytes.ts';
import { MAX_COUNT_BYTES, readCount, writeCount, type Cursor } from '../../../core/counts.ts';
import { MalformedError } from '../../../core/errors.ts';
import type { RangeHash, RangeSum } from './page.ts';
import { MAX_KEY_LENGTH } from './range-set.ts';

/** The format version: the first byte of a message. */
const FORMAT = 1;

/** A replica's description of its entries in a range. */
export type RangeStatement =
  /** The range needs no answer. */
  | { readonly type: 'settled' }
  | ({ readonly type: 'sum' } & RangeSum)
  /** The hashes of all the sender's entries in the range. */
  | { readonly type: 'list'; readonly hashes: readonly RangeHash[] }
  /** The hashes of the receiver's entries that the sender lacks. */
  | { readonly type: 'lacking'; readonly hashes: readonly RangeHash[] };

/**
 * A statement about a range of keys. The range begins where the previous range ends, and ends before the key `to`. `to`
 * is `null` for the last range.
 */
export type Range = RangeStatement & { readonly to: string | null };

const TYPES = ['settled', 'sum', 'list', 'lacking'] as const;
const HASH_BYTES = 8;
/** The maximum encoded size of a range's upper bound. */
const MAX_END_BYTES = 2 * MAX_COUNT_BYTES + 2 * MAX_KEY_LENGTH;

/**
 * Bytes reserved for closing a full message: one range that needs no answer (`settled`), then one checksum of all
 * entries that did not fit.
 */
const CLOSING_BYTES = 2 * (MAX_END_BYTES + 1) + MAX_COUNT_BYTES + HASH_BYTES;

/** The smallest allowed size limit. It fits one range with two long keys and a list, plus `CLOSING_BYTES`. */
export const MIN_MESSAGE_BYTES = 8192;

/** Encodes ranges into a message until it is full. */
export class MessageWriter {
  readonly #chunks: Uint8Array[] = [];
  #maxBytes: number;
  #length: number;
  /** The end of the last encoded range. Settled ranges are encoded only when another range follows. */
  #encodedEnd: string | null = '';
  #end: string | null = '';

  constructor(round: number, maxBytes: number) {
    const head = new Uint8Array(1 + MAX_COUNT_BYTES);
    head[0] = FORMAT;
    this.#chunks.push(head.subarray(0, writeCount(head, 1, round)));
    this.#length = this.#chunks[0]!.length;
    this.#maxBytes = maxBytes - CLOSING_BYTES;
  }

  /** The end of the last added range; `null` if it has no upper bound. */
  get end(): string | null {
    return this.#end;
  }

  /** Adds a range. Returns `false` if it does not fit. */
  add(range: Range): boolean {
    if (range.type !== 'settled') {
      const settled =
        this.#end === this.#encodedEnd ? [] : [encodeRange({ type: 'settled', to: this.#end }, this.#encodedEnd)];
      const chunks = [...settled, encodeRange(range, this.#end)];
      const length = chunks.reduce((sum, chunk) => sum + chunk.length, this.#length);
      if (length > this.#maxBytes) return false;
      this.#chunks.push(...chunks);
      this.#length = length;
      this.#encodedEnd = range.to;
    }
    this.#end = range.to;
    return true;
  }

  /** Ends the message with the sum of all entries after the last range. Space for this is reserved. */
  close(sum: RangeSum): void {
    this.#maxBytes = Infinity;
    this.add({ type: 'sum', to: null, ...sum });
  }

  /** The message; `null` when everything is settled. */
  finish(): Uint8Array | null {
    return this.#chunks.length === 1 ? null : joinBytes(this.#chunks);
  }
}

function encodeRange(range: Range, from: string | null): Uint8Array {
  const to = range.to ?? '';
  const hashes = range.type === 'settled' ? [] : range.type === 'sum' ? [range] : range.hashes;
  let prefixLength = 0;
  while (prefixLength < to.length && to[prefixLength] === from![prefixLength]) prefixLength++;
  const bytes = new Uint8Array(3 * MAX_COUNT_BYTES + 1 + 2 * (to.length - prefixLength) + HASH_BYTES * hashes.length);
  let at = writeText(bytes, writeCount(bytes, 0, prefixLength), to.slice(prefixLength));
  bytes[at++] = TYPES.indexOf(range.type);
  if (range.type !== 'settled') at = writeCount(bytes, at, range.type === 'sum' ? range.count : hashes.length);
  const view = new DataView(bytes.buffer);
  for (const { high, low } of hashes) {
    view.setUint32(at, high);
    view.setUint32(at + 4, low);
    at += HASH_BYTES;
  }
  return bytes.subarray(0, at);
}

/** Writes a string with one byte per character, or two if any character needs them. Returns the end offset. */
function writeText(bytes: Uint8Array, start: number, text: string): number {
  let isWide = false;
  for (let i = 0; i < text.length; i++) isWide ||= text.charCodeAt(i) > 0xff;
  // The lowest bit of the length prefix says whether each character takes two bytes.
  let at = writeCount(bytes, start, 2 * text.length + Number(isWide));
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (isWide) bytes[at++] = code >> 8;
    bytes[at++] = code & 0xff;
  }
  return at;
}

/** Reads the ranges of a message. Throws MalformedError if it is invalid. */
export class MessageReader {
  readonly #bytes: Uint8Array;
  readonly #cursor: Cursor = { at: 1 };
  /** How many messages of this comparison came before. */
  readonly round: number;

  constructor(message: Uint8Array) {
    this.#bytes = checkBytes('message', message);
    if (message[0] !== FORMAT) this.#fail();
    this.round = this.#readVarint();
  }

  /** All ranges, each with the key at which it begins. */
  *ranges(): Generator<Range & { readonly from: string }, void, undefined> {
    let from = '';
    for (let isLast = false; this.#cursor.at < this.#bytes.length;) {
      if (isLast) this.#fail();
      const end = this.#readEnd(from);
      isLast = end === '';
      if (!isLast && end <= from) this.#fail();
      yield { from, to: isLast ? null : end, ...this.#readStatement() };
      from = end;
    }
  }

  /** Reads a range's upper bound, which is prefix-compressed against `from`. An empty string means no upper bound. */
  #readEnd(from: string): string {
    const prefixLength = this.#readVarint(from.length);
    const length = this.#readVarint(2 * (MAX_KEY_LENGTH - prefixLength) + 1);
    const isWide = length % 2 === 1;
    let text = from.slice(0, prefixLength);
    for (let left = length >> 1; left > 0; left--) {
      const high = isWide ? this.#readByte() << 8 : 0;
      text += String.fromCharCode(high | this.#readByte());
    }
    return text;
  }

  #readStatement(): RangeStatement {
    const type = TYPES[this.#readByte()] ?? this.#fail();
    if (type === 'settled') return { type };
    const count = this.#readVarint();
    if (type === 'sum') return { type, count, ...this.#readHash() };
    if (count * HASH_BYTES > this.#bytes.length - this.#cursor.at) this.#fail();
    return { type, hashes: Array.from({ length: count }, () => this.#readHash()) };
  }

  #readHash(): RangeHash {
    return { high: this.#readUint32(), low: this.#readUint32() };
  }

  #readUint32(): number {
    return ((this.#readByte() << 24) | (this.#readByte() << 16) | (this.#readByte() << 8) | this.#readByte()) >>> 0;
  }

  #readByte(): number {
    return this.#bytes[this.#cursor.at++] ?? this.#fail();
  }

  #readVarint(max = Number.MAX_SAFE_INTEGER): number {
    const count = readCount(this.#bytes, this.#cursor);
    return count >= 0 && count <= max ? count : this.#fail();
  }

  #fail(): never {
    throw new MalformedError('these bytes are not a range comparison message, or come from a newer version of quorate');
  }
}
