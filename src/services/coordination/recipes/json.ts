/** JSON helpers for the values that recipes, such as settings and the registry, keep in a store. */
import { checkStorable, parseStored, stringifyStored } from '../../../base/codec/stored-json.ts';
import { tryOrUndefined } from '../../../base/core/callback-results.ts';
import { InvalidOptionError } from '../../../base/core/errors.ts';

/**
 * Returns a copy of a value, as readers get it from the store.
 *
 * @param isTyped - whether readers get the writer's type
 * @throws InvalidOptionError if JSON cannot represent it; QuorateError with code `not-encodable`
 */
export function copyAsStored(name: string, value: unknown, isTyped = true): unknown {
  const text = tryOrUndefined(() => stringifyStored(value));
  if (text === undefined) {
    const allowed = 'a value that JSON can hold: no function, no bigint, no object that contains itself';
    throw new InvalidOptionError(name, value, allowed);
  }
  checkStorable(name, value, isTyped);
  return parseStored(text);
}

/** Parses a stored JSON object. Returns `null` for anything else. */
export function parseObject(text: string): object | null {
  const value = tryOrUndefined(() => parseStored(text));
  const isObject = typeof value === 'object' && value !== null && !Array.isArray(value);
  return isObject ? value : null;
}
