/**
 * Turns the raw values of the configuration sources into validated settings, and produces the errors and warnings for
 * the user. A layer holds the values of one source, and a group is an object of nested settings.
 */
import type { StandardSchema } from '../../core/standard-schema.ts';
import { validateCoercing, pathOf, type CoercedResult } from './coercion.ts';
import { ConfigError, formatProblem, type ConfigProblem } from './config-error.ts';
import { findUnset, withoutSettings } from './empty-strings.ts';
import { checkTruthyStrings, coerceBehindFallbacks } from './fallbacks.ts';
import { checkIgnoredVariables, checkReplaced } from './lost-settings.ts';
import { checkSpelling } from './misspellings.ts';
import { ReferenceResolver } from './references.ts';
import { SchemaNames, matchSpelling, type ReportProblem } from './schema-names.ts';
import { checkSecrets } from './secret-leaks.ts';
import type { ConfigLayer, ConfigValues } from './source.ts';
import { freeze, isGroup, MAX_DEPTH, pathKey, merge, TOO_DEEP, valueAt, type Path } from './tree.ts';

/** The validated settings, with diagnostics. */
export interface BuiltSettings<Value> {
  readonly value: Value;
  /** Settings that the schema does not declare, each with its source location. */
  readonly ignored: readonly string[];
  /** Text that other tools read differently, and names in a shared source that resemble a setting. */
  readonly warnings: readonly string[];
}

/**
 * Merges the values of all sources (one layer per source) and validates them against the schema. Nothing is reused from
 * earlier builds, so removed settings disappear and `${...}` references are resolved afresh.
 *
 * @throws ConfigError
 */
export async function buildSettings<Value>(
  sourceLayers: readonly NamedLayer[],
  schema: StandardSchema<unknown, Value>,
): Promise<BuiltSettings<Value>> {
  const problems: ConfigProblem[] = [];
  const copies = sourceLayers.map((layer) => copyLayer(layer, problems));
  throwIfAny(problems);
  const names = new SchemaNames();
  await names.learn(schema, mergeLayers(copies));
  const { draft, unset } = await buildFinalDraft(copies, schema, names);
  const { layers, result, input, references } = draft;
  const notices: ConfigProblem[] = [];
  const reportProblem = collectInto(problems, layers);
  if (result.issues !== undefined) {
    for (const issue of result.issues) {
      const path = pathOf(issue);
      const wasEmpty = valueAt(input, path) === undefined && unset.some((other) => pathKey(other) === pathKey(path));
      reportProblem(
        path,
        `${wasEmpty ? 'is empty, which counts as not set: ' : ''}${redactValues(issue.message, valueAt(input, path))}`,
      );
    }
    throw new ConfigError(problems);
  }
  const coerced = await coerceBehindFallbacks(schema, input, result.value);
  const { value } = coerced;
  await checkTruthyStrings(schema, coerced, reportProblem);
  const checked = { schema, layers, names, references, input, value };
  checkSecrets(value, references, reportProblem);
  await checkSpelling(checked, reportProblem, collectInto(notices, layers));
  checkIgnoredVariables(checked, reportProblem);
  throwIfAny(problems);
  // Collect the settings that had no effect: unknown names, with or without a value, and values that the schema
  // replaced with a fallback.
  const emptyPaths = layers.flatMap((layer) => layer.empty ?? []);
  const unknownEmptyPaths = emptyPaths.filter((path) => !names.declares(path) && valueAt(input, path) === undefined);
  const paths = new Map(
    [...names.findUnknown(input), ...coerced.replaced, ...unknownEmptyPaths].map((path) => [pathKey(path), path]),
  );
  const ignored = Array.from(paths.values(), (path) => `${path.join('.')} (${locationOf(layers, path)})`);
  const warnings = new Set([...references.warnings, ...notices.map(formatProblem)]);
  return { value: freeze(value), ignored, warnings: [...warnings] };
}

/**
 * Repeats validation until all names are known, and all empty strings that count as not set are removed.
 *
 * A schema cannot list its setting names, so `names` records which properties the schema reads. A union schema may read
 * more properties once references are resolved and strings are coerced.
 */
