import type { StandardSchema } from '../core/standard-schema.js';
import { tryValidate, pathOf, coercionsOf, stringsIn } from './coercion.js';
import { isSame, pathKey, createReplacer, valueAt, type Path } from './tree.js';

/** A setting whose input is a string, with the schema's output for it. */
interface StringSetting {
  readonly path: Path;
  /** The candidate values: the string itself, then its possible coercions. The last candidate is always a list. */
  readonly readings: readonly unknown[];
  readonly output: unknown;
}

/** For each round, picks the coercion to try. */
const ROUNDS: readonly ((readings: readonly unknown[]) => unknown)[] = [
  (readings) => readings.slice(0, -1)[1] ?? readings[0],
  (readings) => readings.slice(0, -1)[2] ?? readings[0],
  (readings) => readings.at(-1),
];

/**
 * Coerces strings that a schema's fallback would hide. `z.number().catch(80)` does not reject the string `9000` but
 * returns 80, so the normal coercion never runs.
 *
 * @param read - settings that the schema accepts
 * @param value - the schema's output for those settings
 * @returns the output after coercion, and the paths of the strings that still hit a fallback
 */
export async function coerceBehindFallbacks<Value>(
  schema: StandardSchema<unknown, Value>,
  read: unknown,
  value: Value,
): Promise<{ readonly value: Value; readonly replaced: readonly Path[] }> {
  const strings = stringsIn(read, []).map(([path, text]) => ({
    path,
    readings: coercionsOf(text),
    output: valueAt(value, path),
  }));
  let remaining = await findSwallowed(
    schema,
    read,
    strings.filter(({ readings, output }) => readings[0] !== output),
  );
  for (const pick of ROUNDS) {
    if (remaining.length === 0) break;
    const trial = await tryValidate(schema, withCandidates(read, remaining, pick));
    if (trial.issues !== undefined) continue;
    const isStuck = ({ path, output }: StringSetting): boolean => isSame(valueAt(trial.value, path), output);
    read = withCandidates(
      read,
      remaining.filter((text) => !isStuck(text)),
      pick,
    );
    remaining = remaining.filter(isStuck);
    const result = await tryValidate(schema, read);
    if (result.issues === undefined) value = result.value;
  }
  // Do not report a setting that is absent from the output, because the schema may have renamed it.
  const lost = remaining.filter(
    ({ readings, output }) => output !== undefined && !readings.some((candidate) => isSame(candidate, output)),
  );
  return { value, replaced: lost.map(({ path }) => path) };
}

/** Limits the bisection that finds the strings for which the schema throws. Each step validates all settings. */
const MAX_SPLITS = 110;

/**
 * Finds the strings that hit a fallback: replacing them with an invalid value leaves the output unchanged. The other
 * strings were transformed.
 */
async function findSwallowed(
  schema: StandardSchema,
  read: unknown,
  strings: readonly StringSetting[],
  splits = { left: MAX_SPLITS },
): Promise<readonly StringSetting[]> {
  if (strings.length === 0) return [];
  const result = await tryValidate(
    schema,
    withCandidates(read, strings, () => Symbol()),
  );
  if (result.issues === undefined)
    return strings.filter(({ path, output }) => isSame(valueAt(result.value, path), output));
  const refused = new Set(result.issues.map((issue) => pathKey(pathOf(issue))));
  const others = strings.filter(({ path }) => !path.some((_, i) => refused.has(pathKey(path.slice(0, i + 1)))));
  if (others.length < strings.length) return findSwallowed(schema, read, others, splits);
  if (strings.length === 1 || splits.left-- <= 0) return [];
  // The schema threw, or its issues name none of these paths, so bisect.
  const half = strings.length >> 1;
  return [
    ...(await findSwallowed(schema, read, strings.slice(0, half), splits)),
    ...(await findSwallowed(schema, read, strings.slice(half), splits)),
  ];
}

function withCandidates(
  read: unknown,
  strings: readonly StringSetting[],
  pick: (readings: readonly unknown[]) => unknown,
): unknown {
  const replaceAt = createReplacer();
  return strings.reduce((all, { path, readings }) => replaceAt(all, path, pick(readings)), read);
}
