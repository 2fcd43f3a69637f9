/** The exact conversions that let a handler return a database row as a Protobuf message. */
import { isDate } from '../../../core/date.ts';
import { parseInteger } from './json/string-formats.ts';

/** Converts a value, such as `'42'`, to a scalar type. Returns `undefined` if the result would not be the same value. */
export function convertScalar(type: string, value: unknown): unknown {
  if (type === 'string' && isDate(value)) return value.toJSON() ?? undefined; // `null` for an invalid date
  if (!Number.isFinite(value) && typeof value !== 'bigint' && typeof value !== 'string') return undefined;
  const text = String(value);
  if (type === 'string') return text;
  if (type === 'bytes') return undefined;
  if (type === 'bool') return typeof value !== 'string' && /^[01]$/.test(text) ? text === '1' : undefined;
  if (typeof value === 'number') return undefined; // it has a fraction, or is out of range
  if (type === 'double' || type === 'float') return toNumber(text);
  const digits = parseInteger(text);
  return digits === undefined || type.endsWith('64') ? digits : Number(digits);
}

/** Parses a decimal, such as `'19.90'`, unless it has more digits than a number keeps. */
function toNumber(text: string): number | undefined {
  if (!/^-?\d{1,40}(\.\d{1,40})?$/.test(text)) return undefined;
  const number = Number(text);
  return significantDigits(number.toExponential()) === significantDigits(text) ? number : undefined;
}

function significantDigits(decimal: string): string {
  return decimal.replace(/e.*|\D/g, '').replace(/^0+|0+$/g, '');
}
