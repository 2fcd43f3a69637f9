/**
 * A restore from backup may roll the revision back, so each process raises it to the server's clock with its first
 * write. That would hide lost writes from the other processes, which look for a revision below the highest that they
 * have seen. So the first raise on each server incarnation records the gap that it skips. No write of this server has a
 * revision inside a gap, so a process that has seen one knows that the write is lost.
 *
 * A gap is a row in `sessions` with the id `gap RANGE INCARNATION`. That needs no new table or privilege, and every
 * release ignores the row until it expires.
 */
import { NOW_MICROS_SQL } from '../../../io/sql/time.js';

/** The parts of the surrounding statement that {@link raiseToClockSql} needs. */
interface RaiseContext {
  readonly schema: string;
  readonly lockTimeoutMs: number;
  /** An SQL expression for the server's incarnation. */
  readonly incarnation: string;
  /** An SQL condition that must hold for the raise. */
  readonly condition: string;
}

/**
 * Returns a `WITH` clause whose query `raised` raises the revision to the current time in microseconds. Compatibility:
 * a store whose revisions began at 1 is not raised, since users may keep its tokens in 32-bit columns.
 */
export function raiseToClockSql({ schema, lockTimeoutMs, incarnation, condition }: RaiseContext): string {
  return `WITH locked AS (
    SELECT revision FROM "${schema}".store WHERE revision BETWEEN ${2 ** 32} AND ${NOW_MICROS_SQL.postgres} AND ${condition}
      AND set_config('lock_timeout', '${lockTimeoutMs}', true) IS NOT NULL FOR UPDATE
  ), raised AS (
    UPDATE "${schema}".store SET revision = greatest(locked.revision, ${NOW_MICROS_SQL.postgres}) FROM locked
      RETURNING int8range(locked.revision, store.revision, '()') AS gap
  ), recorded AS (
    INSERT INTO "${schema}".sessions SELECT concat('gap ', gap, ' ', ${incarnation}), now() + interval '1 year' FROM raised
      WHERE NOT EXISTS (SELECT FROM "${schema}".sessions WHERE id LIKE concat('gap % ', ${incarnation}))
      ON CONFLICT DO NOTHING
  )`;
}

/** Returns a statement whose column `is_in_gap` tells whether a raise has skipped a revision. */
export function isInGapSql(schema: string, revision: bigint): string {
  return `SELECT bool_or(substring(id FROM '^gap ([^ ]+)')::int8range @> ${revision}::bigint) AS is_in_gap
    FROM "${schema}".sessions`;
}
