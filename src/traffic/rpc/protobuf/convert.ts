/**
 * Lenient conversions of the values that an application puts into a Protobuf message, such as `'42'` for an integer
 * field. A value that cannot be converted safely is left as it is, so that validation rejects it.
 */
import { isBytes } from '../../../base/core/bytes.ts';
import { isPlain } from '../../../base/core/is-plain.ts';
import { isMap } from '../../../base/core/realms.ts';
import { typeOf } from '../../../base/core/json-loss.ts';
import type { FieldInfo } from './layout.ts';
import type { MessageValues } from './read.ts';
import { wellKnownName, type MessageType } from './reflected.ts';

export function isEmptyCollection(value: unknown): boolean {
  return Array.isArray(value) ? value.length === 0 : isMap(value) && value.size === 0;
}

/**
 * Whether a class instance can be encoded as this message type: it must have at least one of the type's fields. An
 * `Error` may qualify, but a `Date` is not accepted as a `Timestamp`.
 */
export function isMessageLike({ fieldsArray }: MessageType, value: unknown): boolean {
  if (/^(Array|Map|Set)$/.test(typeOf(value))) return isEmptyCollection(value);
  return typeof value === 'object' && value !== null && fieldsArray.some(({ name }) => name in value);
}

/**
 * Whether a value means "unset": `null`, or `''` (an empty form field) or `false` (from `condition && value`) where the
 * field's type cannot hold it.
 */
export function isBlank({ field: { type, resolvedType } }: FieldInfo, value: unknown): boolean {
  if (value === null) return true;
  if (resolvedType === null) return type === 'bytes' && value === false;
  const name = wellKnownName(resolvedType);
  return name !== 'Value' && ((value === '' && name !== 'StringValue') || (value === false && name !== 'BoolValue'));
}

/** Reads a field, ignoring methods inherited from `Object.prototype`, such as `toString`. */
export function fieldOf(message: MessageValues, name: string): unknown {
  const value = message[name];
  return typeof value === 'function' && name in {} && !Object.hasOwn(message, name) ? undefined : value;
}

/** Whether a later field of the same `oneof` is set, which would override this field when decoded. */
export function isOverridden({ field, oneofSiblings }: FieldInfo, message: MessageValues): boolean {
  const { fields } = field.parent as MessageType;
  return oneofSiblings.some((other) => fields[other]!.id > field.id && (fieldOf(message, other) ?? null) !== null);
}

export function convertKey(type: string, key: string): string {
  if (type === 'string') return key.toWellFormed();
  if (type !== 'bool') return toInteger(key) ?? key;
  return /^[01]$/.test(key) ? String(key === '1') : key;
}

/**
 * Compatibility: converts a value, such as `'42'` in a database row, to the type of its field, unless that would change
 * its meaning.
 */
export function convertScalar(type: string, value: unknown): unknown {
  if (typeof value === 'symbol' || typeof value === 'function') return value;
  if (type === 'string') return toText(value) ?? value;
  if (type === 'bool') return toBoolean(value) ?? value;
  if (type === 'bytes') return toBytes(value) ?? value;
  if (type === 'double' || type === 'float') return toNumber(value) ?? value;
  const integer = toInteger(value);
  return integer === undefined ? value : type.endsWith('64') ? integer : Number(integer);
}

/** Converts a primitive, or an object with a custom `toString` such as a `Date`, a `URL`, an id or a decimal. */
function toText(value: unknown): string | undefined {
  if (value === undefined || value === null || typeof (value as MessageValues)['toString'] !== 'function')
    return undefined;
  if (isBytes(value) && !('toJSON' in value)) return undefined; // only a Buffer's toString decodes its bytes
  const text = (value as { toString(): string }).toString();
  return typeof value === 'object' && /\[object |\uFFFD/.test(text) ? undefined : text.toWellFormed();
}

/**
 * Converts a value to a boolean by truthiness. Returns `undefined` for a value such as `'off'`, which is truthy but
 * probably means false.
 */
function toBoolean(value: unknown): boolean | undefined {
  const meansFalse = isBytes(value) ? !value.some(Boolean) : /^\s*(0|f|false|n|no|off)\s*$/i.test(toText(value) ?? '');
  return value && meansFalse ? undefined : Boolean(value);
}

/** Normalises URL-safe or unpadded base64, and typed arrays other than `Uint8Array`. */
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

/**
 * A number is truncated to an integer only if its fractional part is at most this share of its value. That accepts
 * `Date.now() / 1000` and `1.1 * 100`, but does not turn 19.99 into 19.
 */
const NEGLIGIBLE = 1e-8;

/** Converts to an integer as a decimal string, which preserves all 64 bits. */
function toInteger(value: unknown): string | undefined {
  if (typeOf(value) === 'Date') return undefined; // the field's time unit is unknown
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

/** Whether a value is a `Long` that has lost its prototype, as after JSON serialisation. */
function isCopiedLong(value: unknown): value is { low: number; high: number; unsigned?: boolean } {
  const copy = Object(value) as MessageValues;
  return isPlain(copy) && Number.isInteger(copy['low']) && Number.isInteger(copy['high']);
}
