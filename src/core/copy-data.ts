/** Copies values, so that the library and its caller share no object. */
import { isDate } from './date.ts';
import { isObject } from './is-object.ts';
import { isPlain } from './is-plain.ts';
import { dateAt } from './system.ts';

/**
 * Returns a deep copy of arrays, plain objects, typed arrays, dates, maps and sets, which may be circular. Unlike
 * `structuredClone`, it keeps functions and instances of other classes as they are, and a `Buffer` stays a `Buffer`.
 */
export function copyData<Value>(value: Value): Value {
  const copies = new Map<object, unknown>();
  function copy(part: unknown): unknown {
    if (typeof part !== 'object' || part === null) return part;
    if (copies.has(part)) return copies.get(part);
    if (ArrayBuffer.isView(part) && 'slice' in part) return Uint8Array.prototype.slice.call(part);
    const prototype = Object.getPrototypeOf(part) as object | null;
    if (isDate(part) && isPlain(prototype!)) return dateAt(Number(part));
    if (prototype === Set.prototype) return new Set(part as Set<unknown>);
    if (prototype === Map.prototype) {
      const map = new Map();
      copies.set(part, map);
      for (const [key, item] of part as Map<unknown, unknown>) map.set(key, copy(item));
      return map;
    }
    if (!Array.isArray(part) && !isPlain(part)) return part;
    const fields = (Array.isArray(part) ? part.slice() : { ...part }) as Record<string, unknown>;
    copies.set(part, fields);
    for (const key of Object.keys(fields)) fields[key] = copy(fields[key]);
    if (prototype === null) Object.setPrototypeOf(fields, null);
    return Object.isFrozen(part) ? Object.freeze(fields) : fields;
  }
  return copy(value) as Value;
}

/**
 * Remembers a value that user code reads later. The result returns the value itself while it is unchanged, so that its
 * parts keep their identity, and otherwise a copy from the time of this call.
 */
export function rememberData<Value>(value: Value): () => Value {
  const copy = copyData(value);
  return () => (isCopyOf(copy, value) ? value : copy);
}

/** Whether a result of {@link copyData} still has the same contents as its original. */
export function isCopyOf(copy: unknown, value: unknown, seen = new Set<unknown>()): boolean {
  if (Object.is(copy, value) || seen.has(copy)) return true;
  if (!isObject(copy) || !isObject(value)) return false;
  seen.add(copy);
  const [before, now] = [partsOf(copy), partsOf(value)];
  return before.length === now.length && before.every((part, index) => isCopyOf(part, now[index], seen));
}

function partsOf(value: object): unknown[] {
  if (isDate(value)) return [Number(value)];
  return Symbol.iterator in value ? [...(value as Iterable<unknown>)] : Object.entries(value);
}
