import { isBytes } from '../../../core/bytes.ts';
import { isMap, isSet } from '../../../core/realms.ts';

/**
 * Compares two plain values by structure, giving a total order. Numbers sort before strings, and strings before all
 * other types. Arrays and objects are compared part by part. Returns 0 only for structurally equal values. Sets and
 * Maps compare in the order of their sorted members.
 */
export function compareValues(a: unknown, b: unknown): number {
  if (a === b) return 0;
  const [rankA, rankB] = [rank(a), rank(b)];
  if (rankA !== rankB) return rankA - rankB;
  // Ranks 0 to 3 are the primitive types that `<` can compare.
  if (rankA <= 3) return comparePrimitives(a as number, b as number);
  return compareLists(partsOf(a as object), partsOf(b as object));
}

function rank(value: unknown): number {
  if (typeof value === 'number') return 0;
  if (typeof value === 'string') return 1;
  if (typeof value === 'boolean') return 2;
  if (typeof value === 'bigint') return 3;
  if (value === undefined) return 4;
  if (value === null) return 5;
  if (Array.isArray(value)) return 6;
  if (isSet(value)) return 7;
  if (isMap(value)) return 8;
  return isBytes(value) ? 9 : 10;
}

function comparePrimitives(a: number, b: number): number {
  if (Number.isNaN(a)) return Number.isNaN(b) ? 0 : 1;
  return a < b || Number.isNaN(b) ? -1 : Number(a > b);
}

function partsOf(value: object): readonly unknown[] {
  if (Array.isArray(value)) return value;
  if (isBytes(value)) return Array.from(value);
  if (isSet(value) || isMap(value)) return Array.from<unknown>(value).sort(compareValues);
  return Object.keys(value)
    .sort()
    .flatMap((name) => [name, (value as Record<string, unknown>)[name]]);
}

function compareLists(a: readonly unknown[], b: readonly unknown[]): number {
  if (a.length !== b.length) return a.length - b.length;
  for (let i = 0; i < a.length; i++) {
    const order = compareValues(a[i], b[i]);
    if (order !== 0) return order;
  }
  return 0;
}
