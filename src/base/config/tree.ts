import { isPlain } from '../core/is-plain.js';
import { Secret } from './secret.js';
import type { ConfigValues } from './source.js';

/** The names that lead to a setting, from the outermost inwards. An item of a list has its index. */
export type Path = readonly string[];

/** Whether a value is a group of settings. */
export function isGroup(value: unknown): value is ConfigValues {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && isPlain(value);
}

/** Two names are the same to people who write settings: `maxSize`, `max_size`, `MAX_SIZE` and `max-size`. */
export function plainName(name: string): string {
  return name.replace(/[-_]/g, '').toLowerCase();
}

/** The same text for paths that are the same to people. */
export function keyOf(path: Path): string {
  return path.map(plainName).join('\n');
}

/** What a group or a list has under a name; one that is spelled differently will do. */
export function childOf(value: unknown, name: string): unknown {
  if (Array.isArray(value)) return /^\d+$/.test(name) ? (value as unknown[])[Number(name)] : undefined;
  if (!isGroup(value)) return undefined;
  if (Object.hasOwn(value, name)) return value[name];
  const other = Object.keys(value).find((key) => plainName(key) === plainName(name));
  return other === undefined ? undefined : value[other];
}

export function valueAt(value: unknown, path: Path): unknown {
  return path.reduce(childOf, value);
}

/** A copy with another value at a path, which must lead somewhere. */
export function replaceAt(value: unknown, [name, ...rest]: Path, replacement: unknown): unknown {
  if (name === undefined) return replacement;
  const child = replaceAt(childOf(value, name), rest, replacement);
  if (Array.isArray(value)) return (value as unknown[]).with(Number(name), child);
  return { ...(value as ConfigValues), [name]: child };
}

/** Later values win. Groups are merged; lists are replaced as a whole, like all else. */
export function merge(lower: unknown, higher: unknown): unknown {
  if (!isGroup(lower) || !isGroup(higher)) return higher;
  const merged = new Map(Object.entries(lower));
  for (const [name, value] of Object.entries(higher))
    merged.set(name, merged.has(name) ? merge(merged.get(name), value) : value);
  return Object.fromEntries(merged); // which takes __proto__ for a name as others
}

/** Whether settings are equal: two readings of the same sources, or what a schema made of them. */
export function isSame(one: unknown, other: unknown): boolean {
  if (Object.is(one, other)) return true;
  if (isDate(one) && isDate(other)) return JSON.stringify(one) === JSON.stringify(other);
  if (one instanceof Secret && other instanceof Secret) return isSame(one.reveal(), other.reveal());
  if (Array.isArray(one) && Array.isArray(other))
    return one.length === other.length && one.every((item, i) => isSame(item, other[i]));
  if (!isGroup(one) || !isGroup(other)) return false;
  const names = Object.keys(one);
  return (
    names.length === Object.keys(other).length &&
    names.every((name) => Object.hasOwn(other, name) && isSame(one[name], other[name]))
  );
}

function isDate(value: unknown): boolean {
  return Object.prototype.toString.call(value) === '[object Date]';
}

/** Freezes groups and lists. What a schema made of other classes stays as it is. */
export function freeze<Value>(value: Value): Value {
  if (Object.isFrozen(value) || !(Array.isArray(value) || isGroup(value))) return value;
  Object.freeze(value);
  for (const item of Object.values(value)) freeze(item);
  return value;
}
