/**
 * Encodes arbitrary bytes in the string fields of a `NewRecord`. Valid UTF-8 is normally stored as it is, and anything
 * else as `base64:...`. See decision 38.
 */
import { toBase64 } from '../../core/binary-text.ts';
import { equalBytes } from '../../core/bytes.ts';
import { tryOrUndefined } from '../../core/callback-results.ts';
import { byteLength, encoder } from '../../core/utf8.ts';
import { hashKey128 } from '../../hashing/key.ts';
import type { NewRecord } from './engine.ts';

/** Bytes, or a string that represents its UTF-8 encoding. */
export type Value = string | Uint8Array;

type Headers = NewRecord['headers'];

const PREFIX = 'base64:';
const NO_VALUE = 'null';
const MAX_KEY_BYTES = 255;

const decoder = /* @__PURE__ */ new TextDecoder('utf-8', { ignoreBOM: true });

/** A value as text, with U+FFFD for bytes that are not UTF-8. */
export function lossyText(value: Value): string {
  return typeof value === 'string' ? value : decoder.decode(value);
}

/** A value as text, if that loses nothing and every engine can store it. */
export function plainText(value: Value): string | undefined {
  const text = lossyText(value);
  const isLossless = typeof value === 'string' || !text.includes('\ufffd') || equalBytes(encoder.encode(text), value);
  return isLossless && !text.includes('\0') ? text : undefined;
}

/**
 * Escapes a key or the values of a header. A single plain string is unchanged; anything else becomes `base64:` followed
 * by a comma-separated list.
 */
export function escapeValues(values: readonly Value[]): string {
  const text = values.length === 1 ? plainText(values[0]!) : undefined;
  return text === undefined || text.startsWith(PREFIX) ? PREFIX + values.map(toBase64).join(',') : text;
}

/** Reverses {@link escapeValues}. A string that is not validly escaped is taken literally. */
export function unescapeValues(text: string): readonly Value[] {
  if (!text.startsWith(PREFIX)) return [text];
  return (
    tryOrUndefined(() =>
      text
        .slice(PREFIX.length)
        .split(',')
        .map((part) => Uint8Array.fromBase64(part)),
    ) ?? [text]
  );
}

/** The same as {@link unescapeValues} for a key or data, which is never a list. */
export function unescapeValue(text: string): Value {
  const values = unescapeValues(text);
  return values.length === 1 ? values[0]! : text;
}

/**
 * Marks a new record whose data is JSON `null`, which is otherwise encoded like a missing value. It is a symbol so that
 * no engine stores it.
 */
export const JSON_NULL = /* @__PURE__ */ Symbol.for('quorate.json-null');

/** The `data` of a record with this value. */
export function toData(value: Uint8Array | null): string {
  if (value === null) return NO_VALUE;
  const text = escapeValues([value]);
  return text === NO_VALUE || text === '' ? PREFIX + toBase64(value) : text;
}

/** Reverses {@link toData}. */
export function fromData(data: string): Value | null {
  return data === NO_VALUE ? null : unescapeValue(data);
}

/** Unescapes a record's `data` into the string that the JSON format parses. */
export function textOfData(data: string): string {
  return data.startsWith(PREFIX) ? lossyText(unescapeValue(data)) : data;
}

/** Maps any key to a string of at most 255 bytes. Equal keys get equal strings, which preserves per-key ordering. */
export function shortKey(key: Value): string {
  const text = plainText(key);
  if (text !== undefined && byteLength(key) <= MAX_KEY_BYTES) return text;
  const encoded = PREFIX + toBase64(key);
  return encoded.length <= MAX_KEY_BYTES ? encoded : `hash:${hashKey128(key)}`;
}

/**
 * The name of the header that preserves a record's original key and headers when the ordinary fields cannot hold them.
 * Its value is a JSON array: the escaped key or `null`, and then a pair for each header. Readers never see it.
 */
export const ORIGINALS_HEADER = 'quorate-exact';

/** The name of a header, and its escaped values. */
export type EscapedHeader = readonly [name: string, escaped: string];

/**
 * Adds {@link ORIGINALS_HEADER}, if the record needs it.
 *
 * @param key - the original key; `null` if the field `key` already holds it unchanged
 */
export function withOriginals(headers: Headers, key: Value | null, originals: readonly EscapedHeader[]): Headers {
  if (key === null && originals.length === 0) return headers;
  return { ...headers, [ORIGINALS_HEADER]: JSON.stringify([key === null ? null : escapeValues([key]), ...originals]) };
}

/** Returns a copy, since an engine may keep the headers in memory. */
export function withoutOriginals(headers: Headers): Headers {
  if (headers[ORIGINALS_HEADER] === undefined) return { ...headers };
  return Object.fromEntries(Object.entries(headers).filter(([name]) => name !== ORIGINALS_HEADER));
}

/** The original key and headers of a record, escaped. */
export function originalsOf({ key, headers }: Pick<NewRecord, 'key' | 'headers'>): Pick<NewRecord, 'key' | 'headers'> {
  const [originalKey, ...originals] = JSON.parse(headers[ORIGINALS_HEADER] ?? '[null]') as [
    string | null,
    ...EscapedHeader[],
  ];
  const plain = Object.entries(withoutOriginals(headers)).map(([name, text]) => [name, escapeValues([text])] as const);
  return { key: originalKey ?? (key && escapeValues([key])), headers: Object.fromEntries([...plain, ...originals]) };
}
