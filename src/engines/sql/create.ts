/**
 * Creates the library's tables, indexes and columns on PostgreSQL, MySQL and SQLite. It first checks what exists, and
 * runs only the DDL statements that are needed.
 */
import { Reporter } from '../../core/report.ts';
import { systemRandom } from '../../core/system.ts';
import { retryWhile } from '../../core/waiting/index.ts';
import type { Database, SqlDialect } from './database.ts';
import { classifySqlError } from './errors.ts';
import type { Query } from './query.ts';
import { statement } from './statement.ts';

/** The table, index or column that one schema statement creates. */
interface SchemaPart {
  readonly kind: 'table' | 'index' | 'column';
  readonly table: string;
  /** The name of the index or the column. */
  readonly name?: string;
  readonly text: string;
}

const DDL_PATTERNS = {
  table: /^CREATE TABLE IF NOT EXISTS (?<table>\S+)/,
  index: /^CREATE INDEX IF NOT EXISTS (?<name>\S+) ON (?<table>\S+)/,
  column: /^ALTER TABLE (?<table>\S+) ADD COLUMN (?<name>\S+)/,
} as const;

/**
 * Catalog queries that check whether a table or index exists, without waiting for locks. `$1` is the schema (or null),
 * `$2` the table and `$3` the index.
 */
const LOOKUPS: Readonly<Record<SqlDialect, { readonly table: string; readonly index?: string }>> = {
  postgres: {
    // A table later in the search path counts only if the user cannot create tables in the current schema.
    table: `SELECT 1 FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace
      WHERE relname = lower($2)::name AND (nspname = COALESCE((parse_ident($1))[1], current_schema())
        OR $1::text IS NULL AND pg_table_is_visible(pg_class.oid) AND NOT has_schema_privilege(current_schema(), 'CREATE'))`,
    index: `SELECT 1 FROM pg_index JOIN pg_class ON oid = indexrelid
      WHERE indrelid = to_regclass(concat_ws('.', $1::text, $2::text)) AND relname = lower($3)::name`,
  },
  mysql: {
    table: 'SELECT 1 FROM information_schema.tables WHERE table_schema = COALESCE($1, DATABASE()) AND table_name = $2',
  },
  sqlite: {
    table: "SELECT 1 FROM pragma_table_info($2, COALESCE($1, 'main'))",
    index: "SELECT 1 FROM pragma_index_list($2, COALESCE($1, 'main')) WHERE name = $3 COLLATE NOCASE",
  },
};

/** A SET assignment for MariaDB and MySQL that makes new tables use a transactional storage engine. */
export const TRANSACTIONAL_ENGINE =
  "default_storage_engine = IF(@@default_storage_engine IN ('MyISAM', 'Aria', 'MEMORY'), 'InnoDB', @@default_storage_engine)";

const RESET_MYSQL = 'SET lock_wait_timeout = @quorate_table_wait, default_storage_engine = @quorate_engine';

/**
 * The statements that wrap a schema change. The lock timeout is one second, because all other queries on the table
 * queue behind the change.
 */
const DDL_WRAPPERS: Readonly<Record<SqlDialect, { begin: readonly string[]; end: string; undo: string }>> = {
  postgres: { begin: ['BEGIN', 'SET LOCAL lock_timeout = 1000'], end: 'COMMIT', undo: 'ROLLBACK' },
  mysql: {
    begin: [
      'SET @quorate_table_wait = @@lock_wait_timeout, @quorate_engine = @@default_storage_engine',
      `SET lock_wait_timeout = 1, ${TRANSACTIONAL_ENGINE}`,
    ],
    end: RESET_MYSQL,
    undo: RESET_MYSQL,
  },
  sqlite: { begin: ['BEGIN IMMEDIATE'], end: 'COMMIT', undo: 'ROLLBACK' },
};

const RETRIES = { backoffMs: 20, maxBackoffMs: 1000 };
const MAX_RETRIES = 10;

