/**
 * The names of the helper tables that automatic undo (AT) creates, and the parsing and quoting of users' table names.
 */
import { InvalidOptionError } from '../../../core/errors.ts';
import type { SqlDialect } from '../../../engines/sql/database.ts';
import { hashKey128 } from '../../../hashing/key.ts';

/** The log table, which assigns sequence numbers to the changes of all branches. */
export const LOG = 'quorate_undo';

/** The advice for programs that share a table but use different log tables. */
export const SHARE_LOG_ADVICE =
  'give all programs that install it or run branches on it the same default schema or database';

/**
 * The table from which SQLite triggers read the current branch, since SQLite has no session variables. It has a row
 * only within a transaction.
 */
export const CURRENT_BRANCH = 'quorate_branch';

/**
 * Stored format: a transaction id that disables recording and locking. Installed triggers test for it, and a changed
 * trigger body would make two releases reinstall in turns. The trailing space prevents a clash with a real id.
 */
export const UNRECORDED = 'quorate undoes ';

/** The name of a user's table, and the names of its helper tables. */
export interface TableName {
  /** The form used in the log and in messages, which {@link parseName} can parse. */
  readonly text: string;
  /** `schema` and `table` are spelled as in the catalog. */
  readonly schema: string | null;
  readonly table: string;
  /** The quoted name, for use in statements. */
  readonly sql: string;
  /** The quoted schema followed by a dot, or an empty string. */
  readonly prefix: string;
  /** The suffix of the table's trigger and index names. It needs no quotes. */
  readonly suffix: string;
  /** The undo table: one row per change, with the old and new row images. */
  readonly undo: string;
  /** The lock table: one row for each row that a branch has changed. */
  readonly lock: string;
}

/**
 * Length limits: a suffix must fit in an SQL identifier after `quorate_undo_`, and a table name must fit in the log's
 * `table_name` column.
 */
export const [MAX_SUFFIX_LENGTH, MAX_TEXT_LENGTH] = [47, 128];

const IDENTIFIER_PATTERN = '"(?:[^"\\0]|"")+"|`(?:[^`\\0]|``)+`|[\\p{L}_][\\p{L}\\p{N}_$]*';

/** Quotes an SQL identifier. */
export function quoted(dialect: SqlDialect, name: string): string {
  return dialect === 'mysql' ? `\`${name.replaceAll('`', '``')}\`` : `"${name.replaceAll('"', '""')}"`;
}

/** A short hash of a string, for use in an identifier. */
export const digestOf = (text: string): string => hashKey128(text).slice(0, 12);

/** Derives all names for a table from its catalog name. */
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
 * Parses a table name in SQL syntax.
 *
 * @param keepsCase - whether unquoted capitals are preserved, rather than lower-cased as in PostgreSQL
 * @throws InvalidOptionError
 */
export function parseName(dialect: SqlDialect, text: string, keepsCase = dialect !== 'postgres'): TableName {
  const isValidString = typeof text === 'string' && text.length <= MAX_TEXT_LENGTH;
  const [, first, last] =
    (isValidString ? new RegExp(`^(?:(${IDENTIFIER_PATTERN})\\.)?(${IDENTIFIER_PATTERN})$`, 'u').exec(text) : null) ??
    [];
  if (last === undefined) {
    const allowed = `the name of a table as SQL writes it, such as accounts or shop."Order lines", of at most ${MAX_TEXT_LENGTH} characters`;
    throw new InvalidOptionError('table', text, allowed);
  }
  const unquote = (part: string): string => {
    const quote = part[0]!;
    if ('"`'.includes(quote)) return part.slice(1, -1).replaceAll(quote + quote, quote);
    return keepsCase ? part : part.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
  };
  const schema = first === undefined ? null : unquote(first);
  return tableName(dialect, dialect === 'sqlite' && schema === 'main' ? null : schema, unquote(last));
}
