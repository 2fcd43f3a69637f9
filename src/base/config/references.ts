import type { Refuse } from './names.js';
import { formOf, isVariableName, type Form } from './reference-forms.js';
import type { ConfigLayer, ConfigValues, Definition } from './source.js';
import { isGroup, keyOf, valueAt, type Path } from './tree.js';

/**
 * Limits the expanded size, in characters and values. A few lines of references could otherwise expand to gigabytes.
 */
const MAX_WEIGHT = 10_000_000;
/** The maximum length of a chain of references. */
const MAX_STEPS = 100;

/** Matches text that is ambiguous after `:-` or `:+`: it may be a signed number, or an offset such as `-05:00`. */
const NUMBER = /^(?!0$)\d+(?:[.:]\d+)?$/;
const SIGN_REMEDY = 'write ${name:5} for a default of five, or ${name: -5} for minus five';

/** A reference that was followed. */
export interface Reference {
  readonly from: Path;
  readonly to: Path;
}

/** Records that the setting at `path` contains the value of the variable or setting `name`. */
export interface Use {
  readonly path: Path;
  readonly name: string;
  readonly value: unknown;
}

/** The source of a string that is being expanded. */
interface Origin {
  readonly layer: ConfigLayer | undefined;
  readonly definition: Definition | undefined;
}

interface Resolved {
  readonly value: unknown;
  readonly weight: number;
}

const NOTHING: Resolved = { value: undefined, weight: 0 };

/**
 * Replaces references with the values of settings and variables: `${database.host}`, `${port:8080}`, `${HOST:-db}`.
 * `$${` is the escape for a literal `${`.
 */
export class References {
  /** The references between settings that were resolved. */
  readonly followed: Reference[] = [];
  readonly uses: Use[] = [];
  readonly #settings: ConfigValues;
  /** The layers in order of precedence: the last source comes first. */
  readonly #layers: readonly ConfigLayer[];
  readonly #refuse: Refuse;
  readonly #warn: Refuse;
  readonly #resolved = new Map<string, Resolved | 'open'>();
  /** Caches the expanded value of each variable definition. */
  readonly #expanded = new Map<Definition, Resolved>();
  /** Variables that were assigned by `${A:=x}`. */
  readonly #assigned = new Map<string, Resolved>();
  /** The settings and variables that are being expanded, innermost last. */
  readonly #open: Origin[] = [];
  #steps = 0;

  /** @param warn - called for each ambiguous reference */
  constructor(settings: ConfigValues, layers: readonly ConfigLayer[], refuse: Refuse, warn: Refuse) {
    this.#settings = settings;
    this.#layers = layers.toReversed();
    this.#refuse = refuse;
    this.#warn = warn;
  }

  /** Returns the settings with all references expanded. */
  resolve(): ConfigValues {
    return (this.#at([], this.#settings).value ?? {}) as ConfigValues;
  }

  #at(path: Path, value: unknown): Resolved {
    const key = JSON.stringify(path);
    const known = this.#resolved.get(key);
    if (known === 'open') return this.#mistake(path, 'refers to itself');
    if (known !== undefined) return known;
    this.#resolved.set(key, 'open');
    const found = typeof value === 'string' ? this.#setting(value, path) : this.#parts(value, path);
    const resolved = found.weight > MAX_WEIGHT ? this.#mistake(path, 'is too large after expansion') : found;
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

  #setting(text: string, path: Path): Resolved {
    const layer = this.#layers.find(({ values }) => valueAt(values, path) !== undefined);
    const name = layer?.variableOf?.(path);
    const resolved = this.#textAt({ layer, definition: layer?.definitions?.get(name ?? '')?.at(-1) }, text, path);
    if (name !== undefined) this.uses.push({ path, name, value: resolved.value });
    return resolved;
  }

  #textAt(origin: Origin, text: string, path: Path): Resolved {
    this.#open.push(origin);
    const resolved = this.#text(text, path);
    this.#open.pop();
    return resolved;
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
      // A generated password in an environment variable may contain `${` by chance.
      if (end < 0 && this.#isInEnvironment)
        return { value: result + text.slice(start), weight: text.length + result.length };
      if (end < 0) return this.#mistake(path, 'has a reference without a closing }; write $${ for the text ${');
      if (this.#steps === MAX_STEPS) return this.#mistake(path, `has a chain of over ${MAX_STEPS} references`);
      this.#steps++;
      const found = this.#follow(text.slice(at, end), path);
      this.#steps--;
      if (found.value === undefined || (start === 0 && end === text.length - 1)) return found;
      if (typeof found.value === 'object') return this.#mistake(path, 'inserts an object or a list into a string');
      result += `${found.value as string | number}`;
      if (result.length > MAX_WEIGHT) return this.#mistake(path, 'is too large after expansion');
      at = end + 1;
    }
    return { value: result + text.slice(at), weight: text.length + result.length };
  }

