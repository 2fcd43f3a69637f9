import { isBytes } from '../../../core/bytes.ts';
import { isMap, isSet } from '../../../core/realms.ts';

/** A deep copy of plain data. Much faster than `structuredClone`, which looks for cycles and transferables. */
export function clonePlain<T>(value: T): T {
  if (typeof value !== 'object' || value === null) return value;
  return cloneObject(value) as T;
}

function cloneObject(value: object): unknown {
  if (Array.isArray(value)) return value.map(clonePlain);
  if (isBytes(value)) return Uint8Array.prototype.slice.call(value); // a Buffer's own slice does not copy
  if (isSet(value)) return new Set(Array.from(value, clonePlain));
  if (isMap(value)) return new Map(Array.from(value, ([key, item]) => [clonePlain(key), clonePlain(item)]));
  const copy: Record<string, unknown> = {};
  for (const name of Object.keys(value)) copy[name] = clonePlain((value as Record<string, unknown>)[name]);
  return copy;
}

/** Formats plain data as readable JSON, with substitutes for the types that JSON lacks. */
export function describePlain(value: unknown): string {
  return JSON.stringify(value, replacer) ?? 'undefined';
}

function replacer(_name: string, value: unknown): unknown {
  if (isSet(value)) return [...value];
  if (isMap(value)) return [...value];
  if (isBytes(value)) return `${value.length} bytes`;
  if (typeof value === 'bigint' || (typeof value === 'number' && !Number.isFinite(value))) return String(value);
  return value;
}
