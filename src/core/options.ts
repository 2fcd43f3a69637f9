/** Validation of user options: checks of values, and detection of unknown or misspelled option names. */
import { InvalidOptionError, QuorateError } from './errors.ts';
import { isObject } from './is-object.ts';
import { resolveLogOption, resolveOnError, Reporter, processWarner, type Warner } from './report.ts';
import { findIntendedOption, isWithinEditDistance } from './spelling.ts';

const MAX_SAFE_INTEGER = 2 ** 53 - 1;

/** The range that {@link checkNumber} accepts. */
export interface NumberRange {
  /** The smallest value allowed. */
  readonly min: number;
  /** The largest value allowed. @defaultValue `Number.MAX_SAFE_INTEGER` */
  readonly max?: number;
  /** Whether fractions are refused. @defaultValue `true` */
  readonly integer?: boolean;
}

/**
 * Checks that an option is a number within a range, and returns it.
 *
 * @throws {@link InvalidOptionError} naming the option, the value and what is allowed
 */
export function checkNumber(name: string, value: unknown, range: NumberRange): number {
  const { min, max = MAX_SAFE_INTEGER, integer = true } = range;
  const isNumber = typeof value === 'number';
  if (isNumber && value >= min && value <= max && (!integer || Number.isInteger(value))) return value;
  const isFiniteOnly = max === Number.MAX_VALUE;
  const isUnbounded = isFiniteOnly || (max === MAX_SAFE_INTEGER && !(isNumber && value > max));
  const limit = isUnbounded ? `at least ${min}` : `from ${min} to ${max}`;
  throw new InvalidOptionError(name, value, `a ${integer ? 'whole ' : isFiniteOnly ? 'finite ' : ''}number ${limit}`);
}

/** Checks a duration or a rate, which may be a fraction, and returns it. @throws {@link InvalidOptionError} */
export function checkAtLeast(name: string, value: unknown, min: number): number {
  return checkNumber(name, value, { min, integer: false });
}

/**
 * Checks that an option is a boolean, and returns it.
 *
 * @throws {@link InvalidOptionError}
 */
export function checkBoolean(name: string, value: unknown): boolean {
  if (typeof value === 'boolean') return value;
  throw new InvalidOptionError(name, value, 'true or false');
}

/**
 * Checks that an option is a function, and returns it.
 *
 * @typeParam F - the type of the function
 * @param allowed - what it must be, for the error message
 * @throws {@link InvalidOptionError}
 */
export function checkFunction<F extends (...values: never[]) => unknown>(
  option: string,
  value: F,
  allowed = 'a function',
): F {
  if (typeof value === 'function') return value;
  throw new InvalidOptionError(option, value, allowed);
}

/**
 * Checks that the options of a call are an object, and returns them.
 *
 * @param allowed - describes the expected object and its required fields, for the error message
 * @throws {@link InvalidOptionError} when they are not an object
 */
export function checkOptions<Options extends object>(
  name: string,
  value: Options,
  allowed = 'an object of options',
): Options {
  if (isObject(value)) return value;
  throw new InvalidOptionError(name, value, allowed);
}

/**
 * Checks that an option is a list, and returns a copy. A string is rejected although it is iterable, since each of
 * its letters would count as an item.
 *
 * @param items - a plural noun for the items, for the error message
 * @throws {@link InvalidOptionError}
 */
export function checkList<Item>(name: string, value: Iterable<Item>, items: string): readonly Item[] {
  if (isObject(value) && Symbol.iterator in value) return [...value];
  throw new InvalidOptionError(name, value, `a list of ${items}, such as an array`);
}

/**
 * Like {@link checkList}, but returns an array itself. Use it for a list that the caller may extend later, such as
 * middleware, since a copy would drop the additions.
 */
export function checkLiveList<Item>(name: string, value: Iterable<Item>, items: string): readonly Item[] {
  return Array.isArray(value) ? (value as Item[]) : checkList(name, value, items);
}

/**
 * Checks that an option is a record, and returns its entries. A `Map`, a `Set` or an array is rejected, since it would
 * look empty or have the wrong keys.
 *
 * @param allowed - what it must be, for the error message
 * @throws {@link InvalidOptionError}
 */
export function checkRecord<Value>(
  name: string,
  value: Readonly<Record<string, Value>>,
  allowed: string,
): [string, Value][] {
  const type = Object.prototype.toString.call(value);
  if (type === '[object Object]') return Object.entries(value);
  const remedy = type === '[object Map]' ? '; use Object.fromEntries(map)' : '';
  throw new InvalidOptionError(name, value, `${allowed}${remedy}`);
}

type Split<Text, By extends string, Found = never> = Text extends `${infer First}${By}${infer Rest}`
  ? Split<Rest, By, Found | First>
  : Found | Text;
