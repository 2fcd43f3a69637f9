/** The MessagePack decoder. The hexadecimal constants are type bytes from the MessagePack specification. */
import { MalformedError } from '../errors.ts';
import { numberView } from './number-view.ts';
import { decodeText, KeyCache } from './utf8.ts';

/** Limits that both the encoder and the decoder enforce. */
export interface CodecLimits {
  /** The maximum nesting depth. A scalar has depth 1, its container 2, and so on. */
  readonly maxDepth: number;
  /** The maximum number of values in one message, including map keys. */
  readonly maxValues: number;
}

const NO_BYTES = /* @__PURE__ */ new Uint8Array(0);

/**
 * Decodes untrusted MessagePack. It rejects lengths that exceed the input before it allocates anything, and enforces
 * the limits on depth and value count. It also rejects extension types, unsafe integers, non-finite numbers, non-string
 * map keys, invalid UTF-8 and trailing bytes.
 *
 * The result depends only on the bytes, so all members of a cluster decode the same value. An instance is not
 * re-entrant.
 */
export class Decoder {
  readonly #limits: CodecLimits;
  readonly #keys = new KeyCache();
  #bytes: Uint8Array = NO_BYTES;
  #offset = 0;
  /**
   * The number of values still to be read, according to the array and map headers seen so far. Each needs at least one
   * byte, so an impossible length is detected early.
   */
  #valuesPending = 0;
  #valuesRead = 0;

  constructor(limits: CodecLimits) {
    this.#limits = limits;
  }

  /** @throws {@link MalformedError} with the problem and its byte offset */
  decode(bytes: Uint8Array): unknown {
    this.#reset(bytes);
    try {
      const value = this.#readValue(1);
      if (this.#offset !== bytes.length) this.#fail('bytes follow the value');
      return value;
    } finally {
      this.#reset(NO_BYTES); // do not retain the input, which may be large
    }
  }

  #reset(bytes: Uint8Array): void {
    this.#bytes = bytes;
    this.#offset = 0;
    this.#valuesRead = 0;
    this.#valuesPending = 1;
  }

  #readValue(depth: number): unknown {
    if (this.#offset >= this.#bytes.length) this.#fail('the bytes end too early');
    if (depth > this.#limits.maxDepth) this.#fail(`nested deeper than ${this.#limits.maxDepth}`);
    const typeByte = this.#bytes[this.#offset++]!;
    this.#valuesPending--;
    this.#valuesRead++;
    // The compact formats embed a small integer or a length in the type byte.
    if (typeByte < 0x80) return typeByte;
    if (typeByte >= 0xe0) return typeByte - 0x100;
    if (typeByte < 0x90) return this.#readMap(typeByte & 0x0f, depth);
    if (typeByte < 0xa0) return this.#readArray(typeByte & 0x0f, depth);
    if (typeByte < 0xc0) return this.#readString(typeByte & 0x1f);
    return this.#readTaggedValue(typeByte, depth);
  }

  /** Reads a value whose type byte (0xc0 to 0xdf) has no integer or length embedded in it. */
  #readTaggedValue(typeByte: number, depth: number): unknown {
    switch (typeByte) {
      case 0xc0:
        return null;
      case 0xc2:
        return false;
      case 0xc3:
        return true;
      case 0xc4: // bin and str with 8, 16, 32 bits of length
      case 0xc5:
      case 0xc6:
        return this.#readBinary(this.#readUint(typeByte - 0xc4));
      case 0xd9:
      case 0xda:
      case 0xdb:
        return this.#readString(this.#readUint(typeByte - 0xd9));
      case 0xca:
        return this.#checkFinite(this.#readView(4).getFloat32(0));
      case 0xcb:
        return this.#checkFinite(this.#readView(8).getFloat64(0));
      case 0xcc: // integers of 8, 16, 32 bits
      case 0xcd:
      case 0xce:
        return this.#readUint(typeByte - 0xcc);
      case 0xd0:
        return this.#readView(1).getInt8(0);
      case 0xd1:
        return this.#readView(2).getInt16(0);
      case 0xd2:
        return this.#readView(4).getInt32(0);
      case 0xcf:
        return this.#readInt64(false);
      case 0xd3:
        return this.#readInt64(true);
      case 0xdc:
      case 0xdd:
        return this.#readArray(this.#readUint(typeByte - 0xdb), depth);
      case 0xde:
      case 0xdf:
        return this.#readMap(this.#readUint(typeByte - 0xdd), depth);
      default:
        this.#offset--;
        return this.#fail(typeByte === 0xc1 ? 'type byte c1 is not used' : 'extension types are not allowed');
    }
  }

