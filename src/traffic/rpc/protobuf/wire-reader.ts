import { numberView } from '../../../base/codec/number-view.js';
import { decodeAscii, PLATFORM_BYTES } from '../../../base/codec/utf8.js';
import { MalformedError } from '../../../base/core/errors.js';
import { createDecoder } from '../../../base/core/utf8.js';

/** The wire types of Protobuf. */
export const [VARINT, FIXED_64, DELIMITED, GROUP, FIXED_32] = [0, 1, 2, 3, 5];
const END_OF_GROUP = 4;

/** The nesting limit, the same as in Google's parsers. */
export const MAX_DEPTH = 100;

const decoder = /* @__PURE__ */ createDecoder({ fatal: true, ignoreBOM: true });

/** Reads the Protobuf wire format sequentially. Each method throws a `MalformedError` on truncated or invalid input. */
export class WireReader {
  readonly #bytes: Uint8Array;
  /** The nesting depth of this message. */
  #depth: number;
  #at: number;
  #lastTagAt = 0;
  readonly #end: number;

  constructor(bytes: Uint8Array, depth = 0, start = 0, end = bytes.length) {
    this.#bytes = bytes;
    this.#depth = checkDepth(depth);
    this.#at = start;
    this.#end = end;
  }

  get hasMore(): boolean {
    return this.#at < this.#end;
  }

  /** Reads a tag: the field number times 8, plus the wire type. */
  tag(): number {
    this.#lastTagAt = this.#at;
    const tag = this.varint();
    if (tag < 8 || tag >= 2 ** 32) throw malformed('has a field whose number is out of range');
    return tag;
  }

  /** Returns a reader for a nested message. */
  nested(): WireReader {
    return new WireReader(this.#bytes, this.#depth + 1, this.#pass(this.varint()), this.#at);
  }

  /** Returns a reader for a packed list or a map entry. */
  items(): WireReader {
    return new WireReader(this.#bytes, this.#depth, this.#pass(this.varint()), this.#at);
  }

  /** Calls `read` with the tag of each field in the group that the tag `opening` started. */
  group(opening: number, read: (tag: number) => void): void {
    checkDepth(++this.#depth);
    for (let tag; (tag = this.tag()) !== opening - GROUP + END_OF_GROUP;) read(tag);
    this.#depth--;
  }

  skip(tag: number): void {
    const form = tag % 8;
    if (form === VARINT) this.varint();
    else if (form === DELIMITED) this.#pass(this.varint());
    else if (form === FIXED_64 || form === FIXED_32) this.#pass(form === FIXED_64 ? 8 : 4);
    else if (form === GROUP) this.group(tag, (inner) => this.skip(inner));
    else throw malformed(`has a field with the invalid wire type ${form}`);
  }

  /** Returns the raw bytes of the field whose tag was just read, including the tag. */
  field(tag: number): Uint8Array {
    const start = this.#lastTagAt;
    this.skip(tag);
    return this.#since(start);
  }

  /** Reads a bytes field. The result shares memory with the input. */
  bytes(): Uint8Array {
    return this.#since(this.#pass(this.varint()));
  }

  text(): string {
    const start = this.#pass(this.varint());
    const ascii = this.#at - start < PLATFORM_BYTES ? decodeAscii(this.#bytes, start, this.#at) : undefined;
    try {
      return ascii ?? decoder.decode(this.#since(start));
    } catch {
      throw malformed('has a string that is not UTF-8');
    }
  }

  /** Reads a fixed-width value. The view is valid only until the next call. */
  fixed(count: 4 | 8): DataView {
    return numberView(this.#bytes, this.#pass(count), count);
  }

  int32(): number {
    const integer = this.uint64();
    return typeof integer === 'number' ? integer | 0 : Number(BigInt.asIntN(32, integer));
  }

  int64(): number | bigint {
    const integer = this.uint64();
    return typeof integer === 'number' ? integer : BigInt.asIntN(64, integer);
  }

  /** Returns a number, or a bigint if the value is beyond the safe range. */
  uint64(): number | bigint {
    const start = this.#at;
    const rounded = this.varint();
    if (rounded <= Number.MAX_SAFE_INTEGER) return rounded;
    return this.#since(start).reduceRight((sum, byte) => (sum << 7n) | BigInt(byte & 127), 0n);
  }

  /** Reads a varint as a number, which is exact up to 2^53. */
  varint(): number {
    const first = this.#bytes[this.#pass(1)]!;
    if (first < 128) return first;
    for (let sum = first & 127, weight = 128; ; weight *= 128) {
      const byte = this.#bytes[this.#pass(1)]!;
      if (weight === 2 ** 63 && byte > 1) throw malformed('has an integer of more than 64 bits');
      sum += (byte & 127) * weight;
      if (byte < 128) return sum;
    }
  }

  #since(start: number): Uint8Array {
    return this.#bytes.subarray(start, this.#at);
  }

  /** Moves past some bytes, and returns where they start. */
  #pass(count: number): number {
    const start = this.#at;
    if (count > this.#end - start) throw malformed('is cut short');
    this.#at += count;
    return start;
  }
}

function checkDepth(depth: number): number {
  if (depth > MAX_DEPTH) throw malformed(`is nested more than ${MAX_DEPTH} levels deep`);
  return depth;
}

export function malformed(problem: string): MalformedError {
  return new MalformedError(`the Protobuf message ${problem}`);
}
