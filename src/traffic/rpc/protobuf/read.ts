import { hasPresence, isMessage, prepare, type Enum, type Field, type MessageType } from './reflected.js';
import { DELIMITED, FIXED_32, FIXED_64, GROUP, malformed, VARINT, WireReader } from './wire-reader.js';

/** A message, as handlers and callers get it. */
export type Values = Record<string, unknown>;

/** What the values are like. */
export interface ValueForm {
  readonly int64: 'number' | 'bigint';
  /** Whether an optional field of proto2 or of an edition has its default when it is not set. */
  readonly fillsOptional: boolean;
}

/** The form that holds all that a message says. */
export const EXACT: ValueForm = { int64: 'bigint', fillsOptional: false };

type Scalar = readonly [wireType: number, read: (wire: WireReader) => unknown, zero: unknown];

const SCALARS: Readonly<Record<string, Scalar>> = {
  bool: [VARINT, (wire) => wire.varint() !== 0, false],
  string: [DELIMITED, (wire) => wire.text(), ''],
  bytes: [DELIMITED, (wire) => wire.bytes(), undefined],
  float: [FIXED_32, (wire) => wire.fixed(4).getFloat32(0, true), 0],
  double: [FIXED_64, (wire) => wire.fixed(8).getFloat64(0, true), 0],
  int32: [VARINT, (wire) => wire.int32(), 0],
  uint32: [VARINT, (wire) => wire.int32() >>> 0, 0],
  sint32: [VARINT, (wire) => Number(unzigzag(BigInt(wire.int32() >>> 0))), 0],
  fixed32: [FIXED_32, (wire) => wire.fixed(4).getUint32(0, true), 0],
  sfixed32: [FIXED_32, (wire) => wire.fixed(4).getInt32(0, true), 0],
  int64: [VARINT, (wire) => BigInt.asIntN(64, wire.uint64()), 0n],
  uint64: [VARINT, (wire) => wire.uint64(), 0n],
  sint64: [VARINT, (wire) => unzigzag(wire.uint64()), 0n],
  fixed64: [FIXED_64, (wire) => wire.fixed(8).getBigUint64(0, true), 0n],
  sfixed64: [FIXED_64, (wire) => wire.fixed(8).getBigInt64(0, true), 0n],
};

function unzigzag(integer: bigint): bigint {
  return (integer >> 1n) ^ -(integer & 1n);
}

/**
 * Reads a message into plain values. The reader of `protobufjs` would change some in silence: it drops unknown numbers of closed enums,
 * replaces bad UTF-8 in proto2, takes some 64-bit keys for others, and rounds without the package `long`.
 *
 * @throws MalformedError
 */
export function readMessage(type: MessageType, bytes: Uint8Array, form: ValueForm): Values {
  const wire = new WireReader(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length)); // and no Buffer
  return readFields(prepare(type), wire, defaultsOf(type, form), form);
}

function readFields(type: MessageType, wire: WireReader, values: Values, form: ValueForm): Values {
  while (wire.hasMore) readField(type, wire, wire.tag(), values, form);
  return complete(type, values);
}

function complete(type: MessageType, values: Values): Values {
  for (const { required, name } of type.fieldsArray)
    if (required && !Object.hasOwn(values, name)) throw malformed(`lacks its required field ${name}`);
  return values;
}

/** Zeros and empty texts are not sent. */
function defaultsOf(type: MessageType, form: ValueForm): Values {
  const values: Values = {};
  for (const field of type.fieldsArray) {
    if (field.repeated) values[field.name] = [];
    else if (field.keyType !== undefined) values[field.name] = {};
    else if (!hasPresence(field) || (form.fillsOptional && canBeFilled(field)))
      values[field.name] = defaultOf(field, form);
  }
  return values;
}

function canBeFilled({ partOf, required, resolvedType, typeDefault }: Field): boolean {
  return partOf === null && !required && !isMessage(resolvedType) && typeDefault !== null;
}

