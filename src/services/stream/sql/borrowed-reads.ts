/**
 * Lets a read borrow the open SQLite transaction. SQLite has one connection here, so a transaction that awaited a
 * separate read would deadlock. Borrowing is safe as long as the transaction has not used the stream tables, because it
 * then sees exactly their committed state.
 */
import { isQuorateError } from '../../../core/errors.ts';
import type { Database } from '../../../engines/sql/database.ts';
import type { DriverQuery } from '../../../engines/sql/query.ts';
import type { TableAccess } from '../../../engines/sql/table-access.ts';
import { textOf } from '../../../engines/sql/template.ts';
import type { StoredRecord } from '../engine.ts';
import type { StreamSession } from './tables.ts';

/** The marks on a query function. */
interface MarkedQuery extends DriverQuery {
  /**
   * Set on an open transaction that has accessed the stream tables. It may hold uncommitted changes, so unrelated reads
   * must not run in it.
   */
  usesStreamTables?: true;
  /** Set on the function of a borrowed read, whose use does not count as the transaction accessing the tables. */
  isBorrowed?: true;
}

/** Records that the open transaction uses the stream tables. Call it for each session on those tables. */
export function trackSession(database: Database, query: MarkedQuery): void {
  const transaction: MarkedQuery | undefined = database.openTransaction;
  if (transaction !== undefined && !query.isBorrowed) transaction.usesStreamTables = true;
}

/**
 * Reads through SQLite's open transaction. Returns `undefined` if that is not possible, and the caller then reads
 * normally.
 */
export async function readInOpenTransaction<Result>(
  access: TableAccess<StreamSession>,
  signal: AbortSignal | undefined,
  read: (session: StreamSession) => Promise<Result>,
): Promise<Result | undefined> {
  const transaction: MarkedQuery | undefined = access.database.openTransaction;
  if (transaction === undefined || transaction.usesStreamTables) return undefined;
  const query: MarkedQuery = (text, values) => transaction(text, values);
  query.isBorrowed = true;
  try {
    const result = await access.inUserTransaction(query, signal, read);
    return transaction.usesStreamTables ? undefined : result;
  } catch (error) {
    if (isQuorateError(error, 'erased') || isQuorateError(error, 'stream-deleted')) throw error;
    return undefined; // the transaction may have ended
  }
}

/**
 * Computes the offsets that a versioned stream's pending records will get, without storing them, because a read must
 * not write in a borrowed transaction. `part` is the partition's id.
 */
export async function withOffsets(
  session: StreamSession,
  part: string,
  records: readonly StoredRecord[],
): Promise<readonly StoredRecord[]> {
  if (records.every(({ offset }) => offset >= 0)) return records;
  const rows = await session.run`SELECT id, end_at FROM ${session.table('pending')}
    JOIN ${session.table('partitions')} USING (part) WHERE part = ${part} ORDER BY seq`;
  const offsets = new Map(rows.map((row, index) => [textOf(row['id']), Number(row['end_at']) + index]));
  return records.map((record) => ({ ...record, offset: offsets.get(record.id) ?? record.offset }));
}
