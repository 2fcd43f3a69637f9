/**
 * SQL fragments that the dialects of automatic undo share. Each tracked table has a lock table, and an undo table that
 * holds the old and new values (images) of changed rows. `column.old` and `column.new` name a column's two image
 * columns.
 */
import { columnTypes } from '../../../engines/sql/table.ts';
import type { Column, Dialect, RestoreStep, Side, TrackedTable } from './dialect.ts';

/** The trigger events, and the row images that each event has. */
export const EVENTS = [
  { event: 'INSERT', letter: 'i', sides: ['new'] },
  { event: 'UPDATE', letter: 'u', sides: ['old', 'new'] },
  { event: 'DELETE', letter: 'd', sides: ['old'] },
] as const;

/** Formats each column and joins the results with commas. */
export const joinColumns = (columns: readonly Column[], format: (column: Column, index: number) => string): string =>
  columns.map(format).join(', ');

/** Formats a condition for each column and joins the conditions with AND. */
export const joinConditions = (columns: readonly Column[], format: (column: Column, index: number) => string): string =>
  columns.map(format).join(' AND ');

/**
 * A condition, for use in a trigger, that matches the lock of `row`. The user's column is on the left, because SQLite
 * compares by the collation of the left operand.
 */
export const isLockOf = ({ key }: TrackedTable, row: string): string =>
  joinConditions(key, (column) => `${row}.${column.name} = ${column.new}`);

/** The column list of a lock table. */
export const lockColumns = ({ key }: TrackedTable): string =>
  `${joinColumns(key, (column) => column.new)}, transaction_id, branch`;

/**
 * The undo table columns that a trigger fills for an event, and their values. They include the marker (`had`) of each
 * column that was added while branches were open.
 */
export function imagesOf(
  { columns }: TrackedTable,
  sides: readonly Side[],
  rowOf: (side: Side) => string = (side) => side,
): readonly [names: string, values: string] {
  const images = sides.flatMap((side) => columns.map((column) => [column[side], `${rowOf(side)}.${column.name}`]));
  const pairs = [
    ...images,
    ...columns.flatMap(({ had: markerColumn }) => (markerColumn === null ? [] : [[markerColumn, '1']])),
  ];
  return [pairs.map(([name]) => name).join(', '), pairs.map(([, value]) => value).join(', ')];
}

/** A condition that matches table row `t` by the key in one image of undo row `u`. */
export const hasKey = ({ equals }: Pick<Dialect, 'equals'>, { key }: TrackedTable, side: Side): string =>
  joinConditions(key, (column) => `t.${column.name} ${equals} u.${column[side]}`);

/** The columns that an INSERT may name. */
export const insertable = ({ columns }: TrackedTable): Column[] => columns.filter(({ isGenerated }) => !isGenerated);

/** The statements that create a lock table in PostgreSQL or SQLite. */
export function createLock(dialect: 'postgres' | 'sqlite', { lock, key, suffix }: TrackedTable): readonly string[] {
  const { name } = columnTypes[dialect];
  const keys = joinColumns(key, (column) => `${column.new} ${column.type}`);
  return [
    `CREATE TABLE ${lock} (${keys}, transaction_id ${name} NOT NULL, branch ${name} NOT NULL)`,
    `CREATE UNIQUE INDEX quorate_k_${suffix} ON ${lock} (${joinColumns(key, (column) => column.new)})`,
    `CREATE INDEX quorate_t_${suffix} ON ${lock} (transaction_id, branch)`,
  ];
}

/** Restores rows in PostgreSQL or SQLite, by a statement that reads their images. */
export function restoreFromImages(dialect: Pick<Dialect, 'name' | 'equals'>, restore: RestoreStep): readonly string[] {
  const { table, kind, at: keySide, seqs } = restore;
  const changes = `FROM ${table.undo} u WHERE u.seq IN (${seqs.join(', ')})`;
  const columns = insertable(table);
  if (kind === 'insert') {
    const overriding = dialect.name === 'postgres' ? 'OVERRIDING SYSTEM VALUE ' : '';
    const values = joinColumns(columns, (column) => `u.${column.old}`);
    return [
      `INSERT INTO ${table.sql} (${joinColumns(columns, ({ name }) => name)}) ${overriding}SELECT ${values} ${changes}`,
    ];
  }
  if (kind === 'delete') {
    const keyOf = (column: Column): string => `t.${column.name} IS (SELECT u.${column[keySide]} ${changes})`;
    const found =
      dialect.name === 'postgres'
        ? `EXISTS (SELECT 1 ${changes} AND ${hasKey(dialect, table, keySide)})`
        : joinConditions(table.key, keyOf); // SQLite would read the whole table for EXISTS
    return [`DELETE FROM ${table.targetName} AS t WHERE ${found}`];
  }
  const settable = columns.filter(({ isIdentity }) => !isIdentity);
  if (settable.length === 0) return []; // the row is deleted and inserted instead
  const set = joinColumns(settable, (column) => `${column.name} = u.${column.old}`);
  return [`UPDATE ${table.targetName} AS t SET ${set} ${changes} AND ${hasKey(dialect, table, keySide)}`];
}
