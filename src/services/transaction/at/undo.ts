import { QuorateError } from '../../../base/core/errors.js';
import type { Database, SqlDialect } from '../../../io/sql/database.js';
import { faultOf, fullReasonOf } from '../../../io/sql/errors.js';
import type { Query } from '../../../io/sql/query.js';
import { statement } from '../../../io/sql/statement.js';
import { nameOf, type BranchNames } from '../finish.js';
import { LOG } from './recorder.js';
import { describeTable, type Column, type TrackedTable } from './tracked-table.js';

const OF_BRANCH = 'l.transaction_id = $1 AND l.branch = $2';

/** Lets rows come back in any order where the database can. */
const DEFER: Readonly<Record<SqlDialect, string | null>> = {
  postgres: 'SET CONSTRAINTS ALL DEFERRED',
  mysql: null,
  sqlite: 'PRAGMA defer_foreign_keys = ON',
};

/** The value as text, to tell the rows of one table apart within one call. */
const AS_TEXT: Readonly<Record<SqlDialect, (value: string) => string>> = {
  postgres: (value) => `${value}::text`,
  mysql: (value) => `HEX(${value})`,
  sqlite: (value) => `quote(${value})`,
};

/** Whether the current row `t` is exactly an image of it; missing if the image is. */
function isImage({ columns, key }: TrackedTable, dialect: SqlDialect, image: 'old' | 'new'): string {
  const [{ name, [image]: imageOfKey }] = key as [Column];
  const same = columns.map((column) => {
    const [now, then] = [`t.${column.name}`, `u.${column[image]}`];
    if (dialect === 'sqlite') return `${then} IS ${now}`; // the columns of images compare bytes
    return column.isText ? `CAST(${now} AS BINARY) <=> CAST(${then} AS BINARY)` : `${now} <=> ${then}`;
  });
  const list = (from: string[]): string => from.join(', ');
  const allSame =
    dialect === 'postgres'
      ? `record_image_eq(ROW(${list(columns.map((column) => `t.${column.name}`))}), ROW(${list(columns.map((column) => `u.${column[image]}`))}))`
      : same.join(' AND ');
  return `CASE WHEN u.${imageOfKey} IS NULL THEN t.${name} IS NULL ELSE t.${name} IS NOT NULL AND ${allSame} END`;
}

/** Finds out whether others changed rows of a table since the branch did. */
async function refuseChanged(
  query: Query,
  dialect: SqlDialect,
  table: TrackedTable,
  names: BranchNames,
): Promise<void> {
  const { name, undo, key } = table;
  const text = (image: 'old' | 'new'): string => {
    const parts = key.map((column) => AS_TEXT[dialect](`u.${column[image]}`));
    return dialect === 'mysql' ? `CONCAT_WS(',', ${parts.join(', ')})` : parts.join(` || ',' || `);
  };
  const isCurrent = key.map((column) => `t.${column.name} = COALESCE(u.${column.new}, u.${column.old})`).join(' AND ');
  const rows = await statement(
    dialect,
    `SELECT u.seq, u.${key[0]!.old} IS NULL AS is_insert, u.${key[0]!.new} IS NULL AS is_delete, ${text('old')} AS old_row,
       ${text('new')} AS new_row, ${isImage(table, dialect, 'old')} AS is_old, ${isImage(table, dialect, 'new')} AS is_new
     FROM ${undo} u JOIN ${LOG} l ON l.seq = u.seq LEFT JOIN ${name} t ON ${isCurrent} WHERE ${OF_BRANCH} ORDER BY u.seq DESC`,
  )(query, names.transaction, names.branch);
  // The last change says what a row should be now. One that is as before the first change was restored already.
  const found = new Map<string, { readonly isAsLeft: boolean; isAsBefore: boolean; readonly seq: unknown }>();
  for (const row of rows) {
    const [isInsert, isDelete] = [!!Number(row['is_insert']), !!Number(row['is_delete'])];
    const [before, after] = [String(row['old_row']), String(row['new_row'])];
    const id = isDelete ? before : after;
    const [isAsLeft, isAsBefore] = [!!Number(row['is_new']), !!Number(row['is_old'])];
    const known = found.get(id);
    if (known === undefined) found.set(id, { isAsLeft, isAsBefore, seq: row['seq'] });
    else known.isAsBefore = isAsBefore;
    // The key was changed: the row with the former one is gone.
    if (!isInsert && !isDelete && before !== after)
      found.set(before, { isAsLeft: true, isAsBefore: false, seq: row['seq'] });
  }
  const changed = Array.from(found.values()).find(({ isAsLeft, isAsBefore }) => !isAsLeft && !isAsBefore);
  if (changed === undefined) return;
  const seq = String(changed.seq);
  const message =
    `${nameOf(names)} is not undone: others have changed a row of ${name} since. See row ${seq} of ${undo}: set the row as it was before or ` +
    `after the branch, or leave it as it is, and delete row ${seq} of ${LOG}. Then try again`;
  throw new QuorateError('row-changed', message);
}

