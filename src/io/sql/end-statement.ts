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
  // In three parts, so that this statement does not find itself.
  const pattern = `concat('%/* ', '${tag}', ' */%')`;
  if (dialect === 'postgres') {
    const end = `SELECT CASE WHEN wait_event ~* '^(SyncRep|WAL)' THEN false ELSE pg_terminate_backend(pid) END
      FROM pg_stat_activity WHERE state <> 'idle' AND query LIKE ${pattern}`;
    return rowsOf(await connection.query(end, [])).length > 0;
  }
  const find = `SELECT id AS id FROM information_schema.processlist WHERE info LIKE ${pattern}`;
  const rows = rowsOf(await connection.query(find, []));
  for (const { id } of rows) await connection.query(`KILL ${Number(id)}`, []);
  return rows.length > 0;
}
