import type { Codec } from '../../../base/core/codec.js';
import { MalformedError } from '../../../base/core/errors.js';

/** The types that the library's own messages need. An enum is an `int32`. */
type Scalar = 'bool' | 'int32' | 'int64' | 'uint64' | 'string' | 'bytes';

/** The number of a field and its type. A message that contains itself is given by a function. */
type Field = readonly [number: number, type: Scalar | Fields | (() => Fields), repeated?: 'repeated'];

/** The fields of a message, by the names that its values have. */
export type Fields = { readonly [name: string]: Field };

/** Writes and reads one type of messages. */
export interface MessageCodec<Value> extends Codec {
  encode(value: Value): Uint8Array;
  /** @throws MalformedError */
  decode(bytes: Uint8Array): Value;
}

/**
 * The codec of a Protobuf message that a protocol fixes, such as a status of gRPC. It needs no package: the messages of users go through
 * `protobufjs`.
 *
 * A field is written unless it is `undefined`, and a field that did not arrive is `undefined`, also a list. 64-bit integers are read as
 * `bigint`, and may be written as numbers. Bytes that are read share their memory with the input. Unknown fields are skipped.
 */
export function messageCodec<Value extends object>(fields: Fields): MessageCodec<Value> {
  return {
    encode: (value) => new Writer().message(fields, value).written,
    decode: (bytes) => new Reader(bytes).message(fields, 0) as Value,
  };
}

const [VARINT, FIXED_64, DELIMITED, FIXED_32] = [0, 1, 2, 5];

/** As deep as the parsers of Google go. */
const MAX_DEPTH = 100;

const encoder = /* @__PURE__ */ new TextEncoder();
const decoder = /* @__PURE__ */ new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

type Values = Record<string, unknown>;

function isVarint(type: Field[1]): boolean {
  return typeof type === 'string' && type !== 'string' && type !== 'bytes';
}

class Writer {
  #bytes = new Uint8Array(64);
  #length = 0;

  get written(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  message(fields: Fields, values: object): this {
    for (const name in fields) {
      const [field, value] = [fields[name]!, (values as Values)[name]];
      if (value === undefined) continue;
      if (field[2] === undefined) this.#field(field, value);
      else for (const item of value as readonly unknown[]) this.#field(field, item);
    }
    return this;
  }

  #field([number, type]: Field, value: unknown): void {
    this.#varint(8 * number + (isVarint(type) ? VARINT : DELIMITED));
    if (type === 'string') this.#delimited(encoder.encode(value as string));
    else if (type === 'bytes') this.#delimited(value as Uint8Array);
    else if (type === 'bool') this.#varint(value === true ? 1 : 0);
    else if (typeof type === 'string') this.#integer(value as number | bigint);
    else this.#nested(typeof type === 'function' ? type() : type, value as object);
  }

