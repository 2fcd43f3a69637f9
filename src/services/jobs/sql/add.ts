/**
 * Inserts jobs. In the schema (`tables.ts`), `path` is `queue/id`, `line` is `queue/key`, and `standing` is a job's
 * position within its key. `tier` (a rank) and `moment` (a timestamp) order the jobs in a stage. A child job is linked
 * by its parent's `family` id and its index, `place`. The table `notes` holds wake-up rows, which make the next claim
 * check a key.
 */
import { classifySqlError } from '../../../engines/sql/errors.ts';
import type { Columns } from '../../../engines/sql/session.ts';
import { numberOrNull, raw, textOf } from '../../../engines/sql/template.ts';
import { dueAtOf } from '../engine-parts.ts';
import { queueFull, type NewJob } from '../engine.ts';
import { insertWithinLimit, insertInPostgres } from './postgres.ts';
import type { Parent } from './rows.ts';
import type { JobSession } from './session.ts';
import { adjustQueueSizes, mergeSizes, type SizeEstimates } from './sizes.ts';
import { BEHIND, DEAD, LATER, positionOf, RUNNING, STARTED, qualify } from './tables.ts';
import { movedToken } from './tokens.ts';

/** A job to insert. */
interface Addition {
  readonly job: NewJob;
  readonly path: string;
  readonly parent: Parent | null;
  /** The path of the top-level job that the caller passed: this job, or one of its ancestors. */
  readonly root: string;
}

interface AddContext {
  /** Whether the transaction is the user's. */
  readonly inUserTransaction: boolean;
  readonly estimates?: SizeEstimates;
  /**
   * Cached job counts per queue, from the last compaction of the `sizes` table. Serializable transactions use these,
   * because reading the table would cause serialization failures.
   */
  readonly lastSizes: ReadonlyMap<string, number>;
  /** Called with each queue whose rows in `sizes` should be compacted. */
  readonly onNeedsCompaction: (queue: string) => void;
}

/** A queue's job count is the sum of its delta rows in the `sizes` table. Beyond this many rows, they are compacted. */
const MAX_SIZE_ROWS = 50;

/**
 * Adds jobs, and returns for each whether it is new. It only inserts, so it takes no lock that others need, however
 * long its transaction stays open. A job with a key is inserted as blocked (stage `BEHIND`), together with a wake-up
 * row that makes the next claim check whether it can start.
 */
export async function add(
  session: JobSession,
  jobs: readonly NewJob[],
  context: AddContext,
): Promise<readonly boolean[]> {
  if (jobs.length === 0) return [];
  const paths = jobs.map(({ queue, id }) => qualify(queue, id));
  const firstIndexByPath = new Map(paths.map((path, index) => [path, index] as const).reverse());
  const additions = jobs.flatMap((job, index) =>
    firstIndexByPath.get(paths[index]!) === index ? flatten(job, null, paths[index]!) : [],
  );
  const inserted =
    (await addInOneStatement(session, additions, context)) ?? (await addInSteps(session, additions, context));
  return paths.map((path, index) => firstIndexByPath.get(path) === index && inserted.has(path));
}

/**
 * The fast path for PostgreSQL: adds the jobs in one statement. Returns the new paths, or `undefined` if it does not
 * apply.
 */
async function addInOneStatement(
  session: JobSession,
  additions: readonly Addition[],
  { inUserTransaction, estimates, onNeedsCompaction }: AddContext,
) {
  const { queue, maxJobs } = additions[0]!.job;
  const isSimple = ({ job }: Addition): boolean =>
    job.queue === queue && job.maxJobs === maxJobs && job.runAt === 0 && job.children === null && !job.history;
  if (session.dialect !== 'postgres' || inUserTransaction || !additions.every(isSimple)) return undefined;
  estimates?.forget(queue);
  const rows = additions.map((addition) => rowOf(addition, 0));
  const maxSize = Math.min(maxJobs, Number.MAX_SAFE_INTEGER) - rows.length;
  const { paths, size, sizeRows } = await insertWithinLimit(session, queue, rows, maxSize);
  if (sizeRows > MAX_SIZE_ROWS) onNeedsCompaction(queue);
  return size > maxSize ? undefined : new Set(paths);
}

