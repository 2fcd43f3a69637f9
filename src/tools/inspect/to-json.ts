import { isBytes } from '../../core/bytes.ts';
import { isDate } from '../../core/date.ts';
import { isQuorateError } from '../../core/errors.ts';
import { isMap, isSet } from '../../core/realms.ts';
import { isError } from '../../core/reason.ts';

/** A value that `JSON.stringify` writes without loss. */
export type Json = string | number | boolean | null | readonly Json[] | { readonly [name: string]: Json };

/** The maximum number of values to convert. More would be unreadable, and would block the event loop. */
const MAX_VALUES = 100_000;

/** The placeholder for circular references and for values beyond {@link MAX_VALUES}. */
const OMITTED = '…';

/**
 * Converts any value to JSON. `bigint`, `Infinity` and `NaN` become strings, bytes become base64, a `Map` becomes an
 * object, a `Set` an array, and a date an ISO 8601 string. An error keeps `name`, `message`, and any `code`, `outcome`
 * and `cause`. Functions and `undefined` are omitted.
 */
export function toJson(value: unknown): Json {
  return new Conversion().convert(value) ?? null;
}

class Conversion {
  readonly #ancestors = new Set<object>();
  #valueCount = 0;

  convert(value: unknown): Json | undefined {
    if (++this.#valueCount > MAX_VALUES) return OMITTED;
    switch (typeof value) {
      case 'string':
      case 'boolean':
        return value;
      case 'number':
        return Number.isFinite(value) ? value : String(value);
      case 'bigint':
        return String(value);
      case 'object':
        return value === null ? null : this.#convertObject(value);
      default:
        return undefined;
    }
  }

  #convertObject(value: object): Json | undefined {
    if (isBytes(value)) return value.subarray(0, MAX_VALUES).toBase64();
    if (isDate(value)) return Number.isNaN(value.getTime()) ? 'Invalid Date' : value.toISOString();
    if (this.#ancestors.has(value)) return OMITTED;
    this.#ancestors.add(value);
    const json = this.#convertContents(value);
    this.#ancestors.delete(value);
    return json;
  }

  #convertContents(value: object): Json {
    if (isError(value)) return this.#convertEntries(Object.entries(errorFieldsOf(value)));
    if (isMap(value)) return this.#convertEntries(value);
    if (Array.isArray(value) || isSet(value)) return this.#convertList(value as Iterable<unknown>);
    return this.#convertEntries(Object.entries(value));
  }

  #convertList(items: Iterable<unknown>): Json {
    const list: Json[] = [];
    for (const item of items) {
      list.push(this.convert(item) ?? null);
      if (this.#valueCount > MAX_VALUES) break;
    }
    return list;
  }

  #convertEntries(entries: Iterable<readonly [unknown, unknown]>): Json {
    const converted: [string, Json][] = [];
    for (const [name, value] of entries) {
      const json = this.convert(value);
      if (json !== undefined) converted.push([String(name), json]);
      if (this.#valueCount > MAX_VALUES) break;
    }
    return Object.fromEntries(converted);
  }
}

function errorFieldsOf(error: Error): object {
  const { name, message, cause } = error;
  const { code, outcome } = isQuorateError(error) ? error : { code: (error as { code?: unknown }).code };
  return { name, message, code, outcome, cause };
}
