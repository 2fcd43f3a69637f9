/**
 * Remembers the custom (user-supplied) ids of trimmed records, so that their duplicates are still dropped.
 *
 * A record of an unversioned stream stores its digest (`customIdPathOf`) in the column `line`. A trim copies that value
 * to the `versions` table, which serves as a key-value store here. Its rows are deleted with the
 * stream. Below, `PART` is a partition's id, and the column `place` is a record's
 * offset.
 *
 * | `path`                | `version`                                             |
 * | --------------------- | ----------------------------------------------------- |
 * | `PART/gDIGEST`        | the record's time                                     |
 * | `PART/qNUMBER/gDIGEST`| the same; these rows form the eviction queue          |
 * | `PART/tcount`         | the next number in that queue                         |
 * | `PART/tevicted`       | the time of the newest record whose id was forgotten  |
 * | `PART/tremembered`    | the start after the last trim that remembered its ids |
 */
import type { Row } from '../../../engines/sql/query.ts';
import { sql, textOf, type Sql } from '../../../engines/sql/template.ts';
import type { StreamInfo } from '../engine.ts';
import { CUSTOM_ID_WINDOW_MS, customIdWindowMs } from '../given-ids.ts';
import { partsOf, TRIM_FIELDS, trimPath, type StreamSession } from './tables.ts';
import { readVersions, saveVersions } from './versions.ts';

/** Limits on the number of remembered ids. Within them, a stream keeps one id per `BYTES_PER_ID` of its `maxBytes`. */
const [MIN_PER_PARTITION, MAX_PER_STREAM, BYTES_PER_ID] = [2 ** 14, 2 ** 20, 400];
const NUMBER_DIGITS = 16;
/** How many more ids a trim may evict than it adds. */
const EXTRA_EVICTIONS = 100;

const queuePath = (part: string, number: number): string => `${part}/q${String(number).padStart(NUMBER_DIGITS, '0')}`;

/** The SQL condition that the row of an id in `versions` has not expired. */
export const isRemembered = (session: StreamSession): Sql => sql`version >= ${session.now} - ${CUSTOM_ID_WINDOW_MS}`;

/**
 * Returns the `paths` that belong to trimmed records. Callers must check the `records` table first, so that they do not
 * miss an id that a concurrent trim moves here.
 */
export async function findTrimmedIds(session: StreamSession, paths: readonly string[]): Promise<Set<string>> {
  const rows = await session.runBatched(
    paths,
    (batch) => sql`SELECT path ${session.from('versions', 'path', batch)} AND ${isRemembered(session)}`,
  );
  return new Set(rows.map((row) => textOf(row['path'])));
}

/** Reads the state of each partition's queue. `evictedAt` is -1 if no id was forgotten. */
async function readQueues(
  session: StreamSession,
  parts: readonly string[],
): Promise<{ readonly count: number; readonly evictedAt: number }[]> {
  const paths = parts.flatMap((part) => TRIM_FIELDS.map((field) => trimPath(part, field)));
  const values = await readVersions(session, paths);
  return parts.map((part) => {
    const get = (field: (typeof TRIM_FIELDS)[number]): number | undefined => values.get(trimPath(part, field));
    // Stored format: if `start` and `remembered` differ, release 0.4.0 made the last trim. It does not remember ids, so
    // all ids up to that trim count as evicted.
    return { count: get('count') ?? 0, evictedAt: get(get('start') === get('remembered') ? 'evicted' : 'time') ?? -1 };
  });
}

export async function deduplicationWindowMs(session: StreamSession, stream: StreamInfo): Promise<number> {
  const newest = Math.max(...(await readQueues(session, partsOf(stream))).map(({ evictedAt }) => evictedAt));
  const [row] = await session.run`SELECT ${session.now} AS now`;
  return customIdWindowMs(newest < 0 ? null : newest, Number(row!['now']));
}

/**
 * Records a trim, remembers its custom ids, and evicts expired or surplus ids. The partition must be locked.
 * @param trimmed - at least one row of `records`, oldest first
 */
export async function recordTrim(
  session: StreamSession,
  { maxBytes, partitions }: StreamInfo,
  part: string,
  trimmed: readonly Row[],
  now: number,
): Promise<void> {
  const { count, evictedAt } = (await readQueues(session, [part]))[0]!;
  const since = now - CUSTOM_ID_WINDOW_MS;
  const customIdRows = trimmed.filter((row) => row['line'] !== null && Number(row['appended_at']) >= since);
  const maxIds = Math.floor(Math.min(MAX_PER_STREAM, (maxBytes ?? Infinity) / BYTES_PER_ID) / partitions);
  const firstKept = Math.max(0, count + customIdRows.length - Math.max(MIN_PER_PARTITION, maxIds));
  const newest =
    count === 0 ? -1 : await evict(session, part, { firstKept, since }, customIdRows.length + EXTRA_EVICTIONS);
  const last = trimmed.at(-1)!;
  const rows = new Map([
    [trimPath(part, 'start'), Number(last['place']) + 1],
    [trimPath(part, 'remembered'), Number(last['place']) + 1],
    [trimPath(part, 'time'), Number(last['appended_at'])],
    [trimPath(part, 'count'), count + customIdRows.length],
    [trimPath(part, 'evicted'), Math.max(evictedAt, newest)],
  ]);
  for (const [index, row] of customIdRows.entries()) {
    const [path, time] = [textOf(row['line']), Number(row['appended_at'])];
    rows.set(path, time).set(queuePath(part, count + index) + path.slice(part.length), time);
  }
  await saveVersions(session, rows);
}

/** Removes up to `limit` ids from the front of the queue. Returns the time of the newest, or -1 if there is none. */
async function evict(
  session: StreamSession,
  part: string,
  { firstKept, since }: { readonly firstKept: number; readonly since: number },
  limit: number,
): Promise<number> {
  const boundary = queuePath(part, firstKept);
  const queue = sql`SELECT path, version FROM ${session.table('versions', 'PRIMARY')}
    WHERE path > ${`${part}/q`} AND path < ${`${part}/r`} ORDER BY path`;
  const evicted = (await session.run`${session.first(limit, queue)}`)
    .map((row) => ({ path: textOf(row['path']), time: Number(row['version']) }))
    .filter(({ path, time }) => path < boundary || time < since);
  const newest = evicted.at(-1)?.time ?? -1;
  const paths = evicted.flatMap(({ path }) => [path, part + path.slice(boundary.length)]);
  // Keep rows with a later time: their id was appended again after it had expired.
  await session.delete('versions', 'path', paths, sql`AND version <= ${newest}`);
  return newest;
}
