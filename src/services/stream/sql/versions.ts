import { QuorateError } from '../../../base/core/errors.js';
import { hasCode, isLockTimeout } from '../../../io/sql/errors.js';
import { sql, textOf } from '../../../io/sql/template.js';
import type { Session } from './tables.js';

/**
 * Thrown when a user's transaction holds a key or an id. The error has no cause, so that it is not retried as a
 * conflict.
 */
export class Held extends QuorateError {
  constructor() {
    super('unavailable', 'an open transaction has appended to the key; try again when it has ended', {
      outcome: 'failed',
    });
  }
}

/** `undefined` if the call throws {@link Held}. */
export function unlessHeld<Result>(call: Promise<Result>): Promise<Result | undefined> {
  return call.catch((error: unknown) => {
    if (error instanceof Held) return undefined;
    throw error;
  });
}

/** How long to wait for a row: our own transactions hardly wait, and those of users keep their setting. */
type Patience = 'never' | 'as-set';

/** PostgreSQL has no NOWAIT for an insertion, so this short wait stands for `never`. */
export const LOCK_MS = '10';

/** What MySQL answers to NOWAIT. MariaDB says that the time is over. */
const WOULD_WAIT = 3572;

/**
 * Locks keys and ids until the transaction ends, and gives their versions: 0 for a new one. These are the latest at any isolation.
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
      // First the rows, since the lock of a missing one would be that of the gap around it.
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

/** The versions of those keys and ids that have a row, without a lock. */
export async function readVersions(session: Session, paths: readonly string[]): Promise<Map<string, number>> {
  const rows = await session.each(paths, (some) => sql`SELECT path, version ${session.from('versions', 'path', some)}`);
  return new Map(rows.map((row) => [textOf(row['path']), Number(row['version'])]));
}

/** Follows `lockVersions`. */
export function saveVersions(session: Session, versions: Iterable<readonly [string, number]>): Promise<void> {
  return session.upsert(
    'versions',
    'path',
    'version',
    Array.from(versions, ([path, version]) => ({ path, version })),
  );
}
