import { InvalidOptionError } from '../../../base/core/errors.js';
import { hashKey128 } from '../../../base/hashing/key.js';
import type { SqlDialect } from '../../../io/sql/database.js';

/** The table that numbers the changes of all branches. */
export const LOG = 'quorate_undo';

/** The remedy where programs that share a table each have a log. */
export const SHARE_LOG = 'give all programs that install it or run branches on it the same default schema or database';

/** The table that tells triggers of SQLite, which has no settings, for which branch they record. It has a row only within a transaction. */
export const CURRENT = 'quorate_branch';

/** Stands for the transaction when triggers must neither record nor lock; earlier releases undo so. The space at the end makes it no id. */
export const UNRECORDED = 'quorate undoes ';

/** The name of a user's table, and the names of what records its changes. */
export interface TableName {
  /** As the log and messages show it; {@link parseName} reads it again. */
  readonly text: string;
  /** Both as the catalog has them. */
  readonly schema: string | null;
  readonly table: string;
  /** As statements need it. */
  readonly sql: string;
  /** The schema and a dot for statements, or nothing. */
  readonly prefix: string;
  /** Ends the names of its triggers and indexes. It needs no quotes. */
  readonly suffix: string;
  /** One row for each change, with the images of the row before and after it. */
  readonly undo: string;
  /** One row for each row that a branch has changed. */
  readonly lock: string;
}

/** The longest suffix that leaves room for `quorate_undo_`, and the longest name that the log takes. */
export const [MAX_SUFFIX_LENGTH, MAX_TEXT_LENGTH] = [47, 128];

const PART = '"(?:[^"\\0]|"")+"|`(?:[^`\\0]|``)+`|[\\p{L}_][\\p{L}\\p{N}_$]*';

/** A name as a statement needs it. */
export function quoted(dialect: SqlDialect, name: string): string {
  return dialect === 'mysql' ? `\`${name.replaceAll('`', '``')}\`` : `"${name.replaceAll('"', '""')}"`;
}

/** A short text that stands for a long one in a name. */
export const digestOf = (text: string): string => hashKey128(text).slice(0, 12);

/** The names that belong to a table of the catalog. */
export function tableName(dialect: SqlDialect, schema: string | null, table: string): TableName {
  const isPlain = (name: string): boolean => (dialect === 'postgres' ? /^[a-z_][a-z\d_]*$/ : /^[a-z_]\w*$/i).test(name);
  const parts = schema === null ? [table] : [schema, table];
  const prefix = schema === null ? '' : `${quoted(dialect, schema)}.`;
  const suffix =
    isPlain(table) && table.length <= MAX_SUFFIX_LENGTH
      ? table
      : `${table.replace(/\W/g, '').slice(0, 30).toLowerCase()}_${digestOf(table)}`;
  return {
    text: parts.map((part) => (isPlain(part) ? part : quoted(dialect, part))).join('.'),
    schema,
    table,
    sql: prefix + quoted(dialect, table),
    prefix,
    suffix,
    undo: `${prefix}quorate_undo_${suffix}`,
    lock: `${prefix}quorate_lock_${suffix}`,
  };
}

/**
 * Reads the name of a table as SQL writes it.
 *
 * @param keepsCase - whether capitals without quotes stay capitals, unlike in PostgreSQL
 * @throws InvalidOptionError
 */
export function parseName(dialect: SqlDialect, text: string, keepsCase = dialect !== 'postgres'): TableName {
  const isText = typeof text === 'string' && text.length <= MAX_TEXT_LENGTH;
  const [, first, last] = (isText ? new RegExp(`^(?:(${PART})\\.)?(${PART})$`, 'u').exec(text) : null) ?? [];
  if (last === undefined) {
    const allowed = `the name of a table as SQL writes it, such as accounts or shop."Order lines", of at most ${MAX_TEXT_LENGTH} characters`;
    throw new InvalidOptionError('table', text, allowed);
  }
  const read = (part: string): string => {
    const quote = part[0]!;
    if ('"`'.includes(quote)) return part.slice(1, -1).replaceAll(quote + quote, quote);
    return keepsCase ? part : part.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
  };
  const schema = first === undefined ? null : read(first);
  return tableName(dialect, dialect === 'sqlite' && schema === 'main' ? null : schema, read(last));
}
