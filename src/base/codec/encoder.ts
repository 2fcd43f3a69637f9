import { isBytes } from '../core/bytes.js';
import { isPlain } from '../core/is-plain.js';
import type { Limits } from './decoder.js';
import { NotEncodableError } from './encode-error.js';
import { encodeKeepingSurrogates } from './utf8.js';

/** A buffer larger than this is released after use, so that one huge value does not pin memory permanently. */
const KEPT_BYTES = 4 << 20;

const INITIAL_BYTES = 2048;

/** The maximum size of an encoded number, or of the header of a string, byte array, array or map. */
const MOST_HEAD_BYTES = 9;

/**
 * Preallocated, so that throwing captures no stack. The caller finds the invalid value and creates the user-facing
 * error.
 */
const NOT_A_VALUE = /* @__PURE__ */ new Error('not a value');

/** The header formats of a MessagePack type that has a length. */
interface Kind {
  /** Lengths below this fit into the type byte, as `fixed + length`. */
  readonly fixedBelow: number;
  readonly fixed: number;
  /** Lengths below this take one byte, after the type byte `twoBytes - 1`. */
  readonly oneByteBelow: number;
  /** The type byte for a two-byte length. The type byte for a four-byte length is `twoBytes + 1`. */
  readonly twoBytes: number;
}

const TEXT: Kind = { fixedBelow: 32, fixed: 0xa0, oneByteBelow: 256, twoBytes: 0xda };
const BYTES: Kind = { fixedBelow: 0, fixed: 0, oneByteBelow: 256, twoBytes: 0xc5 };
const ARRAY: Kind = { fixedBelow: 16, fixed: 0x90, oneByteBelow: 0, twoBytes: 0xdc };
const MAP: Kind = { fixedBelow: 16, fixed: 0x80, oneByteBelow: 0, twoBytes: 0xde };

/** Writes plain data as MessagePack, each part in its shortest form, and checks it in the same pass. */
export class Encoder {
  readonly #limits: Limits;
  #bytes = new Uint8Array(INITIAL_BYTES);
  #view = new DataView(this.#bytes.buffer);
  #at = 0;
  #valuesLeft = 0;
  #isBusy = false;

  constructor(limits: Limits) {
    this.#limits = limits;
  }

  /** Returns a view that the next call overwrites. @throws NotEncodableError for too many values; another error for anything else */
  encode(value: unknown): Uint8Array {
    if (this.#isBusy) return new Encoder(this.#limits).encode(value); // re-entered from a getter of the value
    this.#isBusy = true;
    this.#at = 0;
    this.#valuesLeft = this.#limits.maxValues - 1;
    try {
      this.#value(value, this.#limits.maxDepth);
      return new Uint8Array(this.#bytes.buffer, 0, this.#at);
    } finally {
      this.#isBusy = false;
      if (this.#bytes.length > KEPT_BYTES) this.#allocate(INITIAL_BYTES);
    }
  }

  #value(value: unknown, depthLeft: number): void {
    if (depthLeft === 0) throw NOT_A_VALUE;
    if (typeof value === 'string') return this.#text(value);
    this.#reserve(MOST_HEAD_BYTES);
    if (typeof value === 'number') return this.#number(value);
    if (typeof value === 'boolean') this.#bytes[this.#at++] = value ? 0xc3 : 0xc2;
    else if (typeof value !== 'object') throw NOT_A_VALUE;
    else if (value === null) this.#bytes[this.#at++] = 0xc0;
    else if (Array.isArray(value)) this.#array(value, depthLeft - 1);
    else if (isBytes(value)) this.#binary(value);
    else this.#map(value, depthLeft - 1);
  }

  #number(value: number): void {
    if (!Number.isSafeInteger(value)) return this.#float(value);
    if (value >= -0x20 && value < 0x80) this.#bytes[this.#at++] = value;
    else if (value >= -0x80 && value < 0x100) this.#integer(0, value);
    else if (value >= -0x8000 && value < 0x1_0000) this.#integer(1, value);
    else this.#integer(value >= -0x8000_0000 && value < 0x1_0000_0000 ? 2 : 3, value);
  }

  /** Writes an integer in `2 ** size` bytes. */
  #integer(size: number, value: number): void {
    const at = this.#at + 1;
    this.#bytes[this.#at] = (value < 0 ? 0xd0 : 0xcc) + size;
    this.#at = at + (1 << size);
    if (size === 0) return this.#view.setUint8(at, value);
    if (size === 1) return this.#view.setUint16(at, value);
    if (size === 3) this.#view.setUint32(at, Math.floor(value / 2 ** 32));
    this.#view.setUint32(this.#at - 4, value);
  }

