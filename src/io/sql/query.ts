/** A row, keyed by column name. */
export type Row = Readonly<Record<string, unknown>>;

/** Runs one statement and resolves with its rows. The array is empty if the statement returns no rows. */
export type Query = (text: string, values?: readonly unknown[]) => Promise<readonly Row[]>;

/**
 * A driver's function that runs one statement on one connection. It may return the driver's own result: an array of
 * rows (`postgres`, `mariadb`, `better-sqlite3`), an object with `rows` (`pg`), or rows and columns (`mysql2`).
 */
export type DriverQuery = (text: string, values: unknown[]) => unknown;

/** How many rows a statement changed, by the list of its rows, where the driver says so. */
const changes = new WeakMap<readonly Row[], number>();

/** What PostgreSQL says that it did, by the empty list of rows that `pg` gives. */
const commands = new WeakMap<readonly Row[], unknown>();

/** The empty lists of rows of statements after which MariaDB or MySQL had no transaction open, where the driver says so. */
const committed = new WeakSet<readonly Row[]>();

/** Bits in the status of a connection of MariaDB or MySQL. */
const [IN_TRANSACTION, AUTOCOMMIT] = [1, 2];

/** The rows in what a driver resolved with. */
export function rowsOf(result: unknown): readonly Row[] {
  if (!Array.isArray(result)) {
    const { rows, command, rowCount } = Object(result) as Row;
    if (!Array.isArray(rows)) return noRows(result);
    if (typeof rowCount === 'number' && command !== 'SELECT') changes.set(rows as Row[], rowCount);
    if (rows.length === 0) commands.set(rows as Row[], command);
    return rows as Row[];
  }
  const [first] = result as readonly unknown[];
  if (Array.isArray(first)) return first as Row[];
  const isSummary = result.length === 2 && result[1] === undefined; // what mysql2 gives for statements without rows
  return isSummary ? noRows(first) : (result as Row[]);
}

function noRows(summary: unknown): readonly Row[] {
  const rows: readonly Row[] = [];
  const { affectedRows: affected, changes: changed = affected, serverStatus } = Object(summary) as Row;
  if (typeof changed === 'number') changes.set(rows, changed);
  if ((Number(serverStatus) & (IN_TRANSACTION | AUTOCOMMIT)) === AUTOCOMMIT) committed.add(rows);
  return rows;
}

/**
 * Whether MariaDB or MySQL says that a statement has committed by itself; `false` where the driver does not pass it on.
 *
 * @param rows - what the statement resolved with
 */
export function hasCommitted(rows: readonly Row[]): boolean {
  return committed.has(rows);
}

/**
 * What PostgreSQL says that it did for a statement without rows, such as `ROLLBACK`; `''` where the driver does not pass it on.
 *
 * @param rows - what the statement resolved with
 */
export function commandOf(rows: readonly Row[]): string {
  const command = commands.get(rows) ?? (rows as { readonly command?: unknown }).command; // the package postgres has it on the list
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
  return changes.get(rows) ?? (typeof count === 'number' && command !== 'SELECT' ? count : undefined);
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
  const known = changes.get(rows);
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