  get #isInEnvironment(): boolean {
    const layer = this.#open.at(-1)?.layer;
    return layer?.variableOf !== undefined && layer.definitions === undefined;
  }

  /** Returns the value of one reference, after applying its operator. */
  #follow(reference: string, from: Path): Resolved {
    const form = formOf(reference, (name) => this.#settingOf(name) !== null || this.#originOf(name) !== undefined);
    if (form === null) return this.#mistake(from, 'uses shell syntax that is not supported; write $${ for the text ${');
    const { name, operator, word } = form;
    const found = this.#find(form, from);
    if (found === NOTHING) return found;
    const isSet = found !== null && !(found.value === '' && operator.length === 2);
    if (isSet && !operator.endsWith('+')) {
      this.uses.push({ path: from, name, value: found.value });
      return found;
    }
    if ((operator === ':-' || operator === ':+') && NUMBER.test(word)) {
      const isMinusOne = operator + word === ':-1';
      if (!isVariableName(name) && (isMinusOne || operator === ':+')) {
        if (!isMinusOne) this.#warn(from, `has :+, which is read as a sign; ${SIGN_REMEDY}`);
        return found ?? this.#text(operator.slice(1) + word, from);
      }
      if (!isVariableName(name) || isMinusOne)
        return this.#mistake(from, `has :- before a number, which may be a minus sign; ${SIGN_REMEDY}`);
      this.#warn(from, `has ${operator} before a number, which is read as in a shell, not as a sign; ${SIGN_REMEDY}`);
    }
    if (operator.endsWith('+')) return this.#text(isSet ? word : '', from);
    if (operator.endsWith('?')) return this.#mistake(from, `needs ${name}: ${word || 'set it'}`);
    // Leave the name out of the message: it may be part of a password that happens to contain `${`.
    if (operator === '')
      return this.#mistake(from, 'refers to an unknown setting or variable; write $${ for the text ${');
    const fallback = this.#text(word, from);
    if (operator.endsWith('=')) this.#assigned.set(name, fallback);
    return fallback;
  }

  /** Looks up the setting or variable that a reference names; null if there is none. */
  #find({ name, operator, word }: Form, from: Path): Resolved | null {
    const to = name.split('.');
    // In `port: ${PORT}`, PORT is the variable and not the setting itself.
    const setting = keyOf(to) === keyOf(from) ? null : this.#settingOf(name);
    const isRedefined = (this.#open.at(-1)?.layer?.definitions?.get(name)?.length ?? 0) > 1;
    if (setting === null || isRedefined || !Object.hasOwn(this.#settings, name)) {
      const variable = this.#variable(name, from);
      if (variable !== null || setting === null) return variable;
      if (isVariableName(name)) {
        if (operator !== '' && typeof setting === 'string' && setting.includes(`\${${name}`)) return null;
        const taken = operator === '' ? 'is' : 'is not';
        const remedy = `to refer to the setting, write \${${name.toLowerCase()}}`;
        this.#warn(from, `the variable ${name} is not set, and the setting of that name ${taken} used; ${remedy}`);
        if (operator !== '') return null;
      }
    }
    if (!operator.endsWith('+') || NUMBER.test(word)) this.followed.push({ from, to });
    return this.#at(to, setting);
  }

  /** A setting that is `null` counts as missing, so the reference's default applies. */
  #settingOf(name: string): unknown {
    return valueAt(this.#settings, name.split('.')) ?? null;
  }

  /**
   * Finds the last source that defines a variable. Within one file, the nearest preceding definition wins, as in a
   * shell, or else the last definition. In `PATH=${PATH}:/bin`, the reference never means its own line.
   */
  #originOf(name: string): Origin | undefined {
    const here = this.#open.at(-1);
    for (const layer of this.#layers) {
      if (!Object.hasOwn(layer.variables ?? {}, name)) continue;
      const all = layer.definitions?.get(name);
      if (all === undefined) return { layer, definition: undefined };
      const line = (layer === here?.layer ? here.definition?.line : undefined) ?? Infinity;
      if (all[0]!.line === line) continue;
      const definition = all.findLast((one) => one.line < line) ?? all.at(-1);
      if (!this.#open.some((origin) => origin.definition === definition)) return { layer, definition };
    }
    return undefined;
  }

  #variable(name: string, from: Path): Resolved | null {
    if (this.#assigned.has(name)) return this.#assigned.get(name)!;
    const { layer, definition } = this.#originOf(name) ?? {};
    if (definition === undefined) {
      const value = layer?.variables?.[name];
      return value === undefined ? null : { value, weight: 1 };
    }
    if (!this.#expanded.has(definition))
      this.#expanded.set(definition, this.#textAt({ layer, definition }, definition.template, from));
    return this.#expanded.get(definition)!;
  }
}

/** The index of the `}` that closes the reference whose body begins at `start`; -1 if there is none. */
function endOf(text: string, start: number): number {
  for (let at = start, depth = 0; at < text.length; at++) {
    if (text[at] === '{') depth++;
    else if (text[at] === '}' && depth-- === 0) return at;
  }
  return -1;
}
