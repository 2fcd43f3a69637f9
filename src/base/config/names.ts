import type { StandardSchema } from '../core/standard-schema.js';
import { childOf, isGroup, keyOf, namesAlike, type Path } from './tree.js';

/** Is called for each mistake. */
export type Refuse = (path: Path, message: string) => void;

/**
 * The names by which a schema asks for the parts of a value. Schemas do not list them, so they are given settings that note what is
 * read.
 */
export class Names {
  /** All that was read, also items of lists and keys of records. */
  readonly #parts = new Map<string, Names>();
  /** The names that the schema itself spells, by their `keyOf`. */
  readonly #declared = new Map<string, Set<string>>();

  /** Notes what a schema reads of these settings. Returns whether that was more than before. */
  async learn(schema: StandardSchema, settings: unknown): Promise<boolean> {
    const known = this.#count();
    try {
      await schema['~standard'].validate(this.#noting(settings));
    } catch {
      // What is wrong shows when the settings themselves are checked.
    }
    return this.#count() > known;
  }

  #count(): number {
    let count = this.#declared.size;
    for (const part of this.#parts.values()) count += 1 + part.#count();
    return count;
  }

  /** A name that is spelled differently is found all the same, so that the names below it are asked for, too. */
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

  /** What stands at a path, under the names of the schema. */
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

  /** Whether the schema spells the last name of a path itself. */
  declares(path: Path): boolean {
    const group = this.#at(path.slice(0, -1));
    return group !== undefined && group.#declared.has(keyOf(path.slice(-1)));
  }

  /** The settings that the schema does not ask for, and so ignores: most are misspelled. */
  unknown(value: unknown, path: Path = []): Path[] {
    if (!Array.isArray(value) && !isGroup(value)) return [];
    return Object.entries(value).flatMap(([name, part]) => {
      const known = this.#parts.get(name);
      if (known !== undefined) return known.unknown(part, [...path, name]);
      return this.#declared.size === 0 ? [] : [[...path, name]];
    });
  }
}

/** Not the methods of lists and objects, nor what `await` looks for. */
function isSetting(value: object, key: string): boolean {
  if (Array.isArray(value)) return /^\d/.test(key);
  return Object.hasOwn(value, key) || !(key in Object.prototype || key === 'then');
}

/** A variable cannot say whether a key of a record is `big_corp` or `big-corp`: so it gets the spelling of the other sources. */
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
