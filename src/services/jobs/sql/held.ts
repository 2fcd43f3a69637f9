/** Tells a worker what has happened to the jobs that it holds, without writing to them. */
import { sql, textOf } from '../../../engines/sql/template.ts';
import type { CompletionState, HeldJob } from '../engine-parts.ts';
import { HAS_CANCEL_MARK } from './rows.ts';
import type { JobSession } from './session.ts';
import { DONE, qualify, RUNNING } from './tables.ts';

/** Returns for each job whether it still runs under its claim, and is not cancelled. */
export async function stillRunning(session: JobSession, queue: string, jobs: readonly HeldJob[]): Promise<boolean[]> {
  const rows = await session.runBatched(
    jobs.map(({ id }) => qualify(queue, id)),
    (batch) => sql`SELECT path, claim FROM ${session.table('jobs', 'by_path')}
      WHERE path IN (${batch}) AND (stage = ${RUNNING} AND NOT ${HAS_CANCEL_MARK}) IS TRUE`,
  );
  const claims = new Map(rows.map((row) => [textOf(row['path']), textOf(row['claim'])]));
  return jobs.map(({ id, claim }) => claims.get(qualify(queue, id)) === claim);
}

/** Finds out how the transactions that completed these jobs have ended. It does not wait for those that are open. */
export async function completionStates(
  session: JobSession,
  queue: string,
  jobs: readonly HeldJob[],
): Promise<CompletionState[]> {
  const paths = jobs.map(({ id }) => qualify(queue, id));
  const unlocked = await session.find(paths, 'skip');
  const skipped = await session.find(paths.filter((path) => !unlocked.has(path)));
  return paths.map((path, index) => {
    const entry = unlocked.get(path) ?? skipped.get(path);
    if (entry?.claim !== jobs[index]!.claim) return 'gone';
    if (entry.stage === DONE) return 'committed';
    return skipped.has(path) ? 'open' : 'rolled-back';
  });
}
