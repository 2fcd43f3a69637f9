/**
 * Turns the raw values of the configuration sources into validated settings, and produces the errors and warnings for
 * the user. A layer holds the values of one source, and a group is an object of nested settings.
 */
import { isWithinEditDistance } from '../core/spelling.ts';
import type { StandardSchema } from '../core/standard-schema.ts';
import { ConfigError, formatProblem, type ConfigProblem } from './config-error.ts';
import { coerceBehindFallbacks } from './fallbacks.ts';
import { SchemaNames, matchSpelling, type ReportProblem } from './schema-names.ts';
import { validateCoercing, pathOf, stringsIn, type CoercedResult } from './coercion.ts';
import { ReferenceResolver } from './references.ts';
import { checkSecrets } from './secret-leaks.ts';
import type { ConfigLayer, ConfigValues } from './source.ts';
import { freeze, isGroup, pathKey, merge, valueAt, type Path } from './tree.ts';

/** The validated settings, with diagnostics. */
export interface BuiltSettings<Value> {
  readonly value: Value;
  /** Settings that the schema does not declare, each with its source location. */
  readonly ignored: readonly string[];
  /** Likely mistakes that do not make the settings invalid. */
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
  // A schema cannot list its setting names, so `names` records which properties the schema reads. A union schema may
  // read more properties once references are resolved and strings are coerced. So repeat with the resolved input
  // (`draft.input`) until no new name appears.
  let draft = await buildDraft(copies, schema, names);
  while (await names.learn(schema, draft.input)) draft = await buildDraft(copies, schema, names);
  const { layers, result, input, references, likelyMistakes } = draft;
  const reportProblem = collectInto(problems, layers);
  if (result.issues !== undefined) {
    for (const issue of result.issues) {
      const path = pathOf(issue);
      reportProblem(path, redactValues(issue.message, valueAt(input, path)));
    }
    throw new ConfigError(problems);
  }
  const { value, replaced } = await coerceBehindFallbacks(schema, input, result.value);
  checkSecrets(value, references, reportProblem, collectInto(likelyMistakes, layers));
  throwIfAny(problems);
  // Collect the settings that had no effect: unknown names, with or without a value, and values that the schema
  // replaced with a fallback.
  const emptyPaths = layers.flatMap((layer) => layer.empty ?? []);
  const unknownEmptyPaths = emptyPaths.filter((path) => !names.declares(path) && valueAt(input, path) === undefined);
  const paths = new Map(
    [...names.findUnknown(input), ...replaced, ...unknownEmptyPaths].map((path) => [pathKey(path), path]),
  );
  const ignored = Array.from(paths.values(), (path) => `${path.join('.')} (${locationOf(layers, path)})`);
  for (const path of names.findUnknown(input)) checkTypo(path, input, value, collectInto(likelyMistakes, layers));
  checkIgnoredVariables(layers, names, collectInto(likelyMistakes, layers));
  const warnings = new Set([...layers.flatMap((layer) => layer.warnings ?? []), ...likelyMistakes.map(formatProblem)]);
  return { value: freeze(value), ignored, warnings: [...warnings] };
}

/**
 * Warns if an unknown name is one typo away from a setting that was left at its default. Other unknown names may belong
 * to other programs.
 */
function checkTypo(path: Path, input: unknown, value: unknown, warn: ReportProblem): void {
  const parent = path.slice(0, -1);
  const settings = valueAt(value, parent);
  if (!isGroup(settings) || valueAt(value, path) !== undefined) return;
  const normalize = (name: unknown): string => String(name).toLowerCase().replace(/[-_.]/g, '');
  const unset = pathsIn(settings)
    .filter((inner) => valueAt(input, [...parent, ...inner]) === undefined)
    .map((inner) => inner.join('.'));
  const suggestion = unset.find(
    (name) => name.length > 2 && isWithinEditDistance(normalize(path.at(-1)), normalize(name), 1),
  );
  if (suggestion === undefined) return;
  const hint = suggestion.includes('.') ? ' In a variable, __ separates nested names' : '';
  warn(path, `is not a setting, and is ignored; did you mean ${suggestion}?${hint}`);
}

