/** The MessagePack encoder. The hexadecimal constants are type bytes from the MessagePack specification. */
import { isBytes } from '../bytes.ts';
import { isPlain } from '../is-plain.ts';
import type { CodecLimits } from './decoder.ts';
import { NotEncodableError } from './encode-error.ts';
import { encodeKeepingSurrogates } from './utf8.ts';

/** A buffer larger than this is released after use, so that one huge value does not pin memory permanently. */
const MAX_RETAINED_BYTES = 4_194_304;

const INITIAL_BYTES = 2048;

/** The maximum size of an encoded number, or of the header of a string, byte array, array or map. */
const MAX_HEADER_BYTES = 9;

/**
 * Thrown internally for any unsupported value. It is preallocated to avoid capturing a stack trace. The caller of
 * `encode` locates the invalid value and creates the user-facing error.
 */
const NOT_ENCODABLE = /* @__PURE__ */ new Error('not a value');

/** The header formats of a MessagePack type that has a length. */
interface HeaderFormat {
  /** Lengths below this fit into the type byte, as `fixed + length`. */
  readonly fixedBelow: number;
  readonly fixed: number;
  /** Lengths below this take one byte, after the type byte `twoBytes - 1`. */
  readonly oneByteBelow: number;
  /** The type byte for a two-byte length. The type byte for a four-byte length is `twoBytes + 1`. */
  readonly twoBytes: number;
}

const TEXT: HeaderFormat = { fixedBelow: 32, fixed: 0xa0, oneByteBelow: 256, twoBytes: 0xda };
const BYTES: HeaderFormat = { fixedBelow: 0, fixed: 0, oneByteBelow: 256, twoBytes: 0xc5 };
const ARRAY: HeaderFormat = { fixedBelow: 16, fixed: 0x90, oneByteBelow: 0, twoBytes: 0xdc };
const MAP: HeaderFormat = { fixedBelow: 16, fixed: 0x80, oneByteBelow: 0, twoBytes: 0xde };

/** Writes plain data as MessagePack, each part in its shortest form, and checks it in the same pass. */
export class Encoder {
  readonly #limits: CodecLimits;
  #bytes = new Uint8Array(INITIAL_BYTES);
  #view = new DataView(this.#bytes.buffer);
  #offset = 0;
  #valuesLeft = 0;
  #isEncoding = false;

  constructor(limits: CodecLimits) {
    this.#limits = limits;
  }

  /**
   * Encodes a value. The result is a view of the internal buffer, which the next call overwrites.
   *
   * @throws NotEncodableError for too many values; another error for anything else
   */
  encode(value: unknown): Uint8Array {
    if (this.#isEncoding) return new Encoder(this.#limits).encode(value); // re-entered from a getter of the value
    this.#isEncoding = true;
    this.#offset = 0;
    this.#valuesLeft = this.#limits.maxValues - 1;
    try {
      this.#writeValue(value, this.#limits.maxDepth);
      return new Uint8Array(this.#bytes.buffer, 0, this.#offset);
    } finally {
      this.#isEncoding = false;
      if (this.#bytes.length > MAX_RETAINED_BYTES) this.#allocate(INITIAL_BYTES);
    }
  }

  #writeValue(value: unknown, depthLeft: number): void {
    if (depthLeft === 0) throw NOT_ENCODABLE;
    if (typeof value === 'string') return this.#writeString(value);
    this.#reserve(MAX_HEADER_BYTES);
    if (typeof value === 'number') return this.#writeNumber(value);
    if (typeof value === 'boolean') this.#bytes[this.#offset++] = value ? 0xc3 : 0xc2;
    else if (typeof value !== 'object') throw NOT_ENCODABLE;
    else if (value === null) this.#bytes[this.#offset++] = 0xc0;
    else if (Array.isArray(value)) this.#writeArray(value, depthLeft - 1);
    else if (isBytes(value)) this.#writeBinary(value);
    else this.#writeMap(value, depthLeft - 1);
  }

  #writeNumber(value: number): void {
    if (!Number.isSafeInteger(value)) return this.#writeFloat(value);
    if (value >= -0x20 && value < 0x80) this.#bytes[this.#offset++] = value;
    else if (value >= -0x80 && value < 0x100) this.#writeInteger(0, value);
    else if (value >= -0x8000 && value < 0x1_0000) this.#writeInteger(1, value);
    else this.#writeInteger(value >= -0x8000_0000 && value < 0x1_0000_0000 ? 2 : 3, value);
  }

  /** Writes an integer in `2 ** size` bytes. */
  #writeInteger(size: number, value: number): void {
    const at = this.#offset + 1;
    this.#bytes[this.#offset] = (value < 0 ? 0xd0 : 0xcc) + size;
    this.#offset = at + (1 << size);
    if (size === 0) return this.#view.setUint8(at, value);
    if (size === 1) return this.#view.setUint16(at, value);
    if (size === 3) this.#view.setUint32(at, Math.floor(value / 2 ** 32));
    this.#view.setUint32(this.#offset - 4, value);
  }

