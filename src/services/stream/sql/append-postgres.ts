import { hasCode, isLockTimeout } from '../../../engines/sql/errors.ts';
import { NOTHING } from '../../../engines/sql/session.ts';
import { sql, textOf, type Sql } from '../../../engines/sql/template.ts';
import type { Append, Appended, StreamInfo } from '../engine.ts';
import { AppendPlanner, pathsOf } from './append.ts';
import { CONTENT_COLUMNS, partOf, type NewRecordRow, type StreamSession } from './tables.ts';
import { isRemembered } from './trimmed-ids.ts';
import { RowLockedError, LOCK_TIMEOUT_MS, readVersions } from './versions.ts';

const NOT_NULL_VIOLATION = '23502';

/**
 * The PostgreSQL fast path, which appends with a single writing statement. Writes nothing and returns `undefined` if
 * the call needs `appendDirectly`: records are pending, the stream is deleted, or a versioned stream might not accept
 * every record.
 *
 * @throws RowLockedError if another writer has locked a key or an id, or has just changed it
 */
export async function appendInOneStatement(
  session: StreamSession,
  stream: StreamInfo,
  appends: readonly Append[],
): Promise<readonly Appended[] | undefined> {
  const { versioned } = stream;
  const parts = [...new Set(appends.map(({ partition }) => partOf(stream, partition)))];
  const storedVersions = await readVersions(
    session,
    versioned ? appends.flatMap((append) => pathsOf(stream, append)) : [],
  );
  const planner = new AppendPlanner(stream, new Map(storedVersions));
  const versions: (number | null)[] = [];
  for (const append of appends) {
    const answer = planner.admit(append);
    if ('refused' in answer || (versioned && answer.added < append.records.length)) return undefined;
    versions.push(answer.version);
  }
  const { newRows, changedVersions } = planner;
  const rows = await session.run`WITH locked AS MATERIALIZED (
      SELECT part, end_at, bytes AS used, greatest(last_at, ${session.now}) AS time FROM ${session.table('partitions')}
      WHERE part IN (${parts}) AND (SELECT min(part) FROM ${session.table('pending')} WHERE part IN (${parts})) IS NULL
      ORDER BY part FOR UPDATE),
    heads AS (SELECT * FROM locked ${versioned ? ifAllFit(session, stream, newRows) : NOTHING}),
    ${versioned ? swapVersions(session, storedVersions, changedVersions) : NOTHING}
    ${addRecords(session, newRows)}`.catch((error: unknown) => {
    throw versioned && (isLockTimeout(error) || hasCode(error, NOT_NULL_VIOLATION)) ? new RowLockedError() : error;
  });
  if (rows.length < parts.length) return undefined;
  const byPart = new Map(
    rows.map((row) => [
      textOf(row['part']),
      { next: Number(row['end_at']), ids: new Set(JSON.parse(textOf(row['ids'])) as string[]) },
    ]),
  );
  return appends.map(({ partition, records }, index) => {
    const { next, ids } = byPart.get(partOf(stream, partition))!;
    return { added: records.filter(({ id }) => ids.delete(id)).length, next, version: versions[index] ?? null };
  });
}

/** The SQL condition that the whole call fits into each `locked` partition, according to the stored size limit. */
function ifAllFit(session: StreamSession, { name }: StreamInfo, newRows: readonly NewRecordRow[]): Sql {
  const bytes = newRows.reduce((sum, newRow) => sum + newRow.bytes, 0);
  return sql`WHERE NOT EXISTS (
    SELECT 1 FROM locked, ${session.table('streams')} WHERE name = ${name} AND used + ${bytes} > max_bytes / parts)`;
}

/**
 * A CTE that updates the `versions` table by compare-and-swap, provided that the CTE `heads` has locked partitions. A
 * row with an unexpected version is set to NULL, which violates NOT NULL and so aborts the statement. The aggregate
 * `count(*)` forces all partition locks to be taken before the short lock timeout applies.
 */
function swapVersions(
  session: StreamSession,
  storedVersions: ReadonlyMap<string, number>,
  changedVersions: ReadonlyMap<string, number>,
): Sql {
  const json = (versions: ReadonlyMap<string, number>): Sql =>
    sql`(SELECT ${JSON.stringify(Object.fromEntries(versions))}::text::jsonb)`;
  return sql`swapped AS (
    INSERT INTO ${session.table('versions')} AS v (path, version) SELECT key, value::bigint FROM jsonb_each_text(${json(changedVersions)})
    WHERE (SELECT set_config('lock_timeout', ${LOCK_TIMEOUT_MS}, true) FROM heads HAVING count(*) > 0) IS NOT NULL
    ON CONFLICT (path) DO UPDATE
    SET version = CASE WHEN v.version = coalesce((${json(storedVersions)} ->> v.path)::bigint, 0) THEN excluded.version END),`;
}

/**
 * Builds the SQL that appends the non-duplicate records, and selects each partition's new end and added ids. The CTE
 * `heads` has the rows of the locked partitions. The column `part` identifies a partition, `place` is the offset,
 * `line` is the `versions` path of the record's key or custom id, and `turn` is the record's index in the call.
 */
function addRecords(session: StreamSession, newRows: readonly NewRecordRow[]): Sql {
  const records = session.table('records');
  // Also drop duplicates of trimmed records, whose user-supplied ids are remembered in the `versions` table.
  const unlessTrimmed = newRows.some(({ version, line }) => version === null && line !== null)
    ? sql`AND (SELECT 1 FROM ${session.table('versions')} WHERE path = given.line AND ${isRemembered(session)}) IS NULL`
    : NOTHING;
  return sql`added AS (
      INSERT INTO ${records} (place, appended_at, ${CONTENT_COLUMNS})
      SELECT end_at + row_number() OVER (PARTITION BY part ORDER BY turn) - 1, time, ${CONTENT_COLUMNS}
      FROM ROWS FROM (json_to_recordset(${JSON.stringify(newRows)}::text::json)
        AS (version bigint, bytes integer, part text, id text, record_key text, line text, headers text, data text))
        WITH ORDINALITY given (${CONTENT_COLUMNS}, turn) JOIN heads USING (part)
      WHERE (SELECT 1 FROM ${records} r WHERE r.id = given.id AND r.part = given.part) IS NULL ${unlessTrimmed}
      ON CONFLICT (id, part) DO NOTHING RETURNING part, id, place, bytes, appended_at),
    sums AS (SELECT part, max(place) + 1 AS end_at, sum(bytes) AS bytes, max(appended_at) AS time, json_agg(id)::text AS ids FROM added GROUP BY part),
    moved AS (UPDATE ${session.table('partitions')} p SET end_at = sums.end_at, bytes = p.bytes + sums.bytes, last_at = time FROM sums WHERE p.part = sums.part)
    SELECT part, coalesce(sums.end_at, heads.end_at) AS end_at, coalesce(ids, '[]') AS ids FROM heads LEFT JOIN sums USING (part)`;
}
