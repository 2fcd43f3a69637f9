import { checkStorable, stringifyStored } from '../../core/codec/stored-json.ts';
import { InvalidOptionError, QuorateError } from '../../core/errors.ts';
import { byteLength } from '../../core/utf8.ts';
import { toJsonText } from '../../traffic/rpc/json.ts';

/** The longest id or key that every engine can store. */
const MAX_NAME_BYTES = 255;

/** Validates the name of a queue, stream or similar resource. @throws InvalidOptionError */
export function checkName(option: string, name: unknown, maxLength = 64): string {
  if (typeof name === 'string' && name.length <= maxLength && /^[\w.-]+$/.test(name)) return name;
  throw new InvalidOptionError(option, name, `1 to ${maxLength} letters, digits, underscores, dots or hyphens`);
}

/**
 * Validates an id or a key. A UTF-16 code unit takes at most 3 bytes in UTF-8, so short strings need not be measured.
 *
 * @throws InvalidOptionError
 */
export function checkLabel(option: string, text: unknown): string {
  const fits = typeof text === 'string' && (3 * text.length <= MAX_NAME_BYTES || byteLength(text) <= MAX_NAME_BYTES);
  if (fits && text !== '' && text.isWellFormed() && !text.includes('\0')) return text;
  throw new InvalidOptionError(
    option,
    text,
    `a string of 1 to ${MAX_NAME_BYTES} bytes, without NUL or lone surrogates`,
  );
}

/**
 * Encodes a value as JSON that `parseStored` reads.
 *
 * @param isTyped - whether the reader gets the writer's type. Values that lose data are refused in any case
 * @throws QuorateError with code `not-encodable` or `too-large`
 */
export function encode(what: string, value: unknown, maxBytes: number, isTyped = false): string {
  const text = stringifyStored(value, toJsonText(value));
  if (isTyped) checkStorable(what, value);
  if (3 * text.length <= maxBytes || byteLength(text) <= maxBytes) return text;
  const remedy = 'store it elsewhere, and pass a reference';
  throw new QuorateError('too-large', `${what} has ${byteLength(text)} bytes, but the limit is ${maxBytes}; ${remedy}`);
}
