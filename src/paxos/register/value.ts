/** Reads and copies the plain data that a register holds. */
import { isBytes } from '../../core/bytes.ts';

/** Returns an object's own property, ignoring inherited properties such as `constructor`. */
export function getOwn<T>(object: Readonly<Record<string, T>>, key: string): T | undefined {
  return Object.hasOwn(object, key) ? object[key] : undefined;
}

/** A deep copy of plain data. A `Buffer` becomes a plain `Uint8Array`, as it would on any other node. */
export function deepCopy(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (isBytes(value)) return new Uint8Array(value);
  if (Array.isArray(value)) return value.map((item) => deepCopy(item));
  return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, deepCopy(item)]));
}
