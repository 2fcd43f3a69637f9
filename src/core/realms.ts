/**
 * Replacements for `instanceof` that also accept built-in objects from another realm (a separate set of globals). Jest
 * runs tests in their own realm, so `instanceof` fails there for objects that Node.js itself creates, such as its
 * errors and the results of `structuredClone`.
 */
import { isObject } from './is-object.ts';

function isFromOtherRealm(value: unknown, className: string): boolean {
  if (!isObject(value) || value instanceof Object) return false;
  return Reflect.getPrototypeOf(value)?.constructor?.name === className;
}

export const isMap = (value: unknown): value is Map<unknown, unknown> =>
  value instanceof Map || isFromOtherRealm(value, 'Map');

export const isSet = (value: unknown): value is Set<unknown> => value instanceof Set || isFromOtherRealm(value, 'Set');

/** Unlike `isPromise`, this excludes other thenables. */
export const isNativePromise = (value: unknown): value is Promise<unknown> =>
  value instanceof Promise || isFromOtherRealm(value, 'Promise');

/** Whether a value is an error of a built-in class, such as `TypeError`. */
export const isErrorOf = (value: unknown, type: ErrorConstructor): boolean =>
  value instanceof type || isFromOtherRealm(value, type.name);
