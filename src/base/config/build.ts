import { isWithin } from '../core/options.js';
import type { StandardSchema } from '../core/standard-schema.js';
import { ConfigError, sentence, type ConfigProblem } from './config-error.js';
import { pastFallbacks } from './fallbacks.js';
import { Names, spellAs, type Refuse } from './names.js';
import { check, pathOf, textsIn, type Checked } from './readings.js';
import { References } from './references.js';
import { checkSecrets } from './revealed.js';
import type { ConfigLayer, ConfigValues } from './source.js';
import { freeze, isGroup, keyOf, merge, valueAt, type Path } from './tree.js';

/** The validated settings, with diagnostics. */
export interface Built<Value> {
  readonly value: Value;
  /** Settings that the schema does not declare, each with its source location. */
  readonly ignored: readonly string[];
  /** Likely mistakes that do not make the settings invalid. */
  readonly warnings: readonly string[];
}

/**
 * Merges all layers into settings. It starts from nothing each time, so that removed settings disappear and references are up to date.
 *
 * @throws ConfigError
 */
export async function build<Value>(
  given: readonly NamedLayer[],
  schema: StandardSchema<unknown, Value>,
): Promise<Built<Value>> {
  const problems: ConfigProblem[] = [];
  const copies = given.map((layer) => copyLayer(layer, problems));
  stopAt(problems);
  const names = new Names();
  await names.learn(schema, mergeLayers(copies));
  // The names that a schema reads can depend on resolved references and coerced strings, as in a union. Repeat until no
  // new name appears.
  let draft = await draftOf(copies, schema, names);
  while (await names.learn(schema, draft.read)) draft = await draftOf(copies, schema, names);
  const { layers, result, read, references, doubts } = draft;
  const refuse = noteIn(problems, layers);
  if (result.issues !== undefined) {
    for (const issue of result.issues) {
      const path = pathOf(issue);
      refuse(path, withoutValues(issue.message, valueAt(read, path)));
    }
    throw new ConfigError(problems);
  }
  const { value, replaced } = await pastFallbacks(schema, read, result.value);
  checkSecrets(value, references, refuse, noteIn(doubts, layers));
  stopAt(problems);
  const empty = layers.flatMap((layer) => layer.empty ?? []);
  const dropped = empty.filter((path) => !names.declares(path) && valueAt(read, path) === undefined);
  const paths = new Map([...names.unknown(read), ...replaced, ...dropped].map((path) => [keyOf(path), path]));
  const ignored = Array.from(paths.values(), (path) => `${path.join('.')} (${placeOf(layers, path)})`);
  for (const path of names.unknown(read)) checkTypo(path, read, value, noteIn(doubts, layers));
  const warnings = new Set([...layers.flatMap((layer) => layer.warnings ?? []), ...doubts.map(sentence)]);
  return { value: freeze(value), ignored, warnings: [...warnings] };
}

/**
 * Warns if an unknown name is one typo away from a setting that was left at its default. Other unknown names may belong
 * to other programs.
 */
function checkTypo(path: Path, read: unknown, value: unknown, warn: Refuse): void {
  const parent = path.slice(0, -1);
  const settings = valueAt(value, parent);
  if (!isGroup(settings) || valueAt(value, path) !== undefined) return;
  const plain = (name: unknown): string => String(name).toLowerCase().replace(/[-_.]/g, '');
  const unset = pathsIn(settings)
    .filter((inner) => valueAt(read, [...parent, ...inner]) === undefined)
    .map((inner) => inner.join('.'));
  const meant = unset.find((name) => name.length > 2 && isWithin(plain(path.at(-1)), plain(name), 1));
  if (meant === undefined) return;
  const hint = meant.includes('.') ? ' In a variable, __ separates nested names' : '';
  warn(path, `is not a setting, and is ignored; did you mean ${meant}?${hint}`);
}

/** The paths of all settings and groups. The depth limit guards against circular values. */
function pathsIn(group: unknown, depth = 5): Path[] {
  if (!isGroup(group) || depth === 0) return [];
  return Object.entries(group).flatMap(([name, part]) =>
    [[], ...pathsIn(part, depth - 1)].map((rest) => [name, ...rest]),
  );
}

/** The result of one validation pass, using the setting names discovered so far. */
interface Draft<Value> extends Checked<Value> {
  readonly layers: readonly NamedLayer[];
  readonly references: References;
  readonly doubts: ConfigProblem[];
}

/**
 * Normalizes names, merges the layers, resolves references and runs the schema.
 *
 * @throws ConfigError for invalid names and references
 */
