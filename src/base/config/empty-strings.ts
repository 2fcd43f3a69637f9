/**
 * Compose and CI systems pass a variable without a value as an empty string. Unless the schema takes it as a string or
 * a list, it counts as not set, so that an earlier source or the schema's default applies.
 */
import type { StandardSchema } from '../core/standard-schema.ts';
import { pathOf, stringsIn, tryValidate, type CoercedResult } from './coercion.ts';
import type { ConfigLayer, ConfigValues } from './source.ts';
import { createReplacer, isGroup, pathKey, valueAt, type Path } from './tree.ts';

/**
 * Finds the empty strings that the schema rejects, or turns into a number or boolean as `z.coerce` does. Also finds the
 * groups that have held nothing else, unless the schema needs them.
 *
 * @param removed - the paths that earlier calls have found
 */
export async function findUnset(
  schema: StandardSchema,
  { input, result }: CoercedResult<unknown>,
  removed: readonly Path[],
): Promise<Path[]> {
  const emptyStrings = stringsIn(input, []).flatMap(([path, text]) => (text.trim() === '' ? [path] : []));
  const emptyGroups = removed
    .map((path) => path.slice(0, -1))
    .filter(
      (path) => isGroup(valueAt(input, path)) && path.length > 0 && Object.keys(valueAt(input, path)!).length === 0,
    );
  if (result.issues !== undefined) {
    const rejected = result.issues.map(pathOf);
    const rejectedKeys = new Set(rejected.flatMap((path) => [pathKey(path), pathKey(path.slice(0, -1))]));
    return [...emptyStrings, ...emptyGroups].filter((path) => rejectedKeys.has(pathKey(path)));
  }
  const accepts = async (path: Path, value: unknown): Promise<boolean> =>
    (await tryValidate(schema, createReplacer()(input, path, value))).issues === undefined;
  const unset: Path[] = [];
  for (const path of emptyStrings) {
    const type = typeof valueAt(result.value, path);
    // A schema that refuses booleans may test a string for emptiness on purpose.
    if (type === 'number' || type === 'bigint' || (type === 'boolean' && (await accepts(path, false))))
      unset.push(path);
  }
  for (const path of emptyGroups) {
    const [parent, name] = [path.slice(0, -1), path.at(-1)!];
    const group = valueAt(input, parent);
    if (isGroup(group) && (await accepts(parent, omit(group, new Set([name]))))) unset.push(path);
  }
  return unset;
}

function omit(group: ConfigValues, names: ReadonlySet<string>): ConfigValues {
  return Object.fromEntries(Object.entries(group).filter(([name]) => !names.has(name)));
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
