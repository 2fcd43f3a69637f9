/** Versions the library's SQL tables, so that an older release refuses tables whose layout it does not know. */
import { isQuorateError, QuorateError } from '../../core/errors.ts';
import { asRefusal } from '../../core/interruption.ts';
import type { LogOptions } from '../../core/report.ts';
import { autocommitWrite } from './autocommit.ts';
import { createMissing, hasTable, tablesOf } from './create.ts';
import type { Database, SqlDialect } from './database.ts';
import { isForbidden } from './errors.ts';
import { locate, type TableLocation } from './locate.ts';
import type { Query, Row } from './query.ts';
import { statement } from './statement.ts';
import { textOf } from './template.ts';

/**
 * The version of the table layout that this release reads and writes. Each table's version is recorded in
 * `quorate_formats`; a table without a row there has version 1.
 */
const FORMAT = 1;

/** Returns the name of the `quorate_formats` table in the same database schema as `table`. */
const formatsTableFor = (table: string): string => table.replace(/\w+$/, 'quorate_formats');

/** The key of a table's row, as an SQL literal. Table names contain nothing that needs escaping. */
const keyOf = (table: string): string => `'${table.slice(table.indexOf('.') + 1).toLowerCase()}'`;

/**
 * Checks the format of the tables, creates what is missing, and records the format of the new tables.
 *
 * @param schema - as for {@link createMissing}; all its tables are in one database schema
 * @param isDisposable - whether empty tables may replace lost ones
 * @throws QuorateError with code `unknown-format`, or `missing-table` if a table has existed and is gone. Nothing is
 *   changed then
 */
export async function prepareTables(
  database: Database,
  schema: readonly string[],
  logOptions?: LogOptions,
  isDisposable = false,
): Promise<void> {
  const recorded = await checkFormat(database, schema);
  const created = await createMissing(database, schema, logOptions, (missing) => {
    const lost = missing.filter((table) => recorded.includes(keyOf(table)));
    if (lost.length === 0 || isDisposable) return;
    throw lostDataError(
      `these tables have existed, but are missing: ${lost.join(', ')}`,
      `run DELETE FROM ${formatsTableFor(lost[0]!)} WHERE name IN (${lost.map(keyOf).join(', ')})`,
    );
  });
  // A user who may create tables may lack the INSERT permission. That is harmless: a missing row means format 1.
  if (created.length > 0) await recordFormat(database, created).catch(() => {});
}

/** The error for tables that are gone. @param reset - how to allow empty tables in their place */
export function lostDataError(problem: string, reset: string): QuorateError {
  const remedy = 'if a migration tool or an incomplete dump has lost data, stop all processes and restore it';
  return new QuorateError('missing-table', `${problem}; ${remedy}; to start without that data, ${reset}`);
}

/** Runs {@link locate} on a connection of its own. */
export function locateTable(database: Database, table: string): Promise<TableLocation> {
  return readOnly(database, (query) => locate(database, query, table));
}

/**
 * Throws if a newer release has stored the tables in a format that this release cannot read.
 *
 * @returns the keys of the tables whose format is recorded
 * @throws QuorateError with code `unknown-format`
 */
export function checkFormat(database: Database, schema: readonly string[]): Promise<string[]> {
  return database.retryConflicts(() => readOnly(database, (query) => checkFormatIn(database.dialect, query, schema)));
}

/** Runs statements that only read the catalog. A lost connection then has had no effect, whatever functions they call. */
function readOnly<Result>(database: Database, read: (query: Query) => Promise<Result>): Promise<Result> {
  return database.connection(read).catch((error: unknown) => {
    throw asRefusal(error);
  });
}

/** As {@link checkFormat}, on a given connection. It does not abort a transaction of PostgreSQL. */
export async function checkFormatIn(dialect: SqlDialect, query: Query, schema: readonly string[]): Promise<string[]> {
  const tables = tablesOf(schema);
  const formats = formatsTableFor(tables[0]!);
  const select = `SELECT name, format FROM ${formats} WHERE name IN (${tables.map(keyOf).join(', ')})`;
  const rows = await readIfAllowed(dialect, query, formats, select);
  const newer = rows.find((row) => Number(row['format']) > FORMAT);
  if (newer === undefined) return rows.map((row) => keyOf(textOf(row['name'])));
  const problem = `the table ${textOf(newer['name'])} has format ${Number(newer['format'])}, but this version reads format ${FORMAT}`;
  const remedy = `install a newer version of quorate; if you have dropped the table, delete its row in ${formats}`;
  throw new QuorateError('unknown-format', `${problem}; ${remedy}`);
}

/** Whether quorate has created a table. A table from a user's migration is not recorded. */
export async function isRecordedTable(dialect: SqlDialect, query: Query, table: string): Promise<boolean> {
  if (!/^(\w+\.)?\w+$/.test(table)) return false;
  return (await checkFormatIn(dialect, query, [`CREATE TABLE IF NOT EXISTS ${table} ()`])).length > 0;
}

/** Runs `select`. Returns no rows if the table is missing, or the user may not read it. */
async function readIfAllowed(
  dialect: SqlDialect,
  query: Query,
  table: string,
  select: string,
): Promise<readonly Row[]> {
  const run = (text: string): Promise<readonly Row[]> => statement(dialect, text)(query);
  const mayRead = `SELECT 1 WHERE has_table_privilege('${table}', 'SELECT')`;
  try {
    if (!(await hasTable(dialect, query, table))) return [];
    return dialect === 'postgres' && (await run(mayRead)).length === 0 ? [] : await run(select);
  } catch (error) {
    if (isForbidden(error) || isQuorateError(error, 'no-permission')) return [];
    throw error;
  }
}

async function recordFormat(database: Database, tables: readonly string[]): Promise<void> {
  const formats = formatsTableFor(tables[0]!);
  const columns = 'name varchar(128) NOT NULL PRIMARY KEY, format integer NOT NULL';
  await createMissing(database, [`CREATE TABLE IF NOT EXISTS ${formats} (${columns})`]);
  const into = `INTO ${formats} (name, format) VALUES ${tables.map((table) => `(${keyOf(table)}, ${FORMAT})`).join(', ')}`;
  const insert = database.dialect === 'mysql' ? `INSERT IGNORE ${into}` : `INSERT ${into} ON CONFLICT DO NOTHING`;
  await autocommitWrite(database, (query) => query(insert));
}
