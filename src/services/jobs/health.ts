import { countInBatches } from '../engine-client/operate.ts';
import { MAX_BATCH, type JobCounts, type JobEngine, type NewJob, type StoredJob } from './engine.ts';
import type { InternalEngine } from './engine-parts.ts';
import { countFailures, judgeFailures } from './failing.ts';
import type { JobsLink } from './link.ts';
import type { QueueRules } from './rules.ts';
import { decode, outcomeOf, type JobInfo, type Meta } from './values.ts';

/**
 * Whether a queue is making progress. Times are in milliseconds, by the engine's clock.
 *
 * For the problem `failing`, timeouts and repeated crashes count as failures. In a queue with no done jobs, only jobs
 * with at least 4 failures count.
 *
 * Workers do not register, so a queue with no due jobs never shows `no-worker`. The page and the metrics check all
 * schedules with `runBy: 'workers'`, but others only among the first 1,000 names of a queue. The command checks all.
 *
 * A job's first delay never counts as starvation, nor does a debounce with `maxDelayMs`. For an inactivity timer that
 * may be postponed forever, pass `maxDelayMs: Infinity`. The page and the metrics look for starved jobs among a queue's
 * first 1,000 waiting jobs, and the command and `health()` among 10,000.
 */
export interface QueueHealth {
  /** How long the oldest due job has waited: for a worker, behind its key, or since its lease expired. */
  readonly oldestDueMs: number;
  /**
   * How long a job has been ready with no sign of a free worker: no job runs or a lease has expired, and no job has
   * finished since. It is 0 while the queue is paused or held back by its `rate`. Short times are normal.
   */
  readonly unattendedMs: number;
  /** The key whose next job has waited longest behind a job that runs or waits for a retry; `null` if none waits. */
  readonly blockedKey: { readonly key: string; readonly waitMs: number } | null;
  /**
   * The job that has been postponed longest beyond its first delay, if there is one: by a `debounce` without
   * `maxDelayMs`, by repeated `RetryLaterError`s, or by a delayed job ahead of it in its `key`. Short times are normal.
   * Only the first 10,000 waiting jobs are examined, or fewer if they are large.
   */
  readonly starved?: {
    readonly id: string;
    readonly reason: 'debounce' | 'retry-later' | 'key';
    readonly waitMs: number;
  };
  /**
   * Present if attempts keep failing: an unfinished job has failed 10 times, or no job has succeeded for a minute while
   * one has failed 5 times or several 20 times in all. It names the job that has failed most, with its last error. Only
   * 100 each of the waiting, delayed and running jobs are examined. Repeated crashes count as failures. If no done job
   * is stored, only jobs with at least 4 failures count.
   */
  readonly failing?: { readonly id: string; readonly attempts: number; readonly error: string };
}

/** How many jobs of each state are examined for failed attempts. */
const FAILURE_SAMPLE_SIZE = 100;

/**
 * What a job waits for: its `children`, its `delay`, the backoff before a `retry`, an earlier job of its `key`, a
 * `paused` queue, the queue's `rate`, or a free `worker` within the other limits.
 */
export type WaitReason = 'children' | 'delay' | 'retry' | 'key' | 'paused' | 'rate' | 'worker';

/** Implements `Queue.health`, without retries. */
export async function readQueueHealth(
  engine: JobEngine,
  queue: string,
  counts: JobCounts,
  signal: AbortSignal,
  maxPages = 10,
): Promise<QueueHealth> {
  const { waiting, running, delayed, oldestMs, isPaused } = counts;
  const stalls = waiting + running === 0 ? undefined : await engine.stalls?.(queue, { signal });
  const idleMs = running === 0 ? oldestMs : 0;
  const failing = await findFailing(engine, queue, { counts, now: stalls?.now, signal });
  if (stalls === undefined)
    return {
      oldestDueMs: oldestMs,
      unattendedMs: isPaused ? 0 : idleMs,
      blockedKey: null,
      ...(failing && { failing }),
    };
  const { now, firstLeaseEndsAt, isRateLimited, blocked } = stalls;
  const expiredMs = now - (firstLeaseEndsAt ?? now);
  const blockedKey = blocked && { key: blocked.key, waitMs: now - blocked.dueAt };
  let unattendedMs = isPaused || isRateLimited ? 0 : Math.max(idleMs, expiredMs);
  // No job may be running just because a busy worker is between two claims. So treat a recently finished job as
  // evidence of a live worker.
  for (const state of unattendedMs > 0 ? (['done', 'dead'] as const) : []) {
    const [newest] = (await engine.list(queue, { state, after: null, limit: 1 }, { signal })).jobs;
    if (newest && newest.attempts > 0) unattendedMs = Math.min(unattendedMs, Math.max(0, now - newest.finishedAt!));
  }
  const oldestDueMs = Math.max(oldestMs, expiredMs, blockedKey?.waitMs ?? 0);
  const starved = delayed > 0 && (await mostStarved(engine, queue, { now, maxPages, signal }));
  return { oldestDueMs, unattendedMs, blockedKey, ...(starved && { starved }), ...(failing && { failing }) };
}

/**
 * Samples the unfinished jobs for failures. If `now` is unknown, the time since the last success is unknown too, so
 * only each job's own failure count is judged.
 */
