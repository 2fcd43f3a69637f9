/**
 * Lets the members of a `FleetCache` exchange values that contain `Date` objects, even if the transport's codec cannot
 * encode them.
 */
import { isDate } from '../../../base/core/date.js';
import { MalformedError } from '../../../base/core/errors.js';
import { isPlain } from '../../../base/core/is-plain.js';
import { dateAt } from '../../../base/core/system.js';

/** The property names and array indexes that lead to a nested value. */
type Path = readonly (string | number)[];

/**
 * Copies a response so that a codec without `Date` support can send it. Each `Date` is replaced by its timestamp as a
 * string, and the added `dates` field lists their paths.
 */
export function packDates(response: object): object {
  const dates: Path[] = [];
  function pack(value: unknown, path: Path, parents: readonly unknown[]): unknown {
    if (typeof value !== 'object' || value === null || parents.includes(value)) return value;
    if (isDate(value)) {
      dates.push(path);
      return String(value.getTime());
    }
    const packChild = (child: unknown, key: string | number): unknown =>
      pack(child, [...path, key], [...parents, value]);
    if (Array.isArray(value)) return value.map(packChild);
    if (!isPlain(value)) return value;
    return Object.fromEntries(Object.entries(value).map(([key, child]) => [key, packChild(child, key)]));
  }
  return { ...(pack(response, [], []) as object), dates };
}

/** Restores the dates of a received response, in place. @throws MalformedError */
export function unpackDates(response: { readonly dates?: unknown }): void {
  if (!Array.isArray(response.dates)) return;
  for (const path of response.dates as unknown[]) {
    const keys = Array.isArray(path) ? path.map(String) : [];
    const lastKey = keys.pop() ?? '';
    const parent = keys.reduce(fieldOf, response) as Record<string, unknown>;
    parent[lastKey] = dateAt(Number(fieldOf(parent, lastKey)));
  }
}

function fieldOf(parent: unknown, key: string): unknown {
  if (typeof parent === 'object' && parent !== null && Object.hasOwn(parent, key)) return Reflect.get(parent, key);
  throw new MalformedError("the key's owner sent a date that is not in its value; give the cache its own channelName");
}
