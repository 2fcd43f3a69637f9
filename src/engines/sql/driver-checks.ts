/** Refuses the versions of `postgres` and `mysql2` that would crash the process or run a value as SQL. */
import { QuorateError } from '../../core/errors.ts';
import { rowsOf, type DriverQuery } from './query.ts';

/** @throws QuorateError with code `missing-package` if the client is from version 3 of the package `postgres` */
export function checkPostgresVersion(sql: object): void {
  if (!('file' in sql) || 'stats' in sql) return; // a custom pool has neither
  const problem = 'version 3 of the package postgres can end the process when the server closes a connection';
  throw new QuorateError('missing-package', `${problem}; install version 4 or later: npm install postgres@latest`);
}

/** The inner `mysql2` connections that have passed the check. They are stable across checkouts. */
const checkedConnections = new WeakSet<object>();

/**
 * Checks each `mysql2` connection once. Older versions escape with backslashes even under `NO_BACKSLASH_ESCAPES`, where
 * a quote in a value would be read as SQL.
 *
 * @throws QuorateError with code `missing-package`, or `wrong-server` if the pool returns rows in another shape
 */
export async function checkMysqlConnection(connection: { query: DriverQuery; connection?: object }): Promise<void> {
  const inner = connection.connection;
  if (inner === undefined || checkedConnections.has(inner)) return;
  const [row] = rowsOf(await connection.query('SELECT LENGTH(?)', ['\\']));
  const [length] = Object.values(row ?? {});
  if (Array.isArray(row) || typeof length === 'object') {
    const problem = 'the pool has rowsAsArray, nestTables or typeCast: false, so quorate would misread its own tables';
    throw new QuorateError('wrong-server', `${problem}; give it a pool without these options`);
  }
  if (Number(length) === 2) {
    const problem = "this version of mysql2 ignores the server's NO_BACKSLASH_ESCAPES, so a value could be read as SQL";
    throw new QuorateError('missing-package', `${problem}; install version 3.27 or later: npm install mysql2@latest`);
  }
  checkedConnections.add(inner);
}