/** The paths of all settings and groups. The depth limit guards against circular values. */
function pathsIn(group: unknown, depth = 5): Path[] {
  if (!isGroup(group) || depth === 0) return [];
  return Object.entries(group).flatMap(([name, part]) =>
    [[], ...pathsIn(part, depth - 1)].map((rest) => [name, ...rest]),
  );
}

/** The result of one validation pass, using the setting names discovered so far. */
interface Draft<Value> extends CoercedResult<Value> {
  readonly layers: readonly NamedLayer[];
  readonly references: ReferenceResolver;
  /** Likely mistakes, which are reported as warnings. */
  readonly likelyMistakes: ConfigProblem[];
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
  const likelyMistakes: ConfigProblem[] = [];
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
  for (const layer of layers) checkReplaced(layer, merged, collectInto(likelyMistakes, [layer]));
  const references = new ReferenceResolver(merged, layers, reportProblem, collectInto(likelyMistakes, layers));
  const unused = foreignVariables(merged, layers, names);
  const settings = references.resolve(unused);
  const isUsed = ({ setting }: ConfigProblem): boolean => !unused.has(setting.split('.')[0]!);
  problems.push(...layers.flatMap(({ conflicts = [] }) => conflicts.filter(isUsed)));
  throwIfAny(problems);
  const rename = (value: unknown, path: Path): unknown => names.rename(value, reportProblem, path);
  const checked = await validateCoercing(schema, rename(settings, []) as ConfigValues, rename);
  throwIfAny(problems);
  return { ...checked, layers, references, likelyMistakes };
}

/** The top-level names that the schema never reads, and that only an environment without a prefix has set. */
function foreignVariables(merged: ConfigValues, layers: readonly NamedLayer[], names: SchemaNames): Set<string> {
  const others = layers.filter(({ conflicts }) => conflicts === undefined);
  if (others.length === layers.length) return new Set();
  const isForeign = (path: Path): boolean =>
    path.length === 1 && others.every(({ values }) => valueAt(values, path) === undefined);
  return new Set(names.findUnknown(merged).filter(isForeign).flat());
}

/** Warns if a `.env` file sets a setting, and a later environment has that variable but does not read it as a setting. */
function checkIgnoredVariables(layers: readonly NamedLayer[], names: SchemaNames, warn: ReportProblem): void {
  for (const [index, { definitions, values, variableOf }] of layers.entries()) {
    const later = layers.slice(index + 1);
    for (const [path, template] of definitions === undefined ? [] : stringsIn(values, [])) {
      const variable = variableOf?.(path) ?? '';
      const hasOther = ({ variables, definitions }: NamedLayer): boolean =>
        definitions === undefined && typeof variables?.[variable] === 'string' && variables[variable] !== template;
      const isInEffect = later.every((layer) => valueAt(layer.values, path) === undefined) && !template.includes('${');
      if (isInEffect && names.declares(path) && later.some(hasOther))
        warn(path, `is not overridden by the environment's ${variable}; pass prefix or names to environment()`);
    }
  }
}

/**
 * Warns if a later object overrides a reference or a JSON string. Sources are merged before such strings are expanded,
 * so `DB__PORT` replaces `db: ${base}` instead of extending it.
 */
function checkReplaced({ values }: NamedLayer, merged: ConfigValues, warn: ReportProblem): void {
  for (const [path, text] of stringsIn(values, []))
    if (/^\s*(?:\$?\{|\[)/.test(text) && isGroup(valueAt(merged, path)))
      warn(path, 'is replaced by an object from a later source; to merge them, write it as an object too');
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

/** The maximum nesting depth of settings. It prevents a stack overflow, and is far above what real settings need. */
const MAX_DEPTH = 100;

/** The settings from one source, with the name of that source. */
export interface NamedLayer extends ConfigLayer {
  readonly name: string;
}

/** Deep-copies a layer without its undefined settings, and appends any problems to `problems`. */
function copyLayer(layer: NamedLayer, problems: ConfigProblem[]): NamedLayer {
  const reportProblem = (path: Path, message: string): void =>
    void problems.push({ setting: path.join('.'), message, place: layer.placeOf?.(path) ?? layer.name });
  const copy = (value: unknown, path: Path): unknown => {
    if (path.length > MAX_DEPTH) return reportProblem(path.slice(0, 3), `has more than ${MAX_DEPTH} levels`);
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
