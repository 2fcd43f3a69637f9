/** Measures, validates and copies the plain data that a register holds. */
import { isWellFormed } from '../../../base/codec/utf8.js';
import { isBytes } from '../../../base/core/bytes.js';
import { isPlain } from '../../../base/core/is-plain.js';
import { byteLength } from '../../../base/core/utf8.js';

/** Returns an object's own property, ignoring inherited properties such as `constructor`. */
export function getOwn<T>(object: Readonly<Record<string, T>>, key: string): T | undefined {
  return Object.hasOwn(object, key) ? object[key] : undefined;
}

/** The maximum nesting depth of a value. Transports allow 64 levels, and the enclosing message uses some of them. */
const MAX_DEPTH = 50;

/**
 * Estimates the bytes of a value in a message, erring on the high side. Returns `Infinity` unless the value is plain
 * data: null, booleans, finite numbers, well-formed strings, bytes, arrays and plain objects. O(size).
 */
export function sizeOf(value: unknown, depth = 0): number {
  switch (typeof value) {
    case 'boolean':
      return 1;
    case 'number':
      return Number.isFinite(value) ? 9 : Infinity;
    case 'string':
      return 5 + utf8Length(value);
    case 'object':
      return value === null ? 1 : sizeOfObject(value, depth);
    default:
      return Infinity;
  }
}

function sizeOfObject(value: object, depth: number): number {
  if (isBytes(value)) return 5 + value.length;
  if (depth === MAX_DEPTH) return Infinity;
  let size = 5;
  if (Array.isArray(value)) {
    for (const item of value) size += sizeOf(item, depth + 1);
    return size;
  }
  if (!isPlain(value)) return Infinity;
  for (const name of Object.keys(value)) {
    size += 5 + utf8Length(name) + sizeOf((value as Record<string, unknown>)[name], depth + 1);
  }
  return Object.hasOwn(value, '__proto__') ? Infinity : size; // codecs refuse that name
}

/** The length in UTF-8; `Infinity` if the text has a lone surrogate, which would arrive as a different character. */
function utf8Length(text: string): number {
  return isWellFormed(text) ? byteLength(text) : Infinity;
}

/** A deep copy of plain data. With `same-class`, a `Buffer` stays a `Buffer`. */
export function deepCopy(value: unknown, bytes: 'plain' | 'same-class' = 'plain'): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (isBytes(value)) return bytes === 'plain' ? new Uint8Array(value) : Uint8Array.prototype.slice.call(value);
  if (Array.isArray(value)) return value.map((item) => deepCopy(item, bytes));
  return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, deepCopy(item, bytes)]));
}
