import type { StandardSchema } from '../core/standard-schema.js';
import { attempt, pathOf, readingsOf, textsIn } from './readings.js';
import { isSame, keyOf, replacerOf, valueAt, type Path } from './tree.js';

/** A text among the settings, and what the schema made of it. */
interface Text {
  readonly path: Path;
  /** The text itself, what it may mean, and last a list. */
  readonly readings: readonly unknown[];
  readonly output: unknown;
}

/** Which reading is tried in each round. */
const ROUNDS: readonly ((readings: readonly unknown[]) => unknown)[] = [
  (readings) => readings.slice(0, -1)[1] ?? readings[0],
  (readings) => readings.slice(0, -1)[2] ?? readings[0],
  (readings) => readings.at(-1),
];

/**
 * `z.number().catch(80)` does not refuse the text `9000`: it answers 80. This finds such texts, and tries what they may mean.
 *
 * @param read - settings that the schema takes
 * @param value - what it made of them
 * @returns the settings with the readings that the schema takes, and the texts that it replaces however they are read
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

/** How often texts are halved to find those for which the schema throws: each time it checks all settings. */
const MAX_SPLITS = 110;

/** Those texts for which nonsense gives the same output. The others were transformed. */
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
  // It threw, or did not say where.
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
