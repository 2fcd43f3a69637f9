/** Normalizes the query results of all supported SQL drivers to an array of rows with a hidden summary. */

/** A row, keyed by column name. */
export type Row = Readonly<Record<string, unknown>>;

/** Runs one statement and resolves with its rows. The array is empty if the statement returns no rows. */
export type Query = (text: string, values?: readonly unknown[]) => Promise<readonly Row[]>;

/**
 * A driver's function that runs one statement on one connection. It may return the driver's own result: an array of
 * rows (`postgres`, `mariadb`, `better-sqlite3`), an object with `rows` (`pg`), or rows and columns (`mysql2`).
 */
export type DriverQuery = (text: string, values: unknown[]) => unknown;

/** The metadata that a driver reports for a statement, in addition to its rows. */
interface ResultSummary {
  readonly changed?: number | undefined;
  /** The PostgreSQL command tag. */
  readonly command?: unknown;
  /** Whether MariaDB or MySQL had no transaction open afterwards. */
  readonly hasCommitted?: boolean;
}

const SUMMARY = /* @__PURE__ */ Symbol.for('quorate.sql.summary');

/** Attaches the summary to the rows as a non-enumerable property, so that they still equal a plain array. */
function withSummary(rows: readonly Row[], value: ResultSummary): readonly Row[] {
  Reflect.defineProperty(rows, SUMMARY, { value, configurable: true });
  return rows;
}

const summaryOf = (rows: readonly Row[]): ResultSummary =>
  (rows as { readonly [SUMMARY]?: ResultSummary })[SUMMARY] ?? {};

/** Server status flags of MariaDB and MySQL. */
const [IN_TRANSACTION, AUTOCOMMIT] = [1, 2];

/** Extracts the rows from any driver's query result. */
export function rowsOf(result: unknown): readonly Row[] {
  if (!Array.isArray(result)) {
    const { rows, command, rowCount } = Object(result) as Row;
    if (!Array.isArray(rows)) return noRows(result);
    const changed = typeof rowCount === 'number' && command !== 'SELECT' ? rowCount : undefined;
    return withSummary(rows as Row[], { changed, command });
  }
  const [first] = result as readonly unknown[];
  if (Array.isArray(first)) return first as Row[];
  const isSummary = result.length === 2 && result[1] === undefined; // mysql2's result for statements without rows
  return isSummary ? noRows(first) : (result as Row[]);
}

function noRows(summary: unknown): readonly Row[] {
  const { affectedRows: affected, changes: changed = affected, serverStatus } = Object(summary) as Row;
  return withSummary([], {
    changed: typeof changed === 'number' ? changed : undefined,
    hasCommitted: (Number(serverStatus) & (IN_TRANSACTION | AUTOCOMMIT)) === AUTOCOMMIT,
  });
}

/**
 * Whether MariaDB or MySQL reports that a statement was autocommitted; `false` if the driver does not expose this.
 *
 * @param rows - the statement's result
 */
export function hasCommitted(rows: readonly Row[]): boolean {
  return summaryOf(rows).hasCommitted === true;
}

/**
 * The PostgreSQL command tag of a statement without rows, such as `ROLLBACK`; `''` if the driver does not expose it.
 *
 * @param rows - the statement's result
 */
export function commandOf(rows: readonly Row[]): string {
  // `postgres` sets it on the array.
  const command = summaryOf(rows).command ?? (rows as { readonly command?: unknown }).command;
  return typeof command === 'string' ? command : '';
}

/**
 * How many rows an INSERT, UPDATE or DELETE has affected, as its driver counts them.
 *
 * @param rows - the array that the query resolved with, not a copy
 * @returns `undefined` if the driver does not report it: for RETURNING in SQLite and MariaDB
 */
export function affectedRows(rows: readonly Row[]): number | undefined {
  const { count, command } = rows as unknown as Row; // `postgres` sets these on the array
  return summaryOf(rows).changed ?? (typeof count === 'number' && command !== 'SELECT' ? count : undefined);
}

/**
 * How many rows the last statement changed in SQLite, MariaDB or MySQL. Queries the database only if the driver does
 * not report the count.
 *
 * @param rows - the statement's result
 */
export async function changedRows(
  dialect: 'sqlite' | 'mysql',
  query: DriverQuery,
  rows: readonly Row[],
): Promise<number> {
  const reportedCount = summaryOf(rows).changed;
  if (reportedCount !== undefined) return reportedCount;
  const [row] = rowsOf(await query(`SELECT ${dialect === 'sqlite' ? 'changes()' : 'ROW_COUNT()'} AS changed`, []));
  return Number(row!['changed']);
}

/** Restores snake_case column names, because some pools rename `message_id` to `messageId`. */
export function withSnakeCaseColumns(rows: readonly Row[]): readonly Row[] {
  const isRenamed = Object.keys(rows[0] ?? {}).some((name) => /[A-Z-]/.test(name));
  if (!isRenamed) return rows;
  return rows.map((row) => Object.fromEntries(Object.entries(row).map(([name, value]) => [toSnakeCase(name), value])));
}

function toSnakeCase(name: string): string {
  const separated = name.replace(/(?!^)[A-Z]/g, (letter) => `_${letter}`);
  return separated.replaceAll('-', '_').toLowerCase();
}
