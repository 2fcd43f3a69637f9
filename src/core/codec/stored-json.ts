/**
 * JSON in which a `Date` comes back as a `Date`. A date is written as its ISO string, with the last letter as the escape
 * `\u005a` instead of `Z`. `JSON.stringify` never writes that escape, and every other reader gets the usual string.
 */
import { isDate } from '../date.ts';
import { QuorateError, type Outcome } from '../errors.ts';
import { findJsonChange } from '../json-loss.ts';
import type { SchemaResult, StandardSchema } from '../standard-schema.ts';
import { dateAt } from '../system.ts';
import { mapInstances } from './value-types.ts';

/** The compiler that the linter and TypeDoc use does not know `rawJSON`. */
type JsonWithRaw = JSON & { rawJSON(text: string): unknown };

/** The end of a stored date. */
const DATE_END = '\\u005a"';
const STORED_DATE = /^"[+-]?\d+-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}\\u005a"$/;

/**
 * Like `JSON.stringify`, but keeps dates.
 *
 * @param text - the result of `JSON.stringify`, if the caller has it
 */
export function stringifyStored(value: unknown, text = JSON.stringify(value)): string {
  if (!text.includes('Z"')) return text;
  return JSON.stringify(value, function (this: Readonly<Record<string, unknown>>, key, part: unknown) {
    const original = this[key];
    if (typeof part !== 'string' || typeof original !== 'object' || !isDate(original)) return part;
    return (JSON as JsonWithRaw).rawJSON(`"${dateAt(Number(original)).toISOString().slice(0, -1)}${DATE_END}`);
  });
}

/** Like `JSON.parse`, but restores the dates of {@link stringifyStored}. @throws SyntaxError */
export function parseStored(text: string): unknown {
  if (!text.includes(DATE_END)) return JSON.parse(text);
  return JSON.parse(text, (_, part: unknown, context?: { readonly source?: string }) =>
    typeof part === 'string' && STORED_DATE.test(context!.source!) ? dateAt(part) : part,
  );
}

/** The text that `JSON.stringify` writes for the same value. */
export function withoutDateMarks(text: string): string {
  return text.includes(DATE_END) ? text.replace(/(\.\d{3})\\u005a"/g, '$1Z"') : text;
}

/** Replaces each `Date` in a parsed value by its ISO string. Returns the value itself if it has none. */
export function withDatesAsStrings(value: unknown): unknown {
  return mapInstances([value], (part) => (isDate(part) ? part.toISOString() : part))![0];
}

/**
 * Validates a parsed value. A schema that does not pass the dates on may describe the JSON, so its result for the strings
 * counts if it is valid, or has fewer issues.
 */
export async function validateStored(schema: StandardSchema, value: unknown): Promise<SchemaResult<unknown>> {
  const validate = async (input: unknown): Promise<SchemaResult<unknown>> => schema['~standard'].validate(input);
  const times = timesIn(value);
  if (times.size === 0) return validate(value);
  const plain = withDatesAsStrings(value);
  const withDates = await validate(value).catch(() => undefined); // a parser of strings may throw
  if (withDates === undefined) return validate(plain);
  if (withDates.issues === undefined && times.isSubsetOf(timesIn(withDates.value))) return withDates;
  const withStrings = await validate(plain).catch(() => withDates);
  const isBetter = withStrings.issues === undefined || withStrings.issues.length < (withDates.issues?.length ?? 0);
  return isBetter ? withStrings : withDates;
}

/** The times of the dates in a value. */
function timesIn(value: unknown): Set<number> {
  const times = new Set<number>();
  mapInstances([value], (part) => (isDate(part) && times.add(Number(part)), part));
  return times;
}

/**
 * Refuses a value that would come back with another type, such as a `URL` or an instance with methods.
 *
 * @param value - a value that has been encoded, and is therefore not circular
 * @param options - without `isTyped`, only a value that would lose data is refused
 * @throws QuorateError with code `not-encodable`
 */
export function checkStorable(
  what: string,
  value: unknown,
  options: { readonly isTyped?: boolean; readonly outcome?: Outcome } = {},
): void {
  const { isTyped = true, outcome = 'failed' } = options;
  const change = findJsonChange(value, isTyped, true);
  if (change === undefined) return;
  const where = change.path === '' ? '' : ` (at ${change.path.replace(/^\./, '')})`;
  throw new QuorateError('not-encodable', `${what} has ${change.problem}${where}; convert it to plain data`, {
    outcome,
  });
}

/**
 * `Otherwise` if a part of `V`, up to six levels deep, has methods and is not a `Date` or an array. Such a part would
 * not come back from JSON with its type. The form of the test lets a type parameter pass.
 */
export type UnlessMethods<V, Otherwise> = { probe: true } extends { readonly [Name in Methods<V> & string]?: unknown }
  ? unknown
  : Otherwise;

type Methods<V, Depth extends unknown[] = []> = unknown extends V
  ? never
  : V extends string | number | boolean | null | undefined | Date
    ? never
    : V extends CallableFunction
      ? 'method'
      : Depth['length'] extends 6
        ? never
        : V extends readonly (infer Item)[]
          ? Methods<Item, [...Depth, 0]>
          : V extends object
            ? { [Name in keyof V]-?: Methods<V[Name], [...Depth, 0]> }[keyof V]
            : never;
