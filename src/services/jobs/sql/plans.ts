/** Makes PostgreSQL replan the job engine's prepared statements as the tables grow or shrink. */
import { markPrepared } from '../../../engines/sql/prepared.ts';
import type { Row } from '../../../engines/sql/query.ts';
import { raw, sql, type Sql } from '../../../engines/sql/template.ts';
import type { JobSession } from './session.ts';

/** The tables that claims and settlements search. */
const TABLES = ['jobs', 'notes', 'rates'] as const;

/**
 * The table sizes, in bytes, at which statements are planned again. They divide tables into size classes. No higher
 * bound is needed, because the planner then always prefers the indexes, and each extra class adds planning work.
 */
const SIZE_CLASS_BOUNDS = raw(`'{${2 ** 17},${2 ** 20}}'::bigint[]`);

/** Passes a number as a parameter that the planner cannot see, so that all values share one statement and one plan. */
export const opaqueParam = (number: number): Sql => sql`(SELECT ${String(number)}::text::bigint)`;

/**
 * Runs PostgreSQL prepared statements, with a separate cached plan for each range of table sizes. Otherwise a
 * sequential scan planned for an empty table would stay in use after a burst of inserts, until the next ANALYZE.
 */
export class PlanCache {
  /** The size class of each table as one digit, as of the last statement. */
  #sizeClasses = '000';

  /**
   * Runs a query that returns at least one row, and measures the tables in the same statement. The size classes go into
   * an SQL comment, so each combination is prepared separately.
   */
  async run(session: JobSession, ctes: readonly Sql[], selection: Sql): Promise<readonly Row[]> {
    const assumed = this.#sizeClasses;
    const classes = TABLES.map(
      (table) => sql`width_bucket(pg_relation_size('${session.table(table)}'), ${SIZE_CLASS_BOUNDS})`,
    );
    const rows = await session.run`WITH ${ctes}
      SELECT (SELECT concat(${classes})) AS classes, ${selection} ${raw(markPrepared(`/* ${assumed} */`))}`;
    const found = (rows[0]?.['classes'] as string | undefined) ?? assumed;
    this.#sizeClasses = found;
    // A table is smaller than assumed, because vacuum has shrunk it. A plan for the small table may now be cached under
    // the larger size class, so discard the cached plans.
    if ([...found].some((digit, index) => digit < assumed[index]!)) await session.run`DISCARD PLANS`;
    return rows;
  }
}
