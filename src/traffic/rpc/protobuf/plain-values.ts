import { isBytes } from '../../../base/core/bytes.js';
import { isPlain } from '../../../base/core/is-plain.js';
import { typeOf } from '../json.js';
import { layoutOf } from './layout.js';
import type { Values } from './read.js';
import { nameOf, type MessageType } from './reflected.js';
import { isWide } from './scalars.js';

/** Whether a well-known type is given as the value that it stands for, such as a `Date`, and not by its fields. */
export function isPlainValue(type: MessageType, value: unknown): boolean {
  const { special, slots } = layoutOf(type);
  if (special === 'Wrapper') return /^(number|boolean)$/.test(typeof value) || isWide(value) || isBytes(value);
  if (special === 'Timestamp') return typeof value === 'string' || typeOf(value) === 'Date';
  if (special === 'Duration') return typeof value === 'string';
  if (special === 'FieldMask') return typeof value === 'string' || Array.isArray(value);
  if (special === 'ListValue') return Array.isArray(value);
  if (special === 'Value') return value !== undefined && (!isObject(value) || hasOtherKeys(type, value));
  if (special !== 'Struct' || !isObject(value)) return false;
  const fields = value['fields'] ?? {};
  if (hasOtherKeys(type, value) || !isObject(fields)) return true;
  return Object.values(fields).some((item) => isPlainValue(slots[0]!.message!, item));
}

/** Other libraries add the name of the type to a message, and to a `Value` the name of the field that is set. */
function hasOtherKeys(type: MessageType, value: Values): boolean {
  const { names, special } = layoutOf(type);
  return Object.keys(value).some((key) => {
    if (names.has(key) || !isExtra(value, key)) return false;
    const name = value[key] as string;
    if (key === 'kind' && special === 'Value') return !(names.has(name) && name in value);
    return !(key.startsWith('$') && name === nameOf(type));
  });
}

/** Whether a key that is not a field holds data. */
export function isExtra(message: Values, key: string): boolean {
  return Object.hasOwn(message, key) && message[key] !== undefined && typeof message[key] !== 'function';
}

/** Also an instance of a class, but not a `Date` or a `Map`. */
export function isObject(value: unknown): value is Values {
  if (typeof value !== 'object' || value === null) return false;
  return value.constructor === Object || isPlain(value) || typeOf(value) === 'Object';
}
