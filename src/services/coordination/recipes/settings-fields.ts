/** Tells the fields that a release has added to the option `initial` of `Settings` from those that were deleted. */
import { copyData } from '../../../core/copy-data.ts';
import { isPlain } from '../../../core/is-plain.ts';

/** The names that lead to a field of nested objects. */
export type FieldPath = readonly string[];

function hasFields(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && isPlain(value);
}

export const isFieldList = (value: unknown): value is FieldPath[] => Array.isArray(value) && value.every(Array.isArray);

export function uniquePaths(paths: readonly FieldPath[]): FieldPath[] {
  return [...new Map(paths.map((path) => [JSON.stringify(path), path])).values()];
}

/** The paths of the fields that `initial` has and `value` lacks. */
export function missingFields(initial: unknown, value: unknown): FieldPath[] {
  if (!hasFields(initial) || !hasFields(value)) return [];
  return Object.entries(initial).flatMap(([name, field]) => {
    if (field !== undefined && value[name] === undefined) return [[name]];
    return missingFields(field, value[name]).map((path) => [name, ...path]);
  });
}

/** Returns `value` with the fields of `initial` that it lacks, except those in `omitted`. */
export function fillNewFields<Value>(initial: unknown, value: Value, omitted: readonly FieldPath[]): Value {
  if (!hasFields(initial) || !hasFields(value)) return value;
  let filled = value;
  for (const [name, field] of Object.entries(initial)) {
    const paths = omitted.filter(([first]) => first === name).map((path) => path.slice(1));
    const isNew = value[name] === undefined && !paths.some((path) => path.length === 0);
    const next = isNew ? copyData(field) : fillNewFields(field, value[name], paths);
    if (!Object.is(next, value[name])) filled = { ...filled, [name]: next };
  }
  return filled;
}
