/**
 * Renews, settles, retries, cancels and removes jobs. Each function runs in a transaction, except `renew`.
 *
 * In the schema (`tables.ts`), `line` is a job's `queue/key`, and `standing` says whether the job has started, is next,
 * or is further back in that key. Jobs in a stage are ordered by `tier` (a rank) and `moment` (a timestamp). A child is
 * identified by its parent's `family` and its index, `place`. A wake-up row in the table `notes` makes the next claim
 * recheck a key or a parent.
 */
import { QuorateError } from '../../../core/errors.ts';
import type { Columns } from '../../../engines/sql/session.ts';
import { joinSql, numberOrNull, raw, sql, textOrNull } from '../../../engines/sql/template.ts';
import { CANCEL_MARKS } from '../engine-parts.ts';
import { CANCELLED_OUTCOME, type CancelMode, type ChildOutcome, type Settlement } from '../engine.ts';
import { initialColumns } from './add.ts';
import { HAS_CANCEL_MARK, type JobEntry } from './rows.ts';
import type { JobChange, JobSession } from './session.ts';
import { adjustQueueSizes } from './sizes.ts';
import {
  DEAD,
  DONE,
  HELD,
  LATER,
  PARENT,
  transitionOf,
  positionOf,
  READY,
  RUNNING,
  STAGES,
  STARTED,
  qualify,
} from './tables.ts';
import { leaveTombstones } from './tokens.ts';

/**
 * The result of changing jobs: one answer per job, and the queues with parent jobs that may now be unblocked because a
 * child has ended.
 */
export interface ChangeResult<Answer = boolean> {
  readonly answers: readonly Answer[];
  readonly parentQueues: ReadonlySet<string>;
}

const ONE_ATTEMPT_LESS = raw('attempts - 1');

/** Locks the jobs with these ids, and returns them in order; `undefined` for a missing job. */
async function lockJobs(session: JobSession, queue: string, ids: readonly string[]): Promise<(JobEntry | undefined)[]> {
  const paths = ids.map((id) => qualify(queue, id));
  const found = await session.find(paths, 'wait');
  // PostgreSQL misses a job that the transaction it waited for has removed and added again.
  while (session.inUserTransaction && session.dialect === 'postgres') {
    const missed = await session.find(paths.filter((path) => !found.has(path)));
    if (missed.size === 0) break;
    for (const [path, entry] of await session.find([...missed.keys()], 'wait')) found.set(path, entry);
  }
  return paths.map((path) => found.get(path));
}

/**
 * Renews leases without reading first. Returns whether all jobs were still running under their claims, and not
 * cancelled.
 */
export async function renew(
  session: JobSession,
  renewals: readonly (Settlement & { readonly seq: number })[],
): Promise<boolean> {
  const changes = renewals.map((renewal) => {
    const { seq, progress, checkpoint, outcome } = renewal;
    return { seq, progress, checkpoint, outcome, moment: sql`${session.now} + ${transitionOf(renewal).ms}` };
  });
  const claims = renewals.map(({ seq, claim }) => sql`WHEN ${seq} THEN ${claim}`);
  const isStillLeased = sql`AND stage = ${RUNNING} AND claim = CASE seq ${joinSql(claims, ' ')} END AND NOT ${HAS_CANCEL_MARK}`;
  return (await session.update(changes, isStillLeased)) === renewals.length;
}

/**
 * Applies a worker's reports (renew, retry, done or dead) to the jobs that still belong to its claim. A job's
 * `cancelMode` is set if it has a pending cancellation.
 */
