/** Tells a queue whose attempts keep failing from one with a few ordinary retries, using only the stored jobs. */
import type { StoredJob } from './engine.js';
import type { QueueHealth } from './health.js';
import { outcomeOf } from './values.js';

/** A job with this many failed attempts is failing, even if other jobs succeed. */
const MAX_JOB_FAILURES = 10;

/** After this long without a success, fewer failures of one job are enough, or many failures of different jobs. */
const OUTAGE_MS = 60_000;
const MAX_JOB_FAILURES_IN_OUTAGE = 5;
const MAX_TOTAL_FAILURES_IN_OUTAGE = 20;

/** Without a done job, retention may have removed recent successes. Then only jobs with this many failures count. */
const MIN_FAILURES_WITHOUT_DONE_JOB = 4;

/** Fewer lost leases prove nothing, since one killed process costs each of its jobs an attempt. */
const MIN_CRASHES = 3;
const CRASH_MESSAGE = 'its worker died, froze or could not reach the engine';

const MAX_ERROR_LENGTH = 300;

/** The failed attempts of an unfinished job; 0 while it is postponed. An attempt that crashed leaves no error. */
export function failuresOf(job: StoredJob): number {
  const { error, putOffUntil } = outcomeOf(job);
  const failures = putOffUntil === undefined ? job.attempts - Number(job.state === 'running') : 0;
  return error !== undefined || failures >= MIN_CRASHES ? failures : 0;
}

/**
 * Applies the rule of {@link QueueHealth.failing}.
 *
 * @param failed - distinct unfinished jobs with failed attempts, at least one
 * @param succeededAt - when the newest done job finished; `-Infinity` if none is stored
 */
export function judgeFailures(failed: readonly StoredJob[], succeededAt: number, now: number): QueueHealth['failing'] {
  // The time of a failure is not stored. A job in its first backoff may have failed before the last success.
  const isInOutage = ({ addedAt, attempts, runAt }: StoredJob): boolean =>
    now - Math.max(addedAt, succeededAt) >= OUTAGE_MS && (addedAt > succeededAt || attempts > 1 || runAt! <= now);
  const minFailures = succeededAt === -Infinity ? MIN_FAILURES_WITHOUT_DONE_JOB : 1;
  const inOutage = failed.filter((job) => isInOutage(job) && failuresOf(job) >= minFailures).map(failuresOf);
  const worst = failed.reduce((a, b) => (failuresOf(b) > failuresOf(a) ? b : a));
  const attempts = failuresOf(worst);
  const isFailing =
    attempts >= MAX_JOB_FAILURES ||
    Math.max(...inOutage) >= MAX_JOB_FAILURES_IN_OUTAGE ||
    inOutage.reduce((sum, count) => sum + count, 0) >= MAX_TOTAL_FAILURES_IN_OUTAGE;
  if (!isFailing) return undefined;
  return { id: worst.id, attempts, error: outcomeOf(worst).error?.message.slice(0, MAX_ERROR_LENGTH) ?? CRASH_MESSAGE };
}
