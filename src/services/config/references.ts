/**
 * Expands `${...}` references in the merged settings. A reference names another setting or an environment variable, and
 * may have a default or a shell operator. A layer holds the values of one configuration source.
 */
import { parseReference, isVariableName, type ParsedReference } from './reference-syntax.ts';
import type { ReportProblem } from './schema-names.ts';
import type { ConfigLayer, ConfigValues, Definition } from './source.ts';
import { findTooDeep, isGroup, MAX_DEPTH, pathKey, TOO_DEEP, valueAt, type Path } from './tree.ts';

/**
 * Limits the expanded size, in characters and values. A few lines of references could otherwise expand to gigabytes.
 */
const MAX_EXPANDED_SIZE = 10_000_000;
/** The maximum length of a chain of references. */
const MAX_CHAIN_LENGTH = 100;

/** Matches text that is ambiguous after a setting's `:-` or `:+`: a signed number, or an offset such as `-05:00`. */
const AMBIGUOUS_NUMBER = /^(?!0$)\d+(?:[.:]\d+)?$/;
const SIGN_HINT = 'write ${name:5} for a default of five, or ${name:--5} for minus five';
/** Matches a name after a `$`, as a shell reads it. It leaves out `$_`, since shells always set that variable. */
const BARE_NAME = /(?<=\$)(?:[a-z]\w*|_\w+)/gi;
/** Matches what is plainly a variable even if it is not set: `$TOKEN` as a whole value, or `$DB_USER` in one. */
const PLAIN_VARIABLE = /^\$[A-Z][A-Z\d_]*$|(?<![\w$])\$[A-Z][A-Z\d]*_[A-Z\d_]+\b/;
const BARE_NAME_PROBLEM =
  'has a $ before the name of a variable; write ${NAME} for its value, or ${$}NAME for the text';

/** A resolved `${...}` reference: the setting at `from` refers to the setting at `to`. */
export interface Reference {
  readonly from: Path;
  readonly to: Path;
}

/** Records that the setting at `path` contains the value of the variable or setting `name`. */
export interface ValueUse {
  readonly path: Path;
  readonly name: string;
  readonly value: unknown;
  /** The variable of a `.env` file whose value contains the reference, if it is not in the setting itself. */
  readonly within?: string | undefined;
}

/** Where a string that is being expanded was defined: its config source and, for a `.env` file, its line. */
interface Origin {
  readonly layer: ConfigLayer | undefined;
  readonly definition: Definition | undefined;
  /** The name of the variable, if a reference to it is being expanded. */
  readonly variable?: string;
}

interface Expansion {
  readonly value: unknown;
  /** The size of the expanded value, in characters and values. */
  readonly size: number;
}

const FAILED: Expansion = { value: undefined, size: 0 };

/**
 * Replaces references with the values of settings and variables: `${database.host}`, `${port:8080}`, `${HOST:-db}`.
 * `$${` is the escape for a literal `${`, and `${$}` for a literal `$`.
 */
export class ReferenceResolver {
  /** The references between settings that were resolved. */
  readonly resolvedReferences: Reference[] = [];
  readonly uses: ValueUse[] = [];
  /** The warnings of the `.env` lines that were used. */
  readonly warnings = new Set<string>();
  readonly #settings: ConfigValues;
  /** The layers in order of precedence: the last source comes first. */
  readonly #layers: readonly ConfigLayer[];
  readonly #reportProblem: ReportProblem;
  /** The expanded value of each setting, by path. An expansion in progress is marked, to detect cycles. */
  readonly #settingExpansions = new Map<string, Expansion | 'expanding'>();
  /** Caches the expanded value of each variable definition. */
  readonly #definitionExpansions = new Map<Definition, Expansion>();
  /** Variables that were assigned by `${A:=x}`. */
  readonly #assignedVariables = new Map<string, Expansion>();
  /** The settings and variables that are being expanded, innermost last. */
  readonly #stack: Origin[] = [];
  #chainLength = 0;
  /** How many groups and lists are being expanded, through all references. */
  #depth = 0;

  /** Creates a resolver for the merged settings. */
  constructor(settings: ConfigValues, layers: readonly ConfigLayer[], reportProblem: ReportProblem) {
    this.#settings = settings;
    this.#layers = layers.toReversed();
    this.#reportProblem = reportProblem;
  }

