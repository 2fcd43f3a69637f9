/**
 * SQL that raises the store's revision counter, and records the range of revisions that it skipped (a gap).
 *
 * A restore from backup may roll the counter back, so each process raises it to the server's clock with its first
 * write. But processes detect lost writes by finding the counter below the highest revision that they have seen, and
 * the raise would hide that evidence. Recording the gap preserves it: this server has no write inside a gap, so a
 * process that has seen a revision inside a gap knows that the write is lost.
 *
 * A gap is stored as a row in `sessions` with the id `gap RANGE TAG`. This needs no extra table or privilege, and all
 * versions of the library leave the row alone until it expires.
 */
import { NOW_MICROS_SQL } from '../../../engines/sql/time.ts';

/** The store whose revision is raised. */
export interface RaiseContext {
  readonly schema: string;
  readonly lockTimeoutMs: number;
  /** Whether the role may insert into `sessions`. */
  readonly mayRecord: boolean;
}

/**
 * Returns a `WITH` clause whose query `raised` raises the revision to `target` if `condition` holds. At most one gap is
 * recorded per `tag`. All three parameters are SQL expressions.
 */
function raiseSql(
  { schema, lockTimeoutMs, mayRecord }: RaiseContext,
  target: string,
  condition: string,
  tag: string,
): string {
  const raise = `WITH locked AS (
    SELECT revision AS low, greatest(revision, ${target}) AS high FROM "${schema}".store
      WHERE ${condition} AND set_config('lock_timeout', '${lockTimeoutMs}', true) IS NOT NULL FOR UPDATE
  ), raised AS (UPDATE "${schema}".store SET revision = high FROM locked RETURNING int8range(low, high, '()') AS gap)`;
  if (!mayRecord) return raise;
  return `${raise}, recorded AS (
    INSERT INTO "${schema}".sessions SELECT concat('gap ', gap, ' ', ${tag}), now() + interval '1 year' FROM raised
      WHERE NOT EXISTS (SELECT FROM "${schema}".sessions WHERE id LIKE concat('gap % ', ${tag})) ON CONFLICT DO NOTHING
  )`;
}

/**
 * Returns a `WITH` clause whose query `raised` raises the revision to the current time in microseconds. It records one
 * gap per server incarnation (the time between restarts or failovers), since only the first gap can contain lost
 * revisions. Stored format: a store whose revisions began at 1 is not raised, since users may keep its tokens in 32-bit
 * columns.
 */
export function raiseToClockSql(context: RaiseContext, conditionSql: string, incarnationSql: string): string {
  const now = NOW_MICROS_SQL.postgres;
  return raiseSql(context, now, `revision BETWEEN ${2 ** 32} AND ${now} AND ${conditionSql}`, incarnationSql);
}

/** Returns a statement that raises the revision to at least `floor`. */
export function raiseToFloorSql(context: RaiseContext, floor: bigint): string {
  return `${raiseSql(context, `${floor}`, `revision < ${floor}`, `${floor}`)} SELECT 1`;
}

/** Returns a statement whose column `is_in_gap` tells whether a raise has skipped a revision. */
export function isInGapSql(schema: string, revision: bigint): string {
  return `SELECT bool_or(substring(id FROM '^gap ([^ ]+)')::int8range @> ${revision}::bigint) AS is_in_gap
    FROM "${schema}".sessions`;
}
