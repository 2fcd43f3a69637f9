import { NotEncodableError, pathTo } from '../../../base/codec/encode-error.js';
import { isWellFormed } from '../../../base/codec/utf8.js';
import { isBytes } from '../../../base/core/bytes.js';
import { isPlain } from '../../../base/core/is-plain.js';
import { warn } from '../../../base/core/report.js';
import { typeOf } from '../json.js';
import { LONE_SURROGATE } from '../whole-texts.js';
import { isMessage, wellKnownName, type Enum, type Field, type MessageType } from './reflected.js';

export type Fields = Readonly<Record<string, unknown>>;

/**
 * Refuses a value that does not have the types of its fields: `protobufjs` converts whatever it gets. Errors show no values, which
 * may be secrets.
 *
 * @throws NotEncodableError
 */
export function checkMessage(type: MessageType, value: unknown, path = ''): void {
  if (wellKnownName(type) === 'Timestamp' && typeOf(value) === 'Date')
    throw new NotEncodableError(path, 'is a Date; write { seconds, nanos }, counted from 1970');
  const message = fieldsOf(value, path);
  if (type.fullName === '.google.protobuf.Any' && '@type' in message) return checkPacked(type, message, path);
  if (message['$type'] === type) return checkOwn(type, message, path);
  for (const name of Object.keys(message)) if (isExtra(type, message, name)) checkExtra(type, message, name, path);
  for (const field of type.fieldsArray) {
    field.resolve();
    checkField(field, message, pathTo(path, field.name));
  }
}

/** `protobufjs` writes its own messages without a conversion, and without the defaults that they inherit. */
function checkOwn(type: MessageType, message: Fields, path: string): void {
  const problem = type.verify(message);
  if (problem !== null) throw new NotEncodableError(path, `is not a valid ${type.name}: ${problem}`);
  checkMessage(type, { ...message, $type: undefined }, path);
}

/** The type that the `@type` of an `Any` names. */
export function packedTypeOf(any: MessageType, url: unknown): MessageType | undefined {
  const type = any.lookup(String(url).replace(/.*\//, ''));
  return isMessage(type) ? type : undefined;
}

function checkPacked(any: MessageType, { '@type': url, ...message }: Fields, path: string): void {
  const type = packedTypeOf(any, url);
  if (type === undefined) throw new NotEncodableError(path, 'has a @type that is not in the .proto file');
  checkMessage(type, message, path);
}

const typesWithExtras = /* @__PURE__ */ new WeakSet<MessageType>();

/** Rows and entities often have more than their message. */
export function isExtra(type: MessageType, message: Fields, name: string): boolean {
  return !Object.hasOwn(type.fields, name) && message[name] !== undefined && typeof message[name] !== 'function';
}

/** `user_id` in place of `userId` would arrive as 0. */
function checkExtra(type: MessageType, message: Fields, name: string, path: string): void {
  const letters = (text: string): string => text.replaceAll('_', '').toLowerCase();
  const meant = type.fieldsArray.find(
    (field) => message[field.name] === undefined && letters(field.name) === letters(name),
  );
  if (meant === undefined) return warnOfExtra(type, pathTo(path, name));
  throw new NotEncodableError(pathTo(path, name), `is not a field of ${type.name}; write ${meant.name}`);
}

/** Once for each type. */
export function warnOfExtra(type: MessageType, path: string): void {
  if (typesWithExtras.has(type)) return;
  typesWithExtras.add(type);
  const remedy = 'add it to the .proto file, or leave it out';
  warn({}, 'not-encodable', `${path} is not a field of ${type.name}, so it is not sent; ${remedy}`);
}

/** Also of an instance of a class, but not of a `Date` or a `Map`. */
function fieldsOf(value: unknown, path: string): Fields {
  if (typeof value === 'object' && value !== null && (isPlain(value) || typeOf(value) === 'Object'))
    return value as Fields;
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
      if (keyType.endsWith('64')) checkLong(field, key, path);
      checkValue(field, item, pathTo(path, key));
    }
  } else if (field.repeated) {
    if (!Array.isArray(value)) throw new NotEncodableError(path, 'must be an array');
    for (let i = 0; i < value.length; i++) checkValue(field, value[i], pathTo(path, i));
  } else {
    const rival = partOf?.oneof.find((other) => other !== name && (message[other] ?? null) !== null);
    if (rival !== undefined)
      throw new NotEncodableError(path, `is in the same oneof as ${rival}; set only one of them`);
    checkValue(field, value, path);
  }
}

/** Other fields would arrive with their default in place of `null`. */
function canBeAbsent({ partOf, repeated, keyType, resolvedType }: Field): boolean {
  return partOf !== null || (!repeated && keyType === undefined && isMessage(resolvedType));
}