async function buildFinalDraft<Value>(
  layers: readonly NamedLayer[],
  schema: StandardSchema<unknown, Value>,
  names: SchemaNames,
): Promise<{ readonly draft: Draft<Value>; readonly unset: readonly Path[] }> {
  const unset: Path[] = [];
  for (;;) {
    const draft = await buildDraft(layers, schema, names);
    if (await names.learn(schema, draft.input)) continue;
    const rest = withoutSettings(draft.layers, await findUnset(schema, names, draft, unset));
    if (rest.removed.length === 0) return { draft, unset };
    unset.push(...rest.removed);
    ({ layers } = rest);
  }
}

/** The result of one validation pass, using the setting names discovered so far. */
interface Draft<Value> extends CoercedResult<Value> {
  readonly layers: readonly NamedLayer[];
  readonly references: ReferenceResolver;
}

/**
 * Normalizes names, merges the layers, resolves references and runs the schema.
 *
 * @throws ConfigError for invalid names and references
 */
async function buildDraft<Value>(
  sourceLayers: readonly NamedLayer[],
  schema: StandardSchema<unknown, Value>,
  names: SchemaNames,
): Promise<Draft<Value>> {
  const problems: ConfigProblem[] = [];
  const transformLayer = (
    layer: NamedLayer,
    transform: (values: unknown, reportProblem: ReportProblem) => unknown,
  ): NamedLayer => ({
    ...layer,
    values: transform(layer.values, collectInto(problems, [layer])) as ConfigValues,
  });
  const renamed = sourceLayers.map((layer) =>
    transformLayer(layer, (values, reportProblem) => names.rename(values, reportProblem)),
  );
  const nonVariableSettings = mergeLayers(renamed.filter(({ variables }) => variables === undefined));
  const layers = renamed.map((layer) =>
    layer.variables === undefined
      ? layer
      : transformLayer(layer, (values, reportProblem) => matchSpelling(nonVariableSettings, values, reportProblem)),
  );
  const reportProblem = collectInto(problems, layers);
  const merged = mergeLayers(layers);
  // Names that the schema does not know may belong to other programs, so nothing about them is a problem.
  const foreign = findBrokenForeignNames(merged, layers, names);
  const isUnknown = (path: Path): boolean => names.isUnknown(path) || foreign.has(path[0]!);
  for (const layer of layers)
    checkReplaced(layer, layers, merged, (path, message) => {
      if (!isUnknown(path)) collectInto(problems, [layer])(path, message);
    });
  const references = new ReferenceResolver(merged, layers, reportProblem);
  const settings = references.resolve(isUnknown);
  problems.push(
    ...layers.flatMap(({ conflicts = [] }) => conflicts.filter(({ setting }) => !isUnknown(setting.split('.')))),
  );
  throwIfAny(problems);
  const rename = (value: unknown, path: Path): unknown => names.rename(value, reportProblem, path);
  const checked = await validateCoercing(schema, rename(settings, []) as ConfigValues, rename);
  throwIfAny(problems);
  return { ...checked, layers, references };
}

/**
 * Finds the undeclared variables of shared sources that have a problem. A schema that passes unknown names on, as
 * arktype's do, reads the variables of other programs too.
 */
function findBrokenForeignNames(merged: ConfigValues, layers: readonly NamedLayer[], names: SchemaNames): Set<string> {
  const isShared = (path: Path): boolean =>
    layers.every((layer) => layer.isShared === true || valueAt(layer.values, path) === undefined);
  const foreign = new Set(
    names
      .findUndeclared(merged)
      .filter((path) => path.length === 1 && !names.isUnknown(path) && isShared(path))
      .flat(),
  );
  if (foreign.size === 0) return foreign;
  const broken = new Set(
    layers.flatMap(({ conflicts = [] }) => conflicts.map(({ setting }) => setting.split('.')[0]!)),
  );
  new ReferenceResolver(merged, layers, ([name = '']) => void broken.add(name)).resolve((path) =>
    names.isUnknown(path),
  );
  return foreign.intersection(broken);
}

