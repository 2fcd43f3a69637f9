/**
 * A writer and a reader for hand-written binary formats. Their methods come in pairs, named after the field type:
 * `count` is a variable-length integer, `block` is a byte array with a four-byte length, and `piece` is a byte array
 * with a variable-length prefix.
 */
import { checkBytes } from '../bytes.ts';
import { MAX_COUNT_BYTES, readCount, writeCount } from '../counts.ts';
import { InvalidOptionError, MalformedError } from '../errors.ts';
import { NotEncodableError } from './encode-error.ts';
import { numberView } from './number-view.ts';
import { decodeText, encodeText, equalsAscii, LONE_SURROGATE } from './utf8.ts';

/** `ByteWriter.begin` releases a buffer larger than this, so that one huge message does not pin memory permanently. */
const MAX_RETAINED_BYTES = 4 << 20;

const INITIAL_BYTES = 4096;

/**
 * Builds a binary message in a buffer that is reused for the next message. Use it for your own codec, if MessagePack is
 * too slow or too large. Numbers are big endian. Read the result with a {@link ByteReader}.
 */
export class ByteWriter {
  #bytes = new Uint8Array(INITIAL_BYTES);
  #view = new DataView(this.#bytes.buffer);
  #used = 0;

  /** How many bytes were written since {@link begin}. */
  get length(): number {
    return this.#used;
  }

  /** Starts a new message, which overwrites the previous one in the buffer. */
  begin(): void {
    if (this.#bytes.length > MAX_RETAINED_BYTES) this.#allocate(INITIAL_BYTES);
    this.#used = 0;
  }

  /** Discards everything after the first `length` bytes of the message. */
  truncate(length: number): void {
    this.#used = Math.min(length, this.#used);
  }

  /** Writes one byte: the lowest eight bits of the value, like a `Uint8Array`. */
  byte(value: number): void {
    this.#reserve(1);
    this.#bytes[this.#used++] = value;
  }

  /** Writes any number exactly, as a float64 of eight bytes. */
  number(value: number): void {
    this.#reserve(8);
    this.#view.setFloat64(this.#used, value);
    this.#used += 8;
  }

  /**
   * Writes a string of at most 255 ASCII characters, such as a node id: one length byte, then one byte per character.
   *
   * @throws InvalidOptionError if the string is longer, or a character does not fit into a byte
   */
  ascii(text: string): void {
    this.#reserve(1 + text.length);
    // Combine the length and all character codes with OR, so that one comparison shows whether each fits into a byte.
    let codes = text.length;
    this.#bytes[this.#used] = text.length;
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i);
      codes |= code;
      this.#bytes[this.#used + 1 + i] = code;
    }
    if (codes > 0xff) throw new InvalidOptionError('text', text, 'at most 255 ASCII characters');
    this.#used += 1 + text.length;
  }

  /** Writes a string as UTF-8, with a four-byte length prefix. @throws NotEncodableError for a lone surrogate */
  text(text: string): void {
    this.#reserve(4 + 3 * text.length);
    const written = encodeText(text, this.#bytes, this.#used + 4);
    if (written !== text.length && !text.isWellFormed()) throw new NotEncodableError('', LONE_SURROGATE);
    this.#view.setUint32(this.#used, written);
    this.#used += 4 + written;
  }

  /** Writes bytes with a four-byte length prefix. @throws InvalidOptionError if the argument is not a byte array */
  block(bytes: Uint8Array): void {
    checkBytes('bytes', bytes);
    this.#reserve(4 + bytes.length);
    this.#view.setUint32(this.#used, bytes.length);
    this.#bytes.set(bytes, this.#used + 4);
    this.#used += 4 + bytes.length;
  }

  /**
   * Writes a non-negative safe integer in as few bytes as it needs, seven bits per byte (LEB128).
   *
   * @throws InvalidOptionError if the value is negative or too large
   */
  count(value: number): void {
    if (value <= -1 || value > Number.MAX_SAFE_INTEGER)
      throw new InvalidOptionError('value', value, 'from 0 to 2^53 - 1');
    this.#reserve(MAX_COUNT_BYTES);
    this.#used = writeCount(this.#bytes, this.#used, value);
  }

  /**
   * Writes bytes with a length prefix of variable size, in the format of `count`. For small arrays, this is shorter
   * than {@link block}.
   */
  piece(bytes: Uint8Array): void {
    this.count(bytes.length);
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#used);
    this.#used += bytes.length;
  }

  /** Returns the bytes written since {@link begin}, as a view that the next message overwrites. */
  written(): Uint8Array {
    return this.#bytes.subarray(0, this.#used);
  }

  #reserve(count: number): void {
    const needed = this.#used + count;
    if (needed <= this.#bytes.length) return;
    const written = this.written();
    this.#allocate(Math.max(needed, 2 * this.#bytes.length));
    this.#bytes.set(written);
  }

  #allocate(count: number): void {
    this.#bytes = new Uint8Array(count);
    this.#view = new DataView(this.#bytes.buffer);
  }
}

