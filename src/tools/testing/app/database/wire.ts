/** Encodes statements and decodes responses in PostgreSQL's wire protocol, with the conversions of `pg`. */
import { isDate } from 'node:util/types';
import type { StatementResult } from './backend.ts';

function encodeUint(value: number, size: number): Buffer {
  const bytes = Buffer.allocUnsafe(size);
  bytes.writeUIntBE(value, 0, size);
  return bytes;
}

/** Encodes a message: a type character, a 4-byte length that counts itself, and the body. */
export function message(type: string, ...parts: readonly (string | Buffer)[]): Buffer {
  const body = Buffer.concat(parts.map((part) => (typeof part === 'string' ? Buffer.from(part) : part)));
  return Buffer.concat([Buffer.from(type), encodeUint(body.length + 4, 4), body]);
}

/** The messages that run a parsed statement: Bind, Describe, Execute and Sync. */
export function executeMessages(name: string, values: readonly unknown[]): Buffer[] {
  // Each parameter is a length followed by its text. A length of -1 (all bits set) means NULL.
  const parameters = values
    .map(formatParameter)
    .flatMap((text) => (text === null ? [encodeUint(2 ** 32 - 1, 4)] : [encodeUint(Buffer.byteLength(text), 4), text]));
  const bind = message('B', `\0${name}\0\0\0`, encodeUint(values.length, 2), ...parameters, '\0\0');
  return [bind, message('D', 'P\0'), message('E', '\0\0\0\0\0'), message('S')];
}

function formatParameter(value: unknown): string | null {
  if (value === null || value === undefined) return null;
  if (typeof value !== 'object') return (value as number).toString();
  if (ArrayBuffer.isView(value))
    return `\\x${Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('hex')}`;
  if (isDate(value)) return formatLocalTime(value);
  if (Array.isArray(value)) return `{${value.map(formatArrayElement).join()}}`;
  const custom = value as { toPostgres?(convert: typeof formatParameter): unknown };
  return custom.toPostgres ? formatParameter(custom.toPostgres(formatParameter)) : JSON.stringify(value);
}

function formatArrayElement(value: unknown): string {
  const text = formatParameter(value);
  return text === null || Array.isArray(value) ? (text ?? 'NULL') : `"${text.replace(/["\\]/g, '\\$&')}"`;
}

function formatLocalTime(date: Date): string {
  const offsetMs = -date.getTimezoneOffset() * 60_000;
  const zone = (offsetMs < 0 ? '-' : '+') + new Date(Math.abs(offsetMs)).toISOString().slice(11, 16);
  return new Date(date.getTime() + offsetMs).toISOString().replace('Z', zone);
}

export function* splitMessages(bytes: Buffer): Generator<[type: string, body: Buffer]> {
  for (let at = 0; at < bytes.length;) {
    const end = at + 1 + bytes.readInt32BE(at + 1);
    yield [String.fromCharCode(bytes[at]!), bytes.subarray(at + 5, end)];
    at = end;
  }
}

/** Decodes a RowDescription. */
export function decodeFields(body: Buffer): StatementResult['fields'] {
  let at = 2;
  return Array.from({ length: body.readInt16BE(0) }, () => {
    const [start, end] = [at, body.indexOf(0, at)];
    // The name is followed by a NUL and 18 bytes of metadata, which have the type's OID at offset 6.
    at = end + 19;
    return { name: body.toString('utf8', start, end), dataTypeID: body.readUInt32BE(end + 7) };
  });
}

/** Decodes a DataRow. */
export function decodeValues(body: Buffer): (string | null)[] {
  let at = 2;
  return Array.from({ length: body.readInt16BE(0) }, () => {
    const length = body.readInt32BE(at);
    at += 4 + Math.max(length, 0);
    return length < 0 ? null : body.toString('utf8', at - length, at);
  });
}

const ERROR_FIELDS: Readonly<Record<string, string>> = {
  M: 'message',
  S: 'severity',
  C: 'code',
  D: 'detail',
  H: 'hint',
  P: 'position',
  W: 'where',
  R: 'routine',
  s: 'schema',
  t: 'table',
  c: 'column',
  d: 'dataType',
  n: 'constraint',
};

/** Decodes an ErrorResponse. */
export function decodeErrorFields(body: Buffer): Record<string, string> {
  const known = body
    .toString()
    .split('\0')
    .filter((field) => field.charAt(0) in ERROR_FIELDS);
  return Object.fromEntries(known.map((field) => [ERROR_FIELDS[field.charAt(0)]!, field.slice(1)]));
}
