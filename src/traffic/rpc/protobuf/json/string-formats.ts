/** The string formats of ProtoJSON: timestamps, durations, field masks and integers. */
import { dateAt } from '../../../../core/system.ts';

/** A `google.protobuf.Timestamp` or `Duration`. */
export interface Time {
  readonly seconds: bigint;
  readonly nanos: number;
}

/** The range of a `Timestamp`: the years 1 to 9999. */
const [FIRST_SECOND, LAST_SECOND] = [-62_135_596_800, 253_402_300_799];

/** The longest `Duration`: 10,000 years. */
const MAX_DURATION_SECONDS = 315_576_000_000;

/** Formats a timestamp as RFC 3339. Returns `undefined` if it is out of range. */
export function formatTimestamp({ seconds, nanos }: Time): string | undefined {
  if (seconds < FIRST_SECOND || seconds > LAST_SECOND || nanos < 0 || nanos >= 1e9) return undefined;
  const text = dateAt(1000 * Number(seconds)).toISOString();
  return `${text.slice(0, 19)}${fractionOf(nanos)}Z`;
}

const TIMESTAMP =
  /^(\d{4})-(0[1-9]|1[0-2])-(\d\d)T((?:[01]\d|2[0-3])(?::[0-5]\d){2})(?:\.(\d{1,9}))?(?:Z|([+-])((?:[01]\d|2[0-3]):[0-5]\d))$/;

export function parseTimestamp(text: string): Time | undefined {
  const [, year, month, day, time, fraction, sign, zone = '00:00'] = TIMESTAMP.exec(text) ?? [];
  if (time === undefined) return undefined;
  const date = dateAt(0);
  const midnightMs = date.setUTCFullYear(Number(year), Number(month) - 1, Number(day));
  const exists = date.getUTCDate() === Number(day);
  const seconds = midnightMs / 1000 + secondsOf(time) + (sign === '+' ? -1 : 1) * secondsOf(zone);
  if (seconds < FIRST_SECOND || seconds > LAST_SECOND) return undefined;
  return exists ? { seconds: BigInt(seconds), nanos: nanosOf(fraction) } : undefined;
}

/** Converts `12:30` or `12:30:59` to seconds. */
function secondsOf(time: string): number {
  return time.split(':').reduce((sum, part, i) => sum + Number(part) * 60 ** (2 - i), 0);
}

/** Formats a duration, such as `-1.500s`. Returns `undefined` if it is out of range or its parts differ in sign. */
export function formatDuration({ seconds, nanos }: Time): string | undefined {
  const whole = Number(seconds);
  if (Math.abs(whole) > MAX_DURATION_SECONDS || Math.abs(nanos) >= 1e9 || whole * nanos < 0) return undefined;
  return `${whole < 0 || nanos < 0 ? '-' : ''}${Math.abs(whole)}${fractionOf(Math.abs(nanos))}s`;
}

export function parseDuration(text: string): Time | undefined {
  const [, minus, whole, fraction] = /^(-?)(\d{1,12})(?:\.(\d{1,9}))?s$/.exec(text) ?? [];
  if (!(Number(whole) <= MAX_DURATION_SECONDS)) return undefined;
  return { seconds: BigInt(`${minus}${whole}`), nanos: minus === '' ? nanosOf(fraction) : 0 - nanosOf(fraction) };
}

/** Formats fractional seconds with 0, 3, 6 or 9 digits. */
function fractionOf(nanos: number): string {
  return `.${String(nanos).padStart(9, '0')}`.replace(/\.?(000)+$/, '');
}

function nanosOf(fraction = ''): number {
  return Number(fraction.padEnd(9, '0'));
}

/** Formats a `FieldMask`'s paths in camel case. Returns `undefined` if a path would not survive a round trip. */
export function formatMask(paths: readonly string[]): string | undefined {
  if (!paths.every((path) => /^(_?[a-z]|[\d.])+$/.test(path))) return undefined;
  return paths.join(',').replace(/_(.)/g, (_, letter: string) => letter.toUpperCase());
}

export function parseMask(text: string): { paths: string[] } | undefined {
  if (text.includes('_')) return undefined;
  return { paths: text === '' ? [] : text.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`).split(',') };
}

/** Converts an integer in JSON number syntax, such as `1.5e3`, to plain decimal digits. */
export function parseInteger(text: string): string | undefined {
  if (/^[1-9]\d{0,19}$/.test(text)) return text;
  const [, minus, whole, fraction = '', exponent = 0] =
    /^(-?)(\d{1,40})(?:\.(\d{1,40}))?(?:e([+-]?\d{1,2}))?$/i.exec(text) ?? [];
  if (whole === undefined) return undefined;
  const scaled = BigInt(minus + whole + fraction) * 10n ** BigInt(Math.max(Number(exponent), 0));
  const divisor = 10n ** BigInt(fraction.length - Math.min(Number(exponent), 0));
  return scaled % divisor === 0n ? String(scaled / divisor) : undefined;
}
