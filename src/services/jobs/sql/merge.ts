/**
 * Implements the deduplication option `ifWaiting` for jobs that are added in a user's transaction, which must not lock
 * the queue or the waiting job. The transaction inserts an ordinary job with the option in its `meta`, and a merge
 * request. After the commit, the next transaction that reads the request merges the job into the previous job of its
 * key.
 *
 * A merge request is a row in the table of wake-ups (`notes`) that names both a key (`line`) and a job (`path`). A
 * single-statement claim that sees such a row falls back to a transaction.
 *
 * A job's `standing` is its position within its key, and `family` links it to its children; see `tables.ts`.
 */
import type { Row } from '../../../engines/sql/query.ts';
import { joinSql, raw, sql, textOf, type Sql } from '../../../engines/sql/template.ts';
import { isExemptFromDedup } from '../engine-parts.ts';
import { MAX_BATCH, type UpsertedJob } from '../engine.ts';
import { decode, type Meta } from '../values.ts';
import { reschedule } from './changes.ts';
import { ENTRY_COLUMNS, entryOf, type JobEntry } from './rows.ts';
import type { JobSession } from './session.ts';
import { adjustQueueSizes } from './sizes.ts';
import { LATER, NEXT, qualify, STARTED } from './tables.ts';

/**
 * The sort value (`moment`) of a merge request. It is lower than that of any other wake-up row, so merge requests are
 * read first, in insertion order.
 */
const MERGE_MOMENT = -(2 ** 16);

type MergeRule = Partial<Pick<UpsertedJob, 'ifWaiting' | 'maxDelayMs'>>;

/** A waiting job that `ifWaiting` may keep or replace. */
export interface Replaceable extends JobEntry {
  readonly addedAt: number;
  readonly meta: string;
  /** Whether the job was cancelled, and then retried. */
  readonly wasCancelled: boolean;
}

interface Replacement {
  /** The job that remains, with its new priority and due time. */
  readonly entry: JobEntry;
  /** The `seq` of the job whose contents it takes. */
  readonly source: number;
}

/**
 * Locks jobs, and returns those that `ifWaiting` may keep or replace. The queue lock is not enough, because a claim
 * without limits starts jobs without taking it.
 */
export async function lockIfReplaceable(
  session: JobSession,
  jobs: readonly Pick<JobEntry, 'seq'>[],
): Promise<Replaceable[]> {
  const columns = sql`${ENTRY_COLUMNS}, added_at, token, meta, CASE WHEN outcome IS NULL THEN 0 ELSE 1 END AS ended`;
  return (await session.reread(jobs, columns, 'wait'))
    .filter((row) => !isExemptFromDedup(Number(row['token']), textOf(row['meta'])))
    .map((row) => ({
      ...entryOf(row),
      addedAt: Number(row['added_at']),
      meta: textOf(row['meta']),
      wasCancelled: Number(row['ended']) === 1,
    }))
    .filter(({ standing, parent, family }) => standing !== STARTED && (parent ?? family) === null);
}

/**
 * Copies a job's `ifWaiting` and `maxDelayMs` into its `meta`. If an upsert overwrites the job before the merge, it
 * overwrites these options too, which cancels the merge.
 */
export function withMergeRule(job: UpsertedJob): UpsertedJob {
  const { meta, ifWaiting, maxDelayMs } = job;
  return { ...job, meta: JSON.stringify({ ...(decode(meta) as Meta | undefined), ifWaiting, maxDelayMs }) };
}

export function requestMerges(session: JobSession, jobs: readonly UpsertedJob[]): Promise<void> {
  return session.insert(
    'notes',
    jobs.map(({ queue, key, id }) => ({
      queue,
      line: qualify(queue, key!),
      path: qualify(queue, id),
      moment: MERGE_MOMENT,
    })),
  );
}

/** Consumes a batch of merge requests, and leaves other wake-up rows. Requires the queue lock. */
export async function processMergeRequests(session: JobSession, queue: string): Promise<void> {
  const query = sql`SELECT seq, path, moment FROM ${session.table('notes', 'by_order')}
    WHERE queue = ${queue} AND moment <= ${MERGE_MOMENT} ORDER BY moment, seq`;
  const requests = await session.run`${session.first(MAX_BATCH, query)}`;
  await mergeRequested(session, queue, requests);
  await session.delete(
    'notes',
    'seq',
    requests.map((request) => Number(request['seq'])),
  );
}

