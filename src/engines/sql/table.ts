/** Defines, creates and cleans up a single table that the library keeps in the user's database, such as an outbox. */
import { InvalidOptionError } from '../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { autocommitWrite } from './autocommit.ts';
import type { Database, SqlDialect } from './database.ts';
import { checkFormat, locateTable, prepareTables } from './format.ts';
import { ambiguousTableError, APP_SCHEMA, locate, qualifyTables } from './locate.ts';
import { changedRows, rowsOf, type DriverQuery, type Query } from './query.ts';
import { withOwnTurns } from './sqlite-turns.ts';
import { statement, type Statement } from './statement.ts';

/** The types of columns, which databases name differently. */
export interface ColumnTypes {
  /** The type for names and ids of up to 128 characters, compared byte by byte. */
  readonly name: string;
  /** Text of any length. */
  readonly text: string;
  /** An auto-incrementing primary key. */
  readonly serial: string;
}

export const columnTypes: Readonly<Record<SqlDialect, ColumnTypes>> = {
  postgres: { name: 'varchar(128)', text: 'text', serial: 'bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY' },
  mysql: {
    name: 'varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin',
    text: 'longtext CHARACTER SET utf8mb4',
    serial: 'bigint AUTO_INCREMENT PRIMARY KEY',
  },
  sqlite: { name: 'text', text: 'text', serial: 'integer PRIMARY KEY AUTOINCREMENT' },
};

/** The type of the `created` column. In PostgreSQL a plain `timestamp` would depend on the session's time zone. */
const CREATED_TYPE: Readonly<Record<SqlDialect, string>> = {
  postgres: 'timestamptz',
  mysql: 'timestamp',
  sqlite: 'timestamp',
};

/** A condition that a row is at least `$1` milliseconds old, by the database's clock. */
const IS_OLD: Readonly<Record<SqlDialect, string>> = {
  postgres: "created <= CURRENT_TIMESTAMP - $1 * interval '1 millisecond'",
  // The first comparison uses the index, but in local time, which repeats when clocks are set back. The second is
  // exact.
  mysql:
    'created <= FROM_UNIXTIME(UNIX_TIMESTAMP() - $1 / 1000) AND UNIX_TIMESTAMP(created) <= UNIX_TIMESTAMP() - $1 / 1000',
  sqlite: "created <= datetime('now', -($1 / 1000.0) || ' seconds')",
};

/** Validates a table name, which may be schema-qualified. @throws InvalidOptionError */
export function checkTable(option: string, table: string): string {
  if (typeof table === 'string' && /^([a-z_]\w{0,62}\.)?[a-z_]\w{0,46}$/i.test(table)) return table;
  const allowed = 'at most 47 letters, digits and _, not beginning with a digit, after an optional schema and a dot';
  throw new InvalidOptionError(option, table, allowed);
}

/** The maximum length of a stored name or id, in characters. */
export const MAX_NAME_LENGTH = 128;

/**
 * Validates a name or id used as a key. Trailing spaces are rejected because MySQL ignores them.
 *
 * @throws InvalidOptionError
 */
export function checkName(option: string, name: string): string {
  const isName = typeof name === 'string' && name !== '' && name.length <= MAX_NAME_LENGTH && !name.endsWith(' ');
  if (isName && toStorable(name) === name) return name;
  const allowed = `a string of 1 to ${MAX_NAME_LENGTH} characters without NUL, lone surrogates or a trailing space`;
  throw new InvalidOptionError(option, name, allowed);
}

/** The option `table` of a class that has no other option. @throws InvalidOptionError */
export function readTableOption(call: string, options: { readonly table?: string }, defaultName: string): string {
  const { table = defaultName } = checkOptionKeys(call, options, 'table');
  return table;
}

/** The option `limit` of a call that lists rows. @throws InvalidOptionError */
export function readLimitOption(call: string, options: { readonly limit?: number }): number {
  const { limit = 100 } = checkOptionKeys(call, options, 'limit');
  return checkNumber('limit', limit, { min: 1 });
}

