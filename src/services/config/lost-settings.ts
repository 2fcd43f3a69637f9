/** Finds values that a user wrote, and that would have no effect: overridden or replaced settings. */
import type { StandardSchema } from '../../core/standard-schema.ts';
import { stringsIn } from './coercion.ts';
import { isVariableName } from './reference-syntax.ts';
import type { ReferenceResolver } from './references.ts';
import type { ReportProblem, SchemaNames } from './schema-names.ts';
import type { ConfigLayer } from './source.ts';
import { isGroup, pathKey, valueAt } from './tree.ts';

/** The settings before and after validation, and what is known about their names. */
export interface CheckedSettings {
  readonly schema: StandardSchema;
  readonly layers: readonly ConfigLayer[];
  readonly names: SchemaNames;
  readonly references: ReferenceResolver;
  readonly input: unknown;
  readonly value: unknown;
}

/** Matches variables that describe the login or the machine, and are never meant to override a setting. */
const SYSTEM_VARIABLE = /^(?:USER|USERNAME|LOGNAME|HOME|HOSTNAME|LANG|PATH|PWD|SHELL|TERM)$/;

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
        layer.serviceLinks?.has(name) !== true &&
        typeof layer.variables?.[name] === 'string' &&
        !sameValues.includes(layer.variables[name]);
      const isInEffect = later.every((layer) => valueAt(layer.values, path) === undefined);
      if (!isInEffect || !names.declares(path) || !later.some(hasOther) || SYSTEM_VARIABLE.test(name)) continue;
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