/** Undoes one change of a row: `$1` is its number. */
function restore({ name, undo, columns, key }: TrackedTable, dialect: SqlDialect): readonly string[] {
  const isRow = (image: 'old' | 'new'): string =>
    key.map((column) => `t.${column.name} = u.${column[image]}`).join(' AND ');
  const list = (of: (column: Column) => string, from = columns): string => from.map(of).join(', ');
  const settable = columns.filter(({ isIdentity }) => !isIdentity);
  const wasInsert = `u.${key[0]!.old} IS NULL`;
  const wasDelete = `u.${key[0]!.new} IS NULL`;
  const exists = `EXISTS (SELECT 1 FROM ${undo} u WHERE u.seq = $1 AND ${wasInsert} AND ${isRow('new')})`;
  const found = `u.seq = $1 AND ${isRow('new')} AND NOT (${wasInsert})`;
  const overriding = dialect === 'postgres' ? 'OVERRIDING SYSTEM VALUE ' : '';
  return [
    dialect === 'mysql'
      ? `DELETE t FROM ${name} t JOIN ${undo} u ON ${isRow('new')} WHERE u.seq = $1 AND ${wasInsert}`
      : `DELETE FROM ${name} AS t WHERE ${exists}`,
    `INSERT INTO ${name} (${list((column) => column.name)}) ${overriding}SELECT ${list((column) => `u.${column.old}`)} FROM ${undo} u
     WHERE u.seq = $1 AND ${wasDelete} AND NOT EXISTS (SELECT 1 FROM ${name} t WHERE ${isRow('old')})`,
    dialect === 'mysql'
      ? `UPDATE ${name} t JOIN ${undo} u ON ${isRow('new')} SET ${list((column) => `t.${column.name} = u.${column.old}`)}
         WHERE u.seq = $1 AND NOT (${wasInsert})`
      : `UPDATE ${name} AS t SET ${list((column) => `${column.name} = u.${column.old}`, settable)} FROM ${undo} u WHERE ${found}`,
  ];
}

/**
 * Sets all rows that a branch has changed to what they were before it, the last change first.
 *
 * @throws QuorateError with code `row-changed`: others have changed one of them since
 * @throws QuorateError with code `undo-refused`: a rule of the database forbids it
 */
export async function undoChanges(database: Database, query: Query, names: BranchNames): Promise<void> {
  const { dialect } = database;
  const { transaction, branch } = names;
  const changes = statement(dialect, `SELECT l.seq, l.table_name FROM ${LOG} l WHERE ${OF_BRANCH} ORDER BY l.seq DESC`);
  const rows = await changes(query, transaction, branch);
  const defer = DEFER[dialect];
  if (defer !== null) await query(defer);
  const tables = new Map<string, ReturnType<typeof restore>>();
  for (const name of new Set(rows.map((row) => String(row['table_name'])))) {
    const table = await describeTable(database, query, name);
    await refuseChanged(query, dialect, table, names);
    tables.set(name, restore(table, dialect));
  }
  for (const { seq, table_name: name } of rows) {
    try {
      for (const text of tables.get(String(name))!) await statement(dialect, text)(query, seq);
    } catch (error) {
      if (faultOf(error) === 'conflict' || faultOf(error) === 'lost') throw error;
      const message = `${nameOf(names)} is not undone: the database refuses to restore a row of ${String(name)}: ${fullReasonOf(error)}; see row ${String(seq)} of its undo table`;
      throw new QuorateError('undo-refused', message, { cause: error });
    }
  }
}

/** Frees the rows that a branch has changed, and forgets what they were. */
export async function forgetChanges({ dialect }: Database, query: Query, names: BranchNames): Promise<void> {
  const run = (text: string) => statement(dialect, text)(query, names.transaction, names.branch);
  for (const row of await run(`SELECT DISTINCT l.table_name FROM ${LOG} l WHERE ${OF_BRANCH}`)) {
    const name = String(row['table_name']);
    const at = name.lastIndexOf('.') + 1;
    const [schema, bareName] = [name.slice(0, at), name.slice(at)];
    await run(
      `DELETE FROM ${schema}quorate_undo_${bareName} WHERE seq IN (SELECT l.seq FROM ${LOG} l WHERE ${OF_BRANCH})`,
    );
    await run(`DELETE FROM ${schema}quorate_lock_${bareName} WHERE transaction_id = $1 AND branch = $2`);
  }
  await run(`DELETE FROM ${LOG} WHERE transaction_id = $1 AND branch = $2`);
}
