/**
 * Makes the three SQLite drivers agree on statements, parameters and rows. On their own, they variously ignore a second
 * statement, bind NULL for a missing value, take an object for named parameters, spread an array, and round integers.
 */
import { InvalidOptionError, QuorateError } from '../../core/errors.ts';

/** A prepared statement of `node:sqlite`, `better-sqlite3` or `libsql`. */
export interface PreparedStatement {
  readonly reader?: boolean;
  all(...values: unknown[]): unknown;
  run(...values: unknown[]): unknown;
  columns?(): readonly { readonly name: string }[];
  /** Only in `node:sqlite`. */
  setReadBigInts?(isOn: boolean): unknown;
  /** Only in `node:sqlite`. */
  setReturnArrays?(isOn: boolean): unknown;
  /** Not in `node:sqlite`. */
  safeIntegers?(isOn: boolean): unknown;
  /** Not in `node:sqlite`. */
  raw?(isOn: boolean): unknown;
  /** Only in `libsql`. */
  readonly stmt?: unknown;
}

/** One statement, ready for any driver. */
export interface ParsedStatement {
  /**
   * Has only `?` placeholders, the one kind that all drivers bind alike. A comment after each keeps its original form for
   * {@link restoreColumnName}. Empty if there is no statement.
   */
  readonly text: string;
  /** For each placeholder, the position of its value, counted from 1, or its name. */
  readonly keys: readonly (number | string)[];
}

const COMMENT = String.raw`--[^\n]*|/\*[^]*?(?:\*/|$)`;
/** Matches quoted text and comments, which are skipped, and captures placeholders. */
const TOKEN = /* @__PURE__ */ (() =>
  new RegExp(
    String.raw`'[^']*'|"[^"]*"|\x60[^\x60]*\x60|\[[^\]]*\]|${COMMENT}|;|(\?\d*|(?:[:@]|(?<![\w$\x80-\uffff])\$)[\w$\x80-\uffff]+)`,
    'g',
  ))();
const COMMENTS = /* @__PURE__ */ new RegExp(COMMENT, 'g');
const TRIGGER = /^[\s;]*(?:EXPLAIN\s+(?:QUERY\s+PLAN\s+)?)?CREATE\s+(?:TEMP(?:ORARY)?\s+)?TRIGGER\b/i;

/** An object may give a named value with or without the sign of its placeholder. */
const NAME_PREFIXES = ['', ':', '@', '$'];

const withoutComments = (text: string): string => text.replace(COMMENTS, ' ');
const isBlank = (text: string): boolean => /^[\s;]*$/.test(withoutComments(text));

/** @throws QuorateError with code `invalid-option` if the text has several statements */
export function parseStatement(source: string): ParsedStatement {
  if (source.includes('\0')) throw new InvalidOptionError('the SQL', source, 'free of NUL, where SQLite stops reading');
  const keys: (number | string)[] = [];
  let [text, copiedTo, partStart, highest, end] = ['', 0, 0, 0, source.length];
  for (const { 0: token, 1: placeholder, index } of source.matchAll(TOKEN)) {
    if (placeholder !== undefined) {
      const name = placeholder.slice(1);
      const key = name === '' ? highest + 1 : /^[?$]\d+$/.test(placeholder) ? Number(name) : name;
      if (typeof key === 'number') highest = Math.max(highest, key);
      keys.push(key);
      text += source.slice(copiedTo, index) + (placeholder === '?' ? '?' : `?/*${placeholder}*/`);
      copiedTo = index + token.length;
    } else if (token === ';') {
      const code = withoutComments(source.slice(0, index));
      const lastPart = withoutComments(source.slice(partStart, index)).trim();
      partStart = index + 1;
      // The body of a trigger has semicolons. As in `sqlite3_complete`, only `; END;` ends it.
      if (TRIGGER.test(code) ? !/^END$/i.test(lastPart) : isBlank(code)) continue;
      end = index;
      break;
    }
  }
  if (!isBlank(source.slice(end))) {
    const remedy = "pass each to its own query call, or run the script with the handle's exec method";
    throw new QuorateError('invalid-option', `the SQL has several statements, and SQLite runs only one; ${remedy}`);
  }
  text += source.slice(copiedTo, end);
  return { text: !/^\s*\w/.test(text) && isBlank(text) ? '' : text, keys };
}

/**
 * Checks and converts the values of a statement, and returns the arguments for its `all` or `run`.
 *
 * @throws InvalidOptionError if a value is missing or left over, or SQLite cannot store it
 */