  #float(value: number): void {
    if (!Number.isFinite(value)) throw NOT_A_VALUE;
    this.#bytes[this.#at] = 0xcb;
    this.#view.setFloat64(this.#at + 1, value);
    this.#at += 9;
  }

  /**
   * Assumes one byte per character, and fixes the header if that was wrong. Measuring a string first would take longer
   * than writing it.
   */
  #text(text: string): void {
    this.#reserve(MOST_HEAD_BYTES + 3 * text.length);
    const head = this.#at;
    const start = this.#head(TEXT, text.length, head);
    const length = encodeKeepingSurrogates(text, this.#bytes, start);
    this.#at = start + length;
    if (length !== text.length) this.#correctHead(TEXT, length, head, start);
  }

  #binary(bytes: Uint8Array): void {
    this.#reserve(MOST_HEAD_BYTES + bytes.length);
    const start = this.#head(BYTES, bytes.length, this.#at);
    this.#bytes.set(bytes, start);
    this.#at = start + bytes.length;
  }

  #array(array: readonly unknown[], depthLeft: number): void {
    const { length } = array;
    this.#count(length);
    this.#at = this.#head(ARRAY, length, this.#at);
    for (let i = 0; i < length; i++) this.#value(array[i], depthLeft);
  }

  #map(object: object, depthLeft: number): void {
    if (!isPlain(object)) throw NOT_A_VALUE;
    const head = this.#at++;
    let fields = 0;
    for (const key in object) {
      if (!Object.prototype.hasOwnProperty.call(object, key)) continue;
      if (key === '__proto__') throw NOT_A_VALUE;
      this.#count(2);
      const part = (object as Record<string, unknown>)[key];
      if (part === undefined) continue;
      this.#text(key);
      this.#value(part, depthLeft);
      fields++;
    }
    this.#correctHead(MAP, fields, head, head + 1);
  }

  /** Writes a header at offset `at`, and returns the offset after it. */
  #head(kind: Kind, length: number, at: number): number {
    const size = headBytes(kind, length);
    this.#bytes[at] = size === 1 ? kind.fixed + length : kind.twoBytes + (size === 2 ? -1 : size === 3 ? 0 : 1);
    if (size === 2) this.#bytes[at + 1] = length;
    else if (size === 3) this.#view.setUint16(at + 1, length);
    else if (size === 5) this.#view.setUint32(at + 1, length);
    return at + size;
  }

  /** Rewrites a header with the actual length. If the header grows, shifts the payload, which begins at `start`. */
  #correctHead(kind: Kind, length: number, head: number, start: number): void {
    const lacking = head + headBytes(kind, length) - start;
    if (lacking > 0) {
      this.#reserve(lacking);
      this.#bytes.copyWithin(start + lacking, start, this.#at);
      this.#at += lacking;
    }
    this.#head(kind, length, head);
  }

  #count(values: number): void {
    this.#valuesLeft -= values;
    if (this.#valuesLeft < 0) throw new NotEncodableError('', `holds more than ${this.#limits.maxValues} values`);
  }

  #reserve(count: number): void {
    const old = this.#bytes;
    if (this.#at + count <= old.length) return;
    this.#allocate(Math.max(this.#at + count, 2 * old.length));
    this.#bytes.set(old.subarray(0, this.#at));
  }

  #allocate(count: number): void {
    this.#bytes = new Uint8Array(count);
    this.#view = new DataView(this.#bytes.buffer);
  }
}

function headBytes({ fixedBelow, oneByteBelow }: Kind, length: number): number {
  if (length < fixedBelow) return 1;
  return length < oneByteBelow ? 2 : length < 0x1_0000 ? 3 : 5;
}
