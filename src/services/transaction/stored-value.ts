import { tryOrUndefined } from '../../core/callback-results.ts';
import { checkStorable } from '../../core/codec/stored-json.ts';
import { isDate } from '../../core/date.ts';
import { QuorateError, type Outcome } from '../../core/errors.ts';
import { reasonOf } from '../../core/reason.ts';
import { dateAt } from '../../core/system.ts';

/** The keys that lead from a value to one of its parts. */
type Path = readonly string[];

/**
 * A value in a form that JSON can hold. Bigints and dates are written as strings inside `value`, and their paths are
 * listed so that they can be restored.
 */
export interface StoredValue {
  readonly value?: unknown;
  readonly bigints?: readonly Path[];
  readonly dates?: readonly Path[];
}

type Holder = Record<string, unknown>;

/** Returns the JSON of a {@link StoredValue}. @throws as `JSON.stringify`, except for a bigint */
export function stringifyValue(value: unknown): string {
  const text = tryOrUndefined(() => JSON.stringify({ value })); // several times as fast as with a replacer
  return text === undefined || text.includes('Z"') ? JSON.stringify(storedValue(value)) : text;
}

/**
 * Like {@link stringifyValue}, for a user's value.
 *
 * @param options - without `isTyped`, an instance of a class is stored as its JSON
 * @throws QuorateError with code `not-encodable` if JSON would lose data, or a type that the reader expects
 */
export function encodeValue(what: string, value: unknown, options: { isTyped: boolean; outcome: Outcome }): string {
  let json: string;
  try {
    json = stringifyValue(value);
  } catch (cause) {
    const message = `${what} cannot be stored: ${reasonOf(cause)}; use plain data`;
    throw new QuorateError('not-encodable', message, { cause, outcome: options.outcome });
  }
  checkStorable(what, value, options);
  return json;
}

/** The JSON of a {@link StoredValue} for comparisons. Stored format: up to 1.1.0, it had no list of dates. */
export function withoutDates(text: string): string {
  return text.includes('"dates":') ? JSON.stringify({ ...(JSON.parse(text) as StoredValue), dates: undefined }) : text;
}

/** Converts a value to a JSON-safe {@link StoredValue}. @throws as `JSON.stringify`, except for a bigint */
export function storedValue(value: unknown): StoredValue {
  const paths = new Map<unknown, Path>();
  const bigints: Path[] = [];
  const dates: Path[] = [];
  const text = JSON.stringify(value, function (this: Holder, key, part: unknown) {
    const path = paths.get(this)?.concat(key) ?? [];
    if (typeof part === 'object') paths.set(part, path);
    if (isDate(this[key])) dates.push(path);
    if (typeof part !== 'bigint') return part;
    bigints.push(path);
    return String(part);
  }) as string | undefined;
  if (text === undefined) return {};
  return { value: JSON.parse(text), ...(bigints.length > 0 && { bigints }), ...(dates.length > 0 && { dates }) };
}

/** The reverse of {@link storedValue}. */
export function valueOf({ value, bigints = [], dates = [] }: StoredValue): unknown {
  if (bigints.length + dates.length === 0) return value;
  const copy = JSON.parse(JSON.stringify({ value })) as Holder;
  for (const path of bigints) revive(copy, ['value', ...path], BigInt);
  for (const path of dates) revive(copy, ['value', ...path], dateAt);
  return copy['value'];
}

function revive(holder: Holder, [key, ...rest]: Path, parse: (text: string) => unknown): void {
  if (key === undefined || !Object.hasOwn(holder, key)) return;
  const part = holder[key];
  if (typeof part === 'string') holder[key] = parse(part);
  else revive(Object(part) as Holder, rest, parse);
}