  #readArray(size: number, depth: number): unknown[] {
    this.#expectValues(size);
    const array: unknown[] = [];
    for (let i = 0; i < size; i++) array.push(this.#readValue(depth + 1));
    return array;
  }

  #readMap(pairs: number, depth: number): Record<string, unknown> {
    this.#expectValues(2 * pairs);
    const map: Record<string, unknown> = {};
    for (let i = 0; i < pairs; i++) {
      const key = this.#readKey();
      map[key] = this.#readValue(depth + 1);
    }
    return map;
  }

  #readKey(): string {
    const at = this.#offset;
    const typeByte = this.#bytes[this.#offset++]!;
    this.#valuesPending--;
    this.#valuesRead++;
    let length = typeByte & 0x1f;
    if (typeByte >= 0xd9 && typeByte <= 0xdb) length = this.#readUint(typeByte - 0xd9);
    else if (typeByte < 0xa0 || typeByte >= 0xc0) this.#fail('a map key is not a string', at);
    const start = this.#advance(length);
    const key = this.#keys.decode(this.#bytes, start, start + length) ?? this.#fail('a map key is not UTF-8', start);
    if (key === '__proto__') this.#fail('the key __proto__ is not allowed', at);
    return key;
  }

  #readString(length: number): string {
    const start = this.#advance(length);
    return decodeText(this.#bytes, start, start + length) ?? this.#fail('a string is not UTF-8', start);
  }

  #readBinary(length: number): Uint8Array {
    const start = this.#advance(length);
    return new Uint8Array(this.#bytes.buffer, this.#bytes.byteOffset + start, length);
  }

  /** Reads an unsigned integer of 1, 2 or 4 bytes, for a `width` of 0, 1 or 2. */
  #readUint(width: number): number {
    if (width === 0) return this.#bytes[this.#advance(1)]!;
    return width === 1 ? this.#readView(2).getUint16(0) : this.#readView(4).getUint32(0);
  }

  /** Reads `length` bytes into the start of a shared DataView. */
  #readView(length: number): DataView {
    return numberView(this.#bytes, this.#advance(length), length);
  }

  #checkFinite(number: number): number {
    return Number.isFinite(number) ? number : this.#fail('a number is not finite');
  }

  #readInt64(isSigned: boolean): number {
    const view = this.#readView(8);
    const number = (isSigned ? view.getInt32(0) : view.getUint32(0)) * 2 ** 32 + view.getUint32(4);
    return Number.isSafeInteger(number) ? number : this.#fail('an integer is beyond the safe range');
  }

  #advance(length: number): number {
    const start = this.#offset;
    this.#offset += length;
    if (this.#offset > this.#bytes.length) this.#fail('more is promised than there are bytes', start);
    return start;
  }

  #expectValues(values: number): void {
    this.#valuesPending += values;
    if (this.#valuesPending > this.#bytes.length - this.#offset) this.#fail('more is promised than there are bytes');
    const { maxValues } = this.#limits;
    if (this.#valuesRead + this.#valuesPending > maxValues) this.#fail(`more than ${maxValues} values`);
  }

  #fail(problem: string, at = this.#offset): never {
    throw new MalformedError(`malformed MessagePack at byte ${at}: ${problem}`);
  }
}
