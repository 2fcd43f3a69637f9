/** Decoding and validation for each Protobuf scalar type, and for enums. */
import { isBytes } from '../../../core/bytes.ts';
import { LONE_SURROGATE } from '../../../core/codec/utf8.ts';
import { isClosed, type Enum } from './reflected.ts';
import { DELIMITED, FIXED_32, FIXED_64, VARINT, type WireReader } from './wire-reader.ts';

/** How to decode and validate one scalar or enum type. */
export interface Scalar {
  readonly wireType: number;
  /** Whether it is a 64-bit integer, which `read` returns as a number or a bigint. */
  readonly isLong?: boolean;
  read(wire: WireReader): unknown;
  /** Converts a value to the form that `protobufjs` encodes. Returns `undefined` if the value is not of this type. */
  fit(value: unknown): unknown;
  /** Explains why a value is invalid, without including the value, which may be secret. */
  problem(value: unknown): string;
}

const NON_INTEGERS: Readonly<Record<string, Scalar>> = {
  bool: {
    wireType: VARINT,
    read: (wire) => wire.varint() !== 0,
    fit: (value) => (typeof value === 'boolean' ? value : undefined),
    problem: () => 'must be true or false',
  },
  string: {
    wireType: DELIMITED,
    read: (wire) => wire.text(),
    fit: (value) => (typeof value === 'string' && value.isWellFormed() ? value : undefined),
    problem: (value) => (typeof value === 'string' ? LONE_SURROGATE : 'must be a string'),
  },
  bytes: {
    wireType: DELIMITED,
    read: (wire) => wire.bytes(),
    fit: (value) => (isBytes(value) || isBytesLike(value) ? value : undefined),
    problem: () => 'must be a Uint8Array',
  },
  float: {
    wireType: FIXED_32,
    read: (wire) => wire.fixed(4).getFloat32(0, true),
    fit: (value) => (typeof value === 'number' && fitsFloat(value) ? value : undefined),
    problem: (value) => (typeof value === 'number' ? 'does not fit a float; use a double' : 'must be a number'),
  },
  double: {
    wireType: FIXED_64,
    read: (wire) => wire.fixed(8).getFloat64(0, true),
    fit: (value) => (typeof value === 'number' ? value : undefined),
    problem: () => 'must be a number',
  },
};

const INTEGER_READERS: Readonly<Record<string, Scalar['read']>> = {
  int32: (wire) => wire.int32(),
  uint32: (wire) => wire.int32() >>> 0,
  sint32: (wire) => Number(unzigzag(BigInt(wire.int32() >>> 0))),
  fixed32: (wire) => wire.fixed(4).getUint32(0, true),
  sfixed32: (wire) => wire.fixed(4).getInt32(0, true),
  int64: (wire) => wire.int64(),
  uint64: (wire) => wire.uint64(),
  sint64: (wire) => unzigzag(BigInt(wire.uint64())),
  fixed64: (wire) => wire.fixed(8).getBigUint64(0, true),
  sfixed64: (wire) => wire.fixed(8).getBigInt64(0, true),
};

/** Returns the decoder and validator of a scalar type. @param type - such as `int32` */
export function scalarOf(type: string): Scalar {
  return NON_INTEGERS[type] ?? integerScalar(type);
}

function integerScalar(type: string): Scalar {
  const isLong = type.endsWith('64');
  const count = 2n ** (isLong ? 64n : 32n);
  const minBig = /^(uint|fixed)/.test(type) ? 0n : -count / 2n;
  const maxBig = minBig + count - 1n;
  const min = Math.max(Number(minBig), Number.MIN_SAFE_INTEGER);
  const max = Math.min(Number(maxBig), Number.MAX_SAFE_INTEGER);
  return {
    wireType: type.includes('fixed') ? (isLong ? FIXED_64 : FIXED_32) : VARINT,
    isLong,
    read: INTEGER_READERS[type]!,
    fit(value) {
      if (typeof value === 'number') return Number.isInteger(value) && value >= min && value <= max ? value : undefined;
      if (!isLong || !canHold64Bits(value)) return undefined;
      const integer = typeof value === 'bigint' ? value : parseDigits(String(value));
      if (integer === undefined || integer < minBig || integer > maxBig) return undefined;
      return { low: Number(BigInt.asIntN(32, integer)), high: Number(BigInt.asIntN(32, integer >> 32n)) };
    },
    problem: (value) =>
      `must be a whole number from ${canHold64Bits(value) ? `${minBig} to ${maxBig}` : `${min} to ${max}`} (${type})`,
  };
}

/**
 * The scalar for an enum. An unknown number, as from a newer `.proto` file, decodes as that number, and can be
 * re-encoded unless the enum is closed.
 */
export function enumScalar(type: Enum): Scalar {
  const { values, valuesById } = type;
  const isOpen = !isClosed(type);
  return {
    wireType: VARINT,
    read(wire) {
      const number = wire.int32();
      return valuesById[number] ?? number;
    },
    fit(value) {
      if (typeof value === 'string') return Object.hasOwn(values, value) ? values[value] : undefined;
      return isInt32(value) && (isOpen || value in valuesById) ? value : undefined;
    },
    problem: () => `must be one of the strings ${Object.values(valuesById).join(', ')}`,
  };
}

export function isInt32(value: unknown): value is number {
  return typeof value === 'number' && value === (value | 0);
}

/** Whether a key of an object is a valid key of a map field. Keys stay strings, so they have all 64 bits. */
export function isKey(scalar: Scalar, key: string): boolean {
  if (scalar === NON_INTEGERS['bool']) return key === 'true' || key === 'false';
  return scalar.fit(scalar.isLong === false ? Number(parseDigits(key)) : key) !== undefined;
}

function parseDigits(text: string): bigint | undefined {
  return /^(0|-?[1-9]\d{0,19})$/.test(text) ? BigInt(text) : undefined;
}

function unzigzag(integer: bigint): bigint {
  return (integer >> 1n) ^ -(integer & 1n);
}

/** Whether a value's type can hold all 64 bits: a string, a bigint or a `Long`. */
export function canHold64Bits(value: unknown): value is { toString(): string } {
  return typeof value === 'string' || typeof value === 'bigint' || '__isLong__' in Object(value);
}

/** Whether a value is padded base64 or an array of bytes. */
function isBytesLike(value: unknown): boolean {
  if (typeof value === 'string') return value.length % 4 === 0 && /^[a-z\d+/]*={0,2}$/i.test(value);
  return Array.isArray(value) && value.findIndex((byte) => typeof byte !== 'number' || byte !== (byte & 255)) === -1;
}

/** Whether a number fits a 32-bit float. Rounding is allowed, but overflow to infinity is not. */
function fitsFloat(value: number): boolean {
  return Number.isFinite(Math.fround(value)) === Number.isFinite(value);
}