function defaultOf(field: Field, form: ValueForm): unknown {
  const { type, resolvedType, typeDefault } = field;
  if (isMessage(resolvedType)) return complete(resolvedType, defaultsOf(resolvedType, form));
  if (resolvedType !== null) return enumOf(resolvedType, typeDefault as number);
  if (type === 'bytes') return new Uint8Array(typeDefault as ArrayLike<number>);
  return SCALARS[type]![2] === 0n ? integerOf(field, BigInt(String(typeDefault)), form) : typeDefault;
}

/** A field of another wire type than its own is an unknown one, as the specification says. */
function readField(type: MessageType, wire: WireReader, tag: number, values: Values, form: ValueForm): void {
  const field = type.fieldsById[tag >>> 3];
  if (field === undefined) return wire.skip(tag);
  const { name, partOf } = field;
  const sent = tag & 7;
  if (field.keyType !== undefined)
    return sent === DELIMITED ? readEntry(field, wire.items(), values[name] as Values, form) : wire.skip(tag);
  const own = field.delimited && sent === GROUP ? GROUP : wireTypeOf(field); // grpcurl writes no groups in editions
  if (field.repeated) {
    const list = values[name] as unknown[];
    if (sent === own) list.push(readValue(field, wire, tag, undefined, form));
    else if (sent !== DELIMITED) wire.skip(tag);
    else for (const items = wire.items(); items.hasMore;) list.push(readValue(field, items, 0, undefined, form));
  } else if (sent === own) {
    if (partOf !== null) for (const other of partOf.oneof) if (other !== name) Reflect.deleteProperty(values, other);
    values[name] = readValue(field, wire, tag, Object.hasOwn(values, name) ? values[name] : undefined, form);
  } else wire.skip(tag);
}

function wireTypeOf({ type, resolvedType }: Field): number {
  if (resolvedType === null) return SCALARS[type]![0];
  return isMessage(resolvedType) ? DELIMITED : VARINT;
}

function readEntry(field: Field, wire: WireReader, map: Values, form: ValueForm): void {
  const [keyWireType, readKey, zero] = SCALARS[field.keyType!]!;
  let [key, value]: unknown[] = [zero];
  while (wire.hasMore) {
    const tag = wire.tag();
    if (tag === 8 + keyWireType) key = readKey(wire);
    else if (tag === 16 + wireTypeOf(field)) value = readValue(field, wire, tag, value, form);
    else wire.skip(tag);
  }
  value ??= defaultOf(field, form);
  if (key !== '__proto__') map[String(key)] = value;
  else Object.defineProperty(map, key, { value, enumerable: true, writable: true, configurable: true });
}

/** @param before - a message that comes twice is merged */
function readValue(field: Field, wire: WireReader, tag: number, before: unknown, form: ValueForm): unknown {
  const { resolvedType: type } = field;
  if (type === null) {
    const value = SCALARS[field.type]![1](wire);
    return typeof value === 'bigint' ? integerOf(field, value, form) : value;
  }
  if (!isMessage(type)) return enumOf(type, wire.int32());
  const values = (before as Values | undefined) ?? defaultsOf(type, form);
  if ((tag & 7) === DELIMITED) return readFields(type, wire.nested(), values, form);
  wire.group(tag, (inner) => readField(type, wire, inner, values, form));
  return complete(type, values);
}

/** A number that a newer `.proto` file has added stays a number. */
function enumOf({ valuesById }: Enum, number: number): string | number {
  return valuesById[number] ?? number;
}

function integerOf({ name }: Field, integer: bigint, { int64 }: ValueForm): number | bigint {
  if (int64 === 'bigint') return integer;
  const number = Number(integer);
  if (Number.isSafeInteger(number)) return number;
  throw malformed(`has a 64-bit integer in ${name} that is beyond the safe range of numbers; set int64: 'bigint'`);
}
