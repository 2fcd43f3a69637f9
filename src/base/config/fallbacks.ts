import type { StandardSchema } from '../core/standard-schema.js';
import { attempt, pathOf, readingsOf, textsIn } from './readings.js';
import { isSame, keyOf, replacerOf, valueAt, type Path } from './tree.js';

/** A setting whose input is a string, with the schema's output for it. */
interface Text {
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
export async function pastFallbacks<Value>(
  schema: StandardSchema<unknown, Value>,
  read: unknown,
  value: Value,
): Promise<{ readonly value: Value; readonly replaced: readonly Path[] }> {
  const texts = textsIn(read, []).map(([path, text]) => ({
    path,
    readings: readingsOf(text),
    output: valueAt(value, path),
  }));
  let left = await swallowed(
    schema,
    read,
    texts.filter(({ readings, output }) => readings[0] !== output),
  );
  for (const pick of ROUNDS) {
    if (left.length === 0) break;
    const tried = await attempt(schema, replaced(read, left, pick));
    if (tried.issues !== undefined) continue;
    const isStuck = ({ path, output }: Text): boolean => isSame(valueAt(tried.value, path), output);
    read = replaced(
      read,
      left.filter((text) => !isStuck(text)),
      pick,
    );
    left = left.filter(isStuck);
    const result = await attempt(schema, read);
    if (result.issues === undefined) value = result.value;
  }
  // Without an output, the schema may have moved the setting elsewhere.
  const lost = left.filter(
    ({ readings, output }) => output !== undefined && !readings.some((one) => isSame(one, output)),
  );
  return { value, replaced: lost.map(({ path }) => path) };
}

/** Limits the bisection that finds the strings for which the schema throws. Each step validates all settings. */
const MAX_SPLITS = 110;

/**
 * Finds the strings that hit a fallback: replacing them with an invalid value leaves the output unchanged. The other
 * strings were transformed.
 */
async function swallowed(
  schema: StandardSchema,
  read: unknown,
  texts: readonly Text[],
  splits = { left: MAX_SPLITS },
): Promise<readonly Text[]> {
  if (texts.length === 0) return [];
  const result = await attempt(
    schema,
    replaced(read, texts, () => Symbol()),
  );
  if (result.issues === undefined)
    return texts.filter(({ path, output }) => isSame(valueAt(result.value, path), output));
  const refused = new Set(result.issues.map((issue) => keyOf(pathOf(issue))));
  const others = texts.filter(({ path }) => !path.some((_, i) => refused.has(keyOf(path.slice(0, i + 1)))));
  if (others.length < texts.length) return swallowed(schema, read, others, splits);
  if (texts.length === 1 || splits.left-- <= 0) return [];
  // The schema threw, or its issues name none of these paths, so bisect.
  const half = texts.length >> 1;
  return [
    ...(await swallowed(schema, read, texts.slice(0, half), splits)),
    ...(await swallowed(schema, read, texts.slice(half), splits)),
  ];
}

function replaced(read: unknown, texts: readonly Text[], pick: (readings: readonly unknown[]) => unknown): unknown {
  const replaceAt = replacerOf();
  return texts.reduce((all, { path, readings }) => replaceAt(all, path, pick(readings)), read);
}
