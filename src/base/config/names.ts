import type { StandardSchema } from '../core/standard-schema.js';
import { childOf, isGroup, keyOf, namesAlike, type Path } from './tree.js';

/** Reports a problem with the setting at `path`. */
export type Refuse = (path: Path, message: string) => void;

/**
 * A tree of the setting names that a schema uses. Standard Schema cannot list them, so they are discovered by
 * validating a Proxy that records property reads.
 */
export class Names {
  /** A subtree for each property that was read, including list items and record keys. */
  readonly #parts = new Map<string, Names>();
  /** The names that the schema declares, indexed by their normalized form. */
  readonly #declared = new Map<string, Set<string>>();

  /** Records the names that a schema reads from these settings. Returns whether any were new. */
  async learn(schema: StandardSchema, settings: unknown): Promise<boolean> {
    const known = this.#count();
    try {
      await schema['~standard'].validate(this.#noting(settings));
    } catch {
      // The real validation will report the error.
    }
    return this.#count() > known;
  }

  #count(): number {
    let count = this.#declared.size;
    for (const part of this.#parts.values()) count += 1 + part.#count();
    return count;
  }

  /**
   * Wraps a value in a recording Proxy. Lookups also match other spellings, so that the schema goes on to read the
   * nested names.
   */
  #noting(value: unknown): unknown {
    if (!Array.isArray(value) && !isGroup(value)) return value;
    let wasListed = false;
    const read = (key: string | symbol): unknown => {
      if (typeof key === 'symbol' || !isSetting(value, key)) return Reflect.get(value, key);
      if (isGroup(value) && !(wasListed && Object.hasOwn(value, key)))
        this.#declared.set(keyOf([key]), (this.#declared.get(keyOf([key])) ?? new Set<string>()).add(key));
      const part = this.#parts.get(key) ?? new Names();
      this.#parts.set(key, part);
      return part.#noting(childOf(value, key));
    };
    return new Proxy(value, {
      get: (_, key) => read(key),
      has: (_, key) => read(key) !== undefined,
      ownKeys: () => {
        wasListed = true;
        return Reflect.ownKeys(value);
      },
    });
  }

  #spellingOf(name: string): string {
    const [only = name, ...others] = this.#declared.get(keyOf([name])) ?? [];
    return others.length === 0 ? only : name;
  }

  #at(path: Path): Names | undefined {
    return path.reduce<Names | undefined>((names, name) => names && names.#parts.get(names.#spellingOf(name)), this);
  }

  /** Converts the names in the value at `path` to the schema's spelling. */
  rename(value: unknown, refuse: Refuse, path: Path = []): unknown {
    const known = this.#at(path);
    if (known === undefined) return value;
    if (Array.isArray(value)) return value.map((item, i) => this.rename(item, refuse, [...path, `${i}`]));
    if (!isGroup(value)) return value;
    const group = new Map<string, unknown>();
    for (const [name, item] of Object.entries(value)) {
      const right = known.#spellingOf(name);
      if (group.has(right)) refuse([...path, right], 'appears twice with different spellings; remove one');
      group.set(right, this.rename(item, refuse, [...path, right]));
    }
    return Object.fromEntries(group);
  }

  /** Whether the schema declares the last name of a path. */
  declares(path: Path): boolean {
    const group = this.#at(path.slice(0, -1));
    return group !== undefined && group.#declared.has(keyOf(path.slice(-1)));
  }

  /** The paths of settings that the schema never reads. Most are typos. */
  unknown(value: unknown, path: Path = []): Path[] {
    if (!Array.isArray(value) && !isGroup(value)) return [];
    return Object.entries(value).flatMap(([name, part]) => {
      const known = this.#parts.get(name);
      if (known !== undefined) return known.unknown(part, [...path, name]);
      return this.#declared.size === 0 ? [] : [[...path, name]];
    });
  }
}

/** Excludes the methods of arrays and objects, and `then`, which `await` reads. */
function isSetting(value: object, key: string): boolean {
  if (Array.isArray(value)) return /^\d/.test(key);
  return Object.hasOwn(value, key) || !(key in Object.prototype || key === 'then');
}

/**
 * Converts names from environment variables to the spelling used in the other sources. A variable name cannot
 * distinguish the record keys `big_corp` and `big-corp`.
 */
export function spellAs(written: unknown, value: unknown, refuse: Refuse, path: Path = []): unknown {
  if (!(isGroup(written) || Array.isArray(written)) || !isGroup(value)) return value;
  const parts = Object.entries(value).map(([name, part]) => {
    const alike = Object.hasOwn(written, name) ? [name] : namesAlike(name, written, () => Object.keys(written));
    if (alike.length > 1) refuse([...path, name], `matches several names: ${alike.join(', ')}; set it in a file`);
    const [right = name] = alike;
    return [right, spellAs(childOf(written, right), part, refuse, [...path, right])];
  });
  return Object.fromEntries(parts);
}