/** The general path: checks `maxJobs`, inserts the jobs and links their children. Returns the new paths. */
async function addInSteps(session: JobSession, all: readonly Addition[], context: AddContext): Promise<Set<string>> {
  let additions = all;
  const { now, sizes } = await readSizes(session, additions, context);
  if (session.dialect !== 'postgres' || firstOverLimit(additions, sizes) !== undefined) {
    const existing = await findTaken(session, [...new Set(all.map(({ root }) => root))]);
    additions = additions.filter(({ root }) => !existing.has(root));
  }
  const overflow = firstOverLimit(additions, sizes)?.job;
  if (overflow !== undefined) throw queueFull(overflow.queue, overflow.maxJobs);
  const inserted = await insert(session, additions, now, context);
  await linkChildren(session, additions, inserted);
  return inserted;
}

/** Lists a job and its descendants, with each child before its parent. */
function flatten(job: NewJob, parent: Parent | null, root: string): Addition[] {
  const { queue, id, children } = job;
  const addition = { job, path: qualify(queue, id), parent, root };
  if (children === null) return [addition];
  return [
    ...children.jobs.flatMap((child, index) => flatten(child, [queue, id, children.group, index], root)),
    addition,
  ];
}

/**
 * Returns paths that are known to be taken. An old snapshot may still show a job that another transaction has removed,
 * and other connections see one that this transaction has removed. So both must show the same job.
 */
async function findTaken(session: JobSession, paths: readonly string[]): Promise<ReadonlyMap<string, unknown>> {
  const found = await session.find(paths);
  if (session.findCommitted === undefined || found.size === 0) return found;
  const committed = await session.findCommitted([...found.keys()]);
  return new Map([...found].filter(([path, { seq }]) => committed.get(path)?.seq === seq));
}

/** Reads the server's time, and the number of unfinished jobs in each queue. */
async function readSizes(session: JobSession, additions: readonly Addition[], context: AddContext) {
  const sizes = new Map<string, number>();
  let now = 0;
  for (const [queue, maxJobs] of new Map(additions.map(({ job }) => [job.queue, job.maxJobs]))) {
    const count = additions.filter(({ job }) => job.queue === queue).length;
    const estimate = context.inUserTransaction ? context.estimates?.take(queue, count, maxJobs) : undefined;
    const found =
      estimate === undefined
        ? await readSize(session, queue, count, context)
        : { now: await session.time(), size: estimate };
    now = found.now;
    sizes.set(queue, found.size);
  }
  return { now, sizes };
}

/** Reads the server's time and a queue's size, before `count` jobs are added. */
async function readSize(session: JobSession, queue: string, count: number, context: AddContext) {
  const [{ dialect }, { inUserTransaction }] = [session, context];
  // Two serializable transactions that both read and insert sizes would abort each other.
  const isSerializable = raw(
    dialect === 'postgres' && inUserTransaction ? "current_setting('transaction_isolation') = 'serializable'" : '1 = 0',
  );
  const [row] =
    await session.run`SELECT ${session.now} AS now, sum(amount) AS size, CASE WHEN ${isSerializable} THEN NULL ELSE count(*) END AS parts
      FROM ${session.table('sizes', 'by_order')} WHERE queue = ${queue} AND NOT (${isSerializable})`;
  const sizeRows = numberOrNull(row!['parts']);
  const size = sizeRows === null ? (context.lastSizes.get(queue) ?? 0) : Number(row!['size']);
  context.estimates?.forget(queue);
  if (sizeRows === null || sizeRows > MAX_SIZE_ROWS) context.onNeedsCompaction(queue);
  if (inUserTransaction && sizeRows !== null && sizeRows > MAX_SIZE_ROWS) {
    if (dialect === 'sqlite') await mergeSizes(session, queue);
    else context.estimates?.record(queue, size + count, sizeRows);
  }
  return { now: Number(row!['now']), size };
}

/** The first job that would exceed its queue's `maxJobs`. */
function firstOverLimit(additions: readonly Addition[], before: ReadonlyMap<string, number>): Addition | undefined {
  const sizes = new Map(before);
  return additions.find(({ job }) => sizes.set(job.queue, sizes.get(job.queue)! + 1).get(job.queue)! > job.maxJobs);
}