/**
 * Creates missing tables, indexes and columns. If nothing is missing, takes no lock and needs no CREATE permission. Any
 * number of processes may call it at once. An index that cannot be added to an existing table is only a warning.
 *
 * @param schema - statements that begin with `CREATE TABLE IF NOT EXISTS`, `CREATE INDEX IF NOT EXISTS` or
 *   `ALTER TABLE t ADD COLUMN`; the last kind is left out for a table that this call creates
 * @param checkNewTables - called with the missing tables, before anything is changed
 * @returns the tables that it created
 */
export async function createMissing(
  database: Database,
  schema: readonly string[],
  logOptions = database.ownerLogging,
  checkNewTables?: (tables: readonly string[]) => void,
): Promise<readonly string[]> {
  const { dialect, clock } = database;
  const parts = schema.map(parseDdl);
  const attempt = async (query: Query): Promise<readonly string[]> => {
    const missing: SchemaPart[] = [];
    const willBeCreated = (table: string): boolean =>
      missing.some((part) => part.kind === 'table' && part.table === table);
    for (const part of parts) {
      // A table that is about to be created needs all its indexes, but no ALTER TABLE: it is created with all columns.
      if (willBeCreated(part.table) ? part.kind === 'index' : !(await exists(dialect, query, part))) missing.push(part);
    }
    const newTables = tablesOf(schema).filter(willBeCreated);
    checkNewTables?.(newTables);
    const optional = missing.filter(({ kind, table }) => kind === 'index' && !willBeCreated(table));
    const needed = missing.filter((part) => !optional.includes(part));
    if (needed.length > 0) await runDdl(dialect, query, needed);
    for (const part of optional) {
      await runDdl(dialect, query, [part]).catch((error: unknown) => {
        if (classifySqlError(error) === 'duplicate') return;
        new Reporter({ clock, log: logOptions.log }).failures(
          `an index is missing, so queries are slow until you run "${part.text}"`,
        )(error);
      });
    }
    return newTables;
  };
  const isRace = (error: unknown, failures: number): boolean =>
    failures <= MAX_RETRIES && ['duplicate', 'conflict'].includes(classifySqlError(error));
  return retryWhile({ ...RETRIES, clock, random: systemRandom }, () => database.connection(attempt), isRace);
}

/** Whether a table exists. The check neither aborts a PostgreSQL transaction nor starts a MySQL snapshot. */
export function hasTable(dialect: SqlDialect, query: Query, table: string): Promise<boolean> {
  // Outside PostgreSQL, probing for the "column" `1` runs `SELECT 1 FROM table`, which fails if the table is missing.
  return exists(dialect, query, { kind: dialect === 'postgres' ? 'table' : 'column', table, name: '1', text: '' });
}

/** The tables that the statements of a schema create. */
export function tablesOf(schema: readonly string[]): readonly string[] {
  return schema.map(parseDdl).flatMap(({ kind, table }) => (kind === 'table' ? [table] : []));
}

function parseDdl(text: string): SchemaPart {
  const kind = (['index', 'column'] as const).find((candidate) => DDL_PATTERNS[candidate].test(text)) ?? 'table';
  return { ...(DDL_PATTERNS[kind].exec(text)!.groups as { table: string; name?: string }), kind, text };
}

async function exists(dialect: SqlDialect, query: Query, { kind, table, name }: SchemaPart): Promise<boolean> {
  if (kind === 'column') {
    return query(`SELECT ${name} FROM ${table} WHERE 1 = 0`).then(
      () => true,
      (error: unknown) => (classifySqlError(error) === 'missing' ? false : Promise.reject(error as Error)),
    );
  }
  const [tableName, schema = null] = table.replaceAll('`', '').split('.').reverse();
  const values = kind === 'index' ? [schema, tableName, name] : [schema, tableName];
  return (await statement(dialect, LOOKUPS[dialect][kind]!)(query, ...values)).length > 0;
}

async function runDdl(dialect: SqlDialect, query: Query, parts: readonly SchemaPart[]): Promise<void> {
  const { begin, end, undo } = DDL_WRAPPERS[dialect];
  try {
    for (const text of [...begin, ...parts.map((part) => part.text), end]) await query(text);
  } catch (error) {
    await query(undo).catch(() => {}); // the connection may be gone
    throw error;
  }
}
