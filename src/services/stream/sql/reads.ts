/**
 * The read queries of the SQL stream engine. The column `part` identifies a partition, `place` is a record's offset,
 * and `line` is the path of its key. `PendingRecordsError` is thrown when committed records still need offsets.
 */
import { QuorateError } from '../../../core/errors.ts';
import { markPrepared } from '../../../engines/sql/prepared.ts';
import type { Row } from '../../../engines/sql/query.ts';
import { NOTHING } from '../../../engines/sql/session.ts';
import { raw, sql, textOf, type Sql } from '../../../engines/sql/template.ts';
import * as Engine from '../engine.ts';
import { keyErased, streamDeleted, trimmed } from '../errors.ts';
import { PendingRecordsError } from './partitions.ts';
import { ERASED, keyPathOf, partOf, RECORD_COLUMNS, recordOf, type StreamSession } from './tables.ts';

type KeyQuery = Parameters<Engine.StreamEngine['readKey']>[1];

/** Whether the partition `p` has committed records without offsets. */
export const hasPending = (session: StreamSession): Sql =>
  sql`(SELECT min(seq) FROM ${session.table('pending', 'by_order')} WHERE part = p.part) AS pending`;

/**
 * Starts a statement with the CTE `turns`, which lists the offsets or versions that fit into a page. `sizes` must
 * select `turn` (the offset or version) and `bytes`.
 */
const withPageRows = (sizes: Sql): Sql =>
  sql`WITH turns AS (SELECT turn FROM (
    SELECT turn, sum(bytes) OVER (ORDER BY turn ROWS UNBOUNDED PRECEDING) - bytes AS earlier FROM (${sizes}) sizes) sums
    WHERE earlier <= ${Engine.MAX_PAGE_BYTES})`;

const PAGE_END = raw('(SELECT max(turn) FROM turns)');

/** Equals `PAGE_END`, but skips the running sum in the common case that all rows fit into the page. */
const pageEndOf = (sizes: Sql): Sql =>
  sql`(SELECT CASE WHEN sum(bytes) <= ${Engine.MAX_PAGE_BYTES} THEN max(turn) ELSE ${PAGE_END} END FROM (${sizes}) whole)`;

/** Selects the records listed in `turns`. MySQL needs a join, since a subquery would not bound its index scan. */
function pageOf(session: StreamSession, offsetColumn: Sql, source: Sql, orderColumn: Sql, last = PAGE_END): Sql {
  if (session.dialect === 'mysql')
    return sql`SELECT ${offsetColumn}, ${RECORD_COLUMNS} FROM turns STRAIGHT_JOIN ${source} AND ${orderColumn} = turn`;
  const rows = sql`SELECT ${offsetColumn}, ${RECORD_COLUMNS} FROM ${source} AND ${orderColumn} <= ${last} ORDER BY ${orderColumn}`;
  return sql`SELECT * FROM (${session.first(Engine.MAX_RECORDS, rows)}) page`;
}

const OFFSET_COLUMN = raw('place');
const VERSION_COLUMN = raw('version');

/**
 * Reads the start offset, end offset and size of each partition.
 * @param mayLag - whether to ignore committed records that have no offset yet, instead of throwing
 * @throws PendingRecordsError
 */
export async function bounds(
  session: StreamSession,
  stream: Engine.StreamInfo,
  parts: readonly string[],
  mayLag: boolean,
): ReturnType<Engine.StreamEngine['bounds']> {
  const rows = await session.run`SELECT part, start_at, end_at, bytes, ${hasPending(session)}
    FROM ${session.table('partitions')} p WHERE part IN (${parts})`;
  if (rows.length < parts.length) throw streamDeleted(stream);
  const pendingParts = rows.filter((row) => row['pending'] !== null).map((row) => textOf(row['part']));
  if (pendingParts.length > 0 && !mayLag) throw new PendingRecordsError(pendingParts);
  const byPart = new Map(rows.map((row) => [textOf(row['part']), row]));
  return parts.map((part) => {
    const { start_at, end_at, bytes } = byPart.get(part)!;
    return { start: Number(start_at), end: Number(end_at), bytes: Number(bytes) };
  });
}

/**
 * Reads one page of a partition, starting at the offset `from`.
 *
 * @param isCatchingUp - whether the last page was full. Only then is the statement prepared, because a plan made on a
 * small table would scan all of it.
 * @throws PendingRecordsError if committed records still need offsets, unless `mayLag` is set
 */
