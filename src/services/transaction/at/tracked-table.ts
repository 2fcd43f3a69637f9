import { InvalidOptionError } from '../../../base/core/errors.js';
import type { Database, SqlDialect } from '../../../io/sql/database.js';
import type { Query } from '../../../io/sql/query.js';
import { statement } from '../../../io/sql/statement.js';

/** A column as statements need it. */
export interface Column {
  /** Quoted, as are the names of its images in the table of undo rows. */
  readonly name: string;
  readonly old: string;
  readonly new: string;
  /** As it is written when a table is created; such a column may be null. */
  readonly type: string;
  readonly isKey: boolean;
  /** Whether only the database sets it, in new rows, too. */
  readonly isIdentity: boolean;
  /** Whether it may be equal to a text with other bytes. */
  readonly isText: boolean;
}

/** A table whose changes are recorded, with the tables that record them. */
export interface TrackedTable {
  readonly name: string;
  /** Without its schema. */
  readonly bareName: string;
  /** One row for each change, with the images of the row before and after it. */
  readonly undo: string;
  /** One row for each row that a branch has changed. */
  readonly lock: string;
  /** All but generated columns. */
  readonly columns: readonly Column[];
  readonly key: readonly Column[];
}

/** They give the columns of a table: `$1` is its schema or null, `$2` its name. */
const COLUMNS: Readonly<Record<SqlDialect, string>> = {
  postgres: `
    SELECT attname AS name, attgenerated <> '' AS is_generated, COALESCE(attnum = ANY(indkey), false) AS is_key,
      attidentity = 'a' AS is_identity, false AS is_text, format_type(atttypid, atttypmod) ||
        COALESCE((SELECT ' COLLATE ' || oid::regcollation FROM pg_collation WHERE oid = attcollation), '') AS type
    FROM pg_attribute LEFT JOIN pg_index ON indrelid = attrelid AND indisprimary
    WHERE attrelid = to_regclass(COALESCE($1::text || '.', '') || $2) AND attnum > 0 AND NOT attisdropped ORDER BY attnum`,
  mysql: `
    SELECT column_name AS name, COALESCE(generation_expression, '') <> '' AS is_generated, column_key = 'PRI' AS is_key,
      0 AS is_identity, character_set_name IS NOT NULL AS is_text,
      CONCAT(column_type, COALESCE(CONCAT(' CHARACTER SET ', character_set_name, ' COLLATE ', collation_name), ''), ' NULL') AS type
    FROM information_schema.columns WHERE table_schema = COALESCE($1, DATABASE()) AND table_name = $2 ORDER BY ordinal_position`,
  sqlite: `
    SELECT name, hidden IN (2, 3) AS is_generated, pk > 0 AS is_key, 0 AS is_identity, 0 AS is_text, type
    FROM pragma_table_xinfo($2, COALESCE($1, 'main')) WHERE hidden <> 1`,
};

/**
 * Foreign keys by which the database changes rows itself, in a way that cannot be undone. MySQL runs no triggers for it. PostgreSQL does, but first
 * for the row that others refer to, and would refuse to restore those others before it.
 */
const CASCADES: Readonly<Record<SqlDialect, string | null>> = {
  postgres: `
    SELECT conname AS name, conrelid::regclass::text AS child FROM pg_constraint
    WHERE contype = 'f' AND NOT condeferrable AND (confdeltype IN ('c', 'n', 'd') OR confupdtype IN ('c', 'n', 'd'))
      AND to_regclass(COALESCE($1::text || '.', '') || $2) IN (conrelid, confrelid)`,
  mysql: `
    SELECT constraint_name AS name, table_name AS child FROM information_schema.referential_constraints
    WHERE constraint_schema = COALESCE($1, DATABASE()) AND (table_name = $2 OR referenced_table_name = $2)
      AND (delete_rule IN ('CASCADE', 'SET NULL') OR update_rule IN ('CASCADE', 'SET NULL'))`,
  sqlite: null,
};

/** Longest name that has room for `old_` and `new_`. */
const MAX_COLUMN_LENGTH = 59;

function quoted(dialect: SqlDialect, name: string): string {
  return dialect === 'mysql' ? `\`${name.replaceAll('`', '``')}\`` : `"${name.replaceAll('"', '""')}"`;
}

/**
 * Looks up the columns of a table.
 *
 * @throws InvalidOptionError when the table is missing, or its changes cannot be undone; it says what to do
 */
export async function describeTable({ dialect }: Database, query: Query, name: string): Promise<TrackedTable> {
  const [bareName, schema = null] = name.split('.').reverse() as [string, string?];
  const rows = await statement(dialect, COLUMNS[dialect])(query, schema, bareName);
  const columns = rows
    .filter((row) => !Number(row['is_generated']))
    .map((row): Column => {
      const column = String(row['name']);
      if (column.length > MAX_COLUMN_LENGTH) {
        const allowed = `a table whose columns have names of at most ${MAX_COLUMN_LENGTH} characters, unlike ${column}`;
        throw new InvalidOptionError('table', name, allowed);
      }
      return {
        name: quoted(dialect, column),
        old: quoted(dialect, `old_${column}`),
        new: quoted(dialect, `new_${column}`),
        type: String(row['type']),
        isKey: !!Number(row['is_key']),
        isIdentity: !!Number(row['is_identity']),
        isText: !!Number(row['is_text']),
      };
    });
  if (columns.length === 0) throw new InvalidOptionError('table', name, 'the name of a table in this database');
  const key = columns.filter(({ isKey }) => isKey);
  if (key.length === 0) {
    const allowed =
      'a table with a primary key, by which its rows are found again; add one: ALTER TABLE ... ADD PRIMARY KEY';
    throw new InvalidOptionError('table', name, allowed);
  }
  const prefix = schema === null ? 'quorate_' : `${schema}.quorate_`;
  return { name, bareName, undo: `${prefix}undo_${bareName}`, lock: `${prefix}lock_${bareName}`, columns, key };
}

/** @throws InvalidOptionError when a foreign key of the table changes rows in a way that cannot be undone; it says what to do */
export async function refuseCascades({ dialect }: Database, query: Query, table: string): Promise<void> {
  const cascades = CASCADES[dialect];
  if (cascades === null) return;
  const [bareName, schema = null] = table.split('.').reverse() as [string, string?];
  const [cascade] = await statement(dialect, cascades)(query, schema, bareName);
  if (cascade === undefined) return;
  const [name, child] = [String(cascade['name']), String(cascade['child'])];
  const allowed =
    dialect === 'postgres'
      ? `without foreign keys that cascade and cannot be deferred; run ALTER TABLE ${child} ALTER CONSTRAINT ${name} DEFERRABLE`
      : `without foreign keys that cascade, since MariaDB and MySQL run no triggers for it; make ${name} of ${child} ON DELETE RESTRICT ON UPDATE RESTRICT`;
  throw new InvalidOptionError('table', table, `a table ${allowed}`);
}
