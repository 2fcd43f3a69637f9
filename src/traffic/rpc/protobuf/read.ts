/** Decodes binary Protobuf messages into plain objects, using the message types that `protobufjs` has parsed. */
import { isBytes } from '../../../core/bytes.ts';
import { isPlain } from '../../../core/is-plain.ts';
import { BYTE_ARRAY_BYTES, HeapQuota, OBJECT_BYTES } from '../heap-quota.ts';
import { layoutOf, nestedLayoutOf, type Layout, type FieldInfo } from './layout.ts';
import type { MessageType } from './reflected.ts';
import { DELIMITED, GROUP, malformedError, WireReader } from './wire-reader.ts';

/**
 * The property under which a decoded message keeps the raw bytes of fields that are not in the `.proto` file. It is a
 * symbol, so it survives an object spread, but untrusted JSON input cannot set it.
 */
const UNKNOWN_FIELDS = /* @__PURE__ */ Symbol.for('quorate.unknownFields');

/** A decoded message. */
export type MessageValues = Record<string, unknown> & {
  [UNKNOWN_FIELDS]?: { readonly typeName: string; readonly chunks: Uint8Array[] };
};

/**
 * The unknown fields to send with a message. A request may be spread into a message of another type, in which the same
 * field numbers would let the caller set fields that its request does not have.
 */
export function unknownFieldsOf(type: MessageType, values: MessageValues): Uint8Array[] | undefined {
  const unknown = values[UNKNOWN_FIELDS];
  return unknown?.typeName === layoutOf(type).typeName ? unknown.chunks : undefined;
}

/** Options for the representation of decoded values. */
export interface ProtoDecodeOptions {
  readonly int64: 'number' | 'bigint';
  /** Whether unset optional fields (proto2 and editions) are filled with their default values. */
  readonly fillsOptional?: boolean;
  readonly keepUnknownFields?: boolean;
  /** Counts the memory of the decoded values of a large message. */
  readonly heap?: HeapQuota;
}

/** The memory of smaller messages is not counted. */
const MIN_COUNTED_BYTES = 4096;

/** The estimated memory of a field, or of an item of a list. */
const FIELD_BYTES = 16;

const MAX_FIELD_ID = 2 ** 29 - 1;

/** Decodes without rounding integers or filling in optional fields. */
export const LOSSLESS_DECODING: ProtoDecodeOptions = { int64: 'bigint' };

/**
 * Decodes a message into plain values. Record 15 in `docs/decisions` explains why this does not use `protobufjs`.
 *
 * @throws MalformedError
 */
export function readMessage(type: MessageType, bytes: Uint8Array, options: ProtoDecodeOptions): MessageValues {
  // Use a plain `Uint8Array` view, so that decoded bytes fields are not Buffers.
  const wire = new WireReader(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length));
  const counting = bytes.length < MIN_COUNTED_BYTES ? options : { ...options, heap: new HeapQuota() };
  return readFields(layoutOf(type), wire, counting);
}

/**
 * Decodes the fields of a message or group.
 *
 * @param existing - the value from an earlier occurrence of the same field, which Protobuf requires to be merged
 */
function readFields(
  layout: Layout,
  wire: WireReader,
  options: ProtoDecodeOptions,
  existing?: unknown,
  groupTag?: number,
): MessageValues {
  const values = (existing as MessageValues | undefined) ?? defaultsOf(layout, options);
  if (groupTag !== undefined) readGroup(layout, wire, groupTag, values, options);
  else
    for (let highestId = existing === undefined ? 0 : MAX_FIELD_ID; wire.hasMore;) {
      const tag = wire.tag();
      readField(layout, wire, tag, values, options, highestId);
      highestId = Math.max(highestId, tag >>> 3);
    }
  for (const { name } of layout.required)
    if (!Object.hasOwn(values, name)) throw malformedError(`lacks its required field ${name}`);
  return values;
}

/**
 * Decodes the fields of a group. It is a separate function, because a closure in `readFields` would cost an allocation
 * for every message.
 */
