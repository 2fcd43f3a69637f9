/**
 * Implements the `ifWaiting` option on SQL: a new job is dropped in favor of, or overwrites, the last unstarted job
 * with the same key.
 */
import { sql } from '../../../engines/sql/template.ts';
import { dueAtOf } from '../engine-parts.ts';
import type { NewJob, UpsertedJob } from '../engine.ts';
import { reschedule } from './changes.ts';
import { lockIfReplaceable, processMergeRequests, type Replaceable } from './merge.ts';
import { ENTRY_COLUMNS } from './rows.ts';
import type { JobSession } from './session.ts';
import { LATER, qualify } from './tables.ts';
import { readKeyHeads, queryPerKey } from './wakeups.ts';

/**
 * Merges `jobs` into the waiting jobs of their keys where possible. Returns the resulting id of each, and the jobs that
 * must still be added.
 */
export async function upsert(
  session: JobSession,
  queue: string,
  jobs: readonly UpsertedJob[],
): Promise<{ readonly ids: readonly string[]; readonly additions: readonly NewJob[] }> {
  await session.lockQueue(queue, 'wait');
  await processMergeRequests(session, queue);
  const existing = new Set((await session.find(jobs.map(({ id }) => qualify(queue, id)))).keys());
  const waiting = await lockReplaceable(session, [...new Set(jobs.map(({ key }) => qualify(queue, key!)))]);
  const replacements = new Map<Replaceable, NewJob>();
  const additions = new Map<string, NewJob>();
  const ids = jobs.map((job) => {
    const queueKey = qualify(queue, job.key!);
    if (existing.has(qualify(queue, job.id))) return job.id;
    const entry = waiting.get(queueKey);
    if (entry !== undefined) {
      if (job.ifWaiting === 'replace') replacements.set(entry, job);
      return entry.path.slice(queue.length + 1);
    }
    const { id, maxJobs } = additions.get(queueKey) ?? job;
    if (job.ifWaiting === 'replace' || !additions.has(queueKey)) additions.set(queueKey, { ...job, id, maxJobs });
    existing.add(qualify(queue, id));
    return id;
  });
  const now = await session.time();
  const changes = Array.from(replacements, ([entry, job]) => ({
    entry: { ...entry, priority: job.priority, runAt: dueAtOf(job, now, entry.addedAt) },
    columns: { input: job.input, meta: job.meta },
  }));
  await reschedule(session, queue, changes, now);
  return { ids, additions: [...additions.values()] };
}

/**
 * Locks the last unstarted job of each key, and returns the ones that an upsert may keep or replace. A job's `line` is
 * its `queue/key`, and `standing` is its position within that key.
 */
async function lockReplaceable(session: JobSession, keys: readonly string[]): Promise<Map<string, Replaceable>> {
  const queued = await queryPerKey(session, keys, 1, (queueKey) =>
    session.selectByKey(ENTRY_COLUMNS, queueKey, sql`standing <= ${LATER}`, 'DESC'),
  );
  const keysWithBacklog = new Set(queued.map(({ line: queueKey }) => queueKey));
  const heads = await readKeyHeads(
    session,
    keys.filter((queueKey) => !keysWithBacklog.has(queueKey)),
  );
  const lastJobs = [...queued, ...[...heads.values()].flatMap(({ next }) => next ?? [])];
  const replaceable = await lockIfReplaceable(session, lastJobs);
  return new Map(replaceable.map((entry) => [entry.line!, entry]));
}
