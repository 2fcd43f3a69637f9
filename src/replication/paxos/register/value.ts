/** Reads and copies the plain data that a register holds. */
import { warnOnToString } from '../../../base/codec/not-a-buffer.ts';
import { isBytes } from '../../../base/core/bytes.ts';

/** Returns an object's own property, ignoring inherited properties such as `constructor`. */
export function getOwn<T>(object: Readonly<Record<string, T>>, key: string): T | undefined {
  return Object.hasOwn(object, key) ? object[key] : undefined;
}

/** A deep copy of plain data. With `same-class`, a `Buffer` stays a `Buffer`. */
export function deepCopy(value: unknown, bytes: 'plain' | 'same-class' = 'plain'): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (isBytes(value))
    return bytes === 'plain' || value.constructor === Uint8Array
      ? warnOnToString(new Uint8Array(value))
      : Uint8Array.prototype.slice.call(value);
  if (Array.isArray(value)) return value.map((item) => deepCopy(item, bytes));
  return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, deepCopy(item, bytes)]));
}
