/**
 * Creates, finds and deletes streams in the SQL table `streams`. Deleting renames the row first, and then purges its
 * records in batches.
 */
import type { Row } from '../../../engines/sql/query.ts';
import { NOTHING } from '../../../engines/sql/session.ts';
import { numberOrNull, raw, sql, textOf } from '../../../engines/sql/template.ts';
import type { StreamDefinition, StreamInfo } from '../engine.ts';
import { streamDeleted } from '../errors.ts';
import { DEAD_SUFFIX, isDeadLetterStream, MAX_LISTED, streamQuotaOf, tooManyStreams } from '../stream-count.ts';
import { removeBelow } from './removal.ts';
import { partsOf, type StreamSession } from './tables.ts';

/** The name prefix of a deleted stream while its rows are being purged. It sorts after all valid names. */
const DELETED_PREFIX = '~';

/** How many rows one step of a deletion removes. */
const PURGE_BATCH = 2000;

function infoOf(row: Row): StreamInfo {
  return {
    name: textOf(row['name']),
    id: textOf(row['id']),
    partitions: Number(row['parts']),
    hash: textOf(row['hash']),
    versioned: Number(row['versioned']) === 1,
    maxBytes: numberOrNull(row['max_bytes']),
    maxAgeMs: numberOrNull(row['max_age_ms']),
  };
}

/**
 * Looks up a stream by name.
 * With `readsLatest`, MySQL bypasses the transaction's snapshot, which takes a shared lock.
 */
export async function find(
  session: StreamSession,
  name: string,
  { readsLatest = false } = {},
): Promise<StreamInfo | undefined> {
  const lock = readsLatest && session.dialect === 'mysql' ? raw('LOCK IN SHARE MODE') : NOTHING;
  const [row] = await session.run`SELECT * FROM ${session.table('streams')} WHERE name = ${name} ${lock}`;
  return row && infoOf(row);
}

export async function list(session: StreamSession): Promise<StreamInfo[]> {
  const rows =
    await session.run`SELECT * FROM ${session.table('streams')} WHERE name < ${DELETED_PREFIX} ORDER BY name LIMIT ${MAX_LISTED}`;
  return rows.map(infoOf);
}

/** Inserts a stream's row unless the name is taken, and returns the stored stream. */
async function insert(session: StreamSession, stream: StreamDefinition): Promise<StreamInfo | undefined> {
  const { name, id, partitions: parts, hash, versioned } = stream;
  const insertion = session.insertion('streams', [{ name, id, parts, hash, versioned: Number(versioned) }]);
  const onConflict = session.dialect === 'mysql' ? 'ON DUPLICATE KEY UPDATE name = name' : 'ON CONFLICT DO NOTHING';
  await session.run`${insertion} ${raw(onConflict)}`;
  return find(session, name, { readsLatest: true });
}

/** Returns `stream` with the definition's limits, or the same object if they are unchanged. */
function withLimits(stream: StreamInfo, definition: StreamDefinition): StreamInfo {
  const { maxBytes = stream.maxBytes, maxAgeMs = stream.maxAgeMs } = definition;
  const limits = { maxBytes, maxAgeMs: stream.versioned ? null : maxAgeMs };
  return limits.maxBytes === stream.maxBytes && limits.maxAgeMs === stream.maxAgeMs ? stream : { ...stream, ...limits };
}

/** Returns the stored stream, provided that `open` would not change it. */
export async function findAsDefined(
  session: StreamSession,
  definition: StreamDefinition,
): Promise<StreamInfo | undefined> {
  const found = await find(session, definition.name);
  return found !== undefined && withLimits(found, definition) === found ? found : undefined;
}

/** Whether `open` in a transaction can use a stream that another connection creates meanwhile. */
export async function seesLaterCommits(session: StreamSession): Promise<boolean> {
  if (session.dialect === 'sqlite') return false;
  if (session.dialect === 'mysql') return !(await hasSnapshotIsolation(session));
  return (await session.run`SELECT 1 WHERE current_setting('transaction_isolation') = 'read committed'`).length > 0;
}

