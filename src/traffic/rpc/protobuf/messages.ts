/** A small Protobuf encoder and decoder for the library's own protocol messages, so that these need no `protobufjs`. */
import type { Codec } from '../../../core/codec.ts';
import { writeCount } from '../../../core/counts.ts';
import { encoder } from '../../../core/utf8.ts';
import { DELIMITED, malformedError, VARINT, WireReader } from './wire-reader.ts';

/** The types that the library's own messages need. An enum is an `int32`. */
type Scalar = 'bool' | 'int32' | 'int64' | 'uint64' | 'string' | 'bytes';

/** A field's number and type. A recursive message type is given as a function. */
type Field = readonly [number: number, type: Scalar | Fields | (() => Fields), repeated?: 'repeated'];

/** A message's fields, keyed by property name. */
export type Fields = { readonly [name: string]: Field };

/** Encodes and decodes one message type. */
export interface MessageCodec<Value> extends Codec {
  encode(value: Value): Uint8Array;
  /** @throws MalformedError */
  decode(bytes: Uint8Array): Value;
}

/**
 * A dependency-free codec for Protobuf messages that a protocol defines, such as a gRPC status. User messages use
 * `protobufjs` instead.
 *
 * `undefined` fields are omitted, and absent fields decode as `undefined`, even if repeated. 64-bit integers decode as
 * `bigint`, and may be passed as numbers or decimal strings. Bytes may be passed as a binary string (one character per
 * byte); decoded bytes share memory with the input. Unknown fields are skipped.
 *
 * @param toBytes - an optional, faster platform function that converts a binary string to bytes
 */
export function messageCodec<Value extends object>(
  fields: Fields,
  toBytes: ToBytes = (text) => text,
): MessageCodec<Value> {
  return {
    encode: (value) => new Writer(toBytes).message(fields, value).written,
    decode: (bytes) => read(fields, new WireReader(bytes)) as Value,
  };
}

type ToBytes = (text: string) => Uint8Array | string;
type Values = Record<string, unknown>;

function isVarint(type: Field[1]): boolean {
  return typeof type === 'string' && type !== 'string' && type !== 'bytes';
}

class Writer {
  #bytes = new Uint8Array(64);
  #length = 0;
  readonly #toBytes: ToBytes;

  constructor(toBytes: ToBytes) {
    this.#toBytes = toBytes;
  }

  get written(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  message(fields: Fields, values: object): this {
    for (const name in fields) {
      const [field, value] = [fields[name]!, (values as Values)[name]];
      if (value === undefined) continue;
      const isRepeated = field[2] !== undefined;
      if (!isRepeated) this.#writeField(field, value);
      else for (const item of value as readonly unknown[]) this.#writeField(field, item);
    }
    return this;
  }

  #writeField([number, type]: Field, value: unknown): void {
    this.#writeVarint(8 * number + (isVarint(type) ? VARINT : DELIMITED));
    if (type === 'string') this.#writeDelimited(encoder.encode(value as string));
    else if (type === 'bytes')
      this.#writeDelimited(typeof value === 'string' ? this.#toBytes(value) : (value as Uint8Array));
    else if (type === 'bool') this.#writeVarint(value === true ? 1 : 0);
    else if (typeof type === 'string')
      this.#writeInteger(typeof value === 'string' ? BigInt(value) : (value as number | bigint));
    else this.#writeNested(typeof type === 'function' ? type() : type, value as object);
  }

  /** Writes a nested message, then shifts it to insert its length prefix, which is only known afterwards. */
  #writeNested(fields: Fields, value: object): void {
    const start = this.#length;
    this.message(fields, value);
    const end = this.#length;
    this.#writeVarint(end - start);
    this.#bytes.copyWithin(start + this.#length - end, start, end);
    writeCount(this.#bytes, start, end - start);
  }

  #writeDelimited(bytes: Uint8Array | string): void {
    this.#writeVarint(bytes.length, 10 + bytes.length);
    const [target, start] = [this.#bytes, this.#length];
    if (typeof bytes !== 'string') target.set(bytes, start);
    else for (let index = 0; index < bytes.length; index++) target[start + index] = bytes.charCodeAt(index);
    this.#length += bytes.length;
  }

  #writeInteger(value: number | bigint): void {
    if (value >= 0 && value <= Number.MAX_SAFE_INTEGER) return this.#writeVarint(Number(value));
    let rest = BigInt.asUintN(64, BigInt(value));
    this.#reserve(10);
    for (; rest > 127n; rest >>= 7n) this.#bytes[this.#length++] = Number(rest & 127n) | 128;
    this.#bytes[this.#length++] = Number(rest);
  }

  /** Writes a varint, which takes at most 10 bytes. */
  #writeVarint(value: number, reserveBytes = 10): void {
    this.#reserve(reserveBytes);
    this.#length = writeCount(this.#bytes, this.#length, value);
  }

  #reserve(count: number): void {
    if (this.#length + count <= this.#bytes.length) return;
    const grown = new Uint8Array(Math.max(this.#length + count, 2 * this.#bytes.length));
    grown.set(this.#bytes);
    this.#bytes = grown;
  }
}

type FieldsByNumber = ReadonlyMap<number, readonly [name: string, field: Field]>;

const indexCache = /* @__PURE__ */ new WeakMap<Fields, FieldsByNumber>();

function byNumber(fields: Fields): FieldsByNumber {
  if (!indexCache.has(fields))
    indexCache.set(fields, new Map(Object.entries(fields).map((entry) => [entry[1][0], entry])));
  return indexCache.get(fields)!;
}

function read(fields: Fields, wire: WireReader): Values {
  const [fieldIndex, values]: [FieldsByNumber, Values] = [byNumber(fields), {}];
  while (wire.hasMore) {
    const tag = wire.tag();
    const [wireType, entry] = [tag & 7, fieldIndex.get(tag >>> 3)];
    if (entry === undefined) {
      wire.skip(tag);
      continue;
    }
    const [name, [, type, repeated]] = entry;
    const list = repeated && ((values[name] ??= []) as unknown[]);
    if (list !== undefined && wireType === DELIMITED && isVarint(type))
      for (const items = wire.items(); items.hasMore;) list.push(readValue(type, items));
    else if (wireType !== (isVarint(type) ? VARINT : DELIMITED))
      throw malformedError(`has the wrong wire type for ${name}`);
    else if (list === undefined) values[name] = readValue(type, wire);
    else list.push(readValue(type, wire));
  }
  return values;
}

function readValue(type: Field[1], wire: WireReader): unknown {
  if (type === 'bytes') return wire.bytes();
  if (type === 'string') return wire.text();
  if (type === 'bool') return wire.varint() !== 0;
  if (type === 'int32') return wire.int32();
  if (type === 'int64') return BigInt(wire.int64());
  if (type === 'uint64') return BigInt(wire.uint64());
  return read(typeof type === 'function' ? type() : type, wire.nested());
}