export function argumentsFor(
  prepared: PreparedStatement,
  { keys }: ParsedStatement,
  values: readonly unknown[],
): unknown[] {
  const isNamed = typeof keys[0] === 'string';
  const count = isNamed ? 1 : keys.reduce<number>((highest, key) => Math.max(highest, Number(key) || 0), 0);
  if (values.length !== count)
    throw new InvalidOptionError('the number of SQL values', values.length, isNamed ? '1: an object' : `${count}`);
  const parameters = keys.map((key) => {
    const holder = isNamed ? (Object(values[0]) as object) : values;
    const field =
      typeof key === 'number' ? key - 1 : NAME_PREFIXES.map((sign) => sign + key).find((name) => name in holder);
    if (field === undefined || field === -1 || isNamed === (typeof key === 'number'))
      throw new InvalidOptionError(`SQL parameter ${key}`, undefined, 'among the values');
    return toParameter(key, Reflect.get(holder, field), prepared.stmt !== undefined);
  });
  return prepared.safeIntegers ? [parameters] : parameters; // libsql mistakes a lone null or Buffer for named parameters
}

function toParameter(key: number | string, value: unknown, isLibsql: boolean): unknown {
  const refuse = (allowed: string): never => {
    throw new InvalidOptionError(`SQL parameter ${key}`, value, allowed);
  };
  switch (typeof value) {
    case 'string':
      return isLibsql && value.includes('\0') ? refuse('free of NUL, where libsql cuts a string; pass bytes') : value;
    case 'number':
      return Number.isNaN(value) ? refuse('a number that SQLite can store, or null') : value;
    case 'boolean':
      return Number(value);
    case 'bigint':
      return BigInt.asIntN(64, value) === value ? value : refuse('a signed 64-bit integer');
    default:
      if (value === null || value === undefined) return null;
      return (
        toBuffer(value) ??
        refuse('a string, number, bigint, boolean, bytes or null in SQLite; use toISOString() or JSON.stringify()')
      );
  }
}

/** Returns bytes as a `Buffer`, as the PostgreSQL and MySQL drivers do, and `undefined` for other values. */
function toBuffer(value: unknown): Uint8Array | undefined {
  // eslint-disable-next-line no-restricted-globals -- every runtime with a SQLite driver has it
  const { Buffer } = globalThis;
  if (ArrayBuffer.isView(value)) return Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  // `instanceof` fails in Jest, where the driver's objects come from another realm.
  const isArrayBuffer = Object.prototype.toString.call(value) === '[object ArrayBuffer]';
  return isArrayBuffer ? Buffer.from(value as ArrayBuffer) : undefined;
}

/** SQLite names a column after the text of its expression, in which {@link parseStatement} has replaced placeholders. */
export const restoreColumnName = (name: string): string => name.replace(/\?\/\*([?:@$][^*]+)\*\//g, '$1');

/** Whether a statement returns rows. If a custom handle does not say, its `all` must run any statement. */
export const returnsRows = (prepared: PreparedStatement): boolean =>
  prepared.reader ?? prepared.columns?.().length !== 0;

/** Runs a statement that returns no rows. Returns the count of changed rows, unless a custom handle has none. */
export function countChanges(prepared: PreparedStatement, args: readonly unknown[]): number | undefined {
  prepared.setReadBigInts?.(true); // or `node:sqlite` throws after the write, if the last row id is too large for a number
  const { changes } = Object(prepared.run(...args)) as { readonly changes?: number | bigint };
  return changes === undefined ? undefined : Number(changes);
}

const MAX_SAFE = /* @__PURE__ */ BigInt(Number.MAX_SAFE_INTEGER);

/**
 * Creates the function that runs a statement of a handle, and returns its rows as plain objects or
 * arrays. An integer is a bigint if a number would round it, or if the handle is set to return bigints.
 */
export function rowReader(handle: {
  prepare(text: string): unknown;
}): (prepared: PreparedStatement, args: readonly unknown[], asArrays?: boolean) => unknown[] {
  let keepsBigInts: boolean | undefined;
  const toValue = (value: unknown): unknown => {
    if (typeof value === 'object') return value && (toBuffer(value) ?? value);
    if (typeof value !== 'bigint' || value > MAX_SAFE || value < -MAX_SAFE) return value;
    keepsBigInts ??= Object.values(((handle.prepare('SELECT 1') as PreparedStatement).all() as object[])[0]!)[0] === 1n;
    return keepsBigInts ? value : Number(value);
  };
  return (prepared, args, asArrays = false) => {
    prepared.setReadBigInts?.(true);
    prepared.safeIntegers?.(true);
    // Arrays, because the drivers create objects slowly, and without a prototype in `node:sqlite`.
    prepared.setReturnArrays?.(true);
    prepared.raw?.(true);
    const rows = prepared.all(...args) as unknown[][];
    if (!Array.isArray(rows[0])) return rows; // none, or the objects of a custom handle
    if (asArrays) return rows.map((values) => values.map(toValue));
    const names = prepared.columns!().map(({ name }) => restoreColumnName(name));
    return rows.map((values) => {
      const row: Record<string, unknown> = {};
      for (let at = 0; at < names.length; at++) row[names[at]!] = toValue(values[at]);
      return row;
    });
  };
}