/** Whether MariaDB fails a transaction that locks a row newer than its snapshot, as it does by default since 11.6.2. */
async function hasSnapshotIsolation(session: StreamSession): Promise<boolean> {
  const [row] = await session.run`SHOW SESSION VARIABLES LIKE 'innodb_snapshot_isolation'`;
  return row !== undefined && Object.values(row).some((value) => textOf(value) === 'ON');
}

const DEAD_LETTER_PATTERN = `%${DEAD_SUFFIX}`;

export async function open(session: StreamSession, definition: StreamDefinition): Promise<StreamInfo> {
  const streams = session.table('streams');
  let stream = await find(session, definition.name);
  while (stream === undefined) {
    const like = raw(isDeadLetterStream(definition.name) ? 'LIKE' : 'NOT LIKE');
    const [row] =
      await session.run`SELECT count(*) AS streams FROM ${streams} WHERE name < ${DELETED_PREFIX} AND name ${like} ${DEAD_LETTER_PATTERN}`;
    if (Number(row!['streams']) >= streamQuotaOf(definition.name)) throw tooManyStreams(definition);
    stream = await insert(session, definition);
    const partitions = stream?.id === definition.id ? partsOf(stream).map((part) => ({ part })) : [];
    await session.upsert('partitions', 'part', 'part', partitions);
  }
  const updated = withLimits(stream, definition);
  if (updated !== stream)
    await session.run`UPDATE ${streams} SET max_bytes = ${updated.maxBytes}, max_age_ms = ${updated.maxAgeMs} WHERE name = ${stream.name}`;
  return updated;
}

/**
 * Reads a stream inside the user's transaction, whose snapshot may predate the stream.
 * @throws QuorateError with code `stream-deleted`
 */
export async function requireStream(session: StreamSession, stream: StreamInfo): Promise<StreamInfo> {
  let found = await find(session, stream.name);
  if (found?.id === stream.id) return found;
  if (session.dialect === 'mysql') found = await find(session, stream.name, { readsLatest: true });
  else if (session.dialect === 'postgres') {
    // If the snapshot hides the stream, this insert causes a serialization failure, and the user retries the
    // transaction.
    await insert(session, { ...stream, id: DELETED_PREFIX });
    await session.delete('streams', 'name', [stream.name], sql`AND id = ${DELETED_PREFIX}`);
  }
  if (found?.id === stream.id) return found;
  throw streamDeleted(stream);
}

/** Deletes a stream logically. Its records remain until `purge` removes them. */
export async function markDeleted(session: StreamSession, stream: StreamInfo): Promise<void> {
  const { name, id } = stream;
  await session.run`UPDATE ${session.table('streams')} SET name = ${DELETED_PREFIX + id} WHERE name = ${name} AND id = ${id}`;
  await session.delete('partitions', 'part', partsOf(stream).sort());
}

/**
 * Removes a batch of rows of deleted streams, including leftovers of crashed processes. Returns whether more may
 * remain. The column `part` identifies a partition, and `place` is a record's offset.
 */
export async function purge(session: StreamSession): Promise<boolean> {
  const [row] = await session.run`SELECT * FROM ${session.table('streams')} WHERE name > ${DELETED_PREFIX} LIMIT 1`;
  if (row === undefined) return false;
  const { name, id } = infoOf(row);
  const selectBatch = (
    table: 'records' | 'pending' | 'versions',
    columns: string,
    by: string,
  ): Promise<readonly Row[]> => {
    const isOfStream = sql`${raw(by)} > ${`${id}/`} AND ${raw(by)} < ${`${id}0`}`;
    return session.run`${session.first(PURGE_BATCH, sql`SELECT ${raw(columns)} FROM ${session.table(table)} WHERE ${isOfStream} ORDER BY ${raw(columns)}`)}`;
  };
  const records = await selectBatch('records', 'part, place', 'part');
  for (const [part, lastOffset] of new Map(records.map((item) => [textOf(item['part']), Number(item['place'])])))
    await removeBelow(session, part, lastOffset + 1);
  const seqs = (await selectBatch('pending', 'part, seq', 'part')).map((item) => Number(item['seq']));
  await session.delete('pending', 'seq', seqs);
  const paths = (await selectBatch('versions', 'path', 'path')).map((item) => textOf(item['path']));
  await session.delete('versions', 'path', paths);
  if (records.length + seqs.length + paths.length === 0) await session.delete('streams', 'name', [name]);
  return true;
}