  /**
   * Returns the settings with their references expanded.
   *
   * @param isUnknown - whether a name stays as it is. A reference to it still gets its expanded value
   */
  resolve(isUnknown: (path: Path) => boolean): ConfigValues {
    const resolveKnown = (path: Path, value: unknown): Expansion => {
      if (isUnknown(path)) return { value, size: 1 };
      if (typeof value === 'string') return this.#resolveAt(path, value);
      return this.#limitSize(path, this.#resolveChildren(value, path, resolveKnown));
    };
    const settings = (resolveKnown([], this.#settings).value ?? {}) as ConfigValues;
    const tooDeep = findTooDeep(settings);
    if (tooDeep !== undefined) this.#reportProblem(tooDeep, TOO_DEEP);
    return settings;
  }

  #limitSize(path: Path, expansion: Expansion): Expansion {
    return expansion.size > MAX_EXPANDED_SIZE ? this.#fail(path, 'is too large after expansion') : expansion;
  }

  #resolveAt(path: Path, value: unknown): Expansion {
    const key = JSON.stringify(path);
    const cached = this.#settingExpansions.get(key);
    if (cached === 'expanding') return this.#fail(path, 'refers to itself');
    if (cached !== undefined) return cached;
    this.#settingExpansions.set(key, 'expanding');
    const found = typeof value === 'string' ? this.#resolveSetting(value, path) : this.#resolveChildren(value, path);
    const resolved = this.#limitSize(path, found);
    this.#settingExpansions.set(key, resolved);
    return resolved;
  }