/** Applies the merge requests among wake-up rows, and returns whether a job was replaced. Requires the queue lock. */
export async function mergeRequested(session: JobSession, queue: string, wakeups: readonly Row[]): Promise<boolean> {
  const paths = wakeups.filter((row) => Number(row['moment']) === MERGE_MOMENT).map((row) => textOf(row['path']));
  if (paths.length === 0) return false;
  const queued = [...(await session.find(paths)).values()]
    .filter(({ line, standing }) => line !== null && standing === LATER)
    .sort((a, b) => a.seq - b.seq);
  const previousSeqs = await findPrevious(session, queued);
  const involved = Array.from(new Set([...previousSeqs].flat()), (seq) => ({ seq }));
  /** The job that represents each `seq`: the job itself, or the one that it was merged into. */
  const survivors = new Map((await lockIfReplaceable(session, involved)).map((job) => [job.seq, job]));
  const replacements = new Map<number, Replacement>();
  const merged: JobEntry[] = [];
  for (const { seq } of queued.filter(({ seq }) => previousSeqs.has(seq))) {
    const [job, target] = [survivors.get(seq), survivors.get(previousSeqs.get(seq)!)];
    // A job that was cancelled and then retried is queued behind newer jobs. Do not merge it, or its old input would
    // overwrite theirs.
    if (job === undefined || target === undefined || job.wasCancelled) continue;
    const { ifWaiting, maxDelayMs } = (decode(job.meta) ?? {}) as MergeRule;
    if (ifWaiting === undefined) continue;
    survivors.set(seq, target);
    merged.push(job);
    if (ifWaiting === 'keep') continue;
    const runAt = Math.min(job.runAt!, target.addedAt + (maxDelayMs ?? Infinity));
    replacements.set(target.seq, { entry: { ...target, priority: job.priority, runAt }, source: seq });
  }
  if (replacements.size > 0) await overwrite(session, queue, [...replacements.values()]);
  await session.deleteJobs(merged);
  await adjustQueueSizes(
    session,
    merged.map(() => queue),
    -1,
  );
  return replacements.size > 0;
}

/** Overwrites jobs with the contents of others. The inputs may be large, so the server copies them. */
async function overwrite(session: JobSession, queue: string, replacements: readonly Replacement[]): Promise<void> {
  const jobs = session.table('jobs');
  await session.runBatched(replacements, (batch) => {
    const pairs = joinSql(
      batch.map(({ entry, source }) => sql`SELECT ${entry.seq} AS to_seq, ${source} AS from_seq`),
      ' UNION ALL ',
    );
    return session.dialect === 'mysql'
      ? sql`UPDATE (${pairs}) given STRAIGHT_JOIN ${jobs} newer FORCE INDEX (PRIMARY) STRAIGHT_JOIN ${jobs} job FORCE INDEX (PRIMARY)
          SET job.input = newer.input, job.meta = newer.meta WHERE job.seq = to_seq AND newer.seq = from_seq`
      : sql`UPDATE ${jobs} SET (input, meta) = (SELECT input, meta FROM ${jobs} WHERE seq = column2)
          FROM (VALUES ${batch.map(({ entry, source }) => sql`(${entry.seq}, ${source})`)}) given WHERE seq = column1`;
  });
  await reschedule(session, queue, replacements, await session.time());
}

/** Maps the `seq` of each job to that of the unstarted job just before it in its key, if there is one. */
async function findPrevious(session: JobSession, jobs: readonly JobEntry[]): Promise<Map<number, number>> {
  // To use the key index, PostgreSQL needs a range condition on `standing` (see `selectByKey`), while SQLite needs an
  // equality.
  const hasStanding = (standing: number): Sql =>
    session.dialect === 'postgres' ? sql`standing BETWEEN ${standing} AND ${standing}` : sql`standing = ${standing}`;
  const select = (seq: Sql | number, key: Sql | string): Sql => {
    const last = (condition: Sql): Sql => session.first(1, session.selectByKey(raw('seq'), key, condition, 'DESC'));
    return sql`SELECT ${seq} AS job, coalesce((${last(sql`${hasStanding(LATER)} AND seq < ${seq}`)}), (${last(hasStanding(NEXT))})) AS earlier`;
  };
  // MySQL does not scan an index range in a correlated subquery.
  const rows = await session.runBatched(jobs, (batch) =>
    session.dialect === 'mysql'
      ? joinSql(
          batch.map(({ seq, line }) => select(seq, line!)),
          ' UNION ALL ',
        )
      : sql`${select(raw('given.seq'), raw('given.line'))} FROM ${session.table('jobs')} given WHERE seq IN (${batch.map(({ seq }) => seq)})`,
  );
  const found = rows.filter((row) => row['earlier'] !== null);
  return new Map(found.map((row) => [Number(row['job']), Number(row['earlier'])]));
}
