import { isQuorateError } from '../../../base/core/errors.js';
import type { Access } from '../../../io/sql/access.js';
import type { Database } from '../../../io/sql/database.js';
import type { DriverQuery } from '../../../io/sql/query.js';
import { textOf } from '../../../io/sql/template.js';
import type { StoredRecord } from '../engine.js';
import type { Session } from './tables.js';

/*
 * SQLite has one connection, so a read from inside a transaction would wait for that transaction for ever. But while the
 * open transaction has not used the tables of streams, it sees exactly what is committed, and any read can be its guest.
 */

const usingStreams = new WeakSet<DriverQuery>();
const guests = new WeakSet<DriverQuery>();

/** Call it for each session on the tables of streams. */
export function noteSession({ openTransaction }: Database, query: DriverQuery): void {
  if (openTransaction !== undefined && !guests.has(query)) usingStreams.add(openTransaction);
}

/** Reads in the open transaction of SQLite. `undefined` if that is not possible: the caller reads as usual then. */
export async function readAsGuest<Result>(
  access: Access<Session>,
  signal: AbortSignal | undefined,
  read: (session: Session) => Promise<Result>,
): Promise<Result | undefined> {
  const host = access.database.openTransaction;
  if (host === undefined || usingStreams.has(host)) return undefined;
  const query: DriverQuery = (text, values) => host(text, values);
  guests.add(query);
  try {
    const result = await access.within(query, signal, read);
    return usingStreams.has(host) ? undefined : result;
  } catch (error) {
    if (isQuorateError(error, 'erased') || isQuorateError(error, 'stream-deleted')) throw error;
    return undefined; // the transaction may have ended
  }
}

/** Gives pending records of a versioned stream the offsets that they will get. A guest must not place them. */
export async function withOffsets(
  session: Session,
  part: string,
  records: readonly StoredRecord[],
): Promise<readonly StoredRecord[]> {
  if (records.every(({ offset }) => offset >= 0)) return records;
  const rows = await session.run`SELECT id, end_at FROM ${session.table('pending')}
    JOIN ${session.table('partitions')} USING (part) WHERE part = ${part} ORDER BY seq`;
  const offsets = new Map(rows.map((row, at) => [textOf(row['id']), Number(row['end_at']) + at]));
  return records.map((record) => ({ ...record, offset: offsets.get(record.id) ?? record.offset }));
}