/** The scheduling columns of a job that is enqueued now. */
export function initialColumns(
  queue: string,
  job: { key: string | null; priority: number; runAt: number | null },
  now: number,
): Columns & { readonly line: string | null } {
  const { stage, tier, moment } =
    job.key === null ? positionOf(job, now, now) : { stage: BEHIND, tier: 0, moment: now };
  return { stage, tier, moment, line: job.key === null ? null : qualify(queue, job.key), run_at: job.runAt };
}

/** Builds a job's row. A job with a `history` is being migrated from another engine, and keeps its state. */
function rowOf({ job, path, parent }: Addition, now: number): Columns {
  const { queue, key, priority, input, meta, children } = job;
  const runAt = children === null ? dueAtOf(job, now) : null;
  const row = Object.assign(initialColumns(queue, { key, priority, runAt }, now), {
    queue,
    path,
    job_key: key,
    priority,
    added_at: now,
    input,
    meta,
    children: children?.jobs.length ?? 0,
    family: children?.group ?? null,
    parent: parent && JSON.stringify(parent),
  });
  if (job.history === undefined) return row;
  const { state, attempts, token, finishedAt, holdsKey, progress, checkpoint, outcome } = job.history;
  return {
    ...row,
    ...{ attempts, token: movedToken(token), finished_at: finishedAt, progress, checkpoint, outcome, standing: LATER },
    claim: state === 'running' ? 'moved' : null,
    ...(holdsKey && { ...positionOf({ priority, runAt }, now, now), standing: STARTED }),
    ...(state === 'running' && { stage: RUNNING, tier: 0, moment: now }),
    ...(finishedAt !== null && { stage: DEAD, tier: 0, moment: 1000 * finishedAt, line: null }),
  };
}

/** Inserts jobs with their wake-up rows and size deltas, and returns the paths of the new jobs. */
async function insert(
  session: JobSession,
  additions: readonly Addition[],
  now: number,
  { inUserTransaction }: AddContext,
) {
  if (additions.length === 0) return new Set<string>();
  const rows = additions.map((addition) => rowOf(addition, now));
  if (session.dialect === 'postgres')
    return new Set((await insertInPostgres(session, rows, inUserTransaction)).map((row) => textOf(row['path'])));
  const inserted = session.dialect === 'mysql' ? await reserveIds(session, rows) : rows;
  await session.insert('jobs', inserted);
  // One wake-up row per key, with the priority of its first job: only that job can start.
  const wakeups = new Map(
    [...inserted].reverse().map(({ line, queue, priority }) => [line, { queue, line, moment: -Number(priority) }]),
  );
  wakeups.delete(null);
  await session.insert('notes', [...wakeups.values()].reverse());
  await adjustQueueSizes(
    session,
    inserted.filter(({ stage }) => stage !== DEAD).map(({ queue }) => queue as string),
    1,
  );
  return new Set(inserted.map(({ path }) => path as string));
}

/**
 * Reserves job ids in MySQL, and returns the rows whose id was free. A duplicate fails only the statement, not the
 * transaction, so the batch is bisected.
 */
async function reserveIds(session: JobSession, rows: readonly Columns[]): Promise<readonly Columns[]> {
  try {
    const ids = rows.map(({ path }) => ({ path }));
    await session.run`${session.insertion('ids', ids)}`;
    return rows;
  } catch (error) {
    if (classifySqlError(error) !== 'duplicate') throw error;
    if (rows.length === 1) return [];
    const half = rows.length >> 1;
    return [...(await reserveIds(session, rows.slice(0, half))), ...(await reserveIds(session, rows.slice(half)))];
  }
}

/** Creates the outcome rows of new children, and deletes the children whose parent turned out to be a duplicate. */
async function linkChildren(session: JobSession, additions: readonly Addition[], inserted: ReadonlySet<string>) {
  const children = additions.filter(({ parent, path }) => parent !== null && inserted.has(path));
  const parentRefs = children.filter(({ root }) => inserted.has(root)).map(({ parent }) => parent!);
  await session.insert(
    'children',
    parentRefs.map(([, , family, childIndex]) => ({ family, place: childIndex })),
  );
  const orphans = children.filter(({ root }) => !inserted.has(root));
  const found = await session.find(orphans.map(({ path }) => path));
  await session.deleteJobs([...found.values()]);
  await adjustQueueSizes(
    session,
    orphans.map(({ job }) => job.queue),
    -1,
  );
}
