/**
 * Compose and CI systems pass a variable without a value as an empty string. Unless the schema takes it as a string or
 * a list, it counts as not set, so that an earlier source or the schema's default applies.
 */
import type { SchemaIssue, StandardSchema } from '../../core/standard-schema.ts';
import { pathOf, stringsIn, tryValidate, type CoercedResult } from './coercion.ts';
import { coerceBehindFallbacks } from './fallbacks.ts';
import type { SchemaNames } from './schema-names.ts';
import type { ConfigLayer, ConfigValues } from './source.ts';
import { createReplacer, isGroup, pathKey, valueAt, type Path } from './tree.ts';

/**
 * Finds the empty strings that the schema rejects, replaces with a fallback, or turns into a number or boolean as
 * `z.coerce` does. Once there are none, finds the optional groups that only empty variables have defined. A group
 * that a file has written stays, so that a missing secret cannot turn a feature off.
 *
 * @param removed - the paths that earlier calls have found
 */
export async function findUnset(
  schema: StandardSchema,
  names: SchemaNames,
  { input, result, layers }: CoercedResult<unknown> & { readonly layers: readonly ConfigLayer[] },
  removed: readonly Path[],
): Promise<Path[]> {
  const emptyStrings = stringsIn(input, []).flatMap(([path, text]) =>
    isEmpty(text) && !names.isUnknown(path) ? [path] : [],
  );
  const rejected = result.issues?.map(pathOf) ?? [];
  const hasChanged = (value: unknown): boolean => emptyStrings.some((path) => !isEmpty(valueAt(value, path)));
  const hits =
    result.issues === undefined && hasChanged(result.value)
      ? (await coerceBehindFallbacks(schema, input, result.value)).hits
      : [];
  const refused = new Set([...rejected, ...hits].map(pathKey));
  const issuesWith = async (path: Path, value: unknown): Promise<readonly SchemaIssue[] | undefined> =>
    (await tryValidate(schema, createReplacer()(input, path, value))).issues;
  const unset: Path[] = [];
  for (const path of emptyStrings) {
    const type = result.issues === undefined && typeof valueAt(result.value, path);
    // A schema that refuses booleans may test a string for emptiness on purpose.
    const isCoerced =
      type === 'number' || type === 'bigint' || (type === 'boolean' && (await issuesWith(path, false)) === undefined);
    if (isCoerced || refused.has(pathKey(path))) unset.push(path);
  }
  if (unset.length > 0) return unset;

  const groups = new Map([...removed, ...rejected].flatMap(prefixesOf).map((path) => [pathKey(path), path]));
  const earlier = new Set(rejected.map(pathKey));
  for (const path of groups.values()) {
    const [parent, group] = [valueAt(input, path.slice(0, -1)), valueAt(input, path)];
    const isWritten = ({ values, variableOf }: ConfigLayer): boolean =>
      valueAt(values, path) !== undefined && (variableOf === undefined || !isEmpty(valueAt(values, path)));
    if (!isGroup(parent) || !isGroup(group) || layers.some(isWritten)) continue;
    const others = Object.fromEntries(Object.entries(parent).filter(([name]) => name !== path.at(-1)));
    const issues = await issuesWith(path.slice(0, -1), others);
    // The group is optional if its absence causes no new issue. A schema that throws gives an empty list.
    if (issues === undefined || (issues.length > 0 && issues.every((issue) => earlier.has(pathKey(pathOf(issue))))))
      unset.push(path);
  }
  return unset;
}

function isEmpty(value: unknown): boolean {
  if (isGroup(value)) return Object.values(value).every(isEmpty);
  return typeof value === 'string' && value.trim() === '';
}

function prefixesOf(path: Path): Path[] {
  return path.map((_, i) => path.slice(0, i + 1));
}

/**
 * Removes each setting from the last layer that has it. Items of lists stay, and so do the parts of a JSON string.
 *
 * @returns the layers, and the paths that were removed
 */
export function withoutSettings<Layer extends ConfigLayer>(
  layers: readonly Layer[],
  paths: readonly Path[],
): { readonly layers: readonly Layer[]; readonly removed: readonly Path[] } {
  const removed: Path[] = [];
  const lastLayerOf = (path: Path): Layer | undefined =>
    layers.findLast(({ values }) => valueAt(values, path) !== undefined);
  const pathsByLayer = Map.groupBy(paths, lastLayerOf);
  const without = (value: unknown, inside: readonly Path[] = [], depth = 0): unknown => {
    if (inside.length === 0) return value;
    const byName = Map.groupBy(inside, (path) => path[depth]);
    if (Array.isArray(value)) return value.map((item, index) => without(item, byName.get(`${index}`), depth + 1));
    if (!isGroup(value)) return value;
    const entries = Object.entries(value).flatMap(([name, part]) => {
      const own = byName.get(name)?.find((path) => path.length === depth + 1);
      if (own !== undefined) removed.push(own);
      return own === undefined ? [[name, without(part, byName.get(name), depth + 1)] as const] : [];
    });
    return Object.fromEntries(entries);
  };
  return {
    layers: layers.map((layer) => ({
      ...layer,
      values: without(layer.values, pathsByLayer.get(layer)) as ConfigValues,
    })),
    removed,
  };
}
