/**
 * Removes finished jobs, and the rows that adds, claims and settlements leave behind. These are deltas of the queue's
 * size, full token buckets, and wake-up rows, which ask for a key to be rechecked. For a finished job, the column
 * `moment` is its finish time in microseconds.
 */
import type { Locking } from '../../../engines/sql/session.ts';
import { raw, sql, type Sql } from '../../../engines/sql/template.ts';
import { OWN_ID_MARKER } from '../engine-parts.ts';
import { CANCELLED_OUTCOME, MAX_BATCH, type JobEngine } from '../engine.ts';
import { MAX_COUNT } from '../rules.ts';
import { fullBuckets, removeFullBuckets } from './buckets.ts';
import { ENTRY_COLUMNS } from './rows.ts';
import type { JobSession } from './session.ts';
import { mergeSizes, selectSizes } from './sizes.ts';
import { STAGES } from './tables.ts';
import { leaveTombstones, tombstones } from './tokens.ts';
import { selectWakeups, processWakeups } from './wakeups.ts';

export type SweepRule = Parameters<JobEngine['sweep']>[1];

/** A sweep compacts a queue once it has this many size deltas, wake-up rows and full buckets in total. */
const MAX_LEFTOVERS = 100;

/**
 * An SQL condition for jobs with a user-chosen id. Such an id may be reused, so deleting the job leaves a tombstone
 * that keeps its fencing tokens increasing.
 */
const HAS_OWN_ID = raw(`meta LIKE '%${OWN_ID_MARKER}%'`);

/**
 * Finds out in one statement what a sweep has to do. `isOld` is the condition for the jobs to remove, if there are any.
 */
export async function planSweep(
  session: JobSession,
  queue: string,
  { state, maxAgeMs, maxCount }: SweepRule,
): Promise<{ readonly needsCompaction: boolean; readonly isOld: Sql | undefined }> {
  const stage = STAGES[state];
  const newest = session.first(
    maxCount < MAX_COUNT ? maxCount + 1 : 0,
    session.selectFinished(raw('moment, seq'), queue, stage),
  );
  const [row] = await session.run`SELECT * FROM (
      SELECT ${session.now} AS now, ${session.firstTime(queue, stage)} AS oldest,
        ${session.count(session.first(MAX_LEFTOVERS, selectSizes(session, queue)))} + ${session.count(selectWakeups(session, queue, MAX_LEFTOVERS))}
          + ${session.count(fullBuckets(session, queue, MAX_LEFTOVERS))} AS leftovers) clock
    LEFT JOIN (SELECT * FROM (${newest}) newest ORDER BY moment DESC, seq DESC LIMIT 1 OFFSET ${Math.min(maxCount, MAX_COUNT)}) surplus ON 1 = 1`;
  const { now, oldest, leftovers, moment, seq } = row!;
  let cutoff = { moment: (Number(now) - maxAgeMs) * 1000, seq: 0 };
  if (moment !== null && Number(moment) >= cutoff.moment) cutoff = { moment: Number(moment), seq: Number(seq) };
  const isOld = sql`AND tier = 0 AND moment <= ${cutoff.moment} AND (moment < ${cutoff.moment} OR seq <= ${cutoff.seq})`;
  const hasOld = oldest !== null && Number(oldest) <= cutoff.moment;
  return { needsCompaction: Number(leftovers) >= MAX_LEFTOVERS, isOld: hasOld ? isOld : undefined };
}

/**
 * Removes a batch of finished jobs, and returns their number. On PostgreSQL it is one statement, in which `buried`
 * writes the tombstones, and `outcomes` deletes the results of the jobs' children, found by `family`.
 */
export async function sweep(
  session: JobSession,
  queue: string,
  { state }: SweepRule,
  isOld: Sql,
): Promise<{ readonly removed: number; readonly cancelled: number }> {
  const isCancelled = raw(`CASE WHEN outcome = '${CANCELLED_OUTCOME}' THEN 1 ELSE 0 END AS cancelled`);
  const old = (columns: Sql): Sql =>
    session.first(MAX_BATCH, session.selectByStage(columns, queue, STAGES[state], isOld), 'skip');
  if (session.dialect === 'postgres') {
    const [row] = await session.run`WITH swept AS (
        DELETE FROM ${session.table('jobs')} WHERE ctid = ANY (ARRAY(${old(raw('ctid AS address'))}))
        RETURNING family, queue, path, job_key, token, meta, ${isCancelled}),
      buried AS (
        INSERT INTO ${session.table('rates')} (line, queue, full_at) ${tombstones(session, sql`FROM swept WHERE ${HAS_OWN_ID}`)}
        ON CONFLICT (line) DO UPDATE SET full_at = excluded.full_at),
      outcomes AS (DELETE FROM ${session.table('children')} WHERE family = ANY (ARRAY(SELECT family FROM swept WHERE family IS NOT NULL)))
      SELECT count(*) AS number, sum(cancelled) AS cancelled FROM swept`;
    return { removed: Number(row!['number']), cancelled: Number(row!['cancelled']) };
  }
  const entries = await session.entries(old(ENTRY_COLUMNS));
  await leaveTombstones(session, entries, sql`AND ${HAS_OWN_ID}`);
  const flags = state === 'dead' ? await session.run`${old(isCancelled)}` : [];
  await session.deleteJobs(entries);
  return { removed: entries.length, cancelled: flags.filter((row) => Number(row['cancelled']) === 1).length };
}

/**
 * Processes wake-up rows, deletes full buckets, and merges the queue's size deltas into one row. Returns that size, and
 * whether a job was unblocked. With `skip`, does nothing if another transaction holds the queue lock.
 */
export async function compactQueue(
  session: JobSession,
  queue: string,
  locking: Locking,
): Promise<{ readonly size: number; readonly hasUnblocked: boolean } | undefined> {
  if (!(await session.lockQueue(queue, locking))) return undefined;
  const hasUnblocked = await processWakeups(session, queue, 1, await session.time());
  await removeFullBuckets(session, queue);
  return { size: await mergeSizes(session, queue), hasUnblocked };
}
