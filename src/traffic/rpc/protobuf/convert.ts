import { isBytes } from '../../../base/core/bytes.js';
import { isPlain } from '../../../base/core/is-plain.js';
import { wellFormed } from '../../../base/core/key.js';
import { typeOf } from '../json.js';
import { isExtra, packedTypeOf, warnOfExtra, type Fields } from './fit.js';
import { isMessage, type Field, type MessageType } from './reflected.js';

/**
 * A copy of a message, such as a row of a database, whose values have the types of their fields: `'42'` becomes 42, and `null` is left
 * out. A value that would get another meaning stays as it is, for `checkMessage` to refuse.
 */
export function convertMessage(type: MessageType, value: unknown): unknown {
  if (isEmptyCollection(value)) return {};
  if (!standsForMessage(type, value)) return value;
  if (type.fullName === '.google.protobuf.Any' && '@type' in value) {
    const { '@type': url, ...fields } = value;
    const packed = packedTypeOf(type, url);
    return packed === undefined ? value : { ...(convertMessage(packed, fields) as Fields), '@type': url };
  }
  const message = value['$type'] === type ? { ...value } : value; // without the defaults that it inherits
  for (const name of Object.keys(message)) if (isExtra(type, message, name)) warnOfExtra(type, name);
  return Object.fromEntries(type.fieldsArray.map((field) => [field.name, convertField(field, message)]));
}

function isEmptyCollection(value: unknown): boolean {
  return Array.isArray(value) ? value.length === 0 : value instanceof Map && value.size === 0;
}

/** An `Error` may have the fields of a message. A `Date` has none of a `Timestamp`. */
function standsForMessage({ fieldsArray }: MessageType, value: unknown): value is Fields {
  if (typeof value !== 'object' || value === null || /^(Array|Map|Set)$/.test(typeOf(value))) return false;
  return typeOf(value) === 'Object' || fieldsArray.some(({ name }) => name in value);
}

function convertField(field: Field, message: Fields): unknown {
  field.resolve();
  const { name, keyType, required, typeDefault } = field;
  const value = message[name];
  if (field.repeated)
    return Array.isArray(value) ? Array.from(value, (item) => convertValue(field, item)) : value || undefined;
  if (keyType !== undefined) {
    if (!/^(Object|Array)$/.test(typeOf(value)) && !isEmptyCollection(value)) return value || undefined;
    const entries = Object.entries(value as Fields);
    return Object.fromEntries(entries.map(([key, item]) => [convertKey(keyType, key), convertValue(field, item)]));
  }
  if (value === undefined || value === null || isBlank(field, value)) return required ? typeDefault : undefined;
  return !value && isOverridden(field, message) ? undefined : convertValue(field, value);
}

/** An empty form field, or the result of `condition && value`, where that cannot be a value. */
function isBlank({ type, resolvedType }: Field, value: unknown): boolean {
  return resolvedType === null ? type === 'bytes' && value === false : value === '' || value === false;
}

/** Whether a later field of the same `oneof` is set, which a reader would take in place of this one. */
function isOverridden({ id, partOf, parent }: Field, message: Fields): boolean {
  const { fields } = parent as MessageType;
  return partOf?.oneof.some((other) => fields[other]!.id > id && (message[other] ?? null) !== null) === true;
}

function convertKey(type: string, key: string): string {
  if (type === 'string') return wellFormed(key);
  if (type !== 'bool') return toInteger(key) ?? key;
  return /^[01]$/.test(key) ? String(key === '1') : key;
}

function convertValue({ type, resolvedType }: Field, value: unknown): unknown {
  if (resolvedType !== null) return isMessage(resolvedType) ? convertMessage(resolvedType, value) : value;
  if (typeof value === 'symbol' || typeof value === 'function') return value;
  if (type === 'string') return toText(value) ?? value;
  if (type === 'bool') return toBoolean(value) ?? value;
  if (type === 'bytes') return toBytes(value) ?? value;
  if (type === 'double') return toNumber(value) ?? value;
  if (type === 'float') return toFloat(value) ?? value;
  const integer = toInteger(value);
  return integer === undefined ? value : type.endsWith('64') ? integer : Number(integer);
}

/** Also of an object with a text of its own, such as a `Date`, a `URL`, an id or a decimal. */
function toText(value: unknown): string | undefined {
  if (value === undefined || value === null || typeof (value as Fields)['toString'] !== 'function') return undefined;
  if (isBytes(value) && !('toJSON' in value)) return undefined; // only a Buffer decodes itself
  const text = (value as { toString(): string }).toString();
  return typeof value === 'object' && /\[object |\uFFFD/.test(text) ? undefined : wellFormed(text);
}

/** None for what says no, and is true to JavaScript. */
function toBoolean(value: unknown): boolean | undefined {
  const saysNo = isBytes(value) ? !value.some(Boolean) : /^\s*(0|f|false|n|no|off)\s*$/i.test(toText(value) ?? '');
  return value && saysNo ? undefined : Boolean(value);
}

/** Base64 for URLs or without its padding, and other typed arrays. */
function toBytes(value: unknown): unknown {
  if (typeof value === 'string' && /^[\w+/-]*={0,2}$/.test(value)) {
    const base64 = value.replaceAll('-', '+').replaceAll('_', '/');
    return base64.padEnd(4 * Math.ceil(value.length / 4), '=');
  }
  const isOtherArray = ArrayBuffer.isView(value) && 'length' in value && !isBytes(value);
  return isOtherArray ? Array.from(value as Uint16Array) : undefined;
}

function toNumber(value: unknown): number | undefined {
  if (Array.isArray(value) || ArrayBuffer.isView(value)) return undefined;
  const number = Number(value);
  return Number.isNaN(number) && value !== undefined && value !== 'NaN' ? undefined : number;
}

function toFloat(value: unknown): number | undefined {
  const number = toNumber(value);
  return number !== undefined && Number.isSafeInteger(number) ? Math.fround(number) : number;
}

/** The part of a number that may be cut off, as from `Date.now() / 1000` or `1.1 * 100`. But 19.99 is not 19. */
const NEGLIGIBLE = 1e-8;

/** In decimal digits, which hold all 64 bits. */
function toInteger(value: unknown): string | undefined {
  if (typeOf(value) === 'Date') return undefined; // the field does not say its unit
  if (isCopiedLong(value)) {
    const high = value.unsigned === true ? value.high >>> 0 : value.high | 0;
    return String((BigInt(high) << 32n) + BigInt(value.low >>> 0));
  }
  const number = toNumber(value ?? 0);
  if (number === undefined || !Number.isFinite(number)) return undefined;
  const digits = typeof value === 'number' ? undefined : /^\s*([+-]?\d+)(\.0*)?\s*$/.exec(toText(value) ?? '')?.[1];
  if (digits !== undefined) return String(BigInt(digits));
  return Math.abs(number % 1) <= NEGLIGIBLE * Math.abs(number) ? String(BigInt(Math.trunc(number))) : undefined;
}

/** A `Long` that has lost its class, as in JSON. */
function isCopiedLong(value: unknown): value is { low: number; high: number; unsigned?: boolean } {
  const copy = Object(value) as Fields;
  return isPlain(copy) && Number.isInteger(copy['low']) && Number.isInteger(copy['high']);
}
