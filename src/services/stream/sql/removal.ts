/**
 * Trims, sweeps and erases records. The column `part` identifies a partition, `place` is a record's offset, and `line`
 * is the path of its key. `PendingRecordsError` is thrown when committed records must get their offsets first.
 */
import type { Row } from '../../../engines/sql/query.ts';
import { raw, sql, textOf, type Sql } from '../../../engines/sql/template.ts';
import { DEDUPE_WINDOW_MS, type StreamInfo } from '../engine.ts';
import { LockedPartitions } from './partitions.ts';
import { hasPending } from './reads.ts';
import { ERASED, keyPathOf, partsOf, trimPath, type StreamSession } from './tables.ts';
import { recordTrim } from './trimmed-ids.ts';
import { lockVersions, saveVersions } from './versions.ts';

/** How many records one transaction drops. */
const DROP_BATCH = 2000;

/** Decides whether to drop a record. It is called from the oldest record on, until it returns false. */
export type DropRule = (
  record: { readonly offset: number; readonly time: number; readonly bytesAfter: number },
  now: number,
) => boolean;

/** The rule that drops records beyond a stream's retention limits. */
export function beyondRetention({ maxBytes, maxAgeMs, partitions }: StreamInfo): DropRule {
  return ({ time, bytesAfter }, now) =>
    bytesAfter >= (maxBytes ?? Infinity) / partitions || time < now - (maxAgeMs ?? Infinity);
}

/** The partitions where a sweep may have something to do. */
export async function findPartsToSweep(session: StreamSession, stream: StreamInfo): Promise<string[]> {
  const share = stream.maxBytes === null ? null : Math.floor(stream.maxBytes / stream.partitions);
  const oldest = (column: string): Sql =>
    sql`(SELECT ${raw(column)} FROM ${session.table('records', 'PRIMARY')} WHERE part = p.part ORDER BY place LIMIT 1)`;
  const rows = await session.run`SELECT part FROM (
      SELECT part, bytes, start_at, ${oldest('place')} AS place, ${session.now} - ${oldest('appended_at')} AS age, ${hasPending(session)}
      FROM ${session.table('partitions')} p WHERE part IN (${partsOf(stream)})) heads
    WHERE pending IS NOT NULL OR bytes > ${share} OR age > ${stream.maxAgeMs} OR place < start_at AND age > ${DEDUPE_WINDOW_MS}`;
  return rows.map((row) => textOf(row['part']));
}

export async function removeBelow(session: StreamSession, part: string, offset: number): Promise<void> {
  await session.run`DELETE FROM ${session.table('records')} WHERE part = ${part} AND place < ${offset}`;
}

/** The time of the newest trimmed record; `null` if the last trim was made by a release that does not record it. */
export async function trimmedTime(session: StreamSession, part: string): Promise<number | null> {
  const recorded = (field: 'start' | 'time'): Sql =>
    sql`(SELECT version FROM ${session.table('versions')} WHERE path = ${trimPath(part, field)})`;
  const [row] = await session.run`SELECT ${recorded('time')} AS newest FROM ${session.table('partitions')}
    WHERE part = ${part} AND start_at = ${recorded('start')}`;
  return row === undefined ? null : Number(row['newest']);
}

/**
 * Advances a partition's start, and returns whether more may remain to drop. Rows below the start are kept while
 * deduplication needs their ids.
 */
export async function drop(session: StreamSession, stream: StreamInfo, part: string, rule: DropRule): Promise<boolean> {
  const locked = await LockedPartitions.acquire(session, stream, [part]);
  await locked.assignAllOffsets();
  const partitionRow = locked.partitionRows.get(part)!;
  /** Returns a batch of the oldest rows, or none if the first row fails `test`, which is the common case. */
  const oldest = async (condition: Sql, test: (row: Row) => boolean): Promise<readonly Row[]> => {
    const all = sql`SELECT place, bytes, appended_at, line FROM ${session.table('records', 'PRIMARY')} WHERE part = ${part} AND ${condition} ORDER BY place`;
    const [first] = await session.run`${all} LIMIT 1`;
    if (first === undefined || !test(first)) return [];
    return session.run`${session.first(DROP_BATCH, all)}`;
  };
  const shouldDrop = (row: Row): boolean =>
    rule(
      {
        offset: Number(row['place']),
        time: Number(row['appended_at']),
        bytesAfter: partitionRow.bytes - Number(row['bytes']),
      },
      locked.now,
    );
  const { start } = partitionRow;
  let dropped = 0;
  const rows = await oldest(sql`place >= ${partitionRow.start}`, shouldDrop);
  for (const row of rows) {
    if (!shouldDrop(row)) break;
    [partitionRow.start, partitionRow.bytes, dropped] = [
      Number(row['place']) + 1,
      partitionRow.bytes - Number(row['bytes']),
      dropped + 1,
    ];
  }
  await locked.save();
  if (dropped > 0) await recordTrim(session, stream, part, rows.slice(0, dropped), locked.now);
  const isExpired = (row: Row): boolean => Number(row['appended_at']) < locked.now - DEDUPE_WINDOW_MS;
  const expired = (await oldest(sql`place < ${partitionRow.start}`, isExpired)).filter(isExpired);
  if (expired.length > 0) await removeBelow(session, part, Number(expired.at(-1)!['place']) + 1);
  // Trimmed rows are kept for deduplication, and without retention limits no sweep deletes them later. So clear their
  // contents now; otherwise dead letters would still be stored after `dropDead`.
  if (dropped > 0 && (stream.maxBytes ?? stream.maxAgeMs) === null)
    await session.run`UPDATE ${session.table('records')} SET bytes = 0, record_key = NULL, headers = '', data = ''
      WHERE part = ${part} AND place >= ${start} AND place < ${partitionRow.start}`;
  return dropped === DROP_BATCH || expired.length === DROP_BATCH;
}

/** Deletes all records of a key, and marks the key as erased. @throws RowLockedError, PendingRecordsError */
export async function erase(session: StreamSession, stream: StreamInfo, part: string, key: string): Promise<void> {
  const [keyPath, records] = [keyPathOf(part, key), session.table('records')];
  const locked = await LockedPartitions.acquire(session, stream, [part]);
  await lockVersions(session, [keyPath], 'never');
  await locked.assignAllOffsets();
  const [row] = await session.run`SELECT sum(bytes) AS bytes FROM ${records} WHERE line = ${keyPath}`;
  await session.run`DELETE FROM ${records} WHERE line = ${keyPath}`;
  await saveVersions(session, [[keyPath, ERASED]]);
  locked.partitionRows.get(part)!.bytes -= Number(row!['bytes']);
  await locked.save();
}
