/** JSON helpers for the values that recipes, such as settings and the registry, keep in a store. */
import { InvalidOptionError } from '../../../base/core/errors.ts';
import { type JsonTarget, encodeJson } from '../../../base/core/json-loss.ts';
import { tryParseJson } from '../../../base/core/json.ts';
import type { LogOptions } from '../../../base/core/report.ts';
import { tryOrUndefined } from '../../../base/core/callback-results.ts';

/** The object that stores a value. It is named in warnings. */
export interface JsonOwner extends LogOptions {
  /** A description of the owner, for the warning text. */
  readonly what: string;
}

/**
 * Serializes a value for storage.
 *
 * @param reading - whether readers get the writer's type, and whether the value is a result
 * @throws InvalidOptionError if JSON cannot represent it
 */
export function toJson(
  name: string,
  value: unknown,
  owner: JsonOwner,
  reading: Pick<JsonTarget, 'isTyped' | 'isResult'> = { isTyped: true },
): string {
  return encodeJson(value, { label: `a value of ${owner.what}`, owner, ...reading }, () => {
    const text = tryOrUndefined(() => JSON.stringify(value));
    if (text !== undefined) return text;
    const allowed = 'a value that JSON can hold: no function, no bigint, no object that contains itself';
    throw new InvalidOptionError(name, value, allowed);
  });
}

/** Parses a stored JSON object. Returns `null` for anything else. */
export function parseObject(text: string): object | null {
  const value = tryParseJson(text);
  const isObject = typeof value === 'object' && value !== null && !Array.isArray(value);
  return isObject ? value : null;
}
