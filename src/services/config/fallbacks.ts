/**
 * Handles schemas that silently replace an invalid value with a fallback. Such a schema never rejects a string such as
 * `"9000"`, so normal coercion would not convert it to a number, and the user's setting would be lost. This file
 * detects those strings and tries their coercions.
 */
import type { StandardSchema } from '../../core/standard-schema.ts';
import { tryValidate, pathOf, coercionsOf, stringsIn } from './coercion.ts';
import type { ReportProblem } from './schema-names.ts';
import { isDeepEqual, pathKey, createReplacer, valueAt, type Path } from './tree.ts';

/** A setting that was given as a string, with the value that the schema returned for it. */
interface StringSetting {
  readonly path: Path;
  /** The candidate values: the string itself, then its possible coercions. The last candidate is always a list. */
  readonly candidates: readonly unknown[];
  readonly output: unknown;
}

/**
 * `coerceBehindFallbacks` validates once with each of these functions, which picks one of a string's candidates. For
 * `"1"` they pick `1`, then `true`, then `["1"]`. A string that has fewer coercions is left as it is in that round.
 */
const CANDIDATE_PICKERS: readonly ((candidates: readonly unknown[]) => unknown)[] = [
  (candidates) => candidates.slice(0, -1)[1] ?? candidates[0],
  (candidates) => candidates.slice(0, -1)[2] ?? candidates[0],
  (candidates) => candidates.at(-1),
];

/**
 * Coerces strings that the schema silently replaces with a fallback value. For example, `z.number().catch(80)` returns
 * 80 for the string `9000`. Normal coercion misses this case, because it only runs when the schema rejects a string.
 *
 * @param input - settings that the schema accepts
 * @param value - the schema's output for those settings
 * @returns the input and output after coercion, the paths of the strings that may still hit a fallback (`hits`), and
 *   of those that certainly do (`replaced`)
 */
export async function coerceBehindFallbacks<Value>(
  schema: StandardSchema<unknown, Value>,
  input: unknown,
  value: Value,
): Promise<{
  readonly input: unknown;
  readonly value: Value;
  readonly hits: readonly Path[];
  readonly replaced: readonly Path[];
}> {
  const strings = stringsIn(input, []).map(([path, text]) => ({
    path,
    candidates: coercionsOf(text),
    output: valueAt(value, path),
  }));
  let remaining = await findFallbackHits(
    schema,
    input,
    strings.filter(({ candidates, output }) => candidates[0] !== output),
  );
  for (const pick of CANDIDATE_PICKERS) {
    if (remaining.length === 0) break;
    const trial = await tryValidate(schema, withCandidates(input, remaining, pick));
    if (trial.issues !== undefined) continue;
    const stillHitsFallback = ({ path, output }: StringSetting): boolean =>
      isDeepEqual(valueAt(trial.value, path), output);
    input = withCandidates(
      input,
      remaining.filter((text) => !stillHitsFallback(text)),
      pick,
    );
    remaining = remaining.filter(stillHitsFallback);
    const result = await tryValidate(schema, input);
    if (result.issues === undefined) value = result.value;
  }
  const hits = remaining.filter(({ candidates, output }) => !candidates.some((other) => isDeepEqual(other, output)));
  // A setting that is absent from the output may have been renamed by the schema.
  const replaced = hits.filter(({ output }) => output !== undefined);
  return { input, value, hits: hits.map(({ path }) => path), replaced: replaced.map(({ path }) => path) };
}

/**
 * Reports the strings that mean no boolean, and that the schema turns into `true` as `z.coerce.boolean()` does. That
 * looks like a fallback, except that 0 gives `false`.
 */
export async function checkTruthyStrings(
  schema: StandardSchema,
  { input, value, replaced }: Awaited<ReturnType<typeof coerceBehindFallbacks>>,
  reportProblem: ReportProblem,
): Promise<void> {
  for (const path of replaced.filter((path) => valueAt(value, path) === true)) {
    const result = await tryValidate(schema, createReplacer()(input, path, 0));
    if (result.issues === undefined && valueAt(result.value, path) === false)
      reportProblem(path, 'is not a boolean; write true or false');
  }
}

/**
 * The maximum number of bisection steps in `findFallbackHits`. Each step is costly, because it validates all settings.
 */
const MAX_SPLITS = 110;

/**
 * Finds the strings that the schema replaced with a fallback value, as opposed to transforming them. The test is to
 * substitute an invalid value (a symbol): if the output stays the same, it was the fallback.
 */
async function findFallbackHits(
  schema: StandardSchema,
  input: unknown,
  strings: readonly StringSetting[],
  splitBudget = { left: MAX_SPLITS },
): Promise<readonly StringSetting[]> {
  if (strings.length === 0) return [];
  const result = await tryValidate(
    schema,
    withCandidates(input, strings, () => Symbol()),
  );
  if (result.issues === undefined)
    return strings.filter(({ path, output }) => isDeepEqual(valueAt(result.value, path), output));
  const rejectedPaths = new Set(result.issues.map((issue) => pathKey(pathOf(issue))));
  const others = strings.filter(({ path }) => !path.some((_, i) => rejectedPaths.has(pathKey(path.slice(0, i + 1)))));
  if (others.length < strings.length) return findFallbackHits(schema, input, others, splitBudget);
  if (strings.length === 1 || splitBudget.left-- <= 0) return [];
  // The schema threw, or its issues name none of these paths, so it is unknown which string caused the failure. Test
  // each half separately.
  const half = strings.length >> 1;
  return [
    ...(await findFallbackHits(schema, input, strings.slice(0, half), splitBudget)),
    ...(await findFallbackHits(schema, input, strings.slice(half), splitBudget)),
  ];
}

function withCandidates(
  input: unknown,
  strings: readonly StringSetting[],
  pick: (candidates: readonly unknown[]) => unknown,
): unknown {
  const replaceAt = createReplacer();
  return strings.reduce((all, { path, candidates }) => replaceAt(all, path, pick(candidates)), input);
}
