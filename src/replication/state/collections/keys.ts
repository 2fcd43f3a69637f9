import { describeValue, InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { isObject } from '../../../core/is-object.ts';
import { checkKey, type Key } from '../../../core/key.ts';
import { checkOptionKeys } from '../../../core/options.ts';

/**
 * The key of a map entry: a number, a string, or a tuple of these, such as `['ann', 7]`. Numbers sort first, then
 * strings, then tuples. Tuples are compared part by part, and a tuple sorts before longer tuples that begin with it.
 */
export type StateKey = Key | readonly Key[];

/** The prefix of a key: the start of a string, or the first parts of a tuple. */
export type KeyPrefix<K> = K extends readonly [infer First, ...infer Rest]
  ? readonly [] | readonly [First, ...Extract<KeyPrefix<Rest>, readonly unknown[]>]
  : K extends readonly Key[]
    ? Readonly<K>
    : K extends string
      ? string
      : never;

/**
 * Which entries a loop visits.
 *
 * @typeParam Bound - what `from` and `to` are; an ordered map also takes a {@link KeyPrefix}
 */
export interface Range<K, Bound = K> {
  /** The lower bound, inclusive. @defaultValue none: the range starts at the lowest key */
  readonly from?: Bound;
  /** The upper bound, exclusive. @defaultValue none: the range includes the highest key */
  readonly to?: Bound;
  /** Only the keys that begin with this string, or with these parts of a tuple. @defaultValue all keys */
  readonly prefix?: KeyPrefix<K>;
  /** Whether the highest key comes first. @defaultValue `false` */
  readonly reverse?: boolean;
}

/** The keys from `from` (inclusive) to `to` (exclusive). `undefined` means unbounded. */
export interface Interval {
  readonly from: StateKey | undefined;
  readonly to: StateKey | undefined;
}

/** The empty tuple, used as a sentinel because it sorts after all numbers and strings. */
const AFTER_STRINGS: readonly never[] = [];

/** A sentinel that sorts after all keys. */
export const AFTER_ALL_KEYS: StateKey = [AFTER_STRINGS as never];

export function isTuple(key: unknown): key is readonly Key[] {
  return Array.isArray(key);
}

/**
 * Validates a key, and returns an immutable form that survives encoding unchanged.
 *
 * @throws QuorateError with code `invalid-key`
 */
export function checkStateKey<K extends StateKey>(key: K): K {
  if (typeof key === 'string' || Number.isFinite(key)) return checkKey(key as Key) as K;
  if (isTuple(key)) return Object.freeze(Array.from(key, checkPart)) as K;
  const allowed = 'a string, a finite number, or an array of these';
  throw new QuorateError('invalid-key', `the key is ${describeValue(key)}; it must be ${allowed}`);
}

/**
 * Converts a lookup key to the form in which keys are stored, by replacing lone surrogates. An invalid key is returned
 * unchanged, and matches no entry.
 */
export function normalizeKey<K>(key: K): K {
  if (typeof key === 'string') return key.toWellFormed() as K;
  const isIllFormed = isTuple(key) && key.some((part) => typeof part === 'string' && !part.isWellFormed());
  return isIllFormed ? (key.map(normalizeKey) as K) : key;
}

/** Normalizes the bounds of a range like stored keys. Returns the same object if nothing changes. */
export function normalizeRange<K>(range: Range<K> | undefined): Range<K> | undefined {
  let normalized = range;
  for (const name of ['from', 'to', 'prefix'] as const) {
    const original: unknown = range?.[name];
    const bound = name === 'prefix' ? normalizePrefix(original) : normalizeBound(original);
    if (bound !== original) normalized = { ...normalized, [name]: bound };
  }
  return normalized;
}

/**
 * Whether a bound holds a value that cannot be ordered among keys, such as a `Date`. It would match all keys or none.
 */
export function isUnordered(bound: unknown): boolean {
  if (isTuple(bound)) return bound.some(isUnordered);
  return bound !== undefined && bound !== null && typeof bound !== 'string' && typeof bound !== 'number';
}

/** Normalizes a prefix like a key. A trailing high surrogate is kept, since it is a prefix of a whole character. */
function normalizePrefix(prefix: unknown): unknown {
  return typeof prefix === 'string' && /[\uD800-\uDBFF]$/.test(prefix) ? prefix : normalizeKey(prefix);
}

/**
 * Normalizes all but the last part of a tuple bound. A string, or the last part of a tuple, only marks a position in
 * the order, so it stays unchanged.
 */
function normalizeBound(bound: unknown): unknown {
  if (!isTuple(bound)) return bound;
  const leading = bound.slice(0, -1);
  return normalizeKey(leading) === leading ? bound : [...normalizeKey(leading), bound.at(-1)];
}

function checkPart(part: Key, at: number): Key {
  if (typeof part === 'string' || Number.isFinite(part)) return checkKey(part);
  const problem = `part ${at} of the key is ${describeValue(part)}`;
  throw new QuorateError('invalid-key', `${problem}; it must be a string or a finite number`);
}

/**
 * Whether `a` sorts before `b`. Strings and numbers are compared in separate expressions, which engines optimize
 * better.
 */
export function isBefore(a: StateKey, b: StateKey): boolean {
  if (typeof a === 'string') return typeof b === 'string' ? a < b : isTuple(b);
  if (typeof a === 'number') return typeof b === 'number' ? a < b : true;
  if (!isTuple(a) || !isTuple(b)) return false;
  for (let at = 0; at < b.length; at++) {
    if (at === a.length) return true;
    if (a[at] !== b[at]) return isBefore(a[at]!, b[at]!);
  }
  return false;
}

export function isSameKey(a: StateKey | undefined, b: StateKey): boolean {
  return a === b || (isTuple(a) && isTuple(b) && a.length === b.length && a.every((part, at) => part === b[at]));
}

/**
 * Converts a key to a primitive for use in a `Map`. A tuple becomes its JSON, prefixed with a lone surrogate. Stored
 * string keys never contain lone surrogates, so they cannot collide with a tuple.
 */
export function identityOf(key: StateKey): Key {
  return isTuple(key) ? `\uDC00${JSON.stringify(key)}` : key;
}

/** Converts a range to an interval of keys. @throws InvalidOptionError */
export function intervalOf(range: Range<StateKey>): Interval {
  // A bare key would select the whole map, which a command might then delete.
  if (!isObject(range) || Array.isArray(range))
    throw new InvalidOptionError('range', range, 'an object such as { prefix } or { from, to }');
  checkOptionKeys('the range of an orderedMap', range, 'from to prefix reverse');
  const { from, to, prefix } = range as Partial<Interval> & {
    readonly prefix?: StateKey;
  };
  if (prefix === undefined) return { from, to };
  const end = prefixEnd(prefix);
  return {
    from: from === undefined || isBefore(from, prefix) ? prefix : from,
    to: to === undefined || isBefore(end, to) ? end : to,
  };
}

/** The exclusive upper bound of the keys with a prefix. */
function prefixEnd(prefix: StateKey): StateKey {
  if (isTuple(prefix)) return [...prefix, AFTER_STRINGS as never];
  if (typeof prefix !== 'string')
    throw new InvalidOptionError('prefix', prefix, 'a string, or the first parts of a tuple');
  let last = prefix.length - 1;
  while (prefix[last] === '\uFFFF') last--;
  return last < 0 ? AFTER_STRINGS : prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1);
}
