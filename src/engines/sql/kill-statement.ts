/**
 * Finds and kills statements on a PostgreSQL or MySQL server, through the server's list of sessions. A pooler is a
 * proxy such as PgBouncer, whose clients do not see the server's real session ids.
 */
import type { SqlConnection, SqlDialect } from './database.ts';
import { rowsOf, type Query } from './query.ts';

/**
 * An always-true SQL condition whose side effect is to undo SET ROLE. Sessions belong to the login user, so another
 * role may be unable to see them.
 */
const RESET_ROLE = "(SELECT set_config('role', 'none', true)) IS NOT NULL";

/**
 * Matches the prefix of a statement that appears unchanged in the server's session list. The rest may differ, because
 * the server truncates long statements, and MySQL drivers replace placeholders with values.
 */
const SHOWN_PREFIX = /^[^?:;]{0,100}/u;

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
    const terminate = `SELECT CASE WHEN wait_event ~* '^(SyncRep|WAL)' THEN false ELSE pg_terminate_backend(pid) END
      FROM pg_stat_activity WHERE ${RESET_ROLE} AND state <> 'idle' AND query ~ ${pattern}`;
    return rowsOf(await connection.query(terminate, [])).length > 0;
  }
  const find = `SELECT id AS id FROM information_schema.processlist WHERE info REGEXP ${pattern}`;
  const rows = rowsOf(await connection.query(find, []));
  for (const { id } of rows) await connection.query(`KILL ${Number(id)}`, []);
  return rows.length > 0;
}

/**
 * Kills the session that runs a user's statement, which has no tag. The text must match too, because a pooler invents
 * the session ids that its clients see.
 *
 * @returns whether the session was found
 */
export async function killSession(dialect: SqlDialect, query: Query, id: number, text: string): Promise<boolean> {
  const prefix = SHOWN_PREFIX.exec(text)![0].trim();
  if (dialect === 'postgres') {
    const terminate = `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE ${RESET_ROLE} AND pid = ${id}
      AND state <> 'idle' AND wait_event IS DISTINCT FROM 'SyncRep' AND strpos(query, $1) > 0`;
    return (await query(terminate, [prefix])).length > 0;
  }
  const [row] = await query(`SELECT info AS info FROM information_schema.processlist WHERE id = ${id}`);
  if (row === undefined || !String(row['info']).includes(prefix)) return false;
  await query(`KILL ${id}`);
  return true;
}

/**
 * Whether the server may still be running a statement that was sent at least `seconds` ago. Any running statement of
 * that age counts, because a pooler hides the session's real id. Also returns true if the server cannot tell, because
 * it is a standby or does not list its sessions.
 */
export async function mayBeRunning(dialect: SqlDialect, query: Query, id: number, seconds: number): Promise<boolean> {
  const select =
    dialect === 'postgres'
      ? `SELECT 1 FROM pg_stat_activity WHERE ${RESET_ROLE} AND datname = current_database()
        HAVING NOT pg_is_in_recovery() AND bool_or(pid = pg_backend_pid() AND state = 'active')
          AND bool_or(pid = ${id} AND coalesce(state, '') NOT LIKE 'idle%' AND pid <> pg_backend_pid()
            OR state = 'active' AND backend_type = 'client backend'
              AND least(xact_start, query_start) < now() - interval '${seconds} seconds') IS NOT TRUE`
      : `SELECT 1 FROM DUAL WHERE @@read_only IN ('0', 'OFF') AND NOT EXISTS (SELECT 1 FROM information_schema.processlist
        WHERE id <> CONNECTION_ID() AND command IN ('Query', 'Execute') AND (id = ${id} OR time >= ${seconds}))`;
  return (await query(select)).length === 0;
}

/**
 * Whether the session that was sent a statement at least `seconds` ago may still exist. The server shows it as idle
 * while a large statement or result is in transit. The answer is valid only without a pooler.
 */
export async function mayBeConnected(dialect: SqlDialect, query: Query, id: number, seconds: number): Promise<boolean> {
  const select =
    dialect === 'postgres'
      ? `SELECT 1 WHERE NOT EXISTS (SELECT FROM pg_stat_activity WHERE ${RESET_ROLE} AND datname = current_database()
        AND pid = ${id} AND backend_start < now() - interval '${seconds} seconds')`
      : `SELECT 1 FROM DUAL WHERE NOT EXISTS (SELECT 1 FROM information_schema.processlist
        WHERE id <> CONNECTION_ID() AND id = ${id})`;
  return (await query(select)).length === 0;
}

/**
 * Detects a pooler: the session `id` that the connection received at login then differs from the id that the server
 * reports.
 */
export async function isBehindPooler(dialect: SqlDialect, query: Query, id: number): Promise<boolean> {
  const clause = dialect === 'postgres' ? 'WHERE pg_backend_pid()' : 'FROM DUAL WHERE CONNECTION_ID()';
  return (await query(`SELECT 1 ${clause} <> ${id}`)).length > 0;
}
