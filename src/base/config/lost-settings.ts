/** Finds values that a user wrote, and that would have no effect: misspelled, overridden or replaced settings. */
import { findIntendedOption } from '../core/spelling.ts';
import { stringsIn } from './coercion.ts';
import { isVariableName } from './reference-syntax.ts';
import type { ReferenceResolver } from './references.ts';
import type { ReportProblem, SchemaNames } from './schema-names.ts';
import type { ConfigLayer } from './source.ts';
import { isDeepEqual, isGroup, pathKey, valueAt, type Path } from './tree.ts';

/** The settings before and after validation, and what is known about their names. */
interface CheckedSettings {
  readonly layers: readonly ConfigLayer[];
  readonly names: SchemaNames;
  readonly references: ReferenceResolver;
  readonly input: unknown;
  readonly value: unknown;
}

/**
 * Reports each unknown name that resembles a setting and would have changed it. In a source that other programs share,
 * the name may be theirs, so it causes only a warning.
 */
export function checkSpelling(
  { layers, names, references, input, value }: CheckedSettings,
  reportProblem: ReportProblem,
  warn: ReportProblem,
): void {
  const referenced = new Set(
    references.resolvedReferences.flatMap(({ to }) => to.map((_, i) => pathKey(to.slice(0, i + 1)))),
  );
  const usesByName = Map.groupBy(references.uses, ({ name }) => name);
  const settingsByGroup = new Map<string, readonly Path[]>();
  for (const path of names.findUndeclared(input)) {
    // Some schemas pass unknown names on. If the value has changed, the schema has a rule for the name.
    if (!names.isUnknown(path) && !isDeepEqual(valueAt(value, path), valueAt(input, path))) continue;
    const index = layers.findLastIndex(({ values }) => valueAt(values, path) !== undefined);
    const layer = layers[index];
    const uses = usesByName.get(layer?.variableOf?.(path) ?? '') ?? [];
    if (referenced.has(pathKey(path)) || uses.some((use) => pathKey(use.path) !== pathKey(path))) continue;
    const parent = path.slice(0, -1);
    const settings = settingsByGroup.getOrInsertComputed(JSON.stringify(parent), () => [
      ...names.declaredIn(parent),
      ...pathsIn(valueAt(value, parent)),
    ]);
    // A name inside a JSON string or a copied group is in no layer.
    const overriding = index < 0 ? [input] : layers.slice(index).map(({ values }) => values);
    const intended = settings.find(
      (inner) =>
        findIntendedOption(path.at(-1)!, {}, [inner.join('_')]) !== undefined &&
        overriding.every((values) => valueAt(values, [...parent, ...inner]) === undefined),
    );
    if (intended === undefined) continue;
    const hint = `did you mean ${intended.join('.')}?${intended.length > 1 ? ' In a variable, __ separates nested names' : ''}`;
    if (layer?.isShared === true) warn(path, `is not a setting, and is ignored; ${hint}`);
    else reportProblem(path, `is not a setting; ${hint}`);
  }
}

/** The paths of all settings and groups. The depth limit guards against circular values. */
function pathsIn(group: unknown, depth = 5): Path[] {
  if (!isGroup(group) || depth === 0) return [];
  return Object.entries(group).flatMap(([name, part]) =>
    [[], ...pathsIn(part, depth - 1)].map((rest) => [name, ...rest]),
  );
}

/**
 * Reports a setting from a `.env` file if a later environment has another value for its variable, and does not read it.
 * Every other tool lets the environment win.
 */
export function checkIgnoredVariables(
  { layers, names, references }: CheckedSettings,
  reportProblem: ReportProblem,
): void {
  const expanded = new Map(references.uses.map(({ path, name, value }) => [`${name} ${pathKey(path)}`, value]));
  for (const [index, { definitions, values, variables, variableOf }] of layers.entries()) {
    const later = layers.slice(index + 1);
    for (const [path, template] of definitions === undefined ? [] : stringsIn(values, [])) {
      const name = variableOf?.(path) ?? '';
      const sameValues = ['', variables?.[name], expanded.get(`${name} ${pathKey(path)}`)];
      const hasOther = (layer: ConfigLayer): boolean =>
        layer.definitions === undefined &&
        typeof layer.variables?.[name] === 'string' &&
        !sameValues.includes(layer.variables[name]);
      const isInEffect = later.every((layer) => valueAt(layer.values, path) === undefined);
      if (!isInEffect || !names.declares(path) || !later.some(hasOther)) continue;
      // `PATH=${PATH}:/bin` uses the environment's value.
      if (!new RegExp(`\\$\\{${RegExp.escape(name)}\\b`).test(template))
        reportProblem(path, `is not overridden by the environment's ${name}; pass prefix or names to environment()`);
    }
  }
}

/**
 * Reports a JSON string, or a reference that may give a group or list, if a later object overrides it. Sources are
 * merged before such strings are expanded, so `DB__PORT` would replace `db: ${base}` instead of extending it.
 */
export function checkReplaced(
  { values }: ConfigLayer,
  layers: readonly ConfigLayer[],
  merged: unknown,
  reportProblem: ReportProblem,
): void {
  const mayHoldSettings = (text: unknown): boolean =>
    typeof text === 'string' && /^\s*(?:\$?\{|\[)[^]*[}\]]\s*$/.test(text);
  for (const [path, text] of stringsIn(values, [])) {
    if (!mayHoldSettings(text) || !isGroup(valueAt(merged, path))) continue;
    const [, name = ''] = /^\$\{(\w+)[^{[]*\}$/.exec(text) ?? [];
    const isPlainVariable = isVariableName(name) && !layers.some(({ variables }) => mayHoldSettings(variables?.[name]));
    if (!isPlainVariable)
      reportProblem(path, 'is replaced by an object from a later source; to merge them, write it as an object too');
  }
}
