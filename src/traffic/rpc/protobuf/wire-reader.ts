import { MalformedError } from '../../../base/core/errors.js';
import { createDecoder } from '../../../base/core/utf8.js';

/** The wire types of Protobuf. */
export const [VARINT, FIXED_64, DELIMITED, GROUP, FIXED_32] = [0, 1, 2, 3, 5];
const END_OF_GROUP = 4;

/** As deep as the parsers of Google go. */
export const MAX_DEPTH = 100;

const decoder = /* @__PURE__ */ createDecoder({ fatal: true, ignoreBOM: true });

/** Reads the parts of a Protobuf message, one after another. Each method throws a `MalformedError` if its part is not there. */
export class WireReader {
  readonly #bytes: Uint8Array;
  /** In how many messages this one is. */
  #depth: number;
  #at = 0;

  constructor(bytes: Uint8Array, depth = 0) {
    this.#bytes = bytes;
    this.#depth = checkDepth(depth);
  }

  get hasMore(): boolean {
    return this.#at < this.#bytes.length;
  }

  /** The number of a field times 8, plus its wire type. */
  tag(): number {
    const tag = this.varint();
    if (tag < 8 || tag >= 2 ** 32) throw malformed('has a field whose number is out of range');
    return tag;
  }

  /** The message in a field. */
  nested(): WireReader {
    return new WireReader(this.bytes(), this.#depth + 1);
  }

  /** The items of a packed list, or key and value of an entry of a map. */
  items(): WireReader {
    return new WireReader(this.bytes(), this.#depth);
  }

  /** Gives `read` the tag of each field of the group that has begun with `start`. */
  group(start: number, read: (tag: number) => void): void {
    checkDepth(++this.#depth);
    for (let tag; (tag = this.tag()) !== start - GROUP + END_OF_GROUP;) read(tag);
    this.#depth--;
  }

  skip(tag: number): void {
    const form = tag % 8;
    if (form === VARINT) this.varint();
    else if (form === DELIMITED) this.bytes();
    else if (form === FIXED_64 || form === FIXED_32) this.#take(form === FIXED_64 ? 8 : 4);
    else if (form === GROUP) this.group(tag, (inner) => this.skip(inner));
    else throw malformed(`has a field with the invalid wire type ${form}`);
  }

  /** They share their memory with the input. */
  bytes(): Uint8Array {
    return this.#take(this.varint());
  }

  text(): string {
    const bytes = this.bytes();
    try {
      return decoder.decode(bytes);
    } catch {
      throw malformed('has a string that is not UTF-8');
    }
  }

  fixed(count: 4 | 8): DataView {
    const { buffer, byteOffset } = this.#take(count);
    return new DataView(buffer, byteOffset, count);
  }

  int32(): number {
    const start = this.#at;
    const rounded = this.varint();
    return rounded <= Number.MAX_SAFE_INTEGER ? rounded | 0 : Number(BigInt.asIntN(32, this.#exact(start)));
  }

  uint64(): bigint {
    const start = this.#at;
    const rounded = this.varint();
    return rounded <= Number.MAX_SAFE_INTEGER ? BigInt(rounded) : this.#exact(start);
  }

  /** Exact up to 2^53. */
  varint(): number {
    for (let sum = 0, weight = 1; ; weight *= 128) {
      const byte = this.#bytes[this.#at++];
      if (byte === undefined) throw malformed('is cut short');
      if (weight === 2 ** 63 && byte > 1) throw malformed('has an integer of more than 64 bits');
      sum += (byte & 127) * weight;
      if (byte < 128) return sum;
    }
  }

  #exact(start: number): bigint {
    return this.#bytes.subarray(start, this.#at).reduceRight((sum, byte) => (sum << 7n) | BigInt(byte & 127), 0n);
  }

  #take(count: number): Uint8Array {
    if (count > this.#bytes.length - this.#at) throw malformed('is cut short');
    return this.#bytes.subarray(this.#at, (this.#at += count));
  }
}

function checkDepth(depth: number): number {
  if (depth > MAX_DEPTH) throw malformed(`is nested more than ${MAX_DEPTH} levels deep`);
  return depth;
}

export function malformed(problem: string): MalformedError {
  return new MalformedError(`the Protobuf message ${problem}`);
}