export async function settle(
  session: JobSession,
  queue: string,
  settlements: readonly Settlement[],
): Promise<ChangeResult<boolean | CancelMode>> {
  const entries = await lockJobs(
    session,
    queue,
    settlements.map(({ id }) => id),
  );
  const changes: JobChange[] = [];
  const ended: EndedJob[] = [];
  const answers = settlements.map((settlement, index) => {
    const { claim, type, progress, checkpoint, outcome, isUncounted } = settlement;
    const entry = entries[index];
    if (entry?.claim !== claim) return false;
    if (entry.stage !== RUNNING) return type !== 'renew';
    const { seq, cancelMode } = entry;
    const { stage, ms } = transitionOf(settlement);
    const moment = type === 'retry' && settlement.keepsRunAt === true ? raw('run_at') : sql`${session.now} + ${ms}`;
    const columns = { progress, checkpoint, outcome, attempts: isUncounted === true ? ONE_ATTEMPT_LESS : undefined };
    if (type === 'renew')
      changes.push({ ...columns, seq, moment, outcome: cancelMode === undefined ? outcome : undefined });
    else if (cancelMode === 'dead' && type === 'done')
      ended.push({ entry, state: type, columns: { ...columns, outcome: outcome ?? null } });
    else if (cancelMode !== undefined)
      ended.push({ entry, state: cancelMode, columns: { ...columns, outcome: CANCELLED_OUTCOME } });
    else if (type !== 'retry') ended.push({ entry, state: type, columns });
    else changes.push({ ...columns, seq, stage, tier: stage === READY ? -entry.priority : 0, moment, run_at: moment });
    return cancelMode ?? true;
  });
  await session.update(changes);
  return { answers, parentQueues: await endJobs(session, queue, ended) };
}

/** Ends a job as done, unless it has left its claim or was cancelled. Unlike `settle`, it refuses a repeat. */
export async function complete(
  session: JobSession,
  queue: string,
  { id, claim, progress, checkpoint, outcome }: Settlement,
): Promise<ChangeResult<boolean | CancelMode>> {
  const [entry] = await lockJobs(session, queue, [id]);
  const answer = entry?.claim === claim && entry.stage === RUNNING && (entry.cancelMode ?? true);
  const ended: EndedJob[] =
    answer === true ? [{ entry, state: 'done', columns: { progress, checkpoint, outcome } }] : [];
  return { answers: [answer], parentQueues: await endJobs(session, queue, ended) };
}

/** Deletes those of the jobs that have been done for `minAgeMs`. It locks no unfinished job, whose worker would wait. */
export async function deleteIfDone(session: JobSession, paths: readonly string[], minAgeMs: number): Promise<void> {
  const found = [...(await session.find(paths)), ...((await session.findCommitted?.(paths)) ?? [])];
  const done = new Set(found.flatMap(([path, { stage }]) => (stage === DONE ? path : [])));
  const locked = [...(await session.find([...done], 'wait')).values()];
  if (locked.length === 0) return;
  const latest = minAgeMs === 0 ? Infinity : ((await session.time()) - minAgeMs) * 1000;
  const expired = locked.filter(({ stage, moment }) => stage === DONE && moment <= latest);
  await leaveTombstones(session, expired);
  await session.deleteJobs(expired);
}

interface EndedJob {
  readonly entry: JobEntry;
  readonly state: ChildOutcome['state'];
  readonly columns?: Columns;
}

/** Finishes or removes locked jobs. Returns the queues of their parents. */
async function endJobs(session: JobSession, queue: string, ended: readonly EndedJob[]): Promise<Set<string>> {
  if (ended.length === 0) return new Set();
  const newest = (stage: number) => sql`(${session.first(1, session.selectFinished(raw('moment'), queue, stage))})`;
  const [row] = await session.run`SELECT ${session.now} AS now, ${newest(DONE)} AS done, ${newest(DEAD)} AS dead`;
  const now = Number(row!['now']);
  // Finished jobs are sorted by a microsecond timestamp. Make it strictly increasing, to order the jobs that finish in
  // the same millisecond.
  let micros = Math.max(now * 1000, Number(row!['done']), Number(row!['dead']));
  const changes = ended.flatMap(({ entry: { seq }, state, columns }) =>
    state === 'removed'
      ? []
      : { ...columns, seq, stage: STAGES[state], tier: 0, moment: ++micros, finished_at: now, line: null },
  );
  await session.update(changes);
  const removed = ended.filter(({ state }) => state === 'removed').map(({ entry }) => entry);
  await leaveTombstones(session, removed);
  await session.deleteJobs(removed);
  const unfinished = ended.filter(({ entry }) => entry.stage <= RUNNING);
  return propagateEnd(session, queue, unfinished, now);
}