/** Returns a function that appends a problem to `problems`, with its source location. */
function collectInto(problems: ConfigProblem[], layers: readonly NamedLayer[]): ReportProblem {
  return (path, message) => void problems.push({ setting: path.join('.'), message, place: locationOf(layers, path) });
}

function throwIfAny(problems: readonly ConfigProblem[]): void {
  if (problems.length > 0) throw new ConfigError(problems);
}

/** Schemas truncate long values in their messages, so a long value is recognized by a prefix of this length. */
const MATCH_PREFIX_LENGTH = 12;

/** Removes the values from a schema's error message. Some schemas quote the rejected value, which may be a secret. */
function redactValues(message: string, value: unknown): string {
  const texts = scalarsOf(value).flatMap((text) => [text.trim(), JSON.stringify(text).slice(1, -1)]);
  return [...new Set(texts)].sort((a, b) => b.length - a.length).reduce(redact, message);
}

function scalarsOf(value: unknown): string[] {
  if (Array.isArray(value) || isGroup(value)) return Object.values(value).flatMap(scalarsOf);
  return typeof value === 'string' || typeof value === 'number' || typeof value === 'bigint' ? [`${value}`] : [];
}

function redact(message: string, text: string): string {
  if (text === '') return message;
  if (text.length <= MATCH_PREFIX_LENGTH) {
    return message.replace(new RegExp(`(?<!\\w)${RegExp.escape(text)}(?!\\w)`, 'gi'), '…');
  }
  const [haystack, needle] = [message.toLowerCase(), text.toLowerCase()];
  const start = haystack.indexOf(needle.slice(0, MATCH_PREFIX_LENGTH));
  if (start < 0) return message;
  let length = MATCH_PREFIX_LENGTH;
  while (length < needle.length && haystack[start + length] === needle[length]) length++;
  return `${message.slice(0, start)}…${redact(message.slice(start + length), text)}`;
}

/** The settings from one source, with the name of that source. */
export interface NamedLayer extends ConfigLayer {
  readonly name: string;
}

/** Deep-copies a layer without its undefined settings, and appends any problems to `problems`. */
function copyLayer(layer: NamedLayer, problems: ConfigProblem[]): NamedLayer {
  const reportProblem = (path: Path, message: string): void =>
    void problems.push({ setting: path.join('.'), message, place: layer.placeOf?.(path) ?? layer.name });
  const copy = (value: unknown, path: Path): unknown => {
    if (path.length > MAX_DEPTH) return reportProblem(path.slice(0, 3), TOO_DEEP);
    if (Array.isArray(value)) return value.map((item, i) => copy(item, [...path, `${i}`]));
    if (!isGroup(value)) return value;
    const group: Record<string, unknown> = {};
    for (const [name, item] of Object.entries(value)) {
      // Prevent prototype pollution.
      if (name === '__proto__') reportProblem([...path, name], 'cannot be the name of a setting');
      else if (item !== undefined) group[name] = copy(item, [...path, name]);
    }
    return group;
  };
  if (isGroup(layer.values)) return { ...layer, values: copy(layer.values, []) as ConfigValues };
  reportProblem([], 'must be an object of settings');
  return { ...layer, values: {} };
}

/** Merges all layers. Later layers take precedence. */
function mergeLayers(layers: readonly NamedLayer[]): ConfigValues {
  return merge([{}, ...layers.map(({ values }) => values)]) as ConfigValues;
}

/**
 * Returns where a setting is defined, such as `config.yaml:3`, in the last layer that sets it. If no layer sets it,
 * falls back to where it appears without a value, and then to its parent group.
 */
function locationOf(layers: readonly NamedLayer[], path: Path): string {
  if (path.length === 0) return '';
  const layer =
    layers.findLast(({ values }) => valueAt(values, path) !== undefined) ??
    layers.findLast((candidate) => candidate.placeOf?.(path) !== undefined);
  return layer === undefined ? locationOf(layers, path.slice(0, -1)) : (layer.placeOf?.(path) ?? layer.name);
}
