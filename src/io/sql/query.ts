/** A row, keyed by column name. */
export type Row = Readonly<Record<string, unknown>>;

/** Runs one statement and resolves with its rows. The array is empty if the statement returns no rows. */
export type Query = (text: string, values?: readonly unknown[]) => Promise<readonly Row[]>;

/**
 * A driver's function that runs one statement on one connection. It may return the driver's own result: an array of
 * rows (`postgres`, `mariadb`, `better-sqlite3`), an object with `rows` (`pg`), or rows and columns (`mysql2`).
 */
export type DriverQuery = (text: string, values: unknown[]) => unknown;

/** What a driver has reported about a statement, beside its rows. */
interface Summary {
  readonly changed?: number | undefined;
  /** What PostgreSQL says that it did. */
  readonly command?: unknown;
  /** Whether MariaDB or MySQL had no transaction open afterwards. */
  readonly hasCommitted?: boolean;
}

const SUMMARY = /* @__PURE__ */ Symbol.for('quorate.sql.summary');

/** The field is not enumerable, so that the rows still equal a plain array. */
function withSummary(rows: readonly Row[], value: Summary): readonly Row[] {
  Reflect.defineProperty(rows, SUMMARY, { value, configurable: true });
  return rows;
}

const summaryOf = (rows: readonly Row[]): Summary => (rows as { readonly [SUMMARY]?: Summary })[SUMMARY] ?? {};

/** Bits in the status of a connection of MariaDB or MySQL. */
const [IN_TRANSACTION, AUTOCOMMIT] = [1, 2];

/** The rows in what a driver resolved with. */
export function rowsOf(result: unknown): readonly Row[] {
  if (!Array.isArray(result)) {
    const { rows, command, rowCount } = Object(result) as Row;
    if (!Array.isArray(rows)) return noRows(result);
    const changed = typeof rowCount === 'number' && command !== 'SELECT' ? rowCount : undefined;
    return withSummary(rows as Row[], { changed, command });
  }
  const [first] = result as readonly unknown[];
  if (Array.isArray(first)) return first as Row[];
  const isSummary = result.length === 2 && result[1] === undefined; // what mysql2 gives for statements without rows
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
 * Whether MariaDB or MySQL says that a statement has committed by itself; `false` where the driver does not pass it on.
 *
 * @param rows - what the statement resolved with
 */
export function hasCommitted(rows: readonly Row[]): boolean {
  return summaryOf(rows).hasCommitted === true;
}

/**
 * What PostgreSQL says that it did for a statement without rows, such as `ROLLBACK`; `''` where the driver does not pass it on.
 *
 * @param rows - what the statement resolved with
 */
export function commandOf(rows: readonly Row[]): string {
  const command = summaryOf(rows).command ?? (rows as { readonly command?: unknown }).command; // the package postgres has it on the list
  return typeof command === 'string' ? command : '';
}

/**
 * How many rows an INSERT, UPDATE or DELETE has affected, as its driver counts them.
 *
 * @param rows - the array that the query resolved with, not a copy
 * @returns `undefined` if the driver does not report it: for `node:sqlite`, and for RETURNING in SQLite and MariaDB
 */
export function affectedRows(rows: readonly Row[]): number | undefined {
  const { count, command } = rows as unknown as Row; // the package postgres has them on the list
  return summaryOf(rows).changed ?? (typeof count === 'number' && command !== 'SELECT' ? count : undefined);
}

/**
 * How many rows the last statement changed in SQLite, MariaDB or MySQL. The database is asked only where the driver does not say it.
 *
 * @param rows - what the statement resolved with
 */
export async function changedRows(
  dialect: 'sqlite' | 'mysql',
  query: DriverQuery,
  rows: readonly Row[],
): Promise<number> {
  const known = summaryOf(rows).changed;
  if (known !== undefined) return known;
  const [row] = rowsOf(await query(`SELECT ${dialect === 'sqlite' ? 'changes()' : 'ROW_COUNT()'} AS changed`, []));
  return Number(row!['changed']);
}

/** Gives columns the names back that statements of this package use: some pools rename `message_id` to `messageId`. */
export function withWrittenNames(rows: readonly Row[]): readonly Row[] {
  const isRenamed = Object.keys(rows[0] ?? {}).some((name) => /[A-Z-]/.test(name));
  if (!isRenamed) return rows;
  return rows.map((row) => Object.fromEntries(Object.entries(row).map(([name, value]) => [writtenName(name), value])));
}

function writtenName(name: string): string {
  const divided = name.replace(/(?!^)[A-Z]/g, (letter) => `_${letter}`);
  return divided.replaceAll('-', '_').toLowerCase();
}
