/** JSON helpers for the values that recipes, such as settings and the registry, keep in a store. */
import { tryOrUndefined } from '../../../core/callback-results.ts';
import { checkStorable, parseStored, stringifyStored } from '../../../core/codec/stored-json.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { toJsonText } from '../../../traffic/rpc/json.ts';

/**
 * Returns a copy of a value, as readers get it from the store.
 *
 * @param isTyped - whether readers get the writer's type
 * @throws InvalidOptionError for `undefined`; QuorateError with code `not-encodable`
 */
export function copyAsStored(name: string, value: unknown, isTyped = true): unknown {
  if (value === undefined) throw new InvalidOptionError(name, value, 'a value that JSON can hold, such as null');
  const text = stringifyStored(value, toJsonText(value));
  if (isTyped) checkStorable(name, value);
  return parseStored(text);
}

/** Parses a stored JSON object. Returns `null` for anything else. */
export function parseObject(text: string): object | null {
  const value = tryOrUndefined(() => parseStored(text));
  const isObject = typeof value === 'object' && value !== null && !Array.isArray(value);
  return isObject ? value : null;
}