/** Checks that the value is a `Database`, not a driver's pool or handle. @throws InvalidOptionError */
export function checkDatabase(database: Database): Database {
  const { dialect } = Object(database) as Partial<Database>;
  if (dialect !== undefined && Object.hasOwn(columnTypes, dialect)) return database;
  const allowed = 'what postgresDatabase(pool), mysqlDatabase(pool) or sqliteDatabase(handle) returns';
  throw new InvalidOptionError('the database', database, allowed);
}

/**
 * Calls that start within this many milliseconds share one format check. Later calls start their own, in case it hangs.
 */
const SHARED_CHECK_MS = 100;

/** Matches a schema prefix from `qualifierIn`. An app passes table names with the schema that it has resolved. */
const QUALIFIER = /^(["`])[\p{L}\w-]+\1\.(?=\w+$)/u;

/** Qualifies a table name with the schema from the app's URL, if there is one. */
export function inAppSchema(database: Database, name: string): string {
  return database.qualifier && !name.includes('.') ? database.qualifier + name : name;
}

/** Stands for a table's schema before its name, in the text for {@link SqlTable.statement}. */
export const OWN_SCHEMA = '{schema}';

/** One of quorate's tables in the user's database. */
export class SqlTable {
  readonly database: Database;
  /** The name for statements. `create` qualifies it if a disposable table is not on the search path. */
  name: string;
  readonly #givenName: string;
  /** The statements that create the table, for your own migrations. */
  readonly schema: readonly string[];
  /** Whether the table may be replaced with an empty one if it is lost. */
  isDisposable = false;
  /** The prefix that replaces {@link OWN_SCHEMA}; `null` until the table has been located. */
  #qualifier: string | null;
  #isChecked = false;
  #check: { readonly done: Promise<unknown>; readonly sharedUntil: number } | null = null;

  /**
   * @param columns - returns the column and key definitions
   * @param indexed - the column to index, or `null`. For `'created'`, that column is also added; `clean` uses it to
   *   find old rows
   */
  constructor(
    database: Database,
    name: string,
    columns: (types: ColumnTypes) => readonly string[],
    indexed: string | null = 'created',
  ) {
    this.database = withOwnTurns(database);
    checkTable('table', typeof name === 'string' ? name.replace(QUALIFIER, '') : name);
    this.name = this.#givenName = name;
    const { dialect } = database;
    this.#qualifier = dialect === 'sqlite' || name.includes('.') ? '' : null;
    const index = `${name.slice(name.indexOf('.') + 1)}_${indexed}`;
    const definitions = [...columns(columnTypes[dialect])];
    if (indexed === 'created') definitions.push(`created ${CREATED_TYPE[dialect]} NOT NULL DEFAULT CURRENT_TIMESTAMP`);
    if (indexed !== null && dialect === 'mysql') definitions.push(`INDEX ${index} (${indexed})`);
    const isKey = (column: string): boolean => /^(PRIMARY KEY|UNIQUE|INDEX)\b/.test(column);
    const inOrder = [...definitions.filter((column) => !isKey(column)), ...definitions.filter(isKey)];
    this.schema = [`CREATE TABLE IF NOT EXISTS ${name} (${inOrder.join(', ')})`];
    if (indexed !== null && dialect !== 'mysql')
      this.schema = [...this.schema, `CREATE INDEX IF NOT EXISTS ${index} ON ${name} (${indexed})`];
  }

  /**
   * Creates the table if it is missing.
   *
   * @param schema - the statements for this table and its related tables and indexes
   */
  async create(schema = this.schema): Promise<void> {
    const [{ database, isDisposable }, name] = [this, this.#givenName];
    const { qualifier, isOffPath } = await locateTable(database, name);
    // Other tables keep the given name in their statements, and a new table on the path would hide the app's.
    if (isOffPath && !isDisposable) throw ambiguousTableError(name, [APP_SCHEMA], 'that is not on the search path');
    await prepareTables(database, qualifyTables(schema, qualifier), undefined, isDisposable);
    if (isOffPath) this.name = qualifier + name;
    this.#qualifier ??= isOffPath ? '' : qualifier;
    this.#isChecked = true;
  }

  /**
   * Returns the table's name with its schema. The schema is found once, by `create` or on the first connection that is
   * used, so a later `SET search_path` or `USE` cannot select another copy of the table.
   *
   * @throws QuorateError with code `invalid-option` if the user must name the schema
   */
  async qualifiedName(query: DriverQuery): Promise<string> {
    if (this.#qualifier === null) {
      const read: Query = async (text, values = []) => rowsOf(await query(text, [...values]));
      const { qualifier } = await locate(this.database, read, this.name);
      this.#qualifier ??= qualifier;
    }
    return this.#qualifier + this.name;
  }

  /** Prepares a statement in which {@link OWN_SCHEMA} becomes the schema of {@link qualifiedName}. */
  statement(text: string): Statement {
    let prepared: Statement | undefined;
    const run: Statement = (query, ...values) => {
      if (this.#qualifier === null) return this.qualifiedName(query).then(() => run(query, ...values));
      prepared ??= statement(this.database.dialect, text.replaceAll(OWN_SCHEMA, this.#qualifier));
      return prepared(query, ...values);
    };
    return run;
  }

  /**
   * Checks the table's format once, for users who never call `create`. It takes a connection, so do not call it in a
   * transaction.
   *
   * @throws QuorateError with code `unknown-format`
   */
  async checkFormat(database = this.database): Promise<void> {
    if (this.#isChecked) return;
    const now = this.database.clock.now();
    if (this.#check === null || now >= this.#check.sharedUntil) {
      const done = checkFormat(database, this.schema).finally(() => (this.#check = null));
      this.#check = { done, sharedUntil: now + SHARED_CHECK_MS };
    }
    await this.#check.done;
    this.#isChecked = true;
  }

  /**
   * Deletes rows that are older than `olderThanMs`, at most `limit` of them.
   *
   * @param condition - an additional SQL filter
   * @returns how many were deleted
   */
  async clean(olderThanMs: number, limit: number, condition = 'TRUE'): Promise<number> {
    checkNumber('olderThanMs', olderThanMs, { min: 0 });
    checkNumber('limit', limit, { min: 1 });
    await this.checkFormat();
    const { dialect } = this.database;
    const table = OWN_SCHEMA + this.name;
    const filter = `${IS_OLD[dialect]} AND ${condition}`;
    if (dialect === 'mysql') {
      return autocommitWrite(this.database, async (query) => {
        const remove = this.statement(`DELETE FROM ${table} WHERE ${filter} LIMIT ${limit}`);
        return changedRows(dialect, query, await remove(query, olderThanMs));
      });
    }
    const rowId = dialect === 'postgres' ? 'ctid' : 'rowid';
    // Use an array in PostgreSQL: IN might rerun the subquery for each row, and delete more than `limit`.
    const isSelected = `${rowId} ${dialect === 'postgres' ? '= ANY(ARRAY(' : 'IN (('}SELECT ${rowId} FROM ${table} WHERE ${filter} LIMIT ${limit}))`;
    const remove = this.statement(`DELETE FROM ${table} WHERE ${isSelected} RETURNING 1 AS deleted`);
    return (await this.database.connection((query) => remove(query, olderThanMs))).length;
  }
}

/** The maximum length of a stored failure reason, in characters. */
const MAX_REASON_LENGTH = 1000;

/** Replaces characters that cannot be stored: PostgreSQL rejects NUL, and no database keeps a lone UTF-16 surrogate. */
function toStorable(text: string): string {
  return text.replaceAll('\0', '\ufffd').toWellFormed();
}

/**
 * Truncates and sanitizes a failure reason for storage. Errors may quote arbitrary bytes, or a whole server response.
 */
export function storableReason(reason: string): string {
  return toStorable(reason.slice(0, MAX_REASON_LENGTH));
}
