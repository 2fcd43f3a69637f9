/**
 * Assigns offsets to records in SQL. Records appended in a user's transaction wait without offsets in the table
 * `pending`, and move to `records` after they are committed.
 */
import { toBatches, joinSql, sql, textOf, textOrNull } from '../../../engines/sql/template.ts';
import { MAX_RECORDS, type StreamInfo } from '../engine.ts';
import { streamDeleted } from '../errors.ts';
import { CONTENT_COLUMNS, type NewRecordRow, type StreamSession } from './tables.ts';
import { findTrimmedIds } from './trimmed-ids.ts';

/** The row of a partition. */
interface PartitionRow {
  start: number;
  end: number;
  bytes: number;
  /** The time of the last record. Times never decrease within a partition, which allows a binary search by time. */
  lastAt: number;
}

/**
 * Thrown when pending records need offsets first. The caller runs `assignOffsets` in separate transactions, and
 * retries.
 */
export class PendingRecordsError extends Error {
  readonly parts: readonly string[];

  constructor(parts: readonly string[]) {
    super('some records have no offsets yet');
    this.parts = parts;
  }
}

/** Returns the `[part, id]` pairs in a table that match `ids`. */
export async function findIds(
  session: StreamSession,
  table: 'records' | 'pending',
  ids: readonly string[],
): Promise<(readonly [part: string, id: string])[]> {
  const rows = await session.runBatched(
    ids,
    (batch) => sql`SELECT part, id FROM ${session.table(table, 'by_id')} WHERE id IN (${batch})`,
  );
  return rows.map((row) => [textOf(row['part']), textOf(row['id'])]);
}

/**
 * Partitions that this transaction has locked. Offsets are assigned only under this lock, so records commit in offset
 * order. The column `part` identifies a partition, and `place` is a record's offset.
 */
export class LockedPartitions {
  /** The rows of the locked partitions, by partition id. They are changed in memory, and written by `save`. */
  readonly partitionRows: ReadonlyMap<string, PartitionRow>;
  /** The current time, by the database's clock. */
  readonly now: number;
  readonly #session: StreamSession;

  private constructor(session: StreamSession, partitionRows: ReadonlyMap<string, PartitionRow>, now: number) {
    this.#session = session;
    this.partitionRows = partitionRows;
    this.now = now;
  }

  /** Locks the rows of the requested partitions, in sorted order to avoid deadlocks. @throws `streamDeleted` */
  static async acquire(
    session: StreamSession,
    stream: StreamInfo,
    requested: readonly string[],
  ): Promise<LockedPartitions> {
    const parts = [...new Set(requested)].sort();
    const rows = await session.run`SELECT part, start_at, end_at, bytes, last_at, ${session.now} AS now
      ${session.from('partitions', 'part', parts)} ORDER BY part ${session.lock('wait')}`;
    if (rows.length < parts.length) throw streamDeleted(stream);
    const partitionRows = rows.map(({ part, start_at, end_at, bytes, last_at }): [string, PartitionRow] => [
      textOf(part),
      { start: Number(start_at), end: Number(end_at), bytes: Number(bytes), lastAt: Number(last_at) },
    ]);
    return new LockedPartitions(session, new Map(partitionRows), Number(rows[0]!['now']));
  }

  /**
   * Moves a batch of committed records from `pending` to `records`, assigning offsets. Returns whether more may remain.
   */
  async assignOffsets(): Promise<boolean> {
    const session = this.#session;
    const pending = sql`SELECT seq, part, id, bytes, appended_at, version, line FROM ${session.table('pending', 'by_order')}
      WHERE part IN (${[...this.partitionRows.keys()]}) ORDER BY part, seq`;
    const rows = await session.run`${session.first(MAX_RECORDS, pending)}`;
    // Deduplicate here, because concurrent transactions do not see each other's ids.
    const ids = rows.map((row) => textOf(row['id']));
    const seen = new Set((await findIds(session, 'records', ids)).map((pair) => pair.join()));
    // Also drop duplicates of trimmed records. In an unversioned stream, the column `line` holds the key under which a
    // user-supplied id is remembered after a trim.
    const customIdPaths = rows.map((row) => (row['version'] === null ? textOrNull(row['line']) : null));
    const trimmed = await findTrimmedIds(
      session,
      customIdPaths.filter((path) => path !== null),
    );
    const moves = rows.flatMap((row, index) => {
      const part = textOf(row['part']);
      if (trimmed.has(customIdPaths[index] ?? '')) return [];
      if (seen.size === seen.add(`${part},${ids[index]}`).size) return [];
      const { offset, time } = this.#allocate(part, Number(row['bytes']), Number(row['appended_at']));
      return sql`SELECT ${Number(row['seq'])} AS wanted, ${offset} AS new_place, ${time} AS new_time`;
    });
    const join = session.dialect === 'mysql' ? sql`STRAIGHT_JOIN` : sql`CROSS JOIN`;
    for (const batch of toBatches(moves))
      await session.run`INSERT INTO ${session.table('records')} (place, appended_at, ${CONTENT_COLUMNS})
        SELECT new_place, new_time, ${CONTENT_COLUMNS} FROM (${joinSql(batch, ' UNION ALL ')}) given ${join} ${session.table('pending', 'PRIMARY')}
        WHERE seq = wanted`;
    await session.delete(
      'pending',
      'seq',
      rows.map((row) => Number(row['seq'])),
    );
    return rows.length === MAX_RECORDS;
  }

  /** Like `assignOffsets`, but throws `PendingRecordsError` if pending records may remain. */
  async assignAllOffsets(): Promise<void> {
    if (await this.assignOffsets()) throw new PendingRecordsError([...this.partitionRows.keys()]);
  }

  /** Writes records at the ends of their partitions. */
  add(newRows: readonly NewRecordRow[]): Promise<void> {
    const rows = newRows.map((newRow) => {
      const { offset, time } = this.#allocate(newRow.part, newRow.bytes, this.now);
      return { ...newRow, place: offset, appended_at: time };
    });
    return this.#session.insert('records', rows);
  }

  /** Writes the updated partition rows. */
  save(): Promise<void> {
    const rows = Array.from(this.partitionRows, ([part, partitionRow]) => ({
      part,
      start_at: partitionRow.start,
      end_at: partitionRow.end,
      bytes: partitionRow.bytes,
      last_at: partitionRow.lastAt,
    }));
    return this.#session.upsert('partitions', 'part', 'start_at, end_at, bytes, last_at', rows);
  }

  #allocate(part: string, bytes: number, time: number): { readonly offset: number; readonly time: number } {
    const partitionRow = this.partitionRows.get(part)!;
    partitionRow.bytes += bytes;
    partitionRow.lastAt = Math.max(partitionRow.lastAt, time);
    return { offset: partitionRow.end++, time: partitionRow.lastAt };
  }
}
