import type { StandardSchema } from '../../core/standard-schema.ts';
import { childOf, isGroup, pathKey, matchingNames, type Path } from './tree.ts';

/** Reports a problem with the setting at `path`. */
export type ReportProblem = (path: Path, message: string) => void;

/**
 * A tree of the setting names that a schema uses. Standard Schema cannot list them, so they are discovered by
 * validating a Proxy that records property reads.
 */
export class SchemaNames {
  /** A subtree for each property that was read, including list items and record keys. */
  readonly #children = new Map<string, SchemaNames>();
  /** The names that the schema declares, indexed by their normalized form. */
  readonly #declaredNames = new Map<string, Set<string>>();

  /** Records the names that a schema reads from these settings. Returns whether any were new. */
  async learn(schema: StandardSchema, settings: unknown): Promise<boolean> {
    const countBefore = this.#count();
    try {
      await schema['~standard'].validate(this.#track(settings));
    } catch {
      // This run only discovers names. The actual validation runs later, and reports the error.
    }
    return this.#count() > countBefore;
  }

  #count(): number {
    let count = this.#declaredNames.size;
    for (const part of this.#children.values()) count += 1 + part.#count();
    return count;
  }

  /**
   * Wraps a value in a Proxy that records which properties the schema reads. A read of `maxSize` also finds `max_size`,
   * so that the schema descends into that object and reveals its nested names.
   */
  #track(value: unknown): unknown {
    if (!Array.isArray(value) && !isGroup(value)) return value;
    let wasEnumerated = false;
    const read = (key: string | symbol): unknown => {
      if (typeof key === 'symbol' || !isSetting(value, key)) return Reflect.get(value, key);
      // A key that the schema found by enumerating the object, as for a record, is not a declared name.
      if (isGroup(value) && !(wasEnumerated && Object.hasOwn(value, key)))
        this.#declaredNames.set(
          pathKey([key]),
          (this.#declaredNames.get(pathKey([key])) ?? new Set<string>()).add(key),
        );
      const part = this.#children.getOrInsertComputed(key, () => new SchemaNames());
      return part.#track(childOf(value, key));
    };
    return new Proxy(value, {
      get: (_, key) => read(key),
      has: (_, key) => read(key) !== undefined,
      ownKeys: () => {
        wasEnumerated = true;
        return Reflect.ownKeys(value);
      },
    });
  }

  /** Returns the schema's spelling of a name, or the name itself unless exactly one declared name matches. */
  #spellingOf(name: string): string {
    const [only = name, ...others] = this.#declaredNames.get(pathKey([name])) ?? [];
    return others.length === 0 ? only : name;
  }

  #subtreeAt(path: Path): SchemaNames | undefined {
    return path.reduce<SchemaNames | undefined>(
      (names, name) => names && names.#children.get(names.#spellingOf(name)),
      this,
    );
  }

  /** Converts the names in the value at `path` to the schema's spelling. */
  rename(value: unknown, reportProblem: ReportProblem, path: Path = []): unknown {
    const subtree = this.#subtreeAt(path);
    if (subtree === undefined) return value;
    if (Array.isArray(value)) return value.map((item, i) => this.rename(item, reportProblem, [...path, `${i}`]));
    if (!isGroup(value)) return value;
    const group = new Map<string, unknown>();
    for (const [name, item] of Object.entries(value)) {
      const spelling = subtree.#spellingOf(name);
      if (group.has(spelling)) reportProblem([...path, spelling], 'appears twice with different spellings; remove one');
      group.set(spelling, this.rename(item, reportProblem, [...path, spelling]));
    }
    return Object.fromEntries(group);
  }

  /** Whether the schema declares the last name of a path. */
  declares(path: Path): boolean {
    const group = this.#subtreeAt(path.slice(0, -1));
    return group !== undefined && group.#declaredNames.has(pathKey(path.slice(-1)));
  }

  /** The paths that the schema declares within a group, at any depth. */
  declaredIn(path: Path): Path[] {
    const group = this.#subtreeAt(path);
    if (group === undefined) return [];
    return [...group.#declaredNames.values()].flatMap((names) =>
      [...names].flatMap((name) => [[], ...group.declaredIn([name])].map((rest) => [name, ...rest])),
    );
  }

  /** Whether the schema never reads this setting, or a group around it. */
  isUnknown([name, ...rest]: Path): boolean {
    if (name === undefined) return false;
    return this.#children.get(this.#spellingOf(name))?.isUnknown(rest) ?? this.#declaredNames.size > 0;
  }

  /** The paths of undeclared names, in groups where the schema declares others. The schema may still read them. */
  findUndeclared(value: unknown, path: Path = []): Path[] {
    if (!Array.isArray(value) && !isGroup(value)) return [];
    return Object.entries(value).flatMap(([name, part]) =>
      this.#declaredNames.size > 0 && !this.declares([name])
        ? [[...path, name]]
        : (this.#children.get(name)?.findUndeclared(part, [...path, name]) ?? []),
    );
  }

  /** The paths of settings that the schema never reads. */
  findUnknown(value: unknown, path: Path = []): Path[] {
    if (!Array.isArray(value) && !isGroup(value)) return [];
    return Object.entries(value).flatMap(([name, part]) => {
      const subtree = this.#children.get(name);
      if (subtree !== undefined) return subtree.findUnknown(part, [...path, name]);
      return this.#declaredNames.size === 0 ? [] : [[...path, name]];
    });
  }
}

/** Whether a property can be a setting. Built-in methods cannot, nor can the `then` that `await` looks up. */
function isSetting(value: object, key: string): boolean {
  if (Array.isArray(value)) return /^\d/.test(key);
  return Object.hasOwn(value, key) || !(key in Object.prototype || key === 'then');
}

/**
 * Converts names from environment variables to the spelling used in the other sources. A variable name cannot
 * distinguish the record keys `big_corp` and `big-corp`.
 */
export function matchSpelling(
  otherSettings: unknown,
  value: unknown,
  reportProblem: ReportProblem,
  path: Path = [],
): unknown {
  if (!(isGroup(otherSettings) || Array.isArray(otherSettings)) || !isGroup(value)) return value;
  const parts = Object.entries(value).map(([name, part]) => {
    const matches = Object.hasOwn(otherSettings, name)
      ? [name]
      : matchingNames(name, otherSettings, () => Object.keys(otherSettings));
    if (matches.length > 1)
      reportProblem([...path, name], `matches several names: ${matches.join(', ')}; set it in a file`);
    const [spelling = name] = matches;
    return [spelling, matchSpelling(childOf(otherSettings, spelling), part, reportProblem, [...path, spelling])];
  });
  return Object.fromEntries(parts);
}
