import type { ConfigValues } from './source.js';
import { isGroup, valueAt, type Path } from './tree.js';

/** How much references may make of settings, in characters and values: a few lines could grow to gigabytes. */
const MAX_WEIGHT = 10_000_000;
/** How many references may lead from one to the next. */
const MAX_STEPS = 100;

/** In a shell `${host:-db}` is `db`; here it would be `-db`. Before a digit the minus is a sign. */
const SHELL_DEFAULT = 'has :- in a reference; write ${name:default}';

/** A reference that was followed. */
export interface Reference {
  readonly from: Path;
  readonly to: Path;
}

interface Resolved {
  readonly value: unknown;
  readonly weight: number;
}

const NOTHING: Resolved = { value: undefined, weight: 0 };

/** Puts settings in the place of references to them: `${database.host}`, `${port:8080}`. `$${` is the text `${`. */
export class References {
  /** Those that were followed. */
  readonly followed: Reference[] = [];
  readonly #settings: ConfigValues;
  readonly #variables: ConfigValues;
  readonly #refuse: (path: Path, message: string) => void;
  readonly #resolved = new Map<string, Resolved | 'open'>();
  #steps = 0;

  /** @param refuse - called for each mistake */
  constructor(settings: ConfigValues, variables: ConfigValues, refuse: (path: Path, message: string) => void) {
    this.#settings = settings;
    this.#variables = variables;
    this.#refuse = refuse;
  }

  /** The settings without references. */
  resolve(): ConfigValues {
    return (this.#at([], this.#settings).value ?? {}) as ConfigValues;
  }

  #at(path: Path, value: unknown): Resolved {
    const key = JSON.stringify(path);
    const known = this.#resolved.get(key);
    if (known === 'open') return this.#mistake(path, 'refers to itself');
    if (known !== undefined) return known;
    this.#resolved.set(key, 'open');
    const found = typeof value === 'string' ? this.#text(value, path) : this.#parts(value, path);
    const resolved = found.weight > MAX_WEIGHT ? this.#mistake(path, 'grows too large by its references') : found;
    this.#resolved.set(key, resolved);
    return resolved;
  }

  #mistake(path: Path, message: string): Resolved {
    this.#refuse(path, message);
    return NOTHING;
  }

  #parts(value: unknown, path: Path): Resolved {
    if (!Array.isArray(value) && !isGroup(value)) return { value, weight: 1 };
    const parts = Object.entries(value).map(([name, part]) => [name, this.#at([...path, name], part)] as const);
    const weight = parts.reduce((sum, [, part]) => sum + part.weight, 1);
    if (Array.isArray(value)) return { value: parts.map(([, part]) => part.value), weight };
    return { value: Object.fromEntries(parts.map(([name, part]) => [name, part.value])), weight };
  }

  #text(text: string, path: Path): Resolved {
    let result = '';
    let at = 0;
    for (let start = text.indexOf('${'); start >= 0; start = text.indexOf('${', at)) {
      const isEscaped = start > at && text[start - 1] === '$';
      result += text.slice(at, isEscaped ? start - 1 : start);
      at = start + 2;
      if (isEscaped) {
        result += '${';
        continue;
      }
      const end = endOf(text, at);
      if (end < 0) return this.#mistake(path, 'has a reference without its }; write $${ for the text ${');
      if (this.#steps === MAX_STEPS) return this.#mistake(path, `has more than ${MAX_STEPS} references in a row`);
      this.#steps++;
      const found = this.#follow(text.slice(at, end), path);
      this.#steps--;
      if (found.value === undefined || (start === 0 && end === text.length - 1)) return found;
      if (typeof found.value === 'object') return this.#mistake(path, 'puts a group or a list into a text');
      result += `${found.value as string | number}`;
      if (result.length > MAX_WEIGHT) return this.#mistake(path, 'grows too large by its references');
      at = end + 1;
    }
    return { value: result + text.slice(at), weight: text.length + result.length };
  }

  /** What a reference stands for. `null` is taken for nothing, so that the default holds. */
  #follow(reference: string, from: Path): Resolved {
    const colon = reference.indexOf(':');
    const name = (colon < 0 ? reference : reference.slice(0, colon)).trim();
    const to = name.split('.');
    const setting = valueAt(this.#settings, to) ?? null;
    // In `port: ${PORT}`, PORT is the variable and not the setting itself.
    const isVariable = Object.hasOwn(this.#variables, name) && !Object.hasOwn(this.#settings, name);
    if (setting !== null && !isVariable) {
      this.followed.push({ from, to });
      return this.#at(to, setting);
    }
    if (isVariable) return { value: this.#variables[name], weight: 1 };
    if (colon >= 0 && /^:-(?!\d)/.test(reference.slice(colon))) return this.#mistake(from, SHELL_DEFAULT);
    if (colon >= 0) return this.#text(reference.slice(colon + 1), from);
    // Without the name: in a password, `${` may be by chance.
    return this.#mistake(from, 'refers to a setting that is not there; write $${ for the text ${');
  }
}

/** Where a reference ends that begins before a place; -1 when it does not. */
function endOf(text: string, start: number): number {
  for (let at = start, depth = 0; at < text.length; at++) {
    if (text[at] === '{') depth++;
    else if (text[at] === '}' && depth-- === 0) return at;
  }
  return -1;
}