async function draftOf<Value>(
  given: readonly NamedLayer[],
  schema: StandardSchema<unknown, Value>,
  names: Names,
): Promise<Draft<Value>> {
  const problems: ConfigProblem[] = [];
  const doubts: ConfigProblem[] = [];
  const change = (layer: NamedLayer, how: (values: unknown, refuse: Refuse) => unknown): NamedLayer => ({
    ...layer,
    values: how(layer.values, noteIn(problems, [layer])) as ConfigValues,
  });
  const renamed = given.map((layer) => change(layer, (values, refuse) => names.rename(values, refuse)));
  const written = mergeLayers(renamed.filter(({ variables }) => variables === undefined));
  const layers = renamed.map((layer) =>
    layer.variables === undefined ? layer : change(layer, (values, refuse) => spellAs(written, values, refuse)),
  );
  const refuse = noteIn(problems, layers);
  const merged = mergeLayers(layers);
  for (const layer of layers) checkReplaced(layer, merged, noteIn(doubts, [layer]));
  const references = new References(merged, layers, refuse, noteIn(doubts, layers));
  const settings = references.resolve();
  stopAt(problems);
  const rename = (value: unknown, path: Path): unknown => names.rename(value, refuse, path);
  const checked = await check(schema, rename(settings, []) as ConfigValues, rename);
  stopAt(problems);
  return { ...checked, layers, references, doubts };
}

/**
 * Warns if a later object overrides a reference or a JSON string. Sources are merged before such strings are expanded,
 * so `DB__PORT` replaces `db: ${base}` instead of extending it.
 */
function checkReplaced({ values }: NamedLayer, merged: ConfigValues, warn: Refuse): void {
  for (const [path, text] of textsIn(values, []))
    if (/^\s*(?:\$?\{|\[)/.test(text) && isGroup(valueAt(merged, path)))
      warn(path, 'is replaced by an object from a later source; to merge them, write it as an object too');
}

/** Returns a function that appends a problem to `problems`, with its source location. */
function noteIn(problems: ConfigProblem[], layers: readonly NamedLayer[]): Refuse {
  return (path, message) => void problems.push({ setting: path.join('.'), message, place: placeOf(layers, path) });
}

function stopAt(problems: readonly ConfigProblem[]): void {
  if (problems.length > 0) throw new ConfigError(problems);
}

/** Schemas truncate long values in their messages, so a long value is recognized by a prefix of this length. */
const TELLING = 12;

/** Removes the values from a schema's error message. Some schemas quote the rejected value, which may be a secret. */
function withoutValues(message: string, value: unknown): string {
  const texts = textsOf(value).flatMap((text) => [text.trim(), JSON.stringify(text).slice(1, -1)]);
  return [...new Set(texts)].sort((a, b) => b.length - a.length).reduce(remove, message);
}

function textsOf(value: unknown): string[] {
  if (Array.isArray(value) || isGroup(value)) return Object.values(value).flatMap(textsOf);
  return typeof value === 'string' || typeof value === 'number' || typeof value === 'bigint' ? [`${value}`] : [];
}

function remove(message: string, text: string): string {
  if (text === '') return message;
  if (text.length <= TELLING) {
    const plain = text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
    return message.replace(new RegExp(`(?<!\\w)${plain}(?!\\w)`, 'gi'), '…');
  }
  const [where, what] = [message.toLowerCase(), text.toLowerCase()];
  const start = where.indexOf(what.slice(0, TELLING));
  if (start < 0) return message;
  let length = TELLING;
  while (length < what.length && where[start + length] === what[length]) length++;
  return `${message.slice(0, start)}…${remove(message.slice(start + length), text)}`;
}

/** Far deeper than real settings are nested. Prevents a stack overflow. */
const MAX_DEPTH = 100;

/** The settings from one source, with the name of that source. */
export interface NamedLayer extends ConfigLayer {
  readonly name: string;
}

/** Deep-copies a layer without its undefined settings, and appends any problems to `problems`. */
function copyLayer(layer: NamedLayer, problems: ConfigProblem[]): NamedLayer {
  const refuse = (path: Path, message: string): void =>
    void problems.push({ setting: path.join('.'), message, place: layer.placeOf?.(path) ?? layer.name });
  const copy = (value: unknown, path: Path): unknown => {
    if (path.length > MAX_DEPTH) return refuse(path.slice(0, 3), `has more than ${MAX_DEPTH} levels`);
    if (Array.isArray(value)) return value.map((item, i) => copy(item, [...path, `${i}`]));
    if (!isGroup(value)) return value;
    const group: Record<string, unknown> = {};
    for (const [name, item] of Object.entries(value)) {
      // Prevent prototype pollution.
      if (name === '__proto__') refuse([...path, name], 'cannot be the name of a setting');
      else if (item !== undefined) group[name] = copy(item, [...path, name]);
    }
    return group;
  };
  if (isGroup(layer.values)) return { ...layer, values: copy(layer.values, []) as ConfigValues };
  refuse([], 'must be an object of settings');
  return { ...layer, values: {} };
}

/** Merges all layers. Later layers take precedence. */
function mergeLayers(layers: readonly NamedLayer[]): ConfigValues {
  return merge([{}, ...layers.map(({ values }) => values)]) as ConfigValues;
}

/**
 * The source location of a setting's effective value. For a missing setting, the location of its empty definition or of
 * its parent group.
 */
function placeOf(layers: readonly NamedLayer[], path: Path): string {
  if (path.length === 0) return '';
  const layer =
    layers.findLast(({ values }) => valueAt(values, path) !== undefined) ??
    layers.findLast((empty) => empty.placeOf?.(path) !== undefined);
  return layer === undefined ? placeOf(layers, path.slice(0, -1)) : (layer.placeOf?.(path) ?? layer.name);
}
