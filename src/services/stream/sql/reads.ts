import { QuorateError } from '../../../base/core/errors.js';
import { raw, sql, textOf, type Sql } from '../../../io/sql/template.js';
import * as Seam from '../engine.js';
import { Backlog } from './partitions.js';
import { ERASED, lineOf, partOf, RECORD, recordOf, type Session } from './tables.js';
import { readVersions } from './versions.js';

type KeyPlace = Parameters<Seam.StreamEngine['readKey']>[1];

/** Whether the partition `p` has committed records without offsets. */
export const hasPending = (session: Session): Sql =>
  sql`(SELECT min(seq) FROM ${session.table('pending', 'by_order')} WHERE part = p.part) AS pending`;

/** The values of a column `turn` that make a page, of a query that gives them with `bytes`. */
const turnsOfPage = (sizes: Sql): Sql =>
  sql`(SELECT turn, sum(bytes) OVER (ORDER BY turn) - bytes AS earlier FROM (${sizes}) sizes) sums WHERE earlier <= ${Seam.MAX_PAGE_BYTES}`;

/** @param mayLag - whether pending records are left out @throws Backlog */
export async function bounds(
  session: Session,
  stream: Seam.StreamInfo,
  parts: readonly string[],
  mayLag: boolean,
): ReturnType<Seam.StreamEngine['bounds']> {
  const rows = await session.run`SELECT part, start_at, end_at, bytes, ${hasPending(session)}
    FROM ${session.table('partitions')} p WHERE part IN (${parts})`;
  if (rows.length < parts.length) throw Seam.streamDeleted(stream);
  const behind = rows.filter((row) => row['pending'] !== null).map((row) => textOf(row['part']));
  if (behind.length > 0 && !mayLag) throw new Backlog(behind);
  const byPart = new Map(rows.map((row) => [textOf(row['part']), row]));
  return parts.map((part) => {
    const { start_at, end_at, bytes } = byPart.get(part)!;
    return { start: Number(start_at), end: Number(end_at), bytes: Number(bytes) };
  });
}

/** @throws Backlog */
export async function read(
  session: Session,
  stream: Seam.StreamInfo,
  { partition, from }: { readonly partition: number; readonly from: number },
  mayLag: boolean,
): Promise<Seam.RecordPage> {
  const part = partOf(stream, partition);
  const rest = sql`FROM ${session.table('records', 'PRIMARY')} WHERE part = ${part} AND place >= ${from}`;
  const sizes = session.first(Seam.MAX_RECORDS, sql`SELECT place AS turn, bytes ${rest} ORDER BY place`);
  for (;;) {
    const [head] =
      await session.run`SELECT start_at, end_at, amount, last_turn, ${hasPending(session)} FROM ${session.table('partitions')} p,
      (SELECT count(*) AS amount, max(turn) AS last_turn FROM ${turnsOfPage(sizes)}) page WHERE part = ${part}`;
    if (head === undefined) throw Seam.streamDeleted(stream);
    if (head['pending'] !== null && !mayLag) throw new Backlog([part]);
    const [start, end, count, last] = [
      Number(head['start_at']),
      Number(head['end_at']),
      Number(head['amount']),
      Number(head['last_turn']),
    ];
    if (from < start) throw Seam.trimmed(stream, partition, from, start);
    if (count === 0) return { records: [], next: Math.max(from, end), end };
    const rows = await session.run`SELECT place, ${RECORD} ${rest} AND place <= ${last} AND bytes > 0`;
    const records = rows.map(recordOf).sort((a, b) => a.offset - b.offset);
    if (records.length === count) return { records, next: last + 1, end }; // otherwise some were removed in between
  }
}

/** Halves the offsets, so that times need no index. @throws Backlog */
export async function offsetAt(
  session: Session,
  stream: Seam.StreamInfo,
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

/** @param isForeign - whether it is a transaction of the user, who may have pending records of its own @throws Backlog */
export async function readKey(
  session: Session,
  stream: Seam.StreamInfo,
  { partition, key, afterVersion }: KeyPlace,
  isForeign: boolean,
): ReturnType<Seam.StreamEngine['readKey']> {
  const part = partOf(stream, partition);
  const line = lineOf(part, key);
  const versionNow = async (): Promise<number> => {
    const version = (await readVersions(session, [line])).get(line) ?? 0;
    if (version === ERASED) throw Seam.keyErased(stream, key);
    if (!isForeign) await bounds(session, stream, [part], true);
    return version;
  };
  const version = await versionNow();
  if (version <= afterVersion) return { records: [], version };
  const both = (columns: Sql, last: Sql | number): Sql => {
    const where = sql`WHERE line = ${line} AND version > ${afterVersion} AND version <= ${last}`;
    return sql`SELECT place, ${columns} FROM ${session.table('records', 'by_line')} ${where}
      UNION ALL SELECT -1, ${columns} FROM ${session.table('pending', 'by_line')} ${where}`;
  };
  const sizes = both(raw('version AS turn, bytes'), Math.min(version, afterVersion + Seam.MAX_RECORDS));
  const [page] = await session.run`SELECT max(turn) AS last_turn FROM ${turnsOfPage(sizes)}`;
  const rows = await session.run`${both(RECORD, Number(page!['last_turn']))}`;
  const records = rows.map(recordOf).sort((a, b) => a.version! - b.version!);
  if (!isForeign && records.some(({ offset }) => offset < 0)) throw new Backlog([part]);
  if (records.at(-1)?.version === afterVersion + records.length) return { records, version };
  await versionNow(); // it may have been erased or deleted in between
  const what = `your transaction does not see all records of the key ${JSON.stringify(key)} of the stream ${stream.name}`;
  throw new QuorateError('conflict', `${what}, since another writer appended after it began; restart the transaction`);
}
