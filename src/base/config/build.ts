import type { StandardSchema } from '../core/standard-schema.js';
import { ConfigError, type ConfigProblem } from './config-error.js';
import { namesOf, rename, unknownNames } from './names.js';
import { check, pathOf } from './readings.js';
import { References } from './references.js';
import { Secret } from './secret.js';
import type { ConfigLayer, ConfigValues } from './source.js';
import { freeze, isGroup, merge, valueAt, type Path } from './tree.js';

/** Settings that the schema takes. */
export interface Built<Value> {
  readonly value: Value;
  /** Settings that the schema does not know, with their places. */
  readonly ignored: readonly string[];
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
  const names = await namesOf(schema, mergeLayers(copies));
  const layers = copies.map((layer) => {
    const refuse = (path: Path, message: string): void =>
      void problems.push({ setting: path.join('.'), message, place: placeOf([layer], path) });
    return { ...layer, values: rename(layer.values, names, refuse) as ConfigValues };
  });
  const refuse = (path: Path, message: string): void =>
    void problems.push({ setting: path.join('.'), message, place: placeOf(layers, path) });
  const variables = Object.assign({}, ...layers.map((layer) => layer.variables)) as ConfigValues;
  const references = new References(mergeLayers(layers), variables, refuse);
  const settings = references.resolve();
  stopAt(problems);
  const { result, read } = await check(schema, settings);
  if (result.issues === undefined) {
    for (const { from, to } of references.followed)
      if (valueAt(result.value, to) instanceof Secret && typeof valueAt(result.value, from) === 'string')
        refuse(from, `has the secret ${to.join('.')} in it: mark it as secret, too`);
    stopAt(problems);
    const ignored = unknownNames(settings, names).map((path) => `${path.join('.')} (${placeOf(layers, path)})`);
    return { value: freeze(result.value), ignored };
  }
  for (const issue of result.issues) {
    const path = pathOf(issue);
    refuse(path, withoutValues(issue.message, valueAt(read, path)));
  }
  throw new ConfigError(problems);
}

function stopAt(problems: readonly ConfigProblem[]): void {
  if (problems.length > 0) throw new ConfigError(problems);
}

/** What is quoted of a longer text is taken for a part of it: messages shorten what they quote. */
const TELLING = 12;

/** A message of a schema without the values that it is about: some schemas quote what they refuse, and that may be a secret. */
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

/** People nest settings a few levels deep; what goes deeper would end in a stack that is full. */
const MAX_DEPTH = 100;

/** What a source said, under its name. */
export interface NamedLayer extends ConfigLayer {
  readonly name: string;
}

/** A copy of what a source said, with what is wrong in it. Settings that are undefined are left out. */
function copyLayer(layer: NamedLayer, problems: ConfigProblem[]): NamedLayer {
  const refuse = (path: Path, message: string): void =>
    void problems.push({ setting: path.join('.'), message, place: layer.placeOf?.(path) ?? layer.name });
  const copy = (value: unknown, path: Path): unknown => {
    if (path.length > MAX_DEPTH) return refuse(path.slice(0, 3), `has more than ${MAX_DEPTH} levels`);
    if (Array.isArray(value)) return value.map((item, i) => copy(item, [...path, `${i}`]));
    if (!isGroup(value)) return value;
    const group: Record<string, unknown> = {};
    for (const [name, item] of Object.entries(value)) {
      // As the name of a setting it would change what all objects have.
      if (name === '__proto__') refuse([...path, name], 'cannot be the name of a setting');
      else if (item !== undefined) group[name] = copy(item, [...path, name]);
    }
    return group;
  };
  if (isGroup(layer.values)) return { ...layer, values: copy(layer.values, []) as ConfigValues };
  refuse([], 'must have settings by their names');
  return { ...layer, values: {} };
}

/** All layers in one, later ones above. */
function mergeLayers(layers: readonly NamedLayer[]): ConfigValues {
  return merge([{}, ...layers.map(({ values }) => values)]) as ConfigValues;
}

/** Where a setting that holds stands; for one that is missing, where it is empty, or the group that lacks it. */
function placeOf(layers: readonly NamedLayer[], path: Path): string {
  if (path.length === 0) return '';
  const layer =
    layers.findLast(({ values }) => valueAt(values, path) !== undefined) ??
    layers.findLast((empty) => empty.placeOf?.(path) !== undefined);
  return layer === undefined ? placeOf(layers, path.slice(0, -1)) : (layer.placeOf?.(path) ?? layer.name);
}
