/** Chooses the form in which `Settings` stores a value, so that every reader's `check` gives what the writer's gave. */
import { tryOrUndefined } from '../../../base/core/callback-results.js';
import { isDate } from '../../../base/core/date.js';
import { isPlain } from '../../../base/core/is-plain.js';

const jsonOf = (value: unknown): string | undefined => tryOrUndefined(() => JSON.stringify(value));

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
  const input = jsonOf(value); // before `check`, which may change it in place
  const checked = check(value);
  const output = jsonOf(checked);
  const read = (json: string | undefined): Value | undefined => tryOrUndefined(() => check(JSON.parse(json!)));
  const readsBack = (form: unknown): boolean => output !== undefined && jsonOf(read(jsonOf(form))) === output;
  if (input === undefined || input === output || (readsBack(checked) && survivesJson(checked)))
    return { checked, stored: checked };
  const reread = read(input);
  if (reread === undefined) return { checked, stored: checked };
  const completed = addGeneratedDefaults(JSON.parse(input), checked, reread);
  return { checked, stored: (readsBack(completed) ? completed : JSON.parse(input)) as Value };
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
 * Adds the defaults that each reader would otherwise generate anew: those that differ between two results of `check`,
 * and dates, which are equal within a millisecond.
 */
function addGeneratedDefaults(input: unknown, first: unknown, second: unknown): unknown {
  if (input === undefined) return isDate(first) || jsonOf(first) !== jsonOf(second) ? first : undefined;
  if (!isContainer(input) || !isContainer(first) || !isContainer(second)) return input;
  for (const [name, value] of Object.entries(first)) {
    const field = addGeneratedDefaults(input[name], value, second[name]);
    if (field !== undefined) input[name] = field;
  }
  return input;
}
