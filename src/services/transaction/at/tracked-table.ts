/**
 * Compares a user's table with the undo and lock tables that were created to record its changes, to find added, dropped
 * and renamed columns.
 */
import { InvalidOptionError } from '../../../core/errors.ts';
import { encoder } from '../../../core/utf8.ts';
import type { Query } from '../../../engines/sql/query.ts';
import type { CatalogColumn, Column, Dialect, TrackedTable } from './dialect.ts';
import { quoted, type TableName } from './names.ts';

/** A user's table as it is now, and its helper tables as of the last installation. */
export interface TableDescription {
  readonly table: TrackedTable;
  /** The columns that the undo table records, under their original names. Empty if the table is not installed. */
  readonly images: readonly CatalogColumn[];
  /** The key columns of the lock table, with their `new_` prefix. */
  readonly lockKey: readonly CatalogColumn[];
}

/** The longest column name, in bytes, that can still be prefixed with `old_` or `new_`. */
const MAX_COLUMN_LENGTH = 59;

/**
 * Looks up the columns of a table. The undo table stores images of each column: its value before (`old_`) and after
 * (`new_`) a change. A `had_` column marks the changes that were recorded after the column was added.
 *
 * @throws InvalidOptionError when the table is missing, or its changes cannot be undone; it says what to do
 */
export async function describeTable(dialect: Dialect, query: Query, name: TableName): Promise<TableDescription> {
  const catalogColumns = await dialect.columns(query, name, 'table');
  if (catalogColumns.length === 0)
    throw new InvalidOptionError('table', name.text, 'the name of a table in this database');
  const undoColumns = await dialect.columns(query, name, 'undo');
  const columns = catalogColumns
    .filter(({ isGenerated, isKey }) => isKey || !isGenerated)
    .map((column): Column => {
      const { label } = column;
      const length = dialect.name === 'postgres' ? encoder.encode(label).length : label.length;
      if (length > MAX_COLUMN_LENGTH) {
        const allowed = `a table whose columns have names of at most ${MAX_COLUMN_LENGTH} characters; ${label} is longer`;
        throw new InvalidOptionError('table', name.text, allowed);
      }
      const withPrefix = (prefix: string): string => quoted(dialect.name, prefix + label);
      const markerColumn = undoColumns.some((image) => image.label === `had_${label}`) ? withPrefix('had_') : null;
      return {
        ...column,
        name: withPrefix(''),
        old: withPrefix('old_'),
        new: withPrefix('new_'),
        had: markerColumn,
        imageType: dialect.imageType(column),
      };
    });
  const key = columns.filter(({ isKey }) => isKey);
  if (key.length === 0) {
    const allowed =
      'a table with a primary key, so that an undo can find its rows; add one: ALTER TABLE ... ADD PRIMARY KEY. For a view, install its tables';
    throw new InvalidOptionError('table', name.text, allowed);
  }
  return {
    table: { ...name, targetName: await dialect.targetName(query, name), columns, key },
    images: undoColumns
      .filter(({ label }) => label.startsWith('old_'))
      .map((image) => ({ ...image, label: image.label.slice(4) })),
    lockKey: (await dialect.columns(query, name, 'lock')).filter(({ label }) => label.startsWith('new_')),
  };
}

/** Whether an image column's type can hold the column's values. */
export const isTypeCompatible = (image: CatalogColumn, { type, imageType }: Column): boolean =>
  image.type === imageType || image.type === type;

/** Whether the table's columns differ from the columns of its undo and lock tables. */
export function hasChangedColumns({ table: { columns, key }, images, lockKey }: TableDescription): boolean {
  const hasImage = (column: Column): boolean =>
    images.some((image) => image.label === column.label && isTypeCompatible(image, column));
  const isLocked = (column: Column): boolean => lockKey.some(({ label }) => label === `new_${column.label}`);
  return !(
    images.length === columns.length &&
    columns.every(hasImage) &&
    lockKey.length === key.length &&
    key.every(isLocked)
  );
}

/**
 * Maps each column to its existing image column, if any. A column counts as renamed if it has the position of a missing
 * column. A trailing column of a different type counts as new, unless the database can confirm that no column was
 * dropped.
 */
export function matchImages(
  dialect: Dialect,
  { table: { columns }, images }: TableDescription,
): Map<Column, CatalogColumn> {
  const findImage = (label: string): CatalogColumn | undefined => images.find((image) => image.label === label);
  const matches = new Map<Column, CatalogColumn>();
  let imageIndex = 0;
  for (const [index, column] of columns.entries()) {
    const next = images[imageIndex];
    const isRenamed =
      next !== undefined &&
      !columns.some(({ label }) => label === next.label) &&
      !column.followsDrop &&
      (dialect.name === 'postgres' ||
        isTypeCompatible(next, column) ||
        columns.slice(index).some(({ label }) => findImage(label)));
    const image = findImage(column.label) ?? (isRenamed ? next : undefined);
    if (image === undefined) continue;
    matches.set(column, image);
    imageIndex = images.indexOf(image) + 1;
  }
  return matches;
}
