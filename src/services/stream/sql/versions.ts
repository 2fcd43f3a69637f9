import { QuorateError } from '../../../base/core/errors.js';
import { hasCode, isLockTimeout } from '../../../io/sql/errors.js';
import { sql, textOf } from '../../../io/sql/template.js';
import type { Session } from './tables.js';

/**
 * A row-lock error, thrown when a user's transaction has locked a key or an id. It has no cause, so that it is not
 * retried as a conflict. Users see the class name as `error.name`, so it cannot change.
 */
export class Held extends QuorateError {
  constructor() {
    super('unavailable', 'an open transaction has appended to the key; try again when it has ended', {
      outcome: 'failed',
    });
  }
}

/** Returns the call's result, or `undefined` if it throws {@link Held}. */
export function unlessHeld<Result>(call: Promise<Result>): Promise<Result | undefined> {
  return call.catch((error: unknown) => {
    if (error instanceof Held) return undefined;
    throw error;
  });
}

/**
 * How long to wait for a row lock. Our own transactions use `never`, and fail fast. User transactions use `as-set`,
 * which keeps their lock timeout.
 */
type Patience = 'never' | 'as-set';

/** The lock timeout for `never` on PostgreSQL, which has no NOWAIT for an insert. */
export const LOCK_MS = '10';

/** MySQL's error code for a failed NOWAIT. MariaDB reports a lock timeout instead. */
const WOULD_WAIT = 3572;

/**
 * Locks keys and ids until the transaction ends, and returns their versions (0 if new). The versions are current at any
 * isolation level.
 *
 * @throws Held
 */
export async function lockVersions(
  session: Session,
  given: readonly string[],
  patience: Patience,
): Promise<Map<string, number>> {
  const paths = [...new Set(given)].sort();
  const select = (some: readonly string[]) => sql`SELECT path, version ${session.from('versions', 'path', some)}`;
  const insertion = (some: readonly string[]) =>
    session.insertion(
      'versions',
      some.map((path) => ({ path, version: 0 })),
    );
  try {
    if (session.dialect === 'postgres' && patience !== 'as-set')
      await session.run`SELECT set_config('lock_timeout', ${LOCK_MS}, true)`;
    if (session.dialect === 'mysql') {
      if (patience === 'never') await session.each(paths, (some) => sql`${select(some)} FOR UPDATE NOWAIT`);
      // Insert the rows first, since locking a missing row would take a gap lock.
      await session.each(paths, (some) => sql`${insertion(some)} ON DUPLICATE KEY UPDATE path = path`);
    }
    const rows = await session.each(paths, (some) =>
      session.dialect === 'mysql'
        ? sql`${select(some)} FOR UPDATE`
        : sql`${insertion(some)} ON CONFLICT (path) DO UPDATE SET version = ${session.table('versions')}.version RETURNING path, version`,
    );
    return new Map(rows.map((row) => [textOf(row['path']), Number(row['version'])]));
  } catch (error) {
    throw patience !== 'as-set' && (isLockTimeout(error) || hasCode(error, WOULD_WAIT)) ? new Held() : error;
  }
}

/** Reads the versions of keys and ids without locking. Paths without a row are omitted. */
export async function readVersions(session: Session, paths: readonly string[]): Promise<Map<string, number>> {
  const rows = await session.each(paths, (some) => sql`SELECT path, version ${session.from('versions', 'path', some)}`);
  return new Map(rows.map((row) => [textOf(row['path']), Number(row['version'])]));
}

/** Stores versions. Lock keys and ids with `lockVersions` first. */
export function saveVersions(session: Session, versions: Iterable<readonly [string, number]>): Promise<void> {
  return session.upsert(
    'versions',
    'path',
    'version',
    Array.from(versions, ([path, version]) => ({ path, version })),
  );
}
