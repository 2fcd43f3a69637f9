/**
 * A Protobuf well-known type can be given either as its fields, such as `{ seconds, nanos }`, or as a native value,
 * such as a `Date`. These functions tell the two forms apart.
 */
import { isBytes } from '../../../core/bytes.ts';
import { isPlain } from '../../../core/is-plain.ts';
import { typeOf } from '../../../core/json-loss.ts';
import { layoutOf } from './layout.ts';
import type { MessageValues } from './read.ts';
import { nameOf, type MessageType } from './reflected.ts';
import { canHold64Bits } from './scalars.ts';

/** Whether a well-known type is given as a native value, such as a `Date`, rather than as its fields. */
export function isPlainValue(type: MessageType, value: unknown): boolean {
  const { wellKnownType, slots: fieldInfos } = layoutOf(type);
  if (wellKnownType === 'Wrapper')
    return /^(number|boolean)$/.test(typeof value) || canHold64Bits(value) || isBytes(value);
  if (wellKnownType === 'Timestamp') return typeof value === 'string' || typeOf(value) === 'Date';
  if (wellKnownType === 'Duration') return typeof value === 'string';
  if (wellKnownType === 'FieldMask') return typeof value === 'string' || Array.isArray(value);
  if (wellKnownType === 'ListValue') return Array.isArray(value);
  if (wellKnownType === 'Value')
    return isObject(value)
      ? !hasKind(type, value) && (hasOtherKeys(type, value) || isEmpty(value))
      : value !== undefined;
  if (wellKnownType !== 'Struct' || !isObject(value)) return false;
  // A Struct in message form is `{ fields: { name: Value } }`, but a native object may have a key `fields` too. Tell
  // them apart by whether the entries look like `Value` messages.
  const fields = value['fields'] ?? {};
  if (!isObject(fields)) return true;
  const itemType = fieldInfos[0]!.message!;
  const items = Object.values(fields);
  if (items.some((item) => isPlainValue(itemType, item))) return true;
  return hasOtherKeys(type, value) && !items.some((item) => hasKind(itemType, item));
}

/** Whether one of the fields of a `google.protobuf.Value` is set, such as `stringValue`. */
function hasKind(type: MessageType, value: unknown): boolean {
  return isObject(value) && layoutOf(type).slots.some(({ name }) => (value[name] ?? null) !== null);
}

function isEmpty(value: MessageValues): boolean {
  return Reflect.ownKeys(value).length === 0;
}

/** Whether an object has keys that are neither fields nor markers. */
function hasOtherKeys(type: MessageType, value: MessageValues): boolean {
  const { names } = layoutOf(type);
  return Object.keys(value).some((key) => !names.has(key) && holdsData(value, key) && !isMarker(type, value, key));
}

/** Whether another library has added a key to a message: the type name, or `kind` on a `Value`. */
export function isMarker(type: MessageType, value: MessageValues, key: string): boolean {
  const { names, wellKnownType } = layoutOf(type);
  const name = value[key] as string;
  if (key === 'kind' && wellKnownType === 'Value') return names.has(name) && name in value;
  return key.startsWith('$') && name === nameOf(type);
}

/** Whether a property holds data: it is an own property, and neither `undefined` nor a function. */
export function holdsData(message: MessageValues, key: string): boolean {
  return Object.hasOwn(message, key) && message[key] !== undefined && typeof message[key] !== 'function';
}

/** True for plain objects and class instances, but not for built-ins such as `Date` or `Map`. */
export function isObject(value: unknown): value is MessageValues {
  if (typeof value !== 'object' || value === null) return false;
  return value.constructor === Object || isPlain(value) || typeOf(value) === 'Object';
}