/** The union of the whitespace-separated words in a string literal type. */
type Words<Text> = Exclude<Split<Split<Text, '\n'>, ' '>, ''>;
type KeysOf<Options> = Options extends unknown ? keyof Options & string : never;
type SymmetricDifference<A, B> = Exclude<A, B> | Exclude<B, A>;
/** Causes a compile error that names every key that is in `Options` but not in `Keys`, or the reverse. */
type AllKeys<Options, Keys> = [SymmetricDifference<KeysOf<Options>, Words<Keys>>] extends [never]
  ? unknown
  : { missingOrExtra: SymmetricDifference<KeysOf<Options>, Words<Keys>> };

/**
 * Lowers an option's default value to a related limit that the user has set, so that the two do not conflict. An
 * invalid limit is ignored here, and reported when that option is validated.
 */
export function defaultUpTo(defaultValue: number, limit: number | undefined): number {
  return limit !== undefined && limit >= 1 && limit < defaultValue ? Math.floor(limit) : defaultValue;
}

/** Caches parsed key lists. All lists are string literals, so the cache is bounded. */
const keySets = /* @__PURE__ */ new Map<string, ReadonlySet<string>>();

/** Splits a whitespace-separated string literal into a cached set. */
function parseKeys(keys: string): ReadonlySet<string> {
  return keySets.get(keys) ?? keySets.set(keys, new Set(keys.trim().split(/\s+/))).get(keys)!;
}

/**
 * Refuses an option name that resembles a known one, since ignoring it would change a result. Any other unknown name
 * causes one warning, because programs pass whole sections of their settings. Values are never shown. Takes about 20 ns
 * per key. A primitive without I/O leaves this check to the types.
 *
 * @param apiName - the name of the public function or class that accepts the options
 * @param keys - all keys of `Options`, separated by whitespace; the compiler checks the list
 * @param warner - of the object whose method is called. Options with their own `log` use that instead.
 * @returns the options
 * @throws QuorateError with code `unknown-option`; InvalidOptionError for an invalid `log` or `onError`
 */
export function checkOptionKeys<Options extends object | undefined, const Keys extends string>(
  apiName: string,
  options: Options,
  keys: Keys & NoInfer<AllKeys<NonNullable<Options>, Keys>>,
  warner: Warner = processWarner,
): Options {
  if (!isObject(options)) return options;
  const knownKeys = parseKeys(keys);
  const values = options as Readonly<Record<string, unknown>>;
  // Some parts read these two only after their first failure, which is too late to refuse them.
  if (values['log'] !== undefined && knownKeys.has('log')) resolveLogOption(options);
  if (values['onError'] !== undefined && knownKeys.has('onError')) resolveOnError(options);
  for (const key of Object.keys(values)) {
    if (knownKeys.has(key) || values[key] === undefined) continue;
    const intended = findIntendedOption(key, values, [...knownKeys]);
    if (intended !== undefined) throw misspelledOptionError(apiName, key, intended);
    const problem = `${key} is not an option of ${apiName}, and is ignored`;
    const target = knownKeys.has('log') && values['log'] !== undefined ? new Reporter(options) : warner;
    target.warnOnce('unknown-option', problem, () => `${problem}; remove it, or look up the options in the API docs`);
  }
  return options;
}

/**
 * Refuses misspelled TLS options, which Node.js would silently ignore. Node.js has too many options to list, so only
 * near misses of the common ones are found.
 *
 * @throws QuorateError with code `unknown-option`
 */
export function checkTlsKeys(tls: object | undefined): void {
  const commonKeys = ['ca', 'cert', 'key', 'pfx', 'passphrase', 'servername', 'rejectUnauthorized', 'minVersion'];
  for (const [key, value] of Object.entries(tls ?? {})) {
    const intended = commonKeys.find((name) =>
      isWithinEditDistance(key.toLowerCase().replace(/_?(file|path)$/, ''), name.toLowerCase(), 1),
    );
    if (intended !== undefined && intended !== key && value !== undefined)
      throw misspelledOptionError('tls', key, intended);
  }
}

function misspelledOptionError(apiName: string, key: string, intended: string): QuorateError {
  return new QuorateError('unknown-option', `${key} is not an option of ${apiName}; did you mean ${intended}?`);
}

/** Picks the options that an inner component accepts, so that it does not warn about the others. */
export function pickOptions<Options extends object, const Keys extends string>(
  options: Options,
  keys: Keys,
): Pick<Options, Words<Keys> & keyof Options> {
  const knownKeys = parseKeys(keys);
  return Object.fromEntries(Object.entries(options).filter(([key]) => knownKeys.has(key))) as never;
}