  #fail(path: Path, message: string): Expansion {
    this.#reportProblem(path, message);
    return FAILED;
  }

  #resolveChildren(
    value: unknown,
    path: Path,
    resolve = (at: Path, part: unknown) => this.#resolveAt(at, part),
  ): Expansion {
    if (!Array.isArray(value) && !isGroup(value)) return { value, size: 1 };
    if (this.#depth > MAX_DEPTH) return this.#fail(path.slice(0, 3), TOO_DEEP);
    this.#depth++;
    const parts = Object.entries(value).map(([name, part]) => [name, resolve([...path, name], part)] as const);
    this.#depth--;
    const size = parts.reduce((sum, [, part]) => sum + part.size, 1);
    if (Array.isArray(value)) return { value: parts.map(([, part]) => part.value), size };
    return { value: Object.fromEntries(parts.map(([name, part]) => [name, part.value])), size };
  }

  #resolveSetting(text: string, path: Path): Expansion {
    const layer = this.#layers.find(({ values }) => valueAt(values, path) !== undefined);
    const name = layer?.variableOf?.(path);
    const resolved = this.#expandFrom({ layer, definition: layer?.definitions?.get(name ?? '')?.at(-1) }, text, path);
    if (name !== undefined) this.uses.push({ path, name, value: resolved.value });
    return resolved;
  }

  #expandFrom(origin: Origin, text: string, path: Path): Expansion {
    const { problem, warning, isLiteral = false } = origin.definition ?? {};
    if (problem !== undefined) return this.#fail(path, problem);
    if (warning !== undefined) this.warnings.add(warning);
    this.#stack.push(origin);
    // Some tools expand `$NAME` and others do not. Unless the variable exists, it is text, as in a password.
    const bareNames = origin.layer?.isFile === true && !isLiteral ? (text.match(BARE_NAME) ?? []) : [];
    const isSet = (name: string): boolean => this.#originOf(name)?.layer?.variables?.[name] !== undefined;
    const isAmbiguous = bareNames.length > 0 && (PLAIN_VARIABLE.test(text) || bareNames.some(isSet));
    const resolved = isAmbiguous ? this.#fail(path, BARE_NAME_PROBLEM) : this.#expand(text, path);
    this.#stack.pop();
    return resolved;
  }

  #expand(text: string, path: Path): Expansion {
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
      const end = findClosingBrace(text, at);
      // Keep an unclosed `${` in an environment variable as literal text, because a generated password may contain it
      // by chance.
      if (end < 0 && this.#isInEnvironment)
        return { value: result + text.slice(start), size: text.length + result.length };
      if (end < 0) return this.#fail(path, 'has a reference without a closing }; write $${ for the text ${');
      if (this.#chainLength === MAX_CHAIN_LENGTH)
        return this.#fail(path, `has a chain of over ${MAX_CHAIN_LENGTH} references`);
      this.#chainLength++;
      const found = this.#evaluateReference(text.slice(at, end), path);
      this.#chainLength--;
      if (found.value === undefined || (start === 0 && end === text.length - 1)) return found;
      if (typeof found.value === 'object') return this.#fail(path, 'inserts an object or a list into a string');
      result += `${found.value as string | number}`;
      if (result.length > MAX_EXPANDED_SIZE) return this.#fail(path, 'is too large after expansion');
      at = end + 1;
    }
    return { value: result + text.slice(at), size: text.length + result.length };
  }

  /** Whether the string being expanded comes from the process environment, as opposed to a file. */
  get #isInEnvironment(): boolean {
    const layer = this.#stack.at(-1)?.layer;
    return layer?.variableOf !== undefined && layer.definitions === undefined;
  }

  /** Returns the value of one reference, after applying its operator. */
  #evaluateReference(reference: string, from: Path): Expansion {
    if (reference === '$') return { value: '$', size: 1 };
    const parsed = parseReference(
      reference,
      (name) => this.#settingOf(name) !== null || this.#originOf(name) !== undefined,
    );
    if (parsed === null) return this.#fail(from, 'uses shell syntax that is not supported; write $${ for the text ${');
    const { name, operator, operand } = parsed;
    const found = this.#find(parsed, from);
    if (found === FAILED) return found;
    // As in a shell, the two-character operators (`:-`, `:+`, `:=`, `:?`) treat an empty value as unset.
    const isSet = found !== null && !(found.value === '' && operator.length === 2);
    if (isSet && !operator.endsWith('+')) {
      this.uses.push({ path: from, name, value: found.value, within: this.#stack.at(-1)?.variable });
      return found;
    }
    // For a variable, these operators are the shell's. For a setting, `${retries:-1}` may also mean minus one.
    if ((operator === ':-' || operator === ':+') && !isVariableName(name) && AMBIGUOUS_NUMBER.test(operand))
      return this.#fail(from, `has ${operator} before a number, which may be a sign; ${SIGN_HINT}`);
    if (operator.endsWith('+')) return this.#expand(isSet ? operand : '', from);
    if (operator.endsWith('?')) return this.#fail(from, `needs ${name}: ${operand || 'set it'}`);
    // Leave the name out of the message: it may be part of a password that happens to contain `${`.
    if (operator === '') return this.#fail(from, 'refers to an unknown setting or variable; write $${ for the text ${');
    const fallback = this.#expand(operand, from);
    if (operator.endsWith('=')) this.#assignedVariables.set(name, fallback);
    return fallback;
  }

  /** Looks up the setting or variable that a reference names; null if there is none. */
  #find(reference: ParsedReference, from: Path): Expansion | null {
    const { name, operator } = reference;
    const to = name.split('.');
    // In `port: ${PORT}`, PORT is the variable and not the setting itself.
    const setting = pathKey(to) === pathKey(from) ? null : this.#settingOf(name);
    const isRedefined = (this.#stack.at(-1)?.layer?.definitions?.get(name)?.length ?? 0) > 1;
    // A variable takes precedence, unless a top-level setting has exactly this name and the current file does not
    // define the variable more than once.
    if (setting === null || isRedefined || !Object.hasOwn(this.#settings, name)) {
      const variable = this.#resolveVariable(name, from) ?? this.#resolveServiceLink(reference);
      if (variable !== null || setting === null) return variable;
      if (isVariableName(name)) {
        const remedy = `to refer to the setting, write \${${name.toLowerCase()}}`;
        return operator === '' ? this.#fail(from, `the variable ${name} is not set; ${remedy}`) : null;
      }
    }
    if (!operator.endsWith('+')) this.resolvedReferences.push({ from, to });
    return this.#resolveAt(to, setting);
  }

  /**
   * Looks up a setting by its dotted name. Returns null both for a missing setting and for a `null` value, so the
   * reference's default applies in either case.
   */
  #settingOf(name: string): unknown {
    return valueAt(this.#settings, name.split('.')) ?? null;
  }

  /**
   * Finds the last source that defines a variable. Within one file, the nearest preceding definition wins, as in a
   * shell, or else the last definition. In `PATH=${PATH}:/bin`, the reference never means its own line.
   */
  #originOf(name: string): Origin | undefined {
    const current = this.#stack.at(-1);
    for (const layer of this.#layers) {
      if (!Object.hasOwn(layer.variables ?? {}, name)) continue;
      const definitions = layer.definitions?.get(name);
      if (definitions === undefined) return { layer, definition: undefined };
      const line = (layer === current?.layer ? current.definition?.line : undefined) ?? Infinity;
      if (definitions[0]!.line === line) continue;
      const definition = definitions.findLast((entry) => entry.line < line) ?? definitions.at(-1);
      if (!this.#stack.some((origin) => origin.definition === definition)) return { layer, definition };
    }
    return undefined;
  }

  /** Returns an address from Kubernetes, such as `REDIS_PORT=tcp://…`, unless the default shows that a port is meant. */
  #resolveServiceLink({ name, operator, operand }: ParsedReference): Expansion | null {
    if (/[-=:]$/.test(operator) && /^(?:\d*$|\$\{)/.test(operand)) return null;
    const value = this.#layers.find(({ serviceLinks }) => serviceLinks?.has(name))?.serviceLinks?.get(name);
    return value === undefined ? null : { value, size: 1 };
  }

  #resolveVariable(name: string, from: Path): Expansion | null {
    if (this.#assignedVariables.has(name)) return this.#assignedVariables.get(name)!;
    const { layer, definition } = this.#originOf(name) ?? {};
    if (definition === undefined) {
      const value = layer?.variables?.[name];
      return value === undefined ? null : { value, size: 1 };
    }
    if (!this.#definitionExpansions.has(definition))
      this.#definitionExpansions.set(
        definition,
        this.#expandFrom({ layer, definition, variable: name }, definition.template, from),
      );
    return this.#definitionExpansions.get(definition)!;
  }
}

/** The index of the `}` that closes the reference whose body begins at `start`; -1 if there is none. */
function findClosingBrace(text: string, start: number): number {
  for (let at = start, depth = 0; at < text.length; at++) {
    if (text[at] === '{') depth++;
    else if (text[at] === '}' && depth-- === 0) return at;
  }
  return -1;
}