export async function read(
  session: StreamSession,
  stream: Engine.StreamInfo,
  { partition, from }: { readonly partition: number; readonly from: number },
  mayLag: boolean,
  isCatchingUp = false,
): Promise<Engine.RecordPage> {
  const part = partOf(stream, partition);
  const isPrepared = isCatchingUp && session.dialect === 'postgres';
  // Pass the offset as a string, because a number would be inlined into the SQL and prevent reuse of the prepared
  // statement. The subquery hides the value from the planner.
  const first = isPrepared ? sql`(SELECT ${String(from)}::text::bigint)` : from;
  const remainingRows = sql`${session.table('records', 'PRIMARY')} WHERE part = ${part} AND place >= ${first}`;
  const sizes = session.first(
    Engine.MAX_RECORDS,
    sql`SELECT place AS turn, bytes FROM ${remainingRows} ORDER BY place`,
  );
  // An extra row without an id returns the partition's state from the same snapshot.
  const rows =
    await session.run`${withPageRows(sizes)} ${pageOf(session, OFFSET_COLUMN, remainingRows, OFFSET_COLUMN, pageEndOf(sizes))}
    UNION ALL SELECT start_at, end_at, ${hasPending(session)}, NULL, NULL, NULL, NULL
    FROM ${session.table('partitions')} p WHERE part = ${part}${isPrepared ? raw(markPrepared('')) : NOTHING}`;
  const stateRow = rows.find((row) => row['id'] === null);
  if (stateRow === undefined) throw streamDeleted(stream);
  const { place: start, appended_at: endAt, version: pending } = stateRow;
  if (pending !== null && !mayLag) throw new PendingRecordsError([part]);
  if (from < Number(start)) throw trimmed(stream, partition, from, Number(start));
  const records = recordsFromRows(rows).sort((a, b) => a.offset - b.offset);
  const end = Number(endAt);
  return { records, next: records.length === 0 ? Math.max(from, end) : records.at(-1)!.offset + 1, end };
}

function recordsFromRows(rows: readonly Row[]): Engine.StoredRecord[] {
  return rows.filter((row) => row['id'] !== null).map(recordOf);
}

/** Binary-searches the offsets for a time, so that times need no index. @throws PendingRecordsError */
export async function offsetAt(
  session: StreamSession,
  stream: Engine.StreamInfo,
  { partition, time }: { readonly partition: number; readonly time: number },
  mayLag: boolean,
): Promise<number> {
  const part = partOf(stream, partition);
  let { start: low, end: high } = (await bounds(session, stream, [part], mayLag))[0]!;
  while (low < high) {
    const middle = low + Math.floor((high - low) / 2);
    const [row] = await session.run`SELECT place, appended_at FROM ${session.table('records', 'PRIMARY')}
      WHERE part = ${part} AND place >= ${middle} ORDER BY place LIMIT 1`;
    if (row === undefined || Number(row['appended_at']) >= time) high = middle;
    else low = Math.min(Number(row['place']) + 1, high);
  }
  return low;
}

/**
 * Reads a page of one key's records, and the key's current version.
 * Set `inUserTransaction` in the user's transaction, which may have its own pending records.
 * @throws PendingRecordsError
 */
export async function readKey(
  session: StreamSession,
  stream: Engine.StreamInfo,
  { partition, key, afterVersion }: KeyQuery,
  { inUserTransaction }: { readonly inUserTransaction: boolean },
): ReturnType<Engine.StreamEngine['readKey']> {
  const part = partOf(stream, partition);
  const keyPath = keyPathOf(part, key);
  const where = sql`WHERE line = ${keyPath} AND version > ${afterVersion} AND version <= ${afterVersion + Engine.MAX_RECORDS}`;
  const assigned = sql`${session.table('records', 'by_line')} ${where}`;
  const pending = sql`${session.table('pending', 'by_line')} ${where}`;
  const sizes = sql`SELECT version AS turn, bytes FROM ${assigned} UNION ALL SELECT version, bytes FROM ${pending}`;
  const ifStreamExists = inUserTransaction ? NOTHING : sql`FROM ${session.table('partitions')} WHERE part = ${part}`;
  // An extra row without an id returns the key's version.
  const rows = await session.run`${withPageRows(sizes)} ${pageOf(session, OFFSET_COLUMN, assigned, VERSION_COLUMN)}
    UNION ALL ${pageOf(session, raw('-1'), pending, VERSION_COLUMN)}
    UNION ALL SELECT NULL, NULL, (SELECT version FROM ${session.table('versions')} WHERE path = ${keyPath}), NULL, NULL, NULL, NULL
    ${ifStreamExists}`;
  const stateRow = rows.find((row) => row['id'] === null);
  if (stateRow === undefined) throw streamDeleted(stream);
  const version = Number(stateRow['version'] ?? 0);
  if (version === ERASED) throw keyErased(stream, key);
  const records = recordsFromRows(rows).sort((a, b) => a.version! - b.version!);
  const describeKey = (): string => `the key ${JSON.stringify(key)} of the stream ${stream.name}`;
  const damaged = (problem: string): QuorateError =>
    new QuorateError(
      'state-damaged',
      `${describeKey()} has version ${version}, but ${problem}; restore the rows that were deleted, or erase the key`,
    );
  if (records.some((record) => record.offset >= 0 && record.version! > version)) throw damaged('later records exist');
  if (version <= afterVersion) return { records: [], version };
  if (!inUserTransaction && records.some(({ offset }) => offset < 0)) throw new PendingRecordsError([part]);
  if (records.at(-1)?.version === afterVersion + records.length) return { records, version };
  // Some versions are missing. That means data loss, except in a MySQL transaction, whose writes can build on newer
  // rows that its snapshot does not show.
  if (!inUserTransaction || session.dialect !== 'mysql') throw damaged('some of its records are missing');
  const problem = `your transaction does not see all records of ${describeKey()}`;
  throw new QuorateError(
    'conflict',
    `${problem}, since another writer appended after it began; restart the transaction`,
  );
}
