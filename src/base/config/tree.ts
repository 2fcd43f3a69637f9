import { isDate } from '../core/date.js';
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
function plainName(name: string): string {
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
  const [other] = namesAlike(name, value, () => Object.keys(value));
  return other === undefined ? undefined : value[other];
}

const spellings = /* @__PURE__ */ new WeakMap<object, ReadonlyMap<string, readonly string[]>>();

/** Those names of an object that are the same as a name to people. They are listed once, so the object must not get new ones. */
export function namesAlike(name: string, owner: object, namesOf: () => readonly string[]): readonly string[] {
  if (!spellings.has(owner)) spellings.set(owner, collect(namesOf().map((known) => [plainName(known), known])));
  return spellings.get(owner)!.get(plainName(name)) ?? [];
}

/** The values of each name. */
export function collect<Value>(entries: readonly (readonly [string, Value])[]): Map<string, Value[]> {
  const collected = new Map<string, Value[]>();
  for (const [name, value] of entries) {
    if (!collected.has(name)) collected.set(name, []);
    collected.get(name)!.push(value);
  }
  return collected;
}

export function valueAt(value: unknown, path: Path): unknown {
  return path.reduce(childOf, value);
}

/**
 * Makes a function that gives a copy with another value at a path, which must lead somewhere. It changes its own copies in place, so
 * that many values of a group cost one copy.
 */
export function replacerOf(): (value: unknown, path: Path, replacement: unknown) => unknown {
  const copies = new Set<unknown>();
  return function replaceAt(value, [name, ...rest], replacement): unknown {
    if (name === undefined) return replacement;
    const child = replaceAt(childOf(value, name), rest, replacement);
    const copy = copies.has(value) ? value : Array.isArray(value) ? value.slice() : { ...(value as ConfigValues) };
    copies.add(copy);
    // An assignment would not take __proto__ for a name as others.
    return Object.defineProperty(copy, name, { value: child, enumerable: true, writable: true, configurable: true });
  };
}

/** Later values win. Groups are merged; lists are replaced as a whole, like all else, unless a group names their items. */
export function merge(values: readonly unknown[]): unknown {
  const last = values.findLastIndex((value) => !isGroup(value));
  const [list, groups] = [values[last], values.slice(last + 1) as ConfigValues[]];
  if (Array.isArray(list) && groups.length > 0 && groups.every((group) => namesItems(group, list)))
    return Object.values(merge([{ ...list }, ...groups]) as ConfigValues);
  if (groups.length <= 1) return values.at(-1);
  const parts = collect(groups.flatMap((group) => Object.entries(group)));
  // It takes __proto__ for a name as others.
  return Object.fromEntries(Array.from(parts, ([name, part]) => [name, merge(part)]));
}

/** As `POOLS__0__SIZE` does. */
function namesItems(group: ConfigValues, list: readonly unknown[]): boolean {
  const names = Object.keys(group);
  return names.length > 0 && names.every((name) => name !== 'length' && Object.hasOwn(list, name));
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

/** Freezes groups and lists. What a schema made of other classes stays as it is. */
export function freeze<Value>(value: Value): Value {
  if (Object.isFrozen(value) || !(Array.isArray(value) || isGroup(value))) return value;
  Object.freeze(value);
  for (const item of Object.values(value)) freeze(item);
  return value;
}
