import type { SqlConnection, SqlDialect } from './database.js';
import { rowsOf } from './query.js';

/**
 * Kills the server session whose current statement contains `tag`, a marker that we add to statements as a SQL comment.
 * Closing the connection is not enough: the server notices only when it tries to reply. This works through poolers, and
 * needs no permission because the session belongs to the same user.
 *
 * A commit is never killed: if it is waiting for a standby, it would become visible without being replicated.
 *
 * @returns whether the session was found
 */
export async function killStatement(dialect: SqlDialect, connection: SqlConnection, tag: string): Promise<boolean> {
  // Match the tag only after the first word: the application may quote our statement in its own, to log or EXPLAIN it.
  const pattern = `'^[[:space:]]*[[:alpha:]]+ /[*] ${tag} [*]/'`;
  if (dialect === 'postgres') {
    // Reset the role: a session belongs to the login user, and is hidden from a role chosen with SET ROLE.
    const resetRole = "(SELECT set_config('role', 'none', true)) IS NOT NULL";
    const terminate = `SELECT CASE WHEN wait_event ~* '^(SyncRep|WAL)' THEN false ELSE pg_terminate_backend(pid) END
      FROM pg_stat_activity WHERE ${resetRole} AND state <> 'idle' AND query ~ ${pattern}`;
    return rowsOf(await connection.query(terminate, [])).length > 0;
  }
  const find = `SELECT id AS id FROM information_schema.processlist WHERE info REGEXP ${pattern}`;
  const rows = rowsOf(await connection.query(find, []));
  for (const { id } of rows) await connection.query(`KILL ${Number(id)}`, []);
  return rows.length > 0;
}