async function findFailing(
  engine: InternalEngine,
  queue: string,
  {
    counts,
    now = 0,
    signal,
  }: { readonly counts: JobCounts; readonly now: number | undefined; readonly signal: AbortSignal },
): Promise<QueueHealth['failing']> {
  const failed = new Map<string, StoredJob>();
  for (const state of ['waiting', 'delayed', 'running'] as const) {
    if (counts[state] === 0) continue;
    const page = { after: null, limit: FAILURE_SAMPLE_SIZE };
    const sample = await (state === 'delayed'
      ? engine.browse?.(queue, { ...page, state }, { signal })
      : engine.list(queue, { ...page, state }, { signal }));
    for (const job of sample?.jobs ?? []) if (countFailures(job) > 0) failed.set(job.id, job);
  }
  if (failed.size === 0) return undefined;
  const [newest] = (await engine.list(queue, { state: 'done', after: null, limit: 1 }, { signal })).jobs;
  return judgeFailures([...failed.values()], newest?.finishedAt ?? -Infinity, now);
}

/**
 * Records the debounce delay in the job's metadata. The health check needs it to distinguish a job that has been
 * debounced repeatedly for an hour from a job that was deliberately delayed by an hour.
 */
export function asDebounce(job: NewJob): NewJob {
  if (job.delayMs === 0) return job;
  return { ...job, meta: JSON.stringify({ ...(decode(job.meta) as Meta | undefined), debounceMs: job.delayMs }) };
}

/**
 * Finds the job that has been postponed longest: by a debounce, by `RetryLaterError`, or by a delayed job of its key.
 * The stored `putOffUntil` is set when a handler postpones the job with that error.
 */
async function mostStarved(
  engine: JobEngine,
  queue: string,
  { now, maxPages, signal }: { readonly now: number; readonly maxPages: number; readonly signal: AbortSignal },
): Promise<QueueHealth['starved']> {
  let worst: QueueHealth['starved'];
  const consider = (id: string, reason: NonNullable<typeof worst>['reason'], since = now): void => {
    if (now - since > (worst?.waitMs ?? 0)) worst = { id, reason, waitMs: now - since };
  };
  const delayedKeys = new Set<string | null>();
  const page = { state: 'waiting' as const, after: null as string | null, limit: MAX_BATCH };
  for (let count = 0; count < maxPages; count++) {
    const { jobs, next } = await engine.list(queue, page, { signal });
    for (const { id, key, runAt, addedAt, attempts, meta, outcome } of jobs) {
      if (runAt === null) continue;
      const { putOffUntil: postponedUntil } = outcomeOf({ outcome });
      if (postponedUntil !== undefined) consider(id, 'retry-later', postponedUntil ?? now);
      else if (key === null || attempts > 0) continue;
      else if (runAt > now) {
        delayedKeys.add(key);
        consider(id, 'debounce', addedAt + ((decode(meta) as Meta | undefined)?.debounceMs ?? Infinity));
      } else if (delayedKeys.has(key)) consider(id, 'key', runAt);
    }
    if (next === null) break;
    page.after = next;
  }
  return worst;
}

/** Implements `Queue.whyWaiting`, without retries. */
export async function readWaitReasons(
  { engine, clock }: JobsLink,
  { name, limits: { keyConcurrency = 1 } }: QueueRules,
  jobs: readonly JobInfo[],
  signal: AbortSignal,
): Promise<(WaitReason | null)[]> {
  const waiting = jobs.filter(({ state }) => state === 'waiting');
  if (waiting.length === 0) return jobs.map(() => null);
  const queueStatus = (await engine.holds?.(name, { signal })) ?? {
    ...(await engine.counts(name, { signal })),
    ...(await engine.stalls?.(name, { signal })),
  };
  const { now = clock.wall(), isPaused, isRateLimited } = queueStatus;
  const keys = [...new Set(waiting.flatMap(({ key }) => key ?? []))];
  const keyPages = await countInBatches(keys, signal, async (key) => {
    const keyPage = await engine.listKey?.(name, { key, after: null, limit: 1 }, { signal });
    if (keyPage === undefined || keyPage.started === 0 || keyPage.next === null) return keyPage;
    return engine.listKey!(name, { key, after: null, limit: MAX_BATCH }, { signal });
  });
  const isBehind = ({ id, key, attempts, addedAt }: JobInfo): boolean => {
    const keyPage = key === null || attempts > 0 ? undefined : keyPages[keys.indexOf(key)];
    if (keyPage === undefined) return false;
    const position = keyPage.jobs.findIndex((unstarted) => unstarted.id === id);
    if (position >= 0) return position > 0 || keyPage.started >= keyConcurrency;
    // The job is either beyond this page, or has started without using an attempt.
    return keyPage.next !== null && (keyPage.started === 0 || keyPage.jobs.every((other) => other.addedAt <= addedAt));
  };
  return jobs.map((job) => {
    if (job.state !== 'waiting') return null;
    if (job.runAt === null) return 'children';
    if (job.runAt > now) return job.attempts > 0 ? 'retry' : 'delay';
    if (isBehind(job)) return 'key';
    if (isPaused) return 'paused';
    return isRateLimited === true ? 'rate' : 'worker';
  });
}
