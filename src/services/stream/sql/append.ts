/**
 * Appends records in SQL. The engine's own transactions lock the partition and assign offsets at once. A user's
 * transaction may stay open for long, so it writes to the table `pending`, and its records get offsets after the
 * commit. `part` is a partition's id in the tables.
 */
import { QuorateError } from '../../../core/errors.ts';
import { sql, textOf } from '../../../engines/sql/template.ts';
import { channelOf } from '../../../engines/sql/wake-notifier.ts';
import * as Engine from '../engine.ts';
import { keyErased, streamFull, versionConflict } from '../errors.ts';
import { find, requireStream } from './catalog.ts';
import { findIds, LockedPartitions } from './partitions.ts';
import {
  toRecordRow,
  ERASED,
  customIdPathOf,
  keyPathOf,
  partOf,
  idPathOf,
  type NewRecordRow,
  type StreamSession,
} from './tables.ts';
import { findTrimmedIds } from './trimmed-ids.ts';
import { lockVersions, readVersions, saveVersions } from './versions.ts';

type AppendResults = readonly Engine.Appended[];

/**
 * Returns the primary keys (column `path`) that an append uses in the `versions` table. Each record has two: one for
 * its key's version counter, and one for its id, which detects duplicates.
 */
export function pathsOf(stream: Engine.StreamInfo, { partition, records }: Engine.Append): string[] {
  const part = partOf(stream, partition);
  return records.flatMap(({ key, id }) => [keyPathOf(part, key!), idPathOf(part, id)]);
}

/** Decides which records of a call are written, and with which versions. */
export class AppendPlanner {
  readonly newRows: NewRecordRow[] = [];
  /** The rows to write to the `versions` table: the new version for each primary key (`path`). */
  readonly changedVersions = new Map<string, number>();
  readonly #stream: Engine.StreamInfo;
  /**
   * The current version of each record key and record id, indexed like the `versions` table. An id that is already
   * stored has a value above 0, even in an unversioned stream.
   */
  readonly #versions: Map<string, number>;
  /** The size of each partition, by its id (`part`). */
  readonly #bytes: Map<string, number>;

  constructor(stream: Engine.StreamInfo, versions: Map<string, number>, bytes = new Map<string, number>()) {
    this.#stream = stream;
    this.#versions = versions;
    this.#bytes = bytes;
  }