/**
 * Records that jobs have ended: wakes their keys and parents, and lowers the queue's size. Returns the parents' queues.
 */
async function propagateEnd(
  session: JobSession,
  queue: string,
  ended: readonly EndedJob[],
  now: number,
): Promise<Set<string>> {
  const wakeups = new Map<string, { queue: string; line: string | null; path: string | null; moment: number }>();
  const parentQueues = new Set<string>();
  for (const { entry, state } of ended) {
    const { seq, line, parent } = entry;
    if (line !== null) wakeups.set(`key ${line}`, { queue, line, path: null, moment: now });
    if (parent === null) continue;
    const [parentQueue, id, family, childIndex] = parent;
    const outcome =
      state === 'removed' ? null : sql`(SELECT outcome FROM ${session.table('jobs', 'PRIMARY')} WHERE seq = ${seq})`;
    await session.run`UPDATE ${session.table('children', 'PRIMARY')} SET state = ${state}, outcome = ${outcome}
      WHERE family = ${family} AND place = ${childIndex}`;
    wakeups.set(`parent ${family}`, { queue: parentQueue, line: null, path: qualify(parentQueue, id), moment: now });
    parentQueues.add(parentQueue);
  }
  await session.insert('notes', [...wakeups.values()]);
  await adjustQueueSizes(
    session,
    ended.map(() => queue),
    -1,
  );
  return parentQueues;
}

/** The columns that a job keeps when it is tried again. */
const COPIED_COLUMNS =
  raw(`queue, job_key, line, stage, tier, moment, run_at, priority, added_at, token, children, family, parent,
  input, meta, progress, checkpoint, outcome`);

export async function retry(session: JobSession, queue: string, ids: readonly string[]): Promise<ChangeResult> {
  await session.lockQueue(queue, 'wait');
  const entries = await lockJobs(session, queue, ids);
  const isDead = (entry: JobEntry | undefined): entry is JobEntry => entry?.stage === DEAD;
  const dead = entries.filter(isDead);
  const now = await session.time();
  const ancestors = await lockAncestors(session, dead);
  const parentOf = ({ parent }: JobEntry) => (parent === null ? undefined : ancestors.get(parent[2]));
  for (const parent of ancestors.values())
    await reopenParent(
      session,
      parent,
      dead.filter((child) => parentOf(child) === parent),
      now,
    );
  const keys = await session.reread(dead, raw('seq, job_key'));
  const requeued = new Map<number, JobEntry>();
  for (const [index, entry] of dead.entries()) {
    const key = textOrNull(keys[index]!['job_key']);
    const queueKey = key === null ? null : qualify(queue, key);
    requeued.set(entry.seq, { ...entry, line: queueKey, standing: LATER });
    // Jobs with the same key run in order, and a parent waits for its children. An ancestor queued ahead of this job
    // under the same key would deadlock, so requeue it behind the job.
    for (let ancestor = parentOf(entry); ancestor !== undefined && queueKey !== null; ancestor = parentOf(ancestor)) {
      const current = requeued.get(ancestor.seq) ?? ancestor;
      if (current.line !== queueKey || current.standing === STARTED) continue;
      requeued.delete(ancestor.seq);
      requeued.set(ancestor.seq, current);
    }
  }
  await requeue(session, queue, [...requeued.values()], now);
  await adjustQueueSizes(
    session,
    dead.map(() => queue),
    1,
  );
  return { answers: entries.map(isDead), parentQueues: new Set() };
}

