import { InvalidOptionError } from '../../base/core/errors.js';
import { checkNumber, checkOptionKeys, checkOptions } from '../../base/core/options.js';
import { writeAlone } from './autocommit.js';
import type { Database, SqlDialect } from './database.js';
import { checkFormat, prepareLocated } from './format.js';
import { changedRows } from './query.js';
import { statement } from './statement.js';

/** The types of columns, which databases name differently. */
export interface ColumnTypes {
  /** Names and ids of at most 128 characters, which are equal only byte by byte. */
  readonly name: string;
  /** Text of any length. */
  readonly text: string;
  /** A primary key that counts up. */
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

/** When a row was added. In PostgreSQL a mere `timestamp` would depend on the time zone of the session. */
const CREATED: Readonly<Record<SqlDialect, string>> = {
  postgres: 'timestamptz',
  mysql: 'timestamp',
  sqlite: 'timestamp',
};

/** Whether a row was added so many milliseconds ago or earlier, by the clock of the database. */
const IS_OLD: Readonly<Record<SqlDialect, string>> = {
  postgres: "created <= CURRENT_TIMESTAMP - $1 * interval '1 millisecond'",
  // The first half finds rows by the index, in local time: that comes twice when clocks are set back.
  mysql:
    'created <= FROM_UNIXTIME(UNIX_TIMESTAMP() - $1 / 1000) AND UNIX_TIMESTAMP(created) <= UNIX_TIMESTAMP() - $1 / 1000',
  sqlite: "created <= datetime('now', -($1 / 1000.0) || ' seconds')",
};

/** Checks the name of a table, which may stand behind that of a schema. @throws InvalidOptionError */
export function checkTable(option: string, table: string): string {
  if (typeof table === 'string' && /^([a-z_]\w{0,62}\.)?[a-z_]\w{0,46}$/i.test(table)) return table;
  const allowed =
    'at most 47 letters, digits and _, not beginning with a digit; it may be preceded by a schema and a dot';
  throw new InvalidOptionError(option, table, allowed);
}

/** Longest name or id that a column takes, in characters. */
export const MAX_NAME_LENGTH = 128;

/** Checks a name or an id that a row is found by. MySQL ignores spaces at the end. @throws InvalidOptionError */
export function checkName(option: string, name: string): string {
  const isName = typeof name === 'string' && name !== '' && name.length <= MAX_NAME_LENGTH && !name.endsWith(' ');
  if (isName && storable(name) === name) return name;
  const allowed = `a string of 1 to ${MAX_NAME_LENGTH} characters without NUL, lone surrogates or a trailing space`;
  throw new InvalidOptionError(option, name, allowed);
}

/** The option `table` of a class that has no other option. @throws InvalidOptionError */
export function tableOf(call: string, options: { readonly table?: string }, usual: string): string {
  const { table = usual } = checkOptionKeys(call, checkOptions('options', options), 'table');
  return table;
}

/** The option `limit` of a call that lists rows. @throws InvalidOptionError */
export function limitOf(call: string, options: { readonly limit?: number }): number {
  const { limit = 100 } = checkOptionKeys(call, options, 'limit');
  return checkNumber('limit', limit, { min: 1 });
}

/** Checks that a database is one of this package, and not the pool or the handle of a driver. @throws InvalidOptionError */
export function checkDatabase(database: Database): Database {
  const { dialect } = Object(database) as Partial<Database>;
  if (dialect !== undefined && Object.hasOwn(columnTypes, dialect)) return database;
  const allowed = 'what postgresDatabase(pool), mysqlDatabase(pool) or sqliteDatabase(handle) returns';
  throw new InvalidOptionError('the database', database, allowed);
}

/** Calls that begin within this many milliseconds share one check of the format. Later ones do not: it may hang. */
const SHARED_CHECK_MS = 100;

/** A schema as `qualifierIn` writes it. An app passes the one that it has found. */
const QUALIFIER = /^(["`])[\p{L}\w-]+\1\.(?=\w+$)/u;

/** The name of a table, with the schema that the URL of an app gives its pool. */
export function inAppSchema(database: Database, name: string): string {
  return checkDatabase(database).qualifier && !name.includes('.') ? database.qualifier + name : name;
}

/** A table of this package in a database of the user's. */
export class SqlTable {
  readonly database: Database;
  readonly name: string;
  /** The statements that create it, for your own migrations. */
  readonly schema: readonly string[];
  #isChecked = false;
  #check: { readonly done: Promise<void>; readonly sharedUntil: number } | null = null;

  /**
   * @param columns - gives the definitions of the columns and keys
   * @param indexed - the column that has an index, or `null`. The column `created`, by which `clean` finds old rows, is added when it is that one
   */
  constructor(
    database: Database,
    name: string,
    columns: (types: ColumnTypes) => readonly string[],
    indexed: string | null = 'created',
  ) {
    this.database = checkDatabase(database);
    checkTable('table', typeof name === 'string' ? name.replace(QUALIFIER, '') : name);
    this.name = name;
    const { dialect } = database;
    const index = `${name.slice(name.indexOf('.') + 1)}_${indexed}`;
    const all = [...columns(columnTypes[dialect])];
    if (indexed === 'created') all.push(`created ${CREATED[dialect]} NOT NULL DEFAULT CURRENT_TIMESTAMP`);
    if (indexed !== null && dialect === 'mysql') all.push(`INDEX ${index} (${indexed})`);
    const isKey = (column: string): boolean => /^(PRIMARY KEY|UNIQUE|INDEX)\b/.test(column);
    const inOrder = [...all.filter((column) => !isKey(column)), ...all.filter(isKey)];
    this.schema = [`CREATE TABLE IF NOT EXISTS ${name} (${inOrder.join(', ')})`];
    if (indexed !== null && dialect !== 'mysql')
      this.schema = [...this.schema, `CREATE INDEX IF NOT EXISTS ${index} ON ${name} (${indexed})`];
  }

  /** Creates it unless it is there. @param schema - its statements, and those of the tables and indexes that belong to it */
  async create(schema = this.schema): Promise<void> {
    await prepareLocated(this.database, schema, true);
    this.#isChecked = true;
  }

  /**
   * Checks its format once, for users who never call `create`. It takes a connection, so do not call it in a transaction.
   *
   * @throws QuorateError with code `unknown-format`
   */
  async checkFormat(through = this.database): Promise<void> {
    if (this.#isChecked) return;
    const now = this.database.clock.now();
    if (this.#check === null || now >= this.#check.sharedUntil) {
      const done = checkFormat(through, this.schema).finally(() => (this.#check = null));
      this.#check = { done, sharedUntil: now + SHARED_CHECK_MS };
    }
    await this.#check.done;
    this.#isChecked = true;
  }

  /**
   * Deletes rows that are older than `olderThanMs`, at most `limit` of them.
   *
   * @param condition - which of them, in SQL
   * @returns how many were deleted
   */
  async clean(olderThanMs: number, limit: number, condition = 'TRUE'): Promise<number> {
    checkNumber('olderThanMs', olderThanMs, { min: 0 });
    checkNumber('limit', limit, { min: 1 });
    await this.checkFormat();
    const { dialect } = this.database;
    const old = `${IS_OLD[dialect]} AND ${condition}`;
    if (dialect === 'mysql') {
      return writeAlone(this.database, async (query) => {
        const remove = statement(dialect, `DELETE FROM ${this.name} WHERE ${old} LIMIT ${limit}`);
        return changedRows(dialect, query, await remove(query, olderThanMs));
      });
    }
    const row = dialect === 'postgres' ? 'ctid' : 'rowid';
    // An array: IN might run the inner query again for each row, and delete more.
    const isOld = `${row} ${dialect === 'postgres' ? '= ANY(ARRAY(' : 'IN (('}SELECT ${row} FROM ${this.name} WHERE ${old} LIMIT ${limit}))`;
    const remove = statement(dialect, `DELETE FROM ${this.name} WHERE ${isOld} RETURNING 1 AS deleted`);
    return (await this.database.connection((query) => remove(query, olderThanMs))).length;
  }
}

/** Longest text that says why something failed, in characters. */
const MAX_REASON_LENGTH = 1000;

/**
 * A text as each database stores it. PostgreSQL refuses the character NUL, and no database keeps half of a character that takes two units of
 * UTF-16.
 */
function storable(text: string): string {
  if (/^[\x01-\x7f]*$/.test(text)) return text; // several times as fast
  return text.replaceAll('\0', '\ufffd').replace(/\p{Surrogate}/gu, '\ufffd');
}

/** Why something failed, to be stored: errors may quote any bytes, or the whole answer of a server. */
export function storableReason(reason: string): string {
  return storable(reason.slice(0, MAX_REASON_LENGTH));
}
