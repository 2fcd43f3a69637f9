import { NotEncodableError, pathTo } from '../../base/codec/encode-error.js';
import { isWellFormed } from '../../base/codec/utf8.js';
import { isBytes } from '../../base/core/bytes.js';
import { isPlain } from '../../base/core/is-plain.js';
import { LONE_SURROGATE } from './whole-texts.js';

/** The fields of a type of messages, as `protobufjs` describes them. */
export interface MessageFields {
  readonly name: string;
  readonly fields: Readonly<Record<string, Field>>;
  readonly fieldsArray: readonly Field[];
}

interface Field {
  readonly name: string;
  /** Such as `int32`, if `resolvedType` is null. */
  readonly type: string;
  readonly resolvedType: MessageFields | Enum | null;
  /** Of a map. */
  readonly keyType?: string;
  readonly repeated: boolean;
  readonly required: boolean;
  /** Its `oneof`. An `optional` field has one of its own. */
  readonly partOf: { readonly oneof: readonly string[] } | null;
  resolve(): unknown;
}

interface Enum {
  readonly values: Readonly<Record<string, number>>;
  readonly valuesById: Readonly<Record<number, string>>;
  readonly _features?: { readonly enum_type?: string };
}

type Fields = Readonly<Record<string, unknown>>;

/**
 * Refuses a value that would not arrive as it is: `protobufjs` converts whatever it gets. Errors show no values, which
 * may be secrets.
 *
 * @throws NotEncodableError
 */
export function checkMessage(type: MessageFields, value: unknown, path = ''): void {
  const message = fieldsOf(value, path);
  for (const name in message) {
    if (message[name] !== undefined && !Object.hasOwn(type.fields, name))
      throw new NotEncodableError(pathTo(path, name), `is not a field of ${type.name}; leave it out`);
  }
  for (const field of type.fieldsArray) {
    field.resolve();
    checkField(field, message, pathTo(path, field.name));
  }
}

function fieldsOf(value: unknown, path: string): Fields {
  if (typeof value === 'object' && value !== null && isPlain(value)) return value as Fields;
  throw new NotEncodableError(path, 'must be a plain object');
}

function checkField(field: Field, message: Fields, path: string): void {
  const { name, keyType, partOf } = field;
  const value = message[name];
  if (value === undefined || (value === null && canBeAbsent(field))) {
    if (field.required) throw new NotEncodableError(path, 'is required');
  } else if (keyType !== undefined) {
    for (const [key, item] of Object.entries(fieldsOf(value, path))) {
      if (!isKey(keyType, key)) throw new NotEncodableError(path, `has a key that is not of type ${keyType}`);
      checkValue(field, item, pathTo(path, key));
    }
  } else if (field.repeated) {
    if (!Array.isArray(value)) throw new NotEncodableError(path, 'must be an array');
    for (let i = 0; i < value.length; i++) checkValue(field, value[i], pathTo(path, i));
  } else {
    const rival = partOf?.oneof.find((other) => other !== name && (message[other] ?? null) !== null);
    if (rival !== undefined) throw new NotEncodableError(path, `is in one oneof with ${rival}; set only one of them`);
    checkValue(field, value, path);
  }
}

/** Other fields would arrive with their default in place of `null`. */
function canBeAbsent({ partOf, repeated, keyType, resolvedType }: Field): boolean {
  return partOf !== null || (!repeated && keyType === undefined && resolvedType !== null && 'fields' in resolvedType);
}

function checkValue({ type, resolvedType }: Field, value: unknown, path: string): void {
  if (resolvedType !== null && 'fields' in resolvedType) return checkMessage(resolvedType, value, path);
  const problem = resolvedType === null ? problemOfScalar(type, value) : problemOfEnum(resolvedType, value);
  if (problem !== undefined) throw new NotEncodableError(path, problem);
}

/** A number that a newer `.proto` file has added arrives as that number, and may be sent on. */
function problemOfEnum({ values, valuesById, _features }: Enum, value: unknown): string | undefined {
  if (typeof value === 'string' && valuesById[values[value]!] === value) return undefined;
  const isNewer = problemOfScalar('int32', value) === undefined && valuesById[value as number] === undefined;
  if (isNewer && _features?.enum_type !== 'CLOSED') return undefined;
  return `must be one of the texts ${Object.values(valuesById).join(', ')}`;
}

function problemOfScalar(type: string, value: unknown): string | undefined {
  switch (type) {
    case 'bool':
      return typeof value === 'boolean' ? undefined : 'must be true or false';
    case 'bytes':
      return isBytes(value) ? undefined : 'must be a Uint8Array';
    case 'string':
      if (typeof value !== 'string') return 'must be a string';
      return isWellFormed(value) ? undefined : LONE_SURROGATE;
    case 'double':
    case 'float':
      if (typeof value !== 'number') return 'must be a number';
      return type === 'double' || fitsFloat(value) ? undefined : 'does not fit a float; use a double';
    default: {
      const max = type.endsWith('64') ? Number.MAX_SAFE_INTEGER : 2 ** (isUnsigned(type) ? 32 : 31) - 1;
      const min = isUnsigned(type) ? 0 : Math.max(-max - 1, Number.MIN_SAFE_INTEGER);
      const fits = typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max;
      return fits ? undefined : `must be a whole number from ${min} to ${max} (${type})`;
    }
  }
}

/** To round a fraction is what the type is for. But it must keep 24 bits, and a safe integer all. */
function fitsFloat(value: number): boolean {
  const rounded = Math.fround(value);
  return Number.isSafeInteger(value) ? rounded === value : !(Math.abs(rounded / value - 1) > 2 ** -24);
}

function isUnsigned(type: string): boolean {
  return type.startsWith('uint') || type.startsWith('fixed');
}

/** Keys stay texts, so they have all 64 bits. */
function isKey(type: string, key: string): boolean {
  if (type === 'string') return problemOfScalar(type, key) === undefined;
  if (type === 'bool') return key === 'true' || key === 'false';
  if (!/^(0|-?[1-9]\d{0,19})$/.test(key)) return false;
  const [bits, integer] = [type.endsWith('64') ? 64 : 32, BigInt(key)];
  return integer === (isUnsigned(type) ? BigInt.asUintN(bits, integer) : BigInt.asIntN(bits, integer));
}