/**
 * Reads the format of {@link ByteWriter}, and is safe for untrusted bytes: it never reads past the end, and never
 * returns more data than it read. All methods throw {@link MalformedError} if the bytes end in the middle of a value.
 */
export class ByteReader {
  readonly #bytes: Uint8Array;
  #offset = 0;

  constructor(bytes: Uint8Array) {
    // Convert a Buffer to a plain Uint8Array. Otherwise the returned views would be Buffers, whose `slice` does not
    // copy.
    this.#bytes =
      bytes.constructor === Uint8Array ? bytes : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  /** How many bytes are left. */
  get left(): number {
    return this.#bytes.length - this.#offset;
  }

  /** Reads one byte. */
  byte(): number {
    return this.#bytes[this.#advance(1)]!;
  }

  /** Reads a float64. The result can be any number, including `NaN`, so validate it. */
  number(): number {
    return numberView(this.#bytes, this.#advance(8), 8).getFloat64(0);
  }

  /**
   * Reads a short string with one byte per character.
   *
   * @param likely - the expected string, such as the one in the previous message. If the bytes match this string, the
   * method returns it and need not create a new one
   */
  ascii(likely = ''): string {
    const length = this.byte();
    const start = this.#advance(length);
    if (equalsAscii(likely, this.#bytes, start, length)) return likely;
    let text = '';
    for (let i = 0; i < length; i++) text += String.fromCharCode(this.#bytes[start + i]!);
    return text;
  }

  /** Reads a string that `text` of {@link ByteWriter} wrote. */
  text(): string {
    const length = this.#readLength();
    const start = this.#advance(length);
    const text = decodeText(this.#bytes, start, start + length);
    if (text === undefined) throw new MalformedError('a text is not UTF-8');
    return text;
  }

  /** Reads bytes with a four-byte length prefix. Returns a view, not a copy. */
  block(): Uint8Array {
    return this.#readBytes(this.#readLength());
  }

  /** Reads an integer that `count` of {@link ByteWriter} wrote. */
  count(): number {
    const cursor = { at: this.#offset };
    const count = readCount(this.#bytes, cursor);
    if (count < 0) throw new MalformedError('a count is cut off, or too large');
    this.#offset = cursor.at;
    return count;
  }

  /** Reads bytes that `piece` of {@link ByteWriter} wrote. Returns a view, not a copy. */
  piece(): Uint8Array {
    return this.#readBytes(this.count());
  }

  /** Skips a value that `text` or `block` wrote. */
  skipBlock(): void {
    this.#advance(this.#readLength());
  }

  /** Checks that all bytes were read. @throws MalformedError if unread bytes remain after the message */
  end(): void {
    if (this.left > 0) throw new MalformedError(`${this.left} bytes too many`);
  }

  #readLength(): number {
    const bytes = this.#bytes;
    const at = this.#advance(4);
    return ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0;
  }

  #readBytes(length: number): Uint8Array {
    return this.#bytes.subarray(this.#advance(length), this.#offset);
  }

  #advance(count: number): number {
    const start = this.#offset;
    if (count > this.left) throw new MalformedError(`cut off: ${count - this.left} bytes are missing`);
    this.#offset += count;
    return start;
  }
}
