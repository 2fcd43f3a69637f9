/** Finds unknown names that were meant as settings. */
import { isWithinEditDistance } from '../../core/spelling.ts';
import { pathOf, tryValidate } from './coercion.ts';
import type { CheckedSettings } from './lost-settings.ts';
import { SchemaNames, type ReportProblem } from './schema-names.ts';
import { createReplacer, isGroup, pathKey, valueAt, type Path } from './tree.ts';

/** Matches names that are set apart on purpose: `$schema`, a commented-out `_host`, the YAML anchor `x-logging`. */
const SET_APART = /^(?:x-|[^\p{L}\d])/u;
/** Match a unit of time, and a unit of size, at the end of a name in snake case. */
const UNITS = [/_(?:ms|millis|milliseconds|s|secs?|seconds|mins|minutes|hours|days)$/, /_(?:bytes|[kmg]i?b)$/];

/**
 * Reports each name that the schema drops, if it resembles a setting and would have changed it. Among variables without
 * a prefix, the name may be another program's. It then causes only a warning, unless a `.env` file has the name of a
 * setting with the wrong separators.
 */
export async function checkSpelling(
  checked: CheckedSettings,
  reportProblem: ReportProblem,
  warn: ReportProblem,
): Promise<void> {
  const { layers, names, references, input, value } = checked;
  const referenced = new Set(
    references.resolvedReferences.flatMap(({ to }) => to.map((_, i) => pathKey(to.slice(0, i + 1)))),
  );
  const usedVariables = new Set(references.uses.map(({ name }) => name));
  const settingsByGroup = new Map<string, readonly Path[]>();
  for (const unknown of names.findUnknown(input)) {
    if (SET_APART.test(unknown.at(-1)!) || valueAt(value, unknown) !== undefined) continue;
    const parent = unknown.slice(0, -1);
    const settings = settingsByGroup.getOrInsertComputed(JSON.stringify(parent), () => [
      ...names.declaredIn(parent),
      ...pathsIn(valueAt(input, parent)).filter((inner) => !names.isUnknown([...parent, ...inner])),
    ]);
    // `DB__HOST` is a name inside the unknown group `db`, and may stand for `dbHost`.
    for (const rest of [[], ...pathsIn(valueAt(input, unknown))]) {
      const path = [...unknown, ...rest];
      const holders = layers.filter(({ values }) => valueAt(values, path) !== undefined);
      const layer = holders.at(-1);
      const variable = layer?.variableOf?.(path);
      if (referenced.has(pathKey(path)) || (variable === undefined ? rest.length > 0 : usedVariables.has(variable)))
        continue;
      // A name inside a JSON string or a copied group is in no layer.
      const overriding =
        layer === undefined ? [input] : layers.slice(layers.indexOf(layer)).map(({ values }) => values);
      const name = path.slice(parent.length).join('_');
      const candidates = [...settings, ...(await findInAbsentGroups(checked, parent, name))].filter((inner) =>
        overriding.every((values) => valueAt(values, [...parent, ...inner]) === undefined),
      );
      const same = candidates.find((inner) => lettersOf(inner.join('')) === lettersOf(name));
      const intended = same ?? (rest.length === 0 ? await findMisspelled(checked, path, candidates) : undefined);
      if (intended === undefined) continue;
      const nesting = intended.length + rest.length > 1 ? ' In a variable, __ separates nested names.' : '';
      const hint = `did you mean ${intended.join('.')}?${nesting} To keep the name, declare it, or use a schema that passes unknown names on, such as z.looseObject`;
      const isInDotenv = holders.some(({ definitions }) => definitions !== undefined);
      if (layer?.isShared !== true || (same !== undefined && isInDotenv))
        reportProblem(path, `is not a setting; ${hint}`);
      else warn(path, `is not a setting, and is ignored; ${hint}`);
    }
  }
}

/** A name in lower case, without separators. */
function lettersOf(name: string): string {
  return name.replace(/[-_.]/g, '').toLowerCase();
}

/** Finds the setting that differs from the last name of `path` by one letter, or by its unit. */
async function findMisspelled(
  { schema, input, value }: CheckedSettings,
  path: Path,
  settings: readonly Path[],
): Promise<Path | undefined> {
  const [parent, name] = [path.slice(0, -1), path.at(-1)!];
  const stemOf = (text: string, unit: RegExp): string =>
    lettersOf(
      text
        .replace(/(?<=[a-z])(?=[A-Z])|-/g, '_')
        .toLowerCase()
        .replace(unit, ''),
    );
  const similar = settings.find((inner) => {
    const setting = inner.join('_');
    if (name.replace(/\D/g, '') !== setting.replace(/\D/g, '')) return false;
    if (setting.length > 2 && isWithinEditDistance(lettersOf(name), lettersOf(setting), 1)) return true;
    const mayBeNumber = typeof (valueAt(value, [...parent, ...inner]) ?? 0) === 'number';
    return mayBeNumber && UNITS.some((unit) => stemOf(name, unit) === stemOf(setting, unit));
  });
  if (similar === undefined) return undefined;
  // Given an empty group, a union tries all its branches, and a discriminated union reads only its discriminator. The
  // other branches of a discriminated union cannot be discovered, so the name may belong to any of them.
  const names = new SchemaNames();
  await names.learn(schema, createReplacer()(input, parent, {}));
  return !names.declares(path) && names.declares([...parent, similar[0]!]) ? similar : undefined;
}

/** Finds the settings in each absent group whose name begins `name`. The schema has had no reason to read them. */
async function findInAbsentGroups(checked: CheckedSettings, parent: Path, name: string): Promise<Path[]> {
  const { schema, input } = checked;
  const found: Path[] = [];
  for (const inner of checked.names.declaredIn(parent)) {
    const [path, start] = [[...parent, ...inner], lettersOf(inner.join(''))];
    if (!lettersOf(name).startsWith(start) || start === '' || valueAt(input, path) !== undefined) continue;
    const probe = createReplacer()(input, path, {});
    // Only a group accepts an object. A schema for a string may read the `length` of the object that it rejects.
    if ((await tryValidate(schema, probe)).issues?.some((issue) => pathKey(pathOf(issue)) === pathKey(path))) continue;
    const names = new SchemaNames();
    await names.learn(schema, probe);
    const deeper = await findInAbsentGroups(
      { ...checked, names, input: probe },
      path,
      lettersOf(name).slice(start.length),
    );
    found.push(...[...names.declaredIn(path), ...deeper].map((rest) => [...inner, ...rest]));
  }
  return found;
}

/** The paths of all settings and groups. */
function pathsIn(group: unknown): Path[] {
  if (!isGroup(group)) return [];
  return Object.entries(group).flatMap(([name, part]) => [[], ...pathsIn(part)].map((rest) => [name, ...rest]));
}