function checkValue(field: Field, value: unknown, path: string): void {
  const { type, resolvedType } = field;
  if (isMessage(resolvedType)) return checkMessage(resolvedType, value, path);
  const problem = resolvedType === null ? problemOfScalar(type, value) : problemOfEnum(resolvedType, value);
  if (problem !== undefined) throw new NotEncodableError(path, problem);
  if (typeof value !== 'number' && resolvedType === null && type.endsWith('64')) checkLong(field, value, path);
}

const typesWithLong = /* @__PURE__ */ new WeakSet<object>();

/** Without the package `long`, `protobufjs` leaves bigints out, and rounds large integers. A field that it makes tells whether it has it. */
function checkLong({ parent }: Field, integer: unknown, path: string): void {
  if (typesWithLong.has(parent!) || (typeof integer === 'string' && Number.isSafeInteger(Number(integer)))) return;
  const Type = parent!.constructor as unknown as {
    fromJSON(name: string, json: object): { readonly fields: { readonly probe: { readonly long: boolean } } };
  };
  if (!Type.fromJSON('Probe', { fields: { probe: { type: 'int64', id: 1 } } }).fields.probe.long)
    throw new NotEncodableError(path, 'needs the package long, which protobufjs has not found; install it');
  typesWithLong.add(parent!);
}

/** A number that a newer `.proto` file has added arrives as that number, and may be sent on. */
function problemOfEnum({ values, valuesById, _features }: Enum, value: unknown): string | undefined {
  if (typeof value === 'string' && Object.hasOwn(values, value)) return undefined;
  const isInt32 = problemOfScalar('int32', value) === undefined;
  if (isInt32 && (_features['enum_type'] !== 'CLOSED' || (value as number) in valuesById)) return undefined;
  return `must be one of the strings ${Object.values(valuesById).join(', ')}`;
}

function problemOfScalar(type: string, value: unknown): string | undefined {
  switch (type) {
    case 'bool':
      return typeof value === 'boolean' ? undefined : 'must be true or false';
    case 'bytes':
      return isBytes(value) || standsForBytes(value) ? undefined : 'must be a Uint8Array';
    case 'string':
      if (typeof value !== 'string') return 'must be a string';
      return isWellFormed(value) ? undefined : LONE_SURROGATE;
    case 'double':
    case 'float':
      if (typeof value !== 'number') return 'must be a number';
      return type === 'double' || fitsFloat(value) ? undefined : 'does not fit a float; use a double';
    default: {
      if (type.endsWith('64') && isWide(value)) {
        const [least, most] = isUnsigned(type) ? [0n, 2n ** 64n - 1n] : [-(2n ** 63n), 2n ** 63n - 1n];
        return isInteger(type, String(value)) ? undefined : `must be a whole number from ${least} to ${most} (${type})`;
      }
      const max = type.endsWith('64') ? Number.MAX_SAFE_INTEGER : 2 ** (isUnsigned(type) ? 32 : 31) - 1;
      const min = isUnsigned(type) ? 0 : Math.max(-max - 1, Number.MIN_SAFE_INTEGER);
      const fits = typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max;
      return fits ? undefined : `must be a whole number from ${min} to ${max} (${type})`;
    }
  }
}

/** Whether it has a form that can hold all 64 bits: a text, a bigint or a `Long`. */
function isWide(value: unknown): value is { toString(): string } {
  return typeof value === 'string' || typeof value === 'bigint' || '__isLong__' in Object(value);
}

/** Base64 with its padding, or a list of bytes. */
function standsForBytes(value: unknown): boolean {
  if (typeof value === 'string') return value.length % 4 === 0 && /^[a-z\d+/]*={0,2}$/i.test(value);
  return Array.isArray(value) && value.findIndex((byte) => typeof byte !== 'number' || byte !== (byte & 255)) === -1;
}

/** To round a fraction is what the type is for. But it must keep a safe integer, and a finite number finite. */
function fitsFloat(value: number): boolean {
  const rounded = Math.fround(value);
  return Number.isSafeInteger(value) ? rounded === value : Number.isFinite(rounded) === Number.isFinite(value);
}

function isUnsigned(type: string): boolean {
  return type.startsWith('uint') || type.startsWith('fixed');
}

/** Keys stay texts, so they have all 64 bits. */
function isKey(type: string, key: string): boolean {
  if (type === 'string') return problemOfScalar(type, key) === undefined;
  return type === 'bool' ? key === 'true' || key === 'false' : isInteger(type, key);
}

function isInteger(type: string, text: string): boolean {
  if (!/^(0|-?[1-9]\d{0,19})$/.test(text)) return false;
  const [bits, integer] = [type.endsWith('64') ? 64 : 32, BigInt(text)];
  return integer === (isUnsigned(type) ? BigInt.asUintN(bits, integer) : BigInt.asIntN(bits, integer));
}