/** Locks the jobs' ancestors, and their queues so that no wake-up unblocks them meanwhile. Returns them by `family`. */
async function lockAncestors(session: JobSession, jobs: readonly JobEntry[]): Promise<Map<string | null, JobEntry>> {
  const parents = jobs.flatMap(({ parent }) => (parent === null ? [] : [parent]));
  if (parents.length === 0) return new Map();
  for (const queue of new Set(parents.map(([queue]) => queue))) await session.lockQueue(queue, 'wait');
  const found = await session.find([...new Set(parents.map(([queue, id]) => qualify(queue, id)))], 'wait');
  const ancestors = await lockAncestors(session, [...found.values()]);
  for (const entry of found.values()) ancestors.set(entry.family, entry);
  return ancestors;
}

/**
 * Makes a parent wait again for dead children that are being retried. A parent that has already started under a key is
 * left alone: the children may need the same key, which would deadlock.
 */
async function reopenParent(
  session: JobSession,
  parent: JobEntry,
  children: readonly JobEntry[],
  now: number,
): Promise<void> {
  const { seq, stage, line, standing, family } = parent;
  if (children.length === 0 || stage === RUNNING || stage === DONE || (line !== null && standing === STARTED)) return;
  await session.runBatched(
    children.map((child) => child.parent![3]),
    (indexes) => sql`UPDATE ${session.table('children', 'PRIMARY')} SET state = NULL, outcome = NULL
      WHERE family = ${family} AND place IN (${indexes})`,
  );
  if (stage === DEAD) await session.update([{ seq, run_at: null }]);
  else await reschedule(session, children[0]!.parent![0], [{ entry: { ...parent, runAt: null } }], now);
}

/**
 * Moves jobs to the end of their keys. Only an inserted row gets a new `seq`, so each row is renamed to free its unique
 * path, copied, and deleted.
 */
async function requeue(session: JobSession, queue: string, jobs: readonly JobEntry[], now: number): Promise<void> {
  const rows = await session.reread(jobs, raw('seq, job_key, attempts, run_at'));
  const changes = jobs.map(({ seq, path, priority }, index) => {
    const { job_key: key, attempts, run_at: stored } = rows[index]!;
    const dueAt = Number(attempts) === 0 ? Math.max(Number(stored), now) : now;
    // A parent that still waits for children has no due time.
    const job = { key: textOrNull(key), priority, runAt: numberOrNull(stored) === null ? null : dueAt };
    return { seq, path: `/${path}`, standing: LATER, ...initialColumns(queue, job, now) };
  });
  const seqs = jobs.map(({ seq }) => seq);
  await session.update(changes);
  await session.runBatched(seqs, (batch) => {
    const order = joinSql(
      batch.map((seq, index) => sql`WHEN ${seq} THEN ${index}`),
      ' ',
    );
    return sql`INSERT INTO ${session.table('jobs')} (path, ${COPIED_COLUMNS})
      SELECT substr(path, 2), ${COPIED_COLUMNS} ${session.from('jobs', 'seq', batch)} ORDER BY CASE seq ${order} END`;
  });
  await session.delete('jobs', 'seq', seqs);
  await session.insert(
    'notes',
    changes.flatMap(({ line }) => (line === null ? [] : { queue, line, moment: 0 })),
  );
}

export async function remove(session: JobSession, queue: string, ids: readonly string[]): Promise<ChangeResult> {
  await session.lockQueue(queue, 'wait');
  const entries = await lockJobs(session, queue, ids);
  const ended = entries.flatMap((entry): EndedJob[] => (entry === undefined ? [] : [{ entry, state: 'removed' }]));
  return { answers: entries.map((entry) => entry !== undefined), parentQueues: await endJobs(session, queue, ended) };
}

