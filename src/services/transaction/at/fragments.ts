import { columnTypes } from '../../../io/sql/table.js';
import type { Column, Dialect, Restore, Side, TrackedTable } from './dialect.js';

/** What happens to a row, and which images of it there are. */
export const EVENTS = [
  { event: 'INSERT', letter: 'i', sides: ['new'] },
  { event: 'UPDATE', letter: 'u', sides: ['old', 'new'] },
  { event: 'DELETE', letter: 'd', sides: ['old'] },
] as const;

/** Something for each column, with commas between. */
export const list = (columns: readonly Column[], of: (column: Column, at: number) => string): string =>
  columns.map(of).join(', ');

/** A condition that holds for each column. */
export const all = (columns: readonly Column[], of: (column: Column, at: number) => string): string =>
  columns.map(of).join(' AND ');

/** In a trigger: finds the lock of a row of the table. SQLite compares by the collation of the left side. */
export const isLockOf = ({ key }: TrackedTable, row: string): string =>
  all(key, (column) => `${row}.${column.name} = ${column.new}`);

/** The columns of a table of locks. */
export const lockColumns = ({ key }: TrackedTable): string =>
  `${list(key, (column) => column.new)}, transaction_id, branch`;

/** In a trigger: the columns of images that an event fills, and their values. */
export function imagesOf(
  { columns }: TrackedTable,
  sides: readonly Side[],
  rowOf: (side: Side) => string = (side) => side,
): readonly [names: string, values: string] {
  const images = sides.flatMap((side) => columns.map((column) => [column[side], `${rowOf(side)}.${column.name}`]));
  const pairs = [...images, ...columns.flatMap(({ had }) => (had === null ? [] : [[had, '1']]))];
  return [pairs.map(([name]) => name).join(', '), pairs.map(([, value]) => value).join(', ')];
}

/** Whether the row `t` has the key of an image of the change `u`. */
export const hasKey = ({ equals }: Pick<Dialect, 'equals'>, { key }: TrackedTable, side: Side): string =>
  all(key, (column) => `t.${column.name} ${equals} u.${column[side]}`);

/** The columns that an INSERT may name. */
export const insertable = ({ columns }: TrackedTable): Column[] => columns.filter(({ isGenerated }) => !isGenerated);

/** Creates a table of locks in PostgreSQL or SQLite. */
export function createLock(dialect: 'postgres' | 'sqlite', { lock, key, suffix }: TrackedTable): readonly string[] {
  const { name } = columnTypes[dialect];
  const keys = list(key, (column) => `${column.new} ${column.type}`);
  return [
    `CREATE TABLE ${lock} (${keys}, transaction_id ${name} NOT NULL, branch ${name} NOT NULL)`,
    `CREATE UNIQUE INDEX quorate_k_${suffix} ON ${lock} (${list(key, (column) => column.new)})`,
    `CREATE INDEX quorate_t_${suffix} ON ${lock} (transaction_id, branch)`,
  ];
}

/** Restores rows in PostgreSQL or SQLite, by a statement that reads their images. */
export function restoreFromImages(dialect: Pick<Dialect, 'name' | 'equals'>, restore: Restore): readonly string[] {
  const { table, kind, at, seqs } = restore;
  const changes = `FROM ${table.undo} u WHERE u.seq IN (${seqs.join(', ')})`;
  const columns = insertable(table);
  if (kind === 'insert') {
    const overriding = dialect.name === 'postgres' ? 'OVERRIDING SYSTEM VALUE ' : '';
    const values = list(columns, (column) => `u.${column.old}`);
    return [`INSERT INTO ${table.sql} (${list(columns, ({ name }) => name)}) ${overriding}SELECT ${values} ${changes}`];
  }
  if (kind === 'delete') {
    const keyOf = (column: Column): string => `t.${column.name} IS (SELECT u.${column[at]} ${changes})`;
    const found =
      dialect.name === 'postgres'
        ? `EXISTS (SELECT 1 ${changes} AND ${hasKey(dialect, table, at)})`
        : all(table.key, keyOf); // SQLite would read the whole table for EXISTS
    return [`DELETE FROM ${table.own} AS t WHERE ${found}`];
  }
  const settable = columns.filter(({ isIdentity }) => !isIdentity);
  if (settable.length === 0) return []; // the row is deleted and inserted instead
  const set = list(settable, (column) => `${column.name} = u.${column.old}`);
  return [`UPDATE ${table.own} AS t SET ${set} ${changes} AND ${hasKey(dialect, table, at)}`];
}