function readGroup(
  layout: Layout,
  wire: WireReader,
  opening: number,
  values: MessageValues,
  options: ProtoDecodeOptions,
): void {
  wire.group(opening, (tag) => readField(layout, wire, tag, values, options, MAX_FIELD_ID));
}

/** Creates a message with default values, because Protobuf omits zeros and empty strings on the wire. */
function defaultsOf({ slots, withoutPresence }: Layout, options: ProtoDecodeOptions): MessageValues {
  const values: MessageValues = {};
  options.heap?.spend(OBJECT_BYTES + FIELD_BYTES * slots.length);
  for (const info of options.fillsOptional === true ? slots : withoutPresence) {
    if (info.repeated || info.key !== undefined) options.heap?.spend(OBJECT_BYTES);
    if (info.repeated) values[info.name] = [];
    else if (info.key !== undefined) values[info.name] = {};
    else if (!info.hasPresence || canBeFilled(info)) values[info.name] = defaultOf(info, options);
  }
  return values;
}

/**
 * Copies a message without the default values that decoding fills in. A zero is kept where it differs from "not set":
 * in a `oneof`, a map, or a field with explicit presence.
 */
export function withoutDefaults(type: MessageType | undefined, value: unknown, options: ProtoDecodeOptions): unknown {
  if (type === undefined || typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map((item) => withoutDefaults(type, item, options));
  if (!isPlain(value)) return value;
  const layout = layoutOf(type);
  const defaults = defaultsOf(layout, options);
  const fields = new Map<string, unknown>(Object.entries(value));
  for (const { name, key, message } of layout.slots) {
    const field = fields.get(name);
    const inner = (item: unknown): unknown => withoutDefaults(message, item, options);
    if (field === undefined || isDefault(field, defaults[name])) fields.delete(name);
    else if (key === undefined) fields.set(name, inner(field));
    else
      fields.set(name, Object.fromEntries(Object.entries(field ?? {}).map(([mapKey, item]) => [mapKey, inner(item)])));
  }
  return Object.fromEntries(fields);
}

function isDefault(value: unknown, defaultValue: unknown): boolean {
  if (typeof defaultValue !== 'object' || typeof value !== 'object') return Object.is(value, defaultValue);
  if (!isBytes(defaultValue)) return Object.keys(value ?? {}).length === 0;
  return (
    isBytes(value) && value.length === defaultValue.length && value.every((byte, index) => byte === defaultValue[index])
  );
}

function canBeFilled({ field, required, message }: FieldInfo): boolean {
  return field.partOf === null && !required && message === undefined && field.typeDefault !== null;
}

function defaultOf(info: FieldInfo, options: ProtoDecodeOptions): unknown {
  if (info.message !== undefined) return readMessage(info.message, new Uint8Array(), options);
  const { initial: defaultValue } = info;
  if (typeof defaultValue === 'bigint') return integerOf(info, defaultValue, options);
  if (typeof defaultValue !== 'object') return defaultValue;
  options.heap?.spend(BYTE_ARRAY_BYTES);
  return new Uint8Array(defaultValue as Uint8Array);
}

/**
 * Decodes one field into `values`. A field with the wrong wire type is treated as unknown, as the specification
 * requires.
 *
 * @param highestId - no field with a higher number has been read. Encoders write fields in ascending order, so this
 *   saves most lookups of an earlier value to merge or replace
 */
function readField(
  layout: Layout,
  wire: WireReader,
  tag: number,
  values: MessageValues,
  options: ProtoDecodeOptions,
  highestId: number,
): void {
  const id = tag >>> 3;
  const info = layout.byId[id];
  if (info === undefined) return readUnknown(layout, wire, tag, values, options);
  const { name } = info;
  const wireType = tag & 7;
  // Accept a group-encoded field in length-prefixed form too, because grpcurl does not write groups for files that use
  // editions.
  const isOneValue =
    info.key === undefined && (wireType === GROUP ? info.field.delimited : wireType === wireTypeOf(info));
  if (isOneValue && info.repeated) (values[name] as unknown[]).push(readValue(info, wire, tag, options));
  else if (isOneValue) {
    if (highestId > 0)
      for (const sibling of info.oneofSiblings)
        if (values[sibling] !== undefined) Reflect.deleteProperty(values, sibling);
    const isMerged = id <= highestId && info.message !== undefined && Object.hasOwn(values, name);
    const existing = isMerged ? values[name] : undefined;
    values[name] = readValue(info, wire, tag, options, existing);
  } else if (wireType === DELIMITED && info.repeated) {
    const list = values[name] as unknown[];
    for (const items = wire.items(); items.hasMore;) list.push(readValue(info, items, 0, options));
  } else if (wireType === DELIMITED && info.key !== undefined)
    readEntry(info, wire.items(), values[name] as MessageValues, options);
  else readUnknown(layout, wire, tag, values, options);
}

/** Adjacent unknown fields share one chunk, so that a long list costs no memory for each item. */
function readUnknown(
  { typeName }: Layout,
  wire: WireReader,
  tag: number,
  values: MessageValues,
  options: ProtoDecodeOptions,
): void {
  if (options.keepUnknownFields !== true) return void wire.skip(tag);
  const { chunks } = (values[UNKNOWN_FIELDS] ??= { typeName, chunks: [] });
  const [last, field] = [chunks.at(-1), wire.field(tag)];
  if (last !== undefined && last.byteOffset + last.length === field.byteOffset)
    chunks[chunks.length - 1] = new Uint8Array(last.buffer, last.byteOffset, last.length + field.length);
  else {
    options.heap?.spend((last === undefined ? 6 : 3) * OBJECT_BYTES);
    chunks.push(field);
  }
}

function wireTypeOf({ scalar }: FieldInfo): number {
  return scalar?.wireType ?? DELIMITED;
}

/**
 * Decodes one entry of a map field. The key is field 1 (tag 8 plus its wire type), and the value is field 2 (tag 16
 * plus its wire type).
 */
function readEntry(info: FieldInfo, wire: WireReader, map: MessageValues, options: ProtoDecodeOptions): void {
  const { keyType } = info.field;
  let key: unknown = keyType === 'string' ? '' : keyType === 'bool' ? false : 0;
  let value: unknown;
  while (wire.hasMore) {
    const tag = wire.tag();
    if (tag === 8 + info.key!.wireType) key = info.key!.read(wire);
    else if (tag === 16 + wireTypeOf(info)) value = readValue(info, wire, tag, options, value);
    else wire.skip(tag);
  }
  options.heap?.spend(OBJECT_BYTES);
  setOwn(map, String(key), value ?? defaultOf(info, options));
}

/** Sets an own property, even for `__proto__`, where plain assignment would set the prototype. */
export function setOwn(object: MessageValues, key: string, value: unknown): void {
  if (key !== '__proto__') object[key] = value;
  else Object.defineProperty(object, key, { value, enumerable: true, writable: true, configurable: true });
}

function readValue(
  info: FieldInfo,
  wire: WireReader,
  tag: number,
  options: ProtoDecodeOptions,
  existing?: unknown,
): unknown {
  const { scalar } = info;
  if ((tag & 7) === GROUP) return readFields(nestedLayoutOf(info), wire, options, existing, tag);
  if (scalar === undefined) return readFields(nestedLayoutOf(info), wire.nested(), options, existing);
  const value = scalar.read(wire);
  if (info.repeated || typeof value === 'object')
    options.heap?.spend(typeof value === 'object' ? 3 * OBJECT_BYTES : FIELD_BYTES);
  return scalar.isLong === true ? integerOf(info, value as number | bigint, options) : value;
}

function integerOf({ name }: FieldInfo, integer: number | bigint, { int64 }: ProtoDecodeOptions): number | bigint {
  if (int64 === 'bigint') return BigInt(integer);
  const number = Number(integer);
  if (Number.isSafeInteger(number)) return number;
  throw malformedError(`has a 64-bit integer in ${name} that is beyond the safe range of numbers; set int64: 'bigint'`);
}