export async function cancel(
  session: JobSession,
  queue: string,
  ids: readonly string[],
  mode: CancelMode,
): Promise<ChangeResult<boolean | 'marked'>> {
  const marks: JobChange[] = [];
  const ended: EndedJob[] = [];
  const answers = (await lockForCancel(session, queue, ids, mode)).map((entry, index) => {
    if (entry === undefined || (mode === 'dead' && entry.stage > RUNNING)) return false;
    if (entry.stage === RUNNING && (mode === 'dead' || entry.line !== null)) {
      // The id would stay taken until the handler stops, so an `add` in the same transaction would be dropped.
      if (mode === 'removed' && session.inUserTransaction) throw stillRunningError(queue, ids[index]!);
      if (entry.cancelMode !== 'removed') marks.push({ seq: entry.seq, outcome: CANCEL_MARKS[mode] });
      return 'marked';
    }
    ended.push({ entry, state: mode, columns: { outcome: CANCELLED_OUTCOME } });
    return true;
  });
  await session.update(marks);
  return { answers, parentQueues: await endJobs(session, queue, ended) };
}

/**
 * Locks the jobs to cancel, and their queue. A user's transaction may stay open for long, so it locks the queue only
 * if it must: a claim unblocks jobs under that lock alone, and would bring a blocked job back from the dead.
 */
async function lockForCancel(session: JobSession, queue: string, ids: readonly string[], mode: CancelMode) {
  const needsQueue = (entries: readonly (JobEntry | undefined)[]): boolean =>
    entries.some((entry) => entry !== undefined && entry.stage <= PARENT);
  if (session.inUserTransaction && mode === 'removed') return lockJobs(session, queue, ids);
  const locksQueueFirst =
    !session.inUserTransaction || needsQueue([...(await session.find(ids.map((id) => qualify(queue, id)))).values()]);
  if (locksQueueFirst) await session.lockQueue(queue, 'wait');
  const entries = await lockJobs(session, queue, ids);
  if (!locksQueueFirst && needsQueue(entries)) await session.lockQueue(queue, 'wait');
  return entries;
}

function stillRunningError(queue: string, id: string): QuorateError {
  const problem = `the job ${id} of the queue ${queue} has a key and is running, so a transaction cannot remove it`;
  return new QuorateError('conflict', `${problem}; cancel it instead, or remove it without query`);
}

export async function runNow(session: JobSession, queue: string, ids: readonly string[]): Promise<ChangeResult> {
  await session.lockQueue(queue, 'wait');
  const entries = await lockJobs(session, queue, ids);
  const now = await session.time();
  const isWaiting = (entry: JobEntry | undefined): entry is JobEntry => entry !== undefined && entry.stage < RUNNING;
  const notYetDue = entries.filter(isWaiting).filter(({ runAt }) => runAt !== null && runAt > now);
  await reschedule(
    session,
    queue,
    notYetDue.map((entry) => ({ entry: { ...entry, runAt: now } })),
    now,
  );
  return { answers: entries.map(isWaiting), parentQueues: new Set() };
}

/**
 * Stores the new `priority` and `runAt` of waiting jobs, which the caller has locked. Jobs that are not blocked by
 * their key also move to the matching stage, such as `READY` or `DELAYED`.
 */
export async function reschedule(
  session: JobSession,
  queue: string,
  jobs: readonly { readonly entry: JobEntry; readonly columns?: Columns }[],
  now: number,
): Promise<void> {
  const changes = jobs.map(({ entry, columns }) => {
    const { seq, stage, moment, priority, runAt } = entry;
    return {
      ...columns,
      seq,
      priority,
      run_at: runAt,
      ...(stage > HELD && positionOf(entry, Math.min(moment, now), now)),
    };
  });
  await session.update(changes);
  // Add a wake-up row for each job that is blocked by its key. A concurrent claim may have consumed the key's earlier
  // wake-up row, but skipped the job because this transaction was changing it.
  const blockedByKey = jobs.filter(({ entry }) => entry.stage <= HELD);
  await session.insert(
    'notes',
    blockedByKey.map(({ entry }) => ({ queue, line: entry.line, moment: -entry.priority })),
  );
}
