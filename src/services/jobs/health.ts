import { isQuorateError } from '../../base/core/errors.js';
import { inRounds } from '../engine-client/operate.js';
import type { JobCounts, JobEngine } from './engine.js';
import type { Link } from './link.js';
import type { QueueRules } from './rules.js';
import type { JobInfo } from './values.js';

/** Whether the work of a queue advances. Times are in milliseconds, by the clock of the engine. */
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
}

/**
 * What a job waits for: its `children`, its `delay`, the pause before a `retry`, an earlier job of its `key`, a `paused`
 * queue, the queue's `rate`, or a free `worker` within the other limits.
 */
export type WaitReason = 'children' | 'delay' | 'retry' | 'key' | 'paused' | 'rate' | 'worker';

/** The answer of an optional method; `undefined` if the engine lacks the method or its server is too old for it. */
export async function ifSupported<Answer>(answer: Promise<Answer> | undefined): Promise<Answer | undefined> {
  try {
    return await answer;
  } catch (error) {
    if (isQuorateError(error, 'not-supported')) return undefined;
    throw error;
  }
}

/** See `Queue.health`. It does not try again. */
export async function healthOf(
  engine: JobEngine,
  queue: string,
  { waiting, running, oldestMs, isPaused }: JobCounts,
  signal: AbortSignal,
): Promise<QueueHealth> {
  const stalls = waiting + running === 0 ? undefined : await ifSupported(engine.stalls?.(queue, { signal }));
  const idleMs = running === 0 ? oldestMs : 0;
  if (stalls === undefined) return { oldestDueMs: oldestMs, unattendedMs: isPaused ? 0 : idleMs, blockedKey: null };
  const { now, firstLeaseEndsAt, isRateLimited, blocked } = stalls;
  const expiredMs = now - (firstLeaseEndsAt ?? now);
  const blockedKey = blocked && { key: blocked.key, waitMs: now - blocked.dueAt };
  let unattendedMs = isPaused || isRateLimited ? 0 : Math.max(idleMs, expiredMs);
  // A busy worker may be between two claims.
  for (const state of unattendedMs > 0 ? (['done', 'dead'] as const) : []) {
    const [newest] = (await engine.list(queue, { state, after: null, limit: 1 }, { signal })).jobs;
    if (newest && newest.attempts > 0) unattendedMs = Math.min(unattendedMs, Math.max(0, now - newest.finishedAt!));
  }
  return { oldestDueMs: Math.max(oldestMs, expiredMs, blockedKey?.waitMs ?? 0), unattendedMs, blockedKey };
}

/** See `Queue.whyWaiting`. It does not try again. */
export async function reasonsOf(
  { engine, clock }: Link,
  { name, limits: { keyConcurrency = 1 } }: QueueRules,
  jobs: readonly JobInfo[],
  signal: AbortSignal,
): Promise<(WaitReason | null)[]> {
  const waiting = jobs.filter(({ state }) => state === 'waiting');
  if (waiting.length === 0) return jobs.map(() => null);
  const { isPaused } = await engine.counts(name, { signal });
  const { now = clock.wall(), isRateLimited } = (await ifSupported(engine.stalls?.(name, { signal }))) ?? {};
  const keys = [...new Set(waiting.flatMap(({ key }) => key ?? []))];
  const fronts = await inRounds(keys, signal, (key) =>
    ifSupported(engine.listKey?.(name, { key, after: null, limit: 1 }, { signal })),
  );
  const isBehind = ({ id, key, attempts }: JobInfo): boolean => {
    const front = key === null || attempts > 0 ? undefined : fronts[keys.indexOf(key)];
    return front?.jobs.some((next) => next.id !== id || front.started >= keyConcurrency) === true;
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
