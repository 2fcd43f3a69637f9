/** Decides from the stored jobs whether a queue is failing persistently, or just has a few ordinary retries. */
import type { StoredJob } from './engine.ts';
import type { QueueHealth } from './health.ts';
import { outcomeOf } from './values.ts';

/** A job with this many failed attempts is failing, even if other jobs succeed. */
const MAX_JOB_FAILURES = 10;

/** A queue in which no job has succeeded for this long is in an outage, and the two thresholds below apply. */
const OUTAGE_MS = 60_000;
const MAX_JOB_FAILURES_IN_OUTAGE = 5;
const MAX_TOTAL_FAILURES_IN_OUTAGE = 20;

/**
 * If no done job is stored, jobs may have succeeded and been deleted, so an outage is uncertain. A job then counts
 * towards an outage only after this many failures.
 */
const MIN_FAILURES_WITHOUT_DONE_JOB = 4;

/**
 * How many attempts must end without a stored error (a crash) before they count as failures. A few crashes are normal:
 * killing a worker costs each of its running jobs an attempt.
 */
const MIN_CRASHES = 3;
const CRASH_MESSAGE = 'its worker died, froze or could not reach the engine';

const MAX_ERROR_LENGTH = 300;

/**
 * Counts the failed attempts of an unfinished job. Returns 0 while its handler has postponed it (`putOffUntil`), or if
 * it has only crashed fewer than `MIN_CRASHES` times.
 */
export function countFailures(job: StoredJob): number {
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
  // Only failures after the last success indicate an outage, but failure times are not stored. So exclude a job that
  // was added before that success and is still in its first backoff: it may have failed earlier.
  const isInOutage = ({ addedAt, attempts, runAt }: StoredJob): boolean =>
    now - Math.max(addedAt, succeededAt) >= OUTAGE_MS && (addedAt > succeededAt || attempts > 1 || runAt! <= now);
  const minFailures = succeededAt === -Infinity ? MIN_FAILURES_WITHOUT_DONE_JOB : 1;
  const inOutage = failed.filter((job) => isInOutage(job) && countFailures(job) >= minFailures).map(countFailures);
  const worst = failed.reduce((a, b) => (countFailures(b) > countFailures(a) ? b : a));
  const attempts = countFailures(worst);
  const isFailing =
    attempts >= MAX_JOB_FAILURES ||
    Math.max(...inOutage) >= MAX_JOB_FAILURES_IN_OUTAGE ||
    inOutage.reduce((sum, count) => sum + count, 0) >= MAX_TOTAL_FAILURES_IN_OUTAGE;
  if (!isFailing) return undefined;
  return { id: worst.id, attempts, error: outcomeOf(worst).error?.message.slice(0, MAX_ERROR_LENGTH) ?? CRASH_MESSAGE };
}
