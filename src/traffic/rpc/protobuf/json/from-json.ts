import { NotEncodableError, pathTo } from '../../../../base/codec/encode-error.js';
import { fromBase64 } from '../../../../base/core/binary-text.js';
import type { Values } from '../read.js';
import {
  isMessage,
  isWrapper,
  jsonNameOf,
  packedType,
  protoNameOf,
  wellKnownName,
  type Field,
  type MessageType,
} from '../reflected.js';
import { MAX_DEPTH } from '../wire-reader.js';
import { writeMessage } from '../write.js';
import { parseDuration, parseInteger, parseMask, parseTimestamp, type Time } from './texts.js';
import { hasOwnJson } from './to-json.js';

/**
 * Makes of ProtoJSON what {@link writeMessage} takes, which checks types, ranges and oneofs. Unknown fields are skipped, as in binary.
 *
 * @throws NotEncodableError
 */
export function fromJson(type: MessageType, json: unknown, path = '', depth = 0): Values {
  if (depth > MAX_DEPTH) refuse('', `is nested more than ${MAX_DEPTH} levels deep`);
  const name = wellKnownName(type);
  const only = (field: Field): Values => ({ [field.name]: fieldFromJson(field, json, path, depth) });
  if (isWrapper(name) || name === 'Struct' || name === 'ListValue') return only(type.fieldsById[1]!);
  const text = typeof json === 'string' ? json : '_';
  switch (name) {
    case 'Any':
      return anyFromJson(type, objectOf(json, path), path, depth);
    case 'Value':
      return only(type.fieldsById[kindOf(json)]!);
    case 'Timestamp':
      return timeOf(parseTimestamp(text) ?? refuse(path, 'must be a time such as "2030-01-31T12:00:00Z"'));
    case 'Duration':
      return timeOf(parseDuration(text) ?? refuse(path, 'must be a duration such as "1.5s"'));
    case 'FieldMask':
      return parseMask(text) ?? refuse(path, 'must be paths in camel case, such as "userId,name"');
    default:
      return fieldsFromJson(type, objectOf(json, path), path, depth);
  }
}

/** The number of the field of `google.protobuf.Value` that holds it. */
function kindOf(json: unknown): number {
  if (json === null) return 1;
  return Array.isArray(json) ? 6 : 2 + ['number', 'string', 'boolean', 'object'].indexOf(typeof json);
}

function timeOf({ seconds, nanos }: Time): Values {
  return { seconds: Number(seconds), nanos };
}

const keyed = /* @__PURE__ */ new WeakMap<MessageType, ReadonlyMap<string, Field>>();

/** By both names. */
function byKey(type: MessageType): ReadonlyMap<string, Field> {
  const by = (name: (field: Field) => string) => type.fieldsArray.map((field) => [name(field), field] as const);
  if (!keyed.has(type)) keyed.set(type, new Map([...by(protoNameOf), ...by(jsonNameOf)]));
  return keyed.get(type)!;
}

function fieldsFromJson(type: MessageType, json: Values, path: string, depth: number): Values {
  const [fields, values] = [byKey(type), Object.create(null) as Values];
  for (const [key, value] of Object.entries(json)) {
    const field = fields.get(key);
    if (field === undefined) continue;
    const inner = pathTo(path, key);
    if (field.name in values) refuse(inner, 'is set twice, under its JSON name and its .proto name');
    values[field.name] = value === null && !holdsNull(field) ? undefined : fieldFromJson(field, value, inner, depth);
  }
  return values;
}

/** For all other fields, `null` says that they are not set. */
function holdsNull({ repeated, keyType, resolvedType }: Field): boolean {
  return (
    !repeated && keyType === undefined && resolvedType !== null && /^(Null)?Value$/.test(wellKnownName(resolvedType))
  );
}

function fieldFromJson(field: Field, json: unknown, path: string, depth: number): unknown {
  if (field.repeated) {
    if (!Array.isArray(json)) refuse(path, 'must be an array');
    return json.map((item, i) => valueFromJson(field, item, pathTo(path, i), depth));
  }
  if (field.keyType === undefined) return valueFromJson(field, json, path, depth);
  const entries = Object.entries(objectOf(json, path));
  return Object.fromEntries(entries.map(([key, item]) => [key, valueFromJson(field, item, pathTo(path, key), depth)]));
}

function valueFromJson({ type, resolvedType }: Field, json: unknown, path: string, depth: number): unknown {
  if (isMessage(resolvedType)) return fromJson(resolvedType, json, path, depth + 1);
  if (resolvedType !== null) return json === null && wellKnownName(resolvedType) === 'NullValue' ? 0 : json;
  if (type === 'bool' || type === 'string') return json;
  if (type === 'bytes') return bytesOf(json) ?? refuse(path, 'must be base64');
  if (type === 'float' || type === 'double') return fractionOf(type, json) ?? refuse(path, `must be a ${type}`);
  if (typeof json === 'number') {
    const isRounded = type.endsWith('64') && Math.abs(json) > Number.MAX_SAFE_INTEGER;
    return isRounded ? refuse(path, 'is beyond the safe range of numbers; send it as a string') : json;
  }
  const digits = (typeof json === 'string' ? parseInteger(json) : undefined) ?? refuse(path, 'must be a whole number');
  return type.endsWith('64') ? digits : Number(digits);
}

/** In either alphabet, with or without padding. */
function bytesOf(json: unknown): Uint8Array | undefined {
  if (typeof json !== 'string' || !/^[\w+/-]*={0,2}$/.test(json)) return undefined;
  try {
    return fromBase64(json.replaceAll('-', '+').replaceAll('_', '/'));
  } catch {
    return undefined;
  }
}

function fractionOf(type: 'float' | 'double', json: unknown): number | undefined {
  if (json === 'NaN' || json === 'Infinity' || json === '-Infinity') return Number(json);
  const isNumber = typeof json === 'number' || (typeof json === 'string' && /^-?\d+(\.\d+)?(e[+-]?\d+)?$/i.test(json));
  const number = type === 'float' ? Math.fround(Number(isNumber && json)) : Number(isNumber && json);
  return isNumber && Number.isFinite(number) ? number : undefined;
}

function anyFromJson(any: MessageType, json: Values, path: string, depth: number): Values {
  if (Object.keys(json).length === 0) return {};
  const url = json['@type'];
  const type = typeof url === 'string' ? packedType(any, url) : undefined;
  if (type === undefined) refuse(path, 'must have a @type that is in the .proto file');
  const packed = fromJson(type, hasOwnJson(type) ? (json['value'] ?? null) : json, path, depth + 1);
  return { [any.fieldsById[1]!.name]: url, value: writeMessage(type, packed) };
}

function objectOf(json: unknown, path: string): Values {
  return kindOf(json) === 5 ? (json as Values) : refuse(path, 'must be an object');
}

function refuse(path: string, problem: string): never {
  throw new NotEncodableError(path, problem);
}
