/**
 * Parses ProtoJSON, the standard JSON form of Protobuf messages, including the special forms of well-known types such
 * as `Timestamp`.
 */
import { tryOrUndefined } from '../../../../core/callback-results.ts';
import { processWarner } from '../../../../core/report.ts';
import { refuse } from '../field-type-error.ts';
import { layoutOf, type Layout } from '../layout.ts';
import { isObject } from '../plain-values.ts';
import type { MessageValues } from '../read.ts';
import { nameOf, packedType, wellKnownName, type Field, type MessageType } from '../reflected.ts';
import { isInt32 } from '../scalars.ts';
import { parseDuration, parseInteger, parseMask, parseTimestamp, type Time } from './string-formats.ts';

/** Maps a ProtoJSON message to its fields by name, leaving the values as JSON. Unknown keys are skipped. */
export function fieldsFromJson(layout: Layout, json: unknown): MessageValues {
  const { wellKnownType, byId, byJsonKey } = layout;
  // None of the three string formats below accepts `_`, so a value that is not a string is rejected.
  const text = typeof json === 'string' ? json : '_';
  if (wellKnownType === 'Timestamp')
    return timeOf(parseTimestamp(text) ?? refuse('must be a time such as "2030-01-31T12:00:00Z"'));
  if (wellKnownType === 'Duration') return timeOf(parseDuration(text) ?? refuse('must be a duration such as "1.5s"'));
  if (wellKnownType === 'FieldMask')
    return parseMask(text) ?? refuse('must be paths in camel case, such as "userId,name"');
  // `Value` has one field for each kind of JSON value. The remaining well-known types keep their value in field 1.
  if (wellKnownType !== undefined) return { [byId[wellKnownType === 'Value' ? kindOf(json) : 1]!.name]: json };
  const values = Object.create(null) as MessageValues;
  for (const key of Object.keys(objectOf(json))) {
    const field = byJsonKey.get(key)?.field;
    if (field === undefined) continue;
    if (field.name in values) refuse(`has ${key} twice, under its JSON name and its .proto name`);
    values[field.name] = (json as MessageValues)[key] ?? (holdsNull(field) ? null : undefined);
  }
  return values;
}

/** The number of the `google.protobuf.Value` field for this kind of JSON value. */
function kindOf(json: unknown): number {
  if (json === null) return 1;
  return Array.isArray(json) ? 6 : 2 + ['number', 'string', 'boolean', 'object'].indexOf(typeof json);
}

function timeOf({ seconds, nanos }: Time): MessageValues {
  return { seconds: Number(seconds), nanos };
}

/** Whether `null` is a real value for this field. For all other fields it means "not set". */
function holdsNull({ repeated, keyType, resolvedType }: Field): boolean {
  return (
    !repeated && keyType === undefined && resolvedType !== null && /^(Null)?Value$/.test(wellKnownName(resolvedType))
  );
}

/**
 * Whether an unrecognised JSON value may be an enum value that was added in a newer `.proto` file. If so, this warns,
 * and the caller skips the value like an unknown field.
 */
export function isNewEnumValue({ resolvedType }: Field, json: unknown): boolean {
  if (resolvedType === null || !(typeof json === 'string' ? /^[a-z_]\w*$/i.test(json) : isInt32(json))) return false;
  const problem = `JSON has a value that is not in the enum ${nameOf(resolvedType)}`;
  processWarner.warnOnce(
    'malformed',
    problem,
    () => `${problem}, so it is skipped; update the .proto file, or correct the sender`,
  );
  return true;
}

/** Converts a ProtoJSON scalar. The caller checks the result's type and range. */
export function scalarFromJson({ type, resolvedType }: Field, json: unknown): unknown {
  if (resolvedType !== null) return json === null && wellKnownName(resolvedType) === 'NullValue' ? 0 : json;
  if (type === 'bool' || type === 'string') return json;
  if (type === 'bytes') return bytesOf(json) ?? refuse('must be base64');
  if (type === 'float' || type === 'double') return floatOf(type, json) ?? refuse(`must be a ${type}`);
  if (typeof json === 'number') {
    const isRounded = type.endsWith('64') && Math.abs(json) > Number.MAX_SAFE_INTEGER;
    return isRounded ? refuse('is beyond the safe range of numbers; send it as a string') : json;
  }
  const digits = (typeof json === 'string' ? parseInteger(json) : undefined) ?? refuse('must be a whole number');
  return type.endsWith('64') ? digits : Number(digits);
}

/** Decodes standard or URL-safe base64, with or without padding. */
function bytesOf(json: unknown): Uint8Array | undefined {
  if (typeof json !== 'string' || !/^[\w+/-]*={0,2}$/.test(json)) return undefined;
  return tryOrUndefined(() => Uint8Array.fromBase64(json.replaceAll('-', '+').replaceAll('_', '/')));
}

function floatOf(type: 'float' | 'double', json: unknown): number | undefined {
  if (json === 'NaN' || json === 'Infinity' || json === '-Infinity') return Number(json);
  const isNumber = typeof json === 'number' || (typeof json === 'string' && /^-?\d+(\.\d+)?(e[+-]?\d+)?$/i.test(json));
  const number = type === 'float' ? Math.fround(Number(isNumber && json)) : Number(isNumber && json);
  return isNumber && Number.isFinite(number) ? number : undefined;
}

/** Converts the JSON form of a `google.protobuf.Any` to its two fields: the type URL, and the encoded message. */
export function anyFromJson(
  any: MessageType,
  json: unknown,
  encode: (type: MessageType, json: unknown) => Uint8Array,
): MessageValues {
  if (Object.keys(objectOf(json)).length === 0) return {};
  const { '@type': url, value = null } = json as MessageValues;
  const type = typeof url === 'string' && url.isWellFormed() ? packedType(any, url) : undefined;
  if (type === undefined) refuse('must have a @type that is in the .proto file');
  return {
    [any.fieldsById[1]!.name]: url,
    value: encode(type, layoutOf(type).wellKnownType === undefined ? json : value),
  };
}

function objectOf(json: unknown): MessageValues {
  return isObject(json) ? json : refuse('must be an object');
}
