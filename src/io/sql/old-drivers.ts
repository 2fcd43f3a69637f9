/** Detects old versions of the drivers `postgres` and `mysql2`, and warns about or works around their bugs. */
import { warnOnce as warnProcessOnce } from '../../base/core/report.ts';
import { rowsOf, type DriverQuery } from './query.ts';

/** Whether a client is from version 3 of the package `postgres`. */
export const isPostgres3 = (sql: object): boolean => 'file' in sql && !('identifier' in sql);

/** Warns if the client is from `postgres` version 3, which can throw uncatchable errors. Returns whether it is. */
export function warnIfOldPostgres(sql: object): boolean {
  if (!isPostgres3(sql)) return false;
  const message = 'this version of the package postgres can end the process when the server closes a connection';
  warnProcessOnce(message, 'old-driver', () => `${message}; use postgres 4.3 or later, or pg`);
  return true;
}

type Escaper = (values: unknown[]) => unknown[];

const identity: Escaper = (values) => values;

/** The characters that `mysql2` would escape with a backslash. */
const SPECIAL = /['"\\\p{Cc}]/u;

/** Makes `mysql2` escape strings by doubling quotes instead of adding backslashes. */
const withoutBackslashes: Escaper = (values) =>
  values.map((value) => {
    if (Array.isArray(value)) return withoutBackslashes(value);
    if (typeof value !== 'string' || !SPECIAL.test(value)) return value;
    return { toSqlString: () => `'${value.replaceAll("'", "''")}'`, toString: () => value };
  });

/**
 * Whether the server misreads backslash escapes. Keyed by the inner `mysql2` connection, which is stable across
 * checkouts.
 */
const misreadsEscapes = new WeakMap<object, boolean>();

/**
 * Returns the escaper for a MariaDB or MySQL connection. Older versions of `mysql2` escape with backslashes even under
 * `NO_BACKSLASH_ESCAPES`, where a quote in a value would be read as SQL. Each new connection is probed once.
 */
export async function detectEscaper(
  connection: { query: DriverQuery; connection?: object },
  warnOnce = warnProcessOnce,
): Promise<Escaper> {
  const inner = connection.connection;
  if (inner === undefined) return identity;
  if (!misreadsEscapes.has(inner)) {
    const [row] = rowsOf(await connection.query('SELECT LENGTH(?)', ['\\']));
    const [length] = Object.values(row ?? {});
    misreadsEscapes.set(inner, Number(length) === 2);
    if (Array.isArray(row) || typeof length === 'object') {
      const message = 'quorate misreads its own tables through a pool with rowsAsArray, nestTables or typeCast: false';
      warnOnce(message, 'unreadable-rows', () => `${message}; give it a pool without these options`);
    }
  }
  if (misreadsEscapes.get(inner) !== true) return identity;
  const message =
    'this version of mysql2 ignores NO_BACKSLASH_ESCAPES, so only texts given to query() are escaped safely';
  warnOnce(message, 'old-driver', () => `${message}, not objects or the values of an ORM; use mysql2 3.27 or later`);
  return withoutBackslashes;
}
