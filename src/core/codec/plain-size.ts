import { isBytes } from '../bytes.ts';
import { isPlain } from '../is-plain.ts';
import { byteLength } from '../utf8.ts';

/** The maximum nesting depth of a value. Transports allow 64 levels, and the enclosing message uses some of them. */
const MAX_DEPTH = 50;

/**
 * Estimates the bytes of a value in a message, erring on the high side. Returns `Infinity` unless the value is plain
 * data: null, booleans, finite numbers, well-formed strings, bytes, arrays and plain objects. O(size).
 *
 * @param limit - the estimate may stop at any size above this
 */
export function sizeOf(value: unknown, depth = 0, limit = Number.MAX_SAFE_INTEGER): number {
  switch (typeof value) {
    case 'boolean':
      return 1;
    case 'number':
      return Number.isFinite(value) ? 9 : Infinity;
    case 'string':
      return 5 + (value.length > limit ? value.length : utf8Length(value));
    case 'object':
      return value === null ? 1 : sizeOfObject(value, depth, limit);
    default:
      return Infinity;
  }
}

function sizeOfObject(value: object, depth: number, limit: number): number {
  if (isBytes(value)) return 5 + value.length;
  if (depth === MAX_DEPTH) return Infinity;
  let size = 5;
  if (Array.isArray(value)) {
    for (const item of value) if ((size += sizeOf(item, depth + 1, limit - size)) > limit) break;
    return size;
  }
  if (!isPlain(value)) return Infinity;
  for (const name of Object.keys(value)) {
    size += 5 + utf8Length(name) + sizeOf((value as Record<string, unknown>)[name], depth + 1, limit - size);
    if (size > limit) break;
  }
  return Object.hasOwn(value, '__proto__') ? Infinity : size; // codecs refuse that name
}

/** The length in UTF-8; `Infinity` if the text has a lone surrogate, which would arrive as a different character. */
function utf8Length(text: string): number {
  return text.isWellFormed() ? byteLength(text) : Infinity;
}
