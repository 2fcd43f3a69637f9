import type { StandardSchema } from '../core/standard-schema.js';
import type { ConfigValues } from './source.js';
import { childOf, isGroup, namesAlike, type Path } from './tree.js';

/** The names by which a schema asks for the parts of a value. */
export interface Names {
  readonly parts: Map<string, Names>;
  /** Whether it takes parts by any name: then each name is right as it is. */
  takesAll: boolean;
}

const noNames = (): Names => ({ parts: new Map(), takesAll: false });

/**
 * The names that a schema asks for. Schemas do not list them, so this one is given settings that note what is read. A name that is
 * spelled differently is found all the same, so that the names below it are asked for, too.
 */
export async function namesOf(schema: StandardSchema, settings: ConfigValues): Promise<Names> {
  const names = noNames();
  try {
    await schema['~standard'].validate(noting(settings, names));
  } catch {
    // What is wrong shows when the settings themselves are checked.
  }
  return names;
}

function noting(value: unknown, names: Names): unknown {
  if (!Array.isArray(value) && !isGroup(value)) return value;
  const read = (key: string | symbol): unknown => {
    if (typeof key === 'symbol' || key in Object.prototype || (Array.isArray(value) && !/^\d/.test(key)))
      return Reflect.get(value, key);
    const known = names.parts.get(key) ?? noNames();
    if (!names.takesAll) names.parts.set(key, known);
    return noting(childOf(value, key), known);
  };
  return new Proxy(value, {
    get: (_, key) => read(key),
    has: (_, key) => read(key) !== undefined,
    ownKeys: () => {
      names.takesAll = true;
      return Reflect.ownKeys(value);
    },
  });
}

/** The settings of a layer under the names of the schema. */
export function rename(value: unknown, names: Names, refuse: (path: Path, message: string) => void): unknown {
  const walk = (part: unknown, known: Names | undefined, path: Path): unknown => {
    if (known === undefined) return part;
    if (Array.isArray(part)) return part.map((item, i) => walk(item, known.parts.get(`${i}`), [...path, `${i}`]));
    if (!isGroup(part)) return part;
    const group: Record<string, unknown> = {};
    for (const [name, item] of Object.entries(part)) {
      const right = spellingOf(name, known);
      if (Object.hasOwn(group, right)) refuse([...path, right], 'is there twice, with its name spelled in two ways');
      group[right] = walk(item, known.parts.get(right), [...path, right]);
    }
    return group;
  };
  return walk(value, names, []);
}

function spellingOf(name: string, { parts }: Names): string {
  if (parts.has(name)) return name;
  const alike = namesAlike(name, parts, () => Array.from(parts.keys()));
  return alike.length === 1 ? alike[0]! : name;
}

/** The settings that the schema does not ask for, and so ignores: most are misspelled. */
export function unknownNames(value: unknown, names: Names, path: Path = []): Path[] {
  if (!isGroup(value) || names.takesAll || names.parts.size === 0) return [];
  return Object.entries(value).flatMap(([name, part]) => {
    const known = names.parts.get(name);
    return known === undefined ? [[...path, name]] : unknownNames(part, known, [...path, name]);
  });
}