  /**
   * Plans one append: drops duplicate records, checks for conflicts, and queues the remaining rows.
   * @param isBlocked - whether another transaction has locked the append's keys
   */
  admit({ partition, records, expected }: Engine.Append, isBlocked = false): Engine.Appended {
    const { versioned } = this.#stream;
    const part = partOf(this.#stream, partition);
    const ids = new Set<string>();
    // Drop duplicates of trimmed records. Their custom (user-supplied) ids are remembered in the `versions` table.
    const customIdPaths = new Map(
      versioned ? [] : records.map((record) => [record, customIdPathOf(this.#stream, part, record)]),
    );
    const untrimmed = records.filter((record) => !this.#versions.has(customIdPaths.get(record) ?? ''));
    const newRecords = untrimmed.filter(
      ({ id }) => this.#versionOf(idPathOf(part, id)) === 0 && !ids.has(id) && ids.add(id),
    );
    const refused =
      versioned && newRecords.length > 0 ? this.#findRefusal(part, newRecords, expected, isBlocked) : undefined;
    if (refused !== undefined) return { refused };
    for (const record of newRecords) {
      const version = versioned ? this.#versionOf(keyPathOf(part, record.key!)) + 1 : null;
      const newRow = toRecordRow(part, record, version, customIdPaths.get(record));
      this.newRows.push(newRow);
      this.#bytes.set(part, (this.#bytes.get(part) ?? 0) + newRow.bytes);
      this.#set(idPathOf(part, record.id), version ?? 1);
      if (version !== null) this.#set(keyPathOf(part, record.key!), version);
    }
    return {
      added: newRecords.length,
      next: null,
      version: versioned ? this.#versionOf(idPathOf(part, records.at(-1)!.id)) : null,
    };
  }

  /** Stores the versions, and removes the rows that were inserted only as locks. */
  async save(session: StreamSession): Promise<void> {
    if (!this.#stream.versioned) return;
    await saveVersions(session, this.changedVersions);
    const unused = [...this.#versions.keys()].filter((path) => this.#versionOf(path) === 0);
    await session.delete('versions', 'path', unused);
  }

  #findRefusal(
    part: string,
    newRecords: readonly Engine.NewRecord[],
    expected: number | null,
    isBlocked: boolean,
  ): QuorateError | undefined {
    const stream = this.#stream;
    const key = newRecords[0]!.key!;
    if (isBlocked) return keyLockedError(stream, key);
    const erased = newRecords.find((record) => this.#versionOf(keyPathOf(part, record.key!)) === ERASED);
    if (erased !== undefined) return keyErased(stream, erased.key!);
    const version = this.#versionOf(keyPathOf(part, key));
    if (expected !== null && expected !== version) return versionConflict(stream, key, expected, version);
    const bytes = newRecords.reduce((sum, record) => sum + Engine.recordBytes(record), this.#bytes.get(part) ?? 0);
    if (bytes <= (stream.maxBytes ?? Infinity) / stream.partitions) return undefined;
    return streamFull(stream, `it may have ${stream.maxBytes} bytes; raise maxBytes`);
  }

  #versionOf(path: string): number {
    return this.#versions.get(path) ?? 0;
  }

  #set(path: string, version: number): void {
    this.#versions.set(path, version);
    this.changedVersions.set(path, version);
  }
}

function keyLockedError({ name }: Engine.StreamInfo, key: string): QuorateError {
  const subject = `an append to the key ${JSON.stringify(key)} of the stream ${name}`;
  return new QuorateError(
    'conflict',
    `${subject} is blocked by an open transaction with the same key or id; try again when it has ended`,
  );
}

/**
 * Finds the record ids that an unversioned stream has or has trimmed, in the form that `AppendPlanner` uses to drop
 * duplicates.
 */
async function findStoredIds(
  session: StreamSession,
  stream: Engine.StreamInfo,
  tables: readonly ('pending' | 'records')[],
  appends: readonly Engine.Append[],
): Promise<Map<string, number>> {
  const ids = appends.flatMap(({ records }) => records.map(({ id }) => id));
  const known = new Map<string, number>();
  for (const table of tables)
    for (const [part, id] of await findIds(session, table, ids)) known.set(idPathOf(part, id), 1);
  const customIdPaths = appends.flatMap(({ partition, records }) =>
    records.flatMap((record) => customIdPathOf(stream, partOf(stream, partition), record) ?? []),
  );
  for (const path of await findTrimmedIds(session, customIdPaths)) known.set(path, 1);
  return known;
}

function withEndOffsets(
  answers: AppendResults,
  appends: readonly Engine.Append[],
  endOf: (partition: number) => number,
): AppendResults {
  return answers.map((answer, index) =>
    'refused' in answer ? answer : { ...answer, next: endOf(appends[index]!.partition) },
  );
}

/**
 * Appends in a transaction of our own.
 *
 * @param blocked - appends whose keys a user's transaction has locked. They are refused unless they are duplicates
 * @throws RowLockedError; PendingRecordsError if pending records must get their offsets first
 */
export async function appendDirectly(
  session: StreamSession,
  info: Engine.StreamInfo,
  appends: readonly Engine.Append[],
  blocked: ReadonlySet<Engine.Append>,
): Promise<AppendResults> {
  const locked = await LockedPartitions.acquire(
    session,
    info,
    appends.map(({ partition }) => partOf(info, partition)),
  );
  const pathsWhere = ({ isBlocked }: { readonly isBlocked: boolean }): string[] =>
    appends.filter((append) => blocked.has(append) === isBlocked).flatMap((append) => pathsOf(info, append));
  const lockedVersions = info.versioned
    ? await lockVersions(session, pathsWhere({ isBlocked: false }), 'never')
    : undefined;
  // Assign offsets to pending records only after the keys are locked. A user's transaction may have committed earlier
  // versions of these keys just before, and those must get the lower offsets.
  await locked.assignAllOffsets();
  const stream = (info.versioned && (await find(session, info.name))) || info;
  const versions = lockedVersions ?? (await findStoredIds(session, info, ['records'], appends));
  if (blocked.size > 0)
    for (const [path, version] of await readVersions(session, pathsWhere({ isBlocked: true })))
      if (version !== 0) versions.set(path, version);
  const planner = new AppendPlanner(
    stream,
    versions,
    new Map(Array.from(locked.partitionRows, ([part, { bytes }]) => [part, bytes])),
  );
  const answers = appends.map((append) => planner.admit(append, blocked.has(append)));
  await planner.save(session);
  await locked.add(planner.newRows);
  await locked.save();
  return withEndOffsets(answers, appends, (partition) => locked.partitionRows.get(partOf(info, partition))!.end);
}

/**
 * Appends inside the user's transaction. It locks only the keys and ids of a versioned stream. The records go to
 * `pending`, without offsets.
 */
export async function appendPending(
  session: StreamSession,
  info: Engine.StreamInfo,
  appends: readonly Engine.Append[],
): Promise<AppendResults> {
  const stream = await requireStream(session, info);
  const versions = stream.versioned
    ? await lockVersions(
        session,
        appends.flatMap((append) => pathsOf(stream, append)),
        'as-set',
      )
    : // Records move from `pending` to `records`, so reading in this order misses none.
      await findStoredIds(session, info, ['pending', 'records'], appends);
  const bytes = new Map<string, number>();
  if (stream.versioned && stream.maxBytes !== null) {
    const parts = [...new Set(appends.map(({ partition }) => partOf(stream, partition)))];
    const pending = sql`SELECT coalesce(sum(bytes), 0) FROM ${session.table('pending', 'by_order')} WHERE part = p.part`;
    const rows =
      await session.run`SELECT part, bytes + (${pending}) AS bytes FROM ${session.table('partitions')} p WHERE part IN (${parts})`;
    for (const row of rows) bytes.set(textOf(row['part']), Number(row['bytes']));
  }
  const planner = new AppendPlanner(stream, versions, bytes);
  const answers = appends.map((append) => planner.admit(append));
  await planner.save(session);
  await session.insert(
    'pending',
    planner.newRows.map((newRow) => ({ ...newRow, appended_at: session.now })),
  );
  if (session.dialect === 'postgres')
    await session.run`SELECT pg_notify(${channelOf(session.prefix)}::text, ${stream.id}::text)::text`; // Prisma cannot read `void`
  return answers;
}