  #writeFloat(value: number): void {
    if (!Number.isFinite(value)) throw NOT_ENCODABLE;
    this.#bytes[this.#offset] = 0xcb;
    this.#view.setFloat64(this.#offset + 1, value);
    this.#offset += 9;
  }

  /**
   * Writes a string. The length header first assumes one byte per character, and is corrected afterwards if needed.
   * Measuring a string first would take longer than writing it.
   */
  #writeString(text: string): void {
    this.#reserve(MAX_HEADER_BYTES + 3 * text.length);
    const headerAt = this.#offset;
    const start = this.#writeHeader(TEXT, text.length, headerAt);
    const length = encodeKeepingSurrogates(text, this.#bytes, start);
    this.#offset = start + length;
    if (length !== text.length) this.#fixHeader(TEXT, length, headerAt, start);
  }

  #writeBinary(bytes: Uint8Array): void {
    this.#reserve(MAX_HEADER_BYTES + bytes.length);
    const start = this.#writeHeader(BYTES, bytes.length, this.#offset);
    this.#bytes.set(bytes, start);
    this.#offset = start + bytes.length;
  }

  #writeArray(array: readonly unknown[], depthLeft: number): void {
    const { length } = array;
    this.#countValues(length);
    this.#offset = this.#writeHeader(ARRAY, length, this.#offset);
    for (let i = 0; i < length; i++) this.#writeValue(array[i], depthLeft);
  }

  #writeMap(object: object, depthLeft: number): void {
    if (!isPlain(object)) throw NOT_ENCODABLE;
    const headerAt = this.#offset++;
    let fields = 0;
    for (const key in object) {
      if (!Object.prototype.hasOwnProperty.call(object, key)) continue;
      if (key === '__proto__') throw NOT_ENCODABLE;
      this.#countValues(2);
      const part = (object as Record<string, unknown>)[key];
      if (part === undefined) continue;
      this.#writeString(key);
      this.#writeValue(part, depthLeft);
      fields++;
    }
    this.#fixHeader(MAP, fields, headerAt, headerAt + 1);
  }

  /** Writes a header at offset `at`, and returns the offset after it. */
  #writeHeader(format: HeaderFormat, length: number, at: number): number {
    const size = headerSize(format, length);
    this.#bytes[at] = size === 1 ? format.fixed + length : format.twoBytes + (size === 2 ? -1 : size === 3 ? 0 : 1);
    if (size === 2) this.#bytes[at + 1] = length;
    else if (size === 3) this.#view.setUint16(at + 1, length);
    else if (size === 5) this.#view.setUint32(at + 1, length);
    return at + size;
  }

  /** Rewrites a header with the actual length. If the header grows, shifts the payload, which begins at `start`. */
  #fixHeader(format: HeaderFormat, length: number, headerAt: number, start: number): void {
    const shift = headerAt + headerSize(format, length) - start;
    if (shift > 0) {
      this.#reserve(shift);
      this.#bytes.copyWithin(start + shift, start, this.#offset);
      this.#offset += shift;
    }
    this.#writeHeader(format, length, headerAt);
  }

  #countValues(values: number): void {
    this.#valuesLeft -= values;
    if (this.#valuesLeft < 0) throw new NotEncodableError('', `holds more than ${this.#limits.maxValues} values`);
  }

  #reserve(count: number): void {
    const old = this.#bytes;
    if (this.#offset + count <= old.length) return;
    this.#allocate(Math.max(this.#offset + count, 2 * old.length));
    this.#bytes.set(old.subarray(0, this.#offset));
  }

  #allocate(count: number): void {
    this.#bytes = new Uint8Array(count);
    this.#view = new DataView(this.#bytes.buffer);
  }
}

function headerSize({ fixedBelow, oneByteBelow }: HeaderFormat, length: number): number {
  if (length < fixedBelow) return 1;
  return length < oneByteBelow ? 2 : length < 0x1_0000 ? 3 : 5;
}
