import { isDate } from '../../../base/core/date.js';
import { MalformedError } from '../../../base/core/errors.js';
import { isPlain } from '../../../base/core/is-plain.js';
import { dateAt } from '../../../base/core/system.js';

type Path = readonly (string | number)[];

/**
 * Copies a response so that a codec without `Date` support can send it. Each `Date` is replaced by its timestamp as a
 * string, and the added `dates` field lists their paths.
 */
export function packDates(answer: object): object {
  const dates: Path[] = [];
  function pack(value: unknown, path: Path, parents: readonly unknown[]): unknown {
    if (typeof value !== 'object' || value === null || parents.includes(value)) return value;
    if (isDate(value)) {
      dates.push(path);
      return String(value.getTime());
    }
    const inner = (part: unknown, key: string | number): unknown => pack(part, [...path, key], [...parents, value]);
    if (Array.isArray(value)) return value.map(inner);
    if (!isPlain(value)) return value;
    return Object.fromEntries(Object.entries(value).map(([key, part]) => [key, inner(part, key)]));
  }
  return { ...(pack(answer, [], []) as object), dates };
}

/** Restores the dates of a received response, in place. @throws MalformedError */
export function unpackDates(answer: { readonly dates?: unknown }): void {
  if (!Array.isArray(answer.dates)) return;
  for (const path of answer.dates as unknown[]) {
    const keys = Array.isArray(path) ? path.map(String) : [];
    const last = keys.pop() ?? '';
    const parent = keys.reduce(fieldOf, answer) as Record<string, unknown>;
    parent[last] = dateAt(Number(fieldOf(parent, last)));
  }
}

function fieldOf(parent: unknown, key: string): unknown {
  if (typeof parent === 'object' && parent !== null && Object.hasOwn(parent, key)) return Reflect.get(parent, key);
  throw new MalformedError("the key's owner sent a date that is not in its value; give the cache its own channelName");
}