  /** The length comes first, and is known last: the message is moved to make room for it. */
  #nested(fields: Fields, value: object): void {
    const start = this.#length;
    this.message(fields, value);
    const end = this.#length;
    this.#varint(end - start);
    const after = this.#length;
    this.#bytes.copyWithin(start + after - end, start, end);
    this.#length = start;
    this.#varint(end - start, 0);
    this.#length = after;
  }

  #delimited(bytes: Uint8Array): void {
    this.#varint(bytes.length, 10 + bytes.length);
    this.#bytes.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  #integer(value: number | bigint): void {
    if (value >= 0 && value <= Number.MAX_SAFE_INTEGER) return this.#varint(Number(value));
    let rest = BigInt.asUintN(64, BigInt(value));
    this.#reserve(10);
    for (; rest > 127n; rest >>= 7n) this.#bytes[this.#length++] = Number(rest & 127n) | 128;
    this.#bytes[this.#length++] = Number(rest);
  }

  #varint(value: number, room = 10): void {
    this.#reserve(room);
    let rest = value;
    for (; rest > 127; rest = Math.floor(rest / 128)) this.#bytes[this.#length++] = (rest % 128) | 128;
    this.#bytes[this.#length++] = rest;
  }

  #reserve(count: number): void {
    if (this.#length + count <= this.#bytes.length) return;
    const grown = new Uint8Array(Math.max(this.#length + count, 2 * this.#bytes.length));
    grown.set(this.#bytes);
    this.#bytes = grown;
  }
}

type Numbered = ReadonlyMap<number, readonly [name: string, field: Field]>;

const numbered = /* @__PURE__ */ new WeakMap<Fields, Numbered>();

function byNumber(fields: Fields): Numbered {
  if (!numbered.has(fields)) numbered.set(fields, new Map(Object.entries(fields).map((entry) => [entry[1][0], entry])));
  return numbered.get(fields)!;
}

class Reader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  message(fields: Fields, depth: number): Values {
    if (depth > MAX_DEPTH) throw malformed(`is nested more than ${MAX_DEPTH} times`);
    const [known, values]: [Numbered, Values] = [byNumber(fields), {}];
    while (this.#at < this.#bytes.length) {
      const tag = this.#varint();
      const [form, entry] = [tag % 8, known.get(Math.floor(tag / 8))];
      if (entry === undefined) {
        this.#skip(form);
        continue;
      }
      const [name, [, type, repeated]] = entry;
      const list = repeated && ((values[name] ??= []) as unknown[]);
      if (list !== undefined && form === DELIMITED && isVarint(type)) new Reader(this.#delimited()).#packed(type, list);
      else if (form !== (isVarint(type) ? VARINT : DELIMITED)) throw malformed(`has another type for ${name}`);
      else if (list === undefined) values[name] = this.#value(type, depth);
      else list.push(this.#value(type, depth));
    }
    return values;
  }

  #packed(type: Field[1], list: unknown[]): void {
    while (this.#at < this.#bytes.length) list.push(this.#value(type, 0));
  }

  #value(type: Field[1], depth: number): unknown {
    if (type === 'bytes') return this.#delimited();
    if (type === 'string') return textOf(this.#delimited());
    if (type === 'bool') return this.#varint() !== 0;
    if (type === 'int32') return Number(BigInt.asIntN(32, this.#integer()));
    if (type === 'int64') return BigInt.asIntN(64, this.#integer());
    if (type === 'uint64') return BigInt.asUintN(64, this.#integer());
    return new Reader(this.#delimited()).message(typeof type === 'function' ? type() : type, depth + 1);
  }

  #skip(form: number): void {
    if (form === VARINT) this.#varint();
    else if (form === DELIMITED) this.#delimited();
    else if (form === FIXED_64 || form === FIXED_32) this.#take(form === FIXED_64 ? 8 : 4);
    else throw malformed(`has a field of the wire type ${form}`);
  }

  #delimited(): Uint8Array {
    return this.#take(this.#varint());
  }

  #take(count: number): Uint8Array {
    if (count > this.#bytes.length - this.#at) throw malformed('is cut short');
    return this.#bytes.subarray(this.#at, (this.#at += count));
  }

  #integer(): bigint {
    const start = this.#at;
    const rounded = this.#varint();
    if (rounded <= Number.MAX_SAFE_INTEGER) return BigInt(rounded);
    return this.#bytes.subarray(start, this.#at).reduceRight((sum, byte) => (sum << 7n) | BigInt(byte & 127), 0n);
  }

  /** Exact up to 2^53. */
  #varint(): number {
    for (let [sum, weight] = [0, 1]; weight < 2 ** 70; weight *= 128) {
      const byte = this.#bytes[this.#at++];
      if (byte === undefined) throw malformed('is cut short');
      sum += (byte & 127) * weight;
      if (byte < 128) return sum;
    }
    throw malformed('has an integer of more than 64 bits');
  }
}

function textOf(bytes: Uint8Array): string {
  try {
    return decoder.decode(bytes);
  } catch {
    throw malformed('has a text that is not UTF-8');
  }
}

function malformed(problem: string): MalformedError {
  return new MalformedError(`the Protobuf message ${problem}`);
}
