import type { SqlConnection, SqlDialect } from './database.js';
import { rowsOf } from './query.js';

/**
 * Ends the server's session whose current statement has a tag. Closing the connection does not do that: the server
 * notices only when it answers. It needs no rights, since the session is of the same user, and works through poolers.
 *
 * A commit is left alone: if it waits for a standby, it would become visible without being replicated.
 *
 * @returns whether the session was still there
 */
export async function endStatement(dialect: SqlDialect, connection: SqlConnection, tag: string): Promise<boolean> {
  // Only after the first word: a statement of the application may quote ours, to log or explain it.
  const pattern = `'^[[:space:]]*[[:alpha:]]+ /[*] ${tag} [*]/'`;
  if (dialect === 'postgres') {
    // A session belongs to the user who logged in, and is hidden from a role that it has set.
    const asUser = "(SELECT set_config('role', 'none', true)) IS NOT NULL";
    const end = `SELECT CASE WHEN wait_event ~* '^(SyncRep|WAL)' THEN false ELSE pg_terminate_backend(pid) END
      FROM pg_stat_activity WHERE ${asUser} AND state <> 'idle' AND query ~ ${pattern}`;
    return rowsOf(await connection.query(end, [])).length > 0;
  }
  const find = `SELECT id AS id FROM information_schema.processlist WHERE info REGEXP ${pattern}`;
  const rows = rowsOf(await connection.query(find, []));
  for (const { id } of rows) await connection.query(`KILL ${Number(id)}`, []);
  return rows.length > 0;
}
