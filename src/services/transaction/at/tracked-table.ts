import { InvalidOptionError } from '../../../base/core/errors.js';
import { encoder } from '../../../base/core/utf8.js';
import type { Query } from '../../../io/sql/query.js';
import type { CatalogColumn, Column, Dialect, TrackedTable } from './dialect.js';
import { quoted, type TableName } from './names.js';

/** A user's table as it is now, beside what was created for it when it was last installed. */
export interface Description {
  readonly table: TrackedTable;
  /** The columns that the images have, under the names that they had in the table; none if it is not installed. */
  readonly images: readonly CatalogColumn[];
  /** The key of the table of locks, under the names that it has there. */
  readonly lockKey: readonly CatalogColumn[];
}

/** Longest name in bytes that has room for `old_` and `new_`. */
const MAX_COLUMN_LENGTH = 59;

/**
 * Looks up the columns of a table.
 *
 * @throws InvalidOptionError when the table is missing, or its changes cannot be undone; it says what to do
 */
export async function describeTable(dialect: Dialect, query: Query, name: TableName): Promise<Description> {
  const found = await dialect.columns(query, name, 'table');
  if (found.length === 0) throw new InvalidOptionError('table', name.text, 'the name of a table in this database');
  const stored = await dialect.columns(query, name, 'undo');
  const columns = found
    .filter(({ isGenerated, isKey }) => isKey || !isGenerated)
    .map((column): Column => {
      const { label } = column;
      const length = dialect.name === 'postgres' ? encoder.encode(label).length : label.length;
      if (length > MAX_COLUMN_LENGTH) {
        const allowed = `a table whose columns have names of at most ${MAX_COLUMN_LENGTH} characters; ${label} is longer`;
        throw new InvalidOptionError('table', name.text, allowed);
      }
      const named = (prefix: string): string => quoted(dialect.name, prefix + label);
      const had = stored.some((image) => image.label === `had_${label}`) ? named('had_') : null;
      return {
        ...column,
        name: named(''),
        old: named('old_'),
        new: named('new_'),
        had,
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
    table: { ...name, own: await dialect.own(query, name), columns, key },
    images: stored
      .filter(({ label }) => label.startsWith('old_'))
      .map((image) => ({ ...image, label: image.label.slice(4) })),
    lockKey: (await dialect.columns(query, name, 'lock')).filter(({ label }) => label.startsWith('new_')),
  };
}

/** Whether the images of a column hold its values. */
export const fits = (image: CatalogColumn, { type, imageType }: Column): boolean =>
  image.type === imageType || image.type === type;

/** Whether the table has other columns than its images. */
export function hasOtherColumns({ table: { columns, key }, images, lockKey }: Description): boolean {
  const hasImage = (column: Column): boolean =>
    images.some((image) => image.label === column.label && fits(image, column));
  const isLocked = (column: Column): boolean => lockKey.some(({ label }) => label === `new_${column.label}`);
  return !(
    images.length === columns.length &&
    columns.every(hasImage) &&
    lockKey.length === key.length &&
    key.every(isLocked)
  );
}

/**
 * Finds the images of each column that has some. A column counts as renamed if it stands in the place of one that is gone. A last column of
 * another type counts as new, where the database does not say that none was dropped.
 */
export function matchImages(dialect: Dialect, { table: { columns }, images }: Description): Map<Column, CatalogColumn> {
  const named = (label: string): CatalogColumn | undefined => images.find((image) => image.label === label);
  const matches = new Map<Column, CatalogColumn>();
  let place = 0;
  for (const [at, column] of columns.entries()) {
    const next = images[place];
    const isRenamed =
      next !== undefined &&
      !columns.some(({ label }) => label === next.label) &&
      !column.followsDrop &&
      (dialect.name === 'postgres' || fits(next, column) || columns.slice(at).some(({ label }) => named(label)));
    const image = named(column.label) ?? (isRenamed ? next : undefined);
    if (image === undefined) continue;
    matches.set(column, image);
    place = images.indexOf(image) + 1;
  }
  return matches;
}
