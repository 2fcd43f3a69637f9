/**
 * Creates and migrates undo tables. An undo table stores row images: for each column of the user's table, its value
 * before (`old_`) and after (`new_`) a change. A column that was added while branches were open also gets a `had_`
 * marker, which is null in earlier changes.
 */
import { QuorateError } from '../../../core/errors.ts';
import type { Query } from '../../../engines/sql/query.ts';
import { read, runAll, type CatalogColumn, type Column, type Dialect, type TrackedTable } from './dialect.ts';
import { joinColumns } from './fragments.ts';
import { quoted, type TableName } from './names.ts';
import { isTypeCompatible, matchImages, type TableDescription } from './tracked-table.ts';

/** The SQL definition of an image column. NULL is explicit because MySQL may default a timestamp column to NOT NULL. */
const definition = (name: string, { imageType }: Column): string => `${name} ${imageType} NULL`;

/** The statement that creates the undo table. */
export function createImages({ undo, columns }: TrackedTable): string {
  const images = joinColumns(
    columns,
    (column) => `${definition(column.old, column)}, ${definition(column.new, column)}`,
  );
  return `CREATE TABLE ${undo} (seq bigint NOT NULL PRIMARY KEY, ${images})`;
}

/** The error for an operation that must wait until the table's open branches end. */
export function tableInUse({ text }: TableName, messagePrefix = ''): QuorateError {
  return new QuorateError(
    'table-in-use',
    `${messagePrefix}transactions that changed ${text} have not ended; try again after they end`,
  );
}

/** Whether open branches have images or locks for the table. */
export async function isInUse(query: Query, { undo, lock }: TableName): Promise<boolean> {
  for (const table of [undo, lock]) if ((await read(query, `SELECT 1 FROM ${table} LIMIT 1`)).length > 0) return true;
  return false;
}

/**
 * Alters the undo and lock tables to match the table's current columns, preserving the records of open branches.
 *
 * @returns the dropped columns of which open branches had images
 * @throws QuorateError with code `table-in-use` if the primary key has changed while branches are open
 */
export async function alterImages(dialect: Dialect, query: Query, description: TableDescription): Promise<string[]> {
  const { table, images, lockKey } = description;
  const matches = matchImages(dialect, description);
  const hasOpenBranches = await isInUse(query, table);
  const lockOf = (column: Column): CatalogColumn | undefined =>
    lockKey.find(({ label }) => label === `new_${(matches.get(column) ?? column).label}`);
  const hasOtherKey = lockKey.length !== table.key.length || !table.key.every(lockOf);
  if (hasOtherKey && hasOpenBranches) throw tableInUse(table, 'the primary key has changed, and ');

  const undoColumns = (await dialect.columns(query, table, 'undo')).map(({ label }) => label);
  const prefixesOf = ({ label }: CatalogColumn): string[] =>
    ['old_', 'new_', 'had_'].filter((prefix) => undoColumns.includes(prefix + label));
  const name = (prefix: string, { label }: CatalogColumn): string => quoted(dialect.name, prefix + label);
  const rename = (target: string, prefix: string, from: CatalogColumn, to: Column): string[] =>
    from.label === to.label ? [] : [`ALTER TABLE ${target} RENAME COLUMN ${name(prefix, from)} TO ${name(prefix, to)}`];

  const dropped = images.filter((image) => ![...matches.values()].includes(image));
  const statements = dropped.flatMap((image) =>
    prefixesOf(image).map((prefix) => `ALTER TABLE ${table.undo} DROP COLUMN ${name(prefix, image)}`),
  );
  for (const [index, column] of table.columns.entries()) {
    const image = matches.get(column);
    if (image === undefined) {
      statements.push(...addImages(dialect, table, index, hasOpenBranches));
      continue;
    }
    statements.push(...prefixesOf(image).flatMap((prefix) => rename(table.undo, prefix, image, column)));
    if (!isTypeCompatible(image, column))
      statements.push(
        ...[column.old, column.new].flatMap((side) => dialect.retype(table.undo, side, column.imageType, false)),
      );
    if (!column.isKey || hasOtherKey) continue;
    statements.push(...rename(table.lock, 'new_', image, column));
    if (lockOf(column)!.type !== column.type)
      statements.push(...dialect.retype(table.lock, column.new, column.type, true));
  }
  statements.push(...(hasOtherKey ? dialect.rekeyLock(table, lockKey) : dialect.upgradeLock(table, lockKey)));
  await runAll(query, statements);
  return hasOpenBranches ? dropped.map(({ label }) => label) : [];
}

/** Adds the image columns in the table's column order, because renamed columns are matched by position. */
function addImages(
  dialect: Dialect,
  { undo, columns }: TrackedTable,
  index: number,
  hasOpenBranches: boolean,
): string[] {
  const column = columns[index]!;
  const position = dialect.name === 'mysql' ? ` AFTER ${columns[index - 1]?.new ?? 'seq'}` : '';
  const added = [definition(column.new, column) + position, definition(column.old, column) + position];
  if (hasOpenBranches && column.had === null) added.unshift(`${quoted(dialect.name, `had_${column.label}`)} smallint`);
  return added.map((text) => `ALTER TABLE ${undo} ADD COLUMN ${text}`);
}
