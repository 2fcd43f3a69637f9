/** Converts decoded Protobuf messages to ProtoJSON, their standard JSON form. */
import { toBase64 } from '../../../../core/binary-text.ts';
import { isBytes } from '../../../../core/bytes.ts';
import { NotEncodableError, pathTo } from '../../../../core/codec/encode-error.ts';
import { layoutOf, type FieldInfo } from '../layout.ts';
import { LOSSLESS_DECODING, readMessage, setOwn, type MessageValues } from '../read.ts';
import { isMessage, packedType, wellKnownName, type Field, type MessageType } from '../reflected.ts';
import { formatDuration, formatMask, formatTimestamp, type Time } from './string-formats.ts';

/** Converts a message that was decoded with {@link LOSSLESS_DECODING} to ProtoJSON. @throws NotEncodableError */
export function toJson(type: MessageType, values: MessageValues, path = ''): unknown {
  const { wellKnownType, slots: fieldInfos } = layoutOf(type);
  switch (wellKnownType) {
    case undefined:
      return fieldsToJson(fieldInfos, values, path);
    case 'Any':
      return anyToJson(type, values, path);
    case 'Value':
      return kindToJson(type, values, path);
    case 'Timestamp':
      return formatTimestamp(values as unknown as Time) ?? refuse(path, 'must be a time in the years 1 to 9999');
    case 'Duration':
      return (
        formatDuration(values as unknown as Time) ??
        refuse(path, 'must be at most 10,000 years, with seconds and nanos of the same sign')
      );
    case 'FieldMask':
      return formatMask(values['paths'] as string[]) ?? refuse(path, 'must have paths in snake case, such as user_id');
    default:
      return fieldToJson(fieldInfos[0]!.field, values[fieldInfos[0]!.name], path);
  }
}

function fieldsToJson(fieldInfos: readonly FieldInfo[], values: MessageValues, path: string): MessageValues {
  const json: MessageValues = {};
  for (const info of fieldInfos)
    if (isSet(info, values))
      setOwn(json, info.jsonName, fieldToJson(info.field, values[info.name], pathTo(path, info.name)));
  return json;
}

function isSet({ field, hasPresence, initial: defaultValue }: FieldInfo, values: MessageValues): boolean {
  if (hasPresence) return Object.hasOwn(values, field.name);
  const value = values[field.name];
  if (field.repeated || isBytes(value)) return (value as ArrayLike<unknown>).length > 0;
  if (field.keyType !== undefined) return Object.keys(value as MessageValues).length > 0;
  if (field.resolvedType !== null) return value !== defaultValue;
  return !Object.is(value, 0) && value !== 0n && value !== '' && value !== false;
}

function fieldToJson(field: Field, value: unknown, path: string): unknown {
  if (field.repeated) return (value as unknown[]).map((item, i) => valueToJson(field, item, pathTo(path, i)));
  if (field.keyType === undefined) return valueToJson(field, value, path);
  const entries = Object.entries(value as MessageValues);
  return Object.fromEntries(entries.map(([key, item]) => [key, valueToJson(field, item, pathTo(path, key))]));
}

function valueToJson({ resolvedType }: Field, value: unknown, path: string): unknown {
  if (isMessage(resolvedType)) return toJson(resolvedType, value as MessageValues, path);
  if (resolvedType !== null) return wellKnownName(resolvedType) === 'NullValue' ? null : value;
  if (Object.is(value, -0)) return '-0'; // JSON.stringify would write -0 as 0
  if (typeof value === 'bigint' || (typeof value === 'number' && !Number.isFinite(value))) return String(value);
  return isBytes(value) ? toBase64(value) : value;
}

/** Converts a `google.protobuf.Value`, by whichever field of its `kind` oneof is set. */
function kindToJson({ fieldsArray }: MessageType, values: MessageValues, path: string): unknown {
  const kind = fieldsArray.find(({ name }) => name in values) ?? refuse(path, 'must have one of its fields set');
  const value = values[kind.name];
  if (kind.type !== 'double') return valueToJson(kind, value, path);
  return Number.isFinite(value) ? value : refuse(path, 'must be a finite number');
}

function anyToJson(any: MessageType, values: MessageValues, path: string): unknown {
  const [url, bytes] = [values[any.fieldsById[1]!.name] as string, values['value'] as Uint8Array];
  if (url === '' && bytes.length === 0) return {};
  const type = packedType(any, url) ?? refuse(path, 'has a type that is not in the .proto file');
  const packed = toJson(type, readMessage(type, bytes, LOSSLESS_DECODING), path);
  return Object.assign({ '@type': url }, layoutOf(type).wellKnownType === undefined ? packed : { value: packed });
}

function refuse(path: string, problem: string): never {
  throw new NotEncodableError(path, `cannot be written as JSON: it ${problem}`);
}
