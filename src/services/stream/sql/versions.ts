/**
 * Reads and locks rows of the `versions` table, which holds the current version of each key and record id of a
 * versioned stream. A row's `path` names the key or id.
 */
import { QuorateError } from '../../../core/errors.ts';
import { hasCode, isLockTimeout } from '../../../engines/sql/errors.ts';
import { sql, textOf } from '../../../engines/sql/template.ts';
import type { StreamSession } from './tables.ts';

/**
 * Thrown when a user's transaction has locked a key or an id. It omits the driver's error as `cause`, because the
 * database layer would otherwise classify it as a conflict and retry.
 */
export class RowLockedError extends QuorateError {
  constructor() {
    super('unavailable', 'an open transaction has appended to the key; try again when it has ended', {
      outcome: 'failed',
    });
  }
}

/** Returns the call's result, or `undefined` if it throws {@link RowLockedError}. */
export function unlessRowLocked<Result>(call: Promise<Result>): Promise<Result | undefined> {
  return call.catch((error: unknown) => {
    if (error instanceof RowLockedError) return undefined;
    throw error;
  });
}

/** Whether to wait for a row lock. */
type LockWait =
  /** Fail at once (NOWAIT). For the engine's own transactions. */
  | 'never'
  /** Wait up to the lock timeout that is set on the connection. For the user's transactions. */
  | 'as-set';

/** The lock timeout for `never` on PostgreSQL, which has no NOWAIT for an insert. */
export const LOCK_TIMEOUT_MS = '10';

/** MySQL's error code for a failed NOWAIT. MariaDB reports a lock timeout instead. */
const ER_LOCK_NOWAIT = 3572;

/**
 * Locks keys and ids until the transaction ends, and returns their versions (0 if new). The versions are current at any
 * isolation level.
 *
 * @throws RowLockedError
 */
export async function lockVersions(
  session: StreamSession,
  requested: readonly string[],
  lockWait: LockWait,
): Promise<Map<string, number>> {
  const paths = [...new Set(requested)].sort();
  const select = (batch: readonly string[]) => sql`SELECT path, version ${session.from('versions', 'path', batch)}`;
  const insertion = (batch: readonly string[]) =>
    session.insertion(
      'versions',
      batch.map((path) => ({ path, version: 0 })),
    );
  try {
    if (session.dialect === 'postgres' && lockWait !== 'as-set')
      await session.run`SELECT set_config('lock_timeout', ${LOCK_TIMEOUT_MS}, true)`;
    if (session.dialect === 'mysql') {
      if (lockWait === 'never') await session.runBatched(paths, (batch) => sql`${select(batch)} FOR UPDATE NOWAIT`);
      // Insert the rows first, since locking a missing row would take a gap lock.
      await session.runBatched(paths, (batch) => sql`${insertion(batch)} ON DUPLICATE KEY UPDATE path = path`);
    }
    const rows = await session.runBatched(paths, (batch) =>
      session.dialect === 'mysql'
        ? sql`${select(batch)} FOR UPDATE`
        : sql`${insertion(batch)} ON CONFLICT (path) DO UPDATE SET version = ${session.table('versions')}.version RETURNING path, version`,
    );
    return new Map(rows.map((row) => [textOf(row['path']), Number(row['version'])]));
  } catch (error) {
    throw lockWait !== 'as-set' && (isLockTimeout(error) || hasCode(error, ER_LOCK_NOWAIT))
      ? new RowLockedError()
      : error;
  }
}

/** Reads the versions of keys and ids without locking. Paths without a row are omitted. */
export async function readVersions(session: StreamSession, paths: readonly string[]): Promise<Map<string, number>> {
  const rows = await session.runBatched(
    paths,
    (batch) => sql`SELECT path, version ${session.from('versions', 'path', batch)}`,
  );
  return new Map(rows.map((row) => [textOf(row['path']), Number(row['version'])]));
}

/** Stores versions. Lock keys and ids with `lockVersions` first. */
export function saveVersions(session: StreamSession, versions: Iterable<readonly [string, number]>): Promise<void> {
  return session.upsert(
    'versions',
    'path',
    'version',
    Array.from(versions, ([path, version]) => ({ path, version })),
  );
}
