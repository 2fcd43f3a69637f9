/** Warnings for values that do not survive a round trip through JSON. */
import { isMap, isSet } from './realms.js';
import { warnerOf, type LogOptions } from './report.js';

/**
 * Warns if JSON has dropped the entries of a `Map` or a `Set`.
 *
 * @param label - names the value in the warning. It must be constant, because warnings are deduplicated
 * @param text - the value as JSON
 */
export function warnOfJsonLoss(label: string, value: unknown, text: string, options: LogOptions = {}): void {
  if (!text.includes('{}') || !hasCollection(value)) return;
  reportLoss(options, `${label} has a Map or a Set, which is stored as {}; use an array or a plain object`);
}

function hasCollection(value: unknown): boolean {
  let isFound = false;
  JSON.stringify(value, (_, part: unknown) => {
    isFound ||= (isMap(part) || isSet(part)) && part.size > 0;
    return typeof part === 'bigint' ? undefined : part;
  });
  return isFound;
}

/** How a JSON round trip changes built-in objects, by their `toString` tag. */
const CHANGES: Readonly<Partial<Record<string, string>>> = {
  '[object Date]': 'a Date, which comes back as a string',
  '[object URL]': 'a URL, which comes back as a string',
  '[object Error]': 'an Error, which loses its class and message',
  '[object RegExp]': 'a RegExp, which comes back as {}',
  '[object Promise]': 'a Promise, which comes back as {}',
  '[object ArrayBuffer]': 'an ArrayBuffer, which comes back as {}',
};

/**
 * Warns if a part of a value comes back from JSON as another type.
 *
 * @param label - names the value in the warning. It must be constant, because warnings are deduplicated
 */
export function warnOfJsonChange(label: string, value: unknown, options: LogOptions): void {
  let change: string | undefined;
  JSON.stringify(value, function (this: Record<string, unknown>, key, part: unknown) {
    // Inspect the original value, since `toJSON` has already converted `part`.
    change ??= changeOf(this[key], Array.isArray(this));
    return change === undefined && typeof part !== 'bigint' ? part : undefined;
  });
  if (change !== undefined) reportLoss(options, `${label} has ${change}; convert it to plain data`);
}

/** Logs each warning once per `options` object. */
function reportLoss(options: LogOptions, message: string): void {
  const warnOnce = warnerOf(options);
  warnOnce(message, 'not-encodable', () => message);
}

function changeOf(part: unknown, isInArray: boolean): string | undefined {
  if (part === undefined && isInArray) return 'undefined in an array, which comes back as null';
  if (typeof part === 'function' || typeof part === 'symbol') return `a ${typeof part}, which is not stored`;
  if (typeof part === 'number' && !Number.isFinite(part)) return `${part}, which comes back as null`;
  if (typeof part !== 'object') return undefined;
  if (ArrayBuffer.isView(part)) return 'bytes, which come back as a plain object';
  const tag = Object.prototype.toString.call(part);
  return tag === '[object Object]' && inheritsMethods(part)
    ? 'a class instance, which loses its methods'
    : CHANGES[tag];
}

/** Whether a value inherits methods or getters, apart from those of any realm's `Object.prototype`. */
function inheritsMethods(value: unknown): boolean {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === null || Object.getPrototypeOf(prototype) === null) return false;
  return Object.getOwnPropertyNames(prototype).some((name) => name !== 'constructor') || inheritsMethods(prototype);
}
