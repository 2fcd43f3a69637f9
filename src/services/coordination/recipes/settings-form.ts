/**
 * Chooses the representation (the "form") in which `Settings` stores a value. The user's `check` function, such as a
 * schema parser, may convert its input or fill in defaults, and it runs again in every reader. The form is chosen so
 * that readers get the same result from `check` as the writer did.
 */
import { tryOrUndefined } from '../../../core/callback-results.ts';
import { parseStored, stringifyStored } from '../../../core/codec/stored-json.ts';
import { isDate } from '../../../core/date.ts';
import { isPlain } from '../../../core/is-plain.ts';
import { findJsonChange } from '../../../core/json-loss.ts';

/**
 * Simulates a reader: sends a value through JSON and `check`, which gets dates as strings if it accepts that. Returns
 * `undefined` if `check` throws.
 */
type RoundTrip = (form: unknown) => unknown;
type Path = readonly string[];

/** Returns a value's JSON, or `undefined` if it has none. */
const jsonOf = (value: unknown): string | undefined => tryOrUndefined(() => stringifyStored(value));

/**
 * Checks a value, and returns the result with the form to store. That form is the result itself if a second check
 * leaves it unchanged. Otherwise `check` converts its input, so the input is stored.
 *
 * @throws whatever `check` throws
 */
export function checkForStorage<Value>(
  value: Value,
  check: (value: unknown) => Value,
): { checked: Value; stored: Value } {
  const inputJson = jsonOf(value); // before `check`, which may change it in place
  const checked = check(value);
  if (inputJson === undefined || inputJson === jsonOf(checked)) return { checked, stored: checked };
  const read: RoundTrip = (form) =>
    tryOrUndefined(() => check(JSON.parse(JSON.stringify(form)))) ??
    tryOrUndefined(() => check(parseStored(stringifyStored(form))));
  // The comparisons throw for a circular result.
  const isStable = tryOrUndefined(() => survivesJson(checked) && isSame(read(checked), checked));
  if (isStable === true || read(parseStored(inputJson)) === undefined) return { checked, stored: checked };
  const completed = tryOrUndefined(() => addGeneratedDefaults(parseStored(inputJson), checked, read));
  return { checked, stored: (completed ?? parseStored(inputJson)) as Value };
}

/** Whether `check` gives readers the writer's result from the plain JSON of the stored form. */
export function isRestored(stored: unknown, checked: unknown, check: (value: unknown) => unknown): boolean {
  const json = jsonOf(stored);
  if (json === undefined || findJsonChange(stored, true) === undefined) return true;
  return tryOrUndefined(() => isSame(check(JSON.parse(json)), checked)) === true;
}

function isContainer(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && (Array.isArray(value) || isPlain(value));
}

/** Whether JSON represents all of a value. The `toJSON` of other classes may hide data, as that of a secret does. */
function survivesJson(value: unknown): boolean {
  if (isContainer(value)) return Object.values(value).every(survivesJson);
  return Object(value) !== value || isDate(value) || value instanceof URL;
}

/**
 * Tests deep equality. Unlike a comparison of JSON, it distinguishes a date from its string, and sets with different
 * items.
 */
function isSame(a: unknown, b: unknown): boolean {
  if (isContainer(a) && isContainer(b)) return Object.keys({ ...a, ...b }).every((name) => isSame(a[name], b[name]));
  if (Object(a) !== a || Object(b) !== b) return a === b;
  const contentOf = (value: unknown): unknown => [jsonOf(value), Array.from(value as Iterable<unknown>)];
  return Object.getPrototypeOf(a) === Object.getPrototypeOf(b) && isSame(contentOf(a), contentOf(b));
}

const fieldAt = (value: unknown, path: Path): unknown =>
  path.reduce((parent, name) => (isContainer(parent) ? parent[name] : undefined), value);

/**
 * Returns the paths of the defaults that `check` generates anew on each call, such as random ids. They are missing from
 * `input`, and differ between two results of `check` (`first` and `second`). Dates always count, since two calls may
 * fall in the same millisecond.
 */
function generatedPaths(input: unknown, first: unknown, second: unknown, path: Path): Path[] {
  if (input === undefined) return isDate(first) || !isSame(first, second) ? [path] : [];
  if (!isContainer(input) || !isContainer(first) || !isContainer(second)) return [];
  return Object.keys(first).flatMap((name) => generatedPaths(input[name], first[name], second[name], [...path, name]));
}

/** Adds each generated default to the input, unless a reader's `check` would convert or refuse it. */
function addGeneratedDefaults(input: unknown, checked: unknown, read: RoundTrip): unknown {
  const tryAdd = (form: unknown, paths: readonly Path[]): unknown => {
    const copy = parseStored(stringifyStored(form));
    for (const path of paths)
      Reflect.set(fieldAt(copy, path.slice(0, -1)) as object, path.at(-1)!, fieldAt(checked, path));
    const result = read(copy);
    return paths.every((path) => isSame(fieldAt(result, path), fieldAt(checked, path))) ? copy : undefined;
  };
  const paths = generatedPaths(input, checked, read(input), []);
  return tryAdd(input, paths) ?? paths.reduce((form, path) => tryAdd(form, [path]) ?? form, input);
}
