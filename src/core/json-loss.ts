/** Finds the parts of a value that JSON loses, or brings back with another type. */
import { isDate } from './date.ts';

/** A part of a value that comes back from JSON changed. */
interface Change {
  readonly problem: string;
  readonly path: string;
}

/**
 * Finds the first part that JSON changes. The value must not be circular.
 *
 * @param isTyped - whether the reader expects the writer's type; otherwise only lost data counts
 * @param keepsDates - whether the reader restores a `Date`
 */
export function findJsonChange(value: unknown, isTyped: boolean, keepsDates = false): Change | undefined {
  if (typeof value === 'number')
    return Number.isFinite(value) ? undefined : changeOf(`${value}, which comes back as null`);
  if (typeof value === 'function' || typeof value === 'symbol')
    return isTyped ? changeOf(`a ${typeof value}, which is not stored`) : undefined;
  if (typeof value !== 'object' || value === null) return undefined;
  if (Array.isArray(value)) return findInArray(value, isTyped, keepsDates);
  const fields = value as Readonly<Record<string, unknown>>;
  const hasToJson = typeof fields['toJSON'] === 'function';
  if (hasToJson || Object.getPrototypeOf(value) !== Object.prototype) {
    if (keepsDates && isDate(value))
      return Number.isNaN(Number(value)) ? changeOf('an invalid Date, which comes back as null') : undefined;
    const problem = (hasToJson ? undefined : lossOf(value)) ?? (isTyped ? conversionOf(value, hasToJson) : undefined);
    if (problem !== undefined) return changeOf(problem);
    if (hasToJson || ArrayBuffer.isView(value)) return undefined;
  }
  for (const key of Object.keys(fields)) {
    const change = findJsonChange(fields[key], isTyped, keepsDates);
    if (change !== undefined) return changeOf(change.problem, `.${key}${change.path}`);
  }
  return undefined;
}

function findInArray(items: readonly unknown[], isTyped: boolean, keepsDates: boolean): Change | undefined {
  for (let index = 0; index < items.length; index++) {
    const isMissing = isTyped && items[index] === undefined;
    const change = isMissing
      ? changeOf('undefined in an array, which comes back as null')
      : findJsonChange(items[index], isTyped, keepsDates);
    if (change !== undefined) return changeOf(change.problem, `[${index}]${change.path}`);
  }
  return undefined;
}

const changeOf = (problem: string, path = ''): Change => ({ problem, path });

/** Returns a value's built-in tag, such as `Map`. Works across realms. */
export function typeOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}

/** Describes an object whose contents JSON drops. */
function lossOf(value: object): string | undefined {
  const type = typeOf(value);
  if (type === 'Error') return 'an Error, which loses its class and message';
  if (type === 'Map' || type === 'Set')
    return (value as Set<unknown>).size > 0 ? 'a Map or a Set, which is stored as {}' : undefined;
  if (type === 'ArrayBuffer') return 'an ArrayBuffer, which comes back as {}';
  return type === 'RegExp' || type === 'Promise' ? `a ${type}, which comes back as {}` : undefined;
}

/** Describes an object whose contents come back with another type. */
function conversionOf(value: object, hasToJson: boolean): string | undefined {
  const type = typeOf(value);
  if (type === 'Date' || type === 'URL') return `a ${type}, which comes back as a string`;
  if (ArrayBuffer.isView(value)) return 'bytes, which come back as a plain object';
  if (type === 'Map' || type === 'Set') return `a ${type}, which comes back as {}`;
  if (type === 'Object' && inheritsMethods(value)) return 'a class instance, which loses its methods';
  return hasToJson ? 'an object with toJSON, which comes back as the result of that method' : undefined;
}

/** Whether a value inherits methods or getters, apart from those of any realm's `Object.prototype`. */
function inheritsMethods(value: unknown): boolean {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === null || Object.getPrototypeOf(prototype) === null) return false;
  return Object.getOwnPropertyNames(prototype).some((name) => name !== 'constructor') || inheritsMethods(prototype);
}
