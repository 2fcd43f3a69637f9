/** Helpers that look up, merge and compare values in a tree of nested settings. */
import { equalBytes, isBytes } from '../../core/bytes.ts';
import { isInstance } from '../../core/copies.ts';
import { isDate } from '../../core/date.ts';
import { isPlain } from '../../core/is-plain.ts';
import { Secret } from './secret.ts';
import type { ConfigValues } from './source.ts';

/** The path of a setting, outermost name first. A list item is named by its index. */
export type Path = readonly string[];

/** The maximum nesting depth of settings. It prevents a stack overflow, and is far above what real settings need. */
export const MAX_DEPTH = 100;
export const TOO_DEEP = `has more than ${MAX_DEPTH} levels`;

/** Returns the start of a path that is longer than {@link MAX_DEPTH}, if there is one. */
export function findTooDeep(value: unknown, depth = 0): Path | undefined {
  if (depth > MAX_DEPTH) return [];
  if (!Array.isArray(value) && !isGroup(value)) return undefined;
  for (const [name, part] of Object.entries(value)) {
    const rest = findTooDeep(part, depth + 1);
    if (rest !== undefined) return [name, ...rest].slice(0, 3);
  }
  return undefined;
}

/** Whether a value is a group: a plain object that holds nested settings. */
export function isGroup(value: unknown): value is ConfigValues {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && isPlain(value);
}

/** Normalizes a name, so that `maxSize`, `max_size`, `MAX_SIZE` and `max-size` are equal. A leading `_` is kept. */
function normalizeName(name: string): string {
  return name.replace(/(?!^_)[-_]/g, '').toLowerCase();
}

/** A map key for a path that ignores case, hyphens and underscores. */
export function pathKey(path: Path): string {
  return path.map(normalizeName).join('\n');
}

/** Looks up a child of a group or list. Falls back to other spellings of the name. */
export function childOf(value: unknown, name: string): unknown {
  if (Array.isArray(value)) return /^\d+$/.test(name) ? (value as unknown[])[Number(name)] : undefined;
  if (!isGroup(value)) return undefined;
  if (Object.hasOwn(value, name)) return value[name];
  const [other] = matchingNames(name, value, () => Object.keys(value));
  return other === undefined ? undefined : value[other];
}

const spellingCache = /* @__PURE__ */ new WeakMap<object, ReadonlyMap<string, readonly string[]>>();

/**
 * The names in `owner` that equal `name` after normalization. They are cached per object, so `owner` must not gain keys
 * later.
 */
export function matchingNames(name: string, owner: object, namesOf: () => readonly string[]): readonly string[] {
  const group = (): Map<string, string[]> => groupByName(namesOf().map((key) => [normalizeName(key), key]));
  return spellingCache.getOrInsertComputed(owner, group).get(normalizeName(name)) ?? [];
}

/** Groups values by name. */
export function groupByName<Value>(entries: readonly (readonly [string, Value])[]): Map<string, Value[]> {
  const collected = new Map<string, Value[]>();
  for (const [name, value] of entries) collected.getOrInsert(name, []).push(value);
  return collected;
}

export function valueAt(value: unknown, path: Path): unknown {
  return path.reduce(childOf, value);
}

/**
 * Creates a function that returns a copy of a tree with the value at an existing path replaced. Objects that it has
 * already copied are updated in place, so many replacements in one object cost one copy.
 */
export function createReplacer(): (value: unknown, path: Path, replacement: unknown) => unknown {
  const copies = new Set<unknown>();
  return function replaceAt(value, [name, ...rest], replacement): unknown {
    if (name === undefined) return replacement;
    const child = replaceAt(childOf(value, name), rest, replacement);
    const copy = copies.has(value) ? value : Array.isArray(value) ? value.slice() : { ...(value as ConfigValues) };
    copies.add(copy);
    // Unlike an assignment, this treats __proto__ as an ordinary key.
    return Object.defineProperty(copy, name, { value: child, enumerable: true, writable: true, configurable: true });
  };
}

/**
 * Deep-merges groups; later values win. Any other value, including a list, replaces the earlier values whole. As an
 * exception, a group whose keys are all indexes of an earlier list is merged into those items.
 */
export function merge(values: readonly unknown[]): unknown {
  const lastNonGroupIndex = values.findLastIndex((value) => !isGroup(value));
  const [list, groups] = [values[lastNonGroupIndex], values.slice(lastNonGroupIndex + 1) as ConfigValues[]];
  if (Array.isArray(list) && groups.length > 0 && groups.every((group) => hasOnlyIndexes(group, list)))
    return Object.values(merge([{ ...list }, ...groups]) as ConfigValues);
  if (groups.length <= 1) return values.at(-1);
  const parts = groupByName(groups.flatMap((group) => Object.entries(group)));
  // Object.fromEntries treats __proto__ as an ordinary key.
  return Object.fromEntries(Array.from(parts, ([name, part]) => [name, merge(part)]));
}

/** Whether all keys of a group are indexes of the list, as in `POOLS__0__SIZE`. */
function hasOnlyIndexes(group: ConfigValues, list: readonly unknown[]): boolean {
  const names = Object.keys(group);
  return names.length > 0 && names.every((name) => name !== 'length' && Object.hasOwn(list, name));
}

/** Deep equality for raw or validated settings. */
export function isDeepEqual(a: unknown, b: unknown, options = { ignoresInstances: false }): boolean {
  if (Object.is(a, b)) return true;
  if (isDate(a) && isDate(b)) return JSON.stringify(a) === JSON.stringify(b);
  if (isInstance(a, Secret) && isInstance(b, Secret)) return isDeepEqual(a.reveal(), b.reveal(), options);
  if (isBytes(a) && isBytes(b)) return equalBytes(a, b);
  if (Array.isArray(a) && Array.isArray(b))
    return a.length === b.length && a.every((item, i) => isDeepEqual(item, b[i], options));
  if (!isGroup(a) || !isGroup(b))
    return options.ignoresInstances && Object(a) === a && a?.constructor === b?.constructor;
  const names = Object.keys(a);
  return (
    names.length === Object.keys(b).length &&
    names.every((name) => Object.hasOwn(b, name) && isDeepEqual(a[name], b[name], options))
  );
}

/** Deep-freezes groups and lists. Class instances that a schema created are left alone. */
export function freeze<Value>(value: Value): Value {
  if (Object.isFrozen(value) || !(Array.isArray(value) || isGroup(value))) return value;
  Object.freeze(value);
  for (const item of Object.values(value)) freeze(item);
  return value;
}
