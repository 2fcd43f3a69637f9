import { numberView } from '../../../core/codec/number-view.ts';
import { decodeAscii, MIN_NATIVE_BYTES } from '../../../core/codec/utf8.ts';
import { MalformedError } from '../../../core/errors.ts';

/** The wire types of Protobuf. */
export const [VARINT, FIXED_64, DELIMITED, GROUP, FIXED_32] = [0, 1, 2, 3, 5];
const END_OF_GROUP = 4;

/** The nesting limit, the same as in Google's parsers. */
export const MAX_DEPTH = 100;

const decoder = /* @__PURE__ */ new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Reads the Protobuf wire format sequentially. Each method throws a `MalformedError` on truncated or invalid input. */
export class WireReader {
  readonly #bytes: Uint8Array;
  /** The nesting depth of this message. */
  #depth: number;
  #offset: number;
  #lastTagAt = 0;
  readonly #end: number;

  constructor(bytes: Uint8Array, depth = 0, start = 0, end = bytes.length) {
    this.#bytes = bytes;
    this.#depth = checkDepth(depth);
    this.#offset = start;
    this.#end = end;
  }

  get hasMore(): boolean {
    return this.#offset < this.#end;
  }

  /** Reads a tag: the field number times 8, plus the wire type. */
  tag(): number {
    this.#lastTagAt = this.#offset;
    const tag = this.varint();
    if (tag < 8 || tag >= 2 ** 32) throw malformedError('has a field whose number is out of range');
    return tag;
  }

  /** Returns a reader for a nested message. */
  nested(): WireReader {
    return new WireReader(this.#bytes, this.#depth + 1, this.#advance(this.varint()), this.#offset);
  }

  /** Returns a reader for a packed list or a map entry. */
  items(): WireReader {
    return new WireReader(this.#bytes, this.#depth, this.#advance(this.varint()), this.#offset);
  }

  /** Calls `read` with the tag of each field in the group that the tag `opening` started. */
  group(opening: number, read: (tag: number) => void): void {
    checkDepth(++this.#depth);
    for (let tag; (tag = this.tag()) !== opening - GROUP + END_OF_GROUP;) read(tag);
    this.#depth--;
  }

  skip(tag: number): void {
    const wireType = tag % 8;
    if (wireType === VARINT) this.varint();
    else if (wireType === DELIMITED) this.#advance(this.varint());
    else if (wireType === FIXED_64 || wireType === FIXED_32) this.#advance(wireType === FIXED_64 ? 8 : 4);
    else if (wireType === GROUP) this.group(tag, (inner) => this.skip(inner));
    else throw malformedError(`has a field with the invalid wire type ${wireType}`);
  }

  /** Returns the raw bytes of the field whose tag was just read, including the tag. */
  field(tag: number): Uint8Array {
    const start = this.#lastTagAt;
    this.skip(tag);
    return this.#sliceFrom(start);
  }

  /** Reads a bytes field. The result shares memory with the input. */
  bytes(): Uint8Array {
    return this.#sliceFrom(this.#advance(this.varint()));
  }

  text(): string {
    const start = this.#advance(this.varint());
    const ascii = this.#offset - start < MIN_NATIVE_BYTES ? decodeAscii(this.#bytes, start, this.#offset) : undefined;
    try {
      return ascii ?? decoder.decode(this.#sliceFrom(start));
    } catch {
      throw malformedError('has a string that is not UTF-8');
    }
  }

  /** Reads a fixed-width value. The view is valid only until the next call. */
  fixed(count: 4 | 8): DataView {
    return numberView(this.#bytes, this.#advance(count), count);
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
    const start = this.#offset;
    const rounded = this.varint();
    if (rounded <= Number.MAX_SAFE_INTEGER) return rounded;
    return this.#sliceFrom(start).reduceRight((sum, byte) => (sum << 7n) | BigInt(byte & 127), 0n);
  }

  /** Reads a varint as a number, which is exact up to 2^53. */
  varint(): number {
    const first = this.#bytes[this.#advance(1)]!;
    if (first < 128) return first;
    for (let sum = first & 127, weight = 128; ; weight *= 128) {
      const byte = this.#bytes[this.#advance(1)]!;
      if (weight === 2 ** 63 && byte > 1) throw malformedError('has an integer of more than 64 bits');
      sum += (byte & 127) * weight;
      if (byte < 128) return sum;
    }
  }

  #sliceFrom(start: number): Uint8Array {
    return this.#bytes.subarray(start, this.#offset);
  }

  /** Moves past some bytes, and returns where they start. */
  #advance(count: number): number {
    const start = this.#offset;
    if (count > this.#end - start) throw malformedError('is cut short');
    this.#offset += count;
    return start;
  }
}

function checkDepth(depth: number): number {
  if (depth > MAX_DEPTH) throw malformedError(`is nested more than ${MAX_DEPTH} levels deep`);
  return depth;
}

export function malformedError(problem: string): MalformedError {
  return new MalformedError(`the Protobuf message ${problem}`);
}
