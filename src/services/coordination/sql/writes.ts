import type { Columns } from '../../../engines/sql/session.ts';
import { raw } from '../../../engines/sql/template.ts';
import type { PutConditions } from '../engine.ts';
import { conflictError, notHeldError, SessionLostError } from '../errors.ts';
import type { StoreTables } from './tables.ts';

/** A put, or a delete if `base64` is `null`. */
export interface SqlWrite {
  readonly key: string;
  readonly base64: string | null;
  readonly conditions: PutConditions;
  /** Aborts when the call is cancelled or times out. */
  readonly signal: AbortSignal;
}

/** The write's revision, `null` if it was skipped, or the error that rejected it. */
export type SqlWriteResult = bigint | null | Error;

/** Rolls back a transaction in which no write applied, so that it neither waits for the disk nor wakes watches. */
export class NothingWrittenError extends Error {
  readonly results: readonly SqlWriteResult[];

  constructor(results: readonly SqlWriteResult[]) {
    super('no write was applied');
    this.results = results;
  }
}

/**
 * Applies writes in one transaction as if they ran one after another, each with its own revision. Skips aborted writes
 * and deletes of missing keys.
 *
 * @param firstRevision - the result of `tables.begin`
 * @throws NothingWrittenError
 */
export async function applyWrites(
  tables: StoreTables,
  writes: readonly SqlWrite[],
  firstRevision: bigint,
): Promise<readonly SqlWriteResult[]> {
  const revisions = await tables.revisionsOf(
    writes.flatMap(({ key, conditions: { guard } }) => [key, guard?.key ?? key]),
  );
  const sessions = await tables.filterExistingSessions(writes.flatMap(({ conditions }) => conditions.session ?? []));
  const revisionOf = (key: string): bigint => revisions.get(key) ?? 0n;
  const rows = new Map<string, Columns>();
  const deleted = new Set<string>();
  const results = writes.map(({ key, base64, conditions, signal }, index): SqlWriteResult => {
    const { guard, ifRevision, session: sessionId = null } = conditions;
    if (signal.aborted || (base64 === null && !revisions.has(key))) return null;
    if (guard !== undefined && revisionOf(guard.key) !== guard.token) return notHeldError(guard);
    if (ifRevision !== undefined && revisionOf(key) !== ifRevision) return conflictError(key, ifRevision);
    if (sessionId !== null && !sessions.has(sessionId)) return new SessionLostError('the engine has ended it');
    const revision = firstRevision + BigInt(index);
    if (base64 === null) {
      revisions.delete(key);
      rows.delete(key);
      deleted.add(key);
    } else {
      revisions.set(key, revision);
      rows.set(key, { path: key, revision: raw(String(revision)), owner: sessionId, base64 });
    }
    return revision;
  });
  if (rows.size + deleted.size === 0) throw new NothingWrittenError(results);
  await tables.delete('entries', 'path', [...deleted]);
  await tables.upsert('entries', 'path', 'revision, owner, base64', [...rows.values()]);
  return results;
}
