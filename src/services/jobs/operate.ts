/** Administrative actions on queues and jobs, shared by the CLI and the inspection page. */
import type { Clock } from '../../core/clock.ts';
import { QuorateError } from '../../core/errors.ts';
import { asOneCall } from '../../core/outcome.ts';
import { withTimeout } from '../../core/waiting/index.ts';
import type { CallOptions } from '../../host/requests/call-options.ts';
import { unknownNameError } from '../engine-client/operate.ts';
import { batchesOf } from './batches.ts';
import type { InternalEngine } from './engine-parts.ts';
import { CANCELLED_OUTCOME, MAX_BATCH, type JobPage, type JobState, type StoredJob } from './engine.ts';
import { type WaitReason } from './health.ts';
import type { Jobs } from './jobs.ts';
import type { Queue } from './queue.ts';
import type { ScheduleInfo } from './schedules/record.ts';
import { infoOf, outcomeOf, type JobInfo } from './values.ts';

/** The states, in the order in which operators see them. */
export const LISTED_STATES: readonly JobState[] = ['dead', 'running', 'waiting', 'done'];

/** The operator actions: each one's `Queue` method, the job states it applies to, and the key of its result. */
const ACTIONS = {
  retry: { method: 'retry', states: ['dead'], result: 'retried' },
  'run-now': { method: 'runNow', states: ['waiting'], result: 'advanced' },
  cancel: { method: 'cancel', states: ['waiting', 'running'], result: 'cancelled' },
  remove: { method: 'remove', states: LISTED_STATES, result: 'removed' },
} as const;

/** The name of an operator action, as used by the inspection page and the CLI. */
export type JobChange = keyof typeof ACTIONS;

/** The batch size for `whyWaiting`. Each key costs a request, and the whole call has a timeout. */
const EXPLAIN_BATCH_SIZE = 100;

/** The timeout for reading one page of retries, in milliseconds. */
const PAGE_TIMEOUT_MS = 30_000;

/** A job with its wait reason, if that is known. */
export type ExplainedJob = JobInfo & { readonly waitsFor?: WaitReason };

/**
 * Looks up an existing queue. Throws for an unknown name, so that a typo is not mistaken for an empty queue.
 *
 * @throws QuorateError with code `not-found`
 */
export async function requireQueue(
  jobs: Jobs,
  name: string,
  { remedy, ...options }: CallOptions & { readonly remedy?: string } = {},
): Promise<Queue> {
  const queue = jobs.queue(name);
  const names = await jobs.queues(options);
  if (names.includes(name)) return queue;
  // The list of names may be truncated.
  if (names.length === MAX_BATCH && Object.values(await queue.counts(options)).some(Boolean)) return queue;
  throw unknownNameError(`there is no queue ${name}`, names, remedy);
}

/**
 * Applies an operator action to jobs, after checking that each exists and is in a suitable state. Returns the number
 * changed, as in `{ retried: 2 }`.
 * @throws QuorateError with code `not-found`
 */
export async function changeJobs(
  queue: Queue,
  change: JobChange,
  ids: readonly string[],
  options?: CallOptions,
): Promise<Record<string, number>> {
  const { method, states, result } = ACTIONS[change];
  for (const id of ids) {
    const job = await queue.get(id, options);
    if (job === null) throw missingJob(queue, id);
    if (states.some((state) => state === job.state)) continue;
    const message = `the queue ${queue.name} has no ${states.join(' or ')} job ${id}: that job is ${job.state}`;
    throw new QuorateError('not-found', message);
  }
  return { [result]: await queue[method](ids, options) };
}

/**
 * Reads a page of the jobs in a state, along an index if the engine has one. `delayed` jobs are the waiting jobs that
 * are not due yet. An engine without an index of them returns all waiting jobs, and `isIndexed` is then `false`.
 */
export async function browseJobs(
  engine: InternalEngine,
  queue: string,
  { state, ...range }: { readonly state: JobState | 'delayed'; readonly after: string | null; readonly limit: number },
  options: CallOptions,
): Promise<JobPage<StoredJob> & { readonly isIndexed: boolean }> {
  const isFinished = state === 'done' || state === 'dead';
  const indexed = isFinished ? undefined : await engine.browse?.(queue, { ...range, state }, options);
  const page =
    indexed ?? (await engine.list(queue, { ...range, state: state === 'delayed' ? 'waiting' : state }, options));
  return { ...page, isIndexed: indexed !== undefined };
}

/** Adds the wait reason to each waiting job. */
export async function explainJobs(
  queue: Queue,
  jobs: readonly JobInfo[],
  options?: CallOptions,
): Promise<ExplainedJob[]> {
  const reasons: (WaitReason | null)[] = [];
  for (let index = 0; index < jobs.length; index += EXPLAIN_BATCH_SIZE)
    reasons.push(...(await queue.whyWaiting(jobs.slice(index, index + EXPLAIN_BATCH_SIZE), options)));
  return jobs.map((job, index) => (reasons[index] ? { ...job, waitsFor: reasons[index] } : job));
}

const WAIT_DESCRIPTIONS: Readonly<Record<WaitReason, string>> = {
  children: 'its children',
  delay: 'its due time',
  retry: 'its next attempt',
  key: 'an earlier job of its key',
  paused: 'the queue to be resumed',
  rate: 'the rate limit',
  worker: 'a free worker',
};

/** A short description of a job's wait reason; empty if the job is not waiting. */
export function describeWait({ waitsFor, isCancelled }: ExplainedJob): string {
  if (isCancelled === true) return 'its cancelled handler to stop';
  return waitsFor === undefined ? '' : WAIT_DESCRIPTIONS[waitsFor];
}

/** Removes a schedule. A misspelt name must not look like a success. @throws QuorateError with code `not-found` */
export async function removeSchedule(queue: Queue, name: string, options?: CallOptions): Promise<void> {
  if (await queue.unschedule(name, options)) return;
  const known = await queue.schedules({ ...options, limit: MAX_BATCH });
  throw unknownNameError(
    `the queue ${queue.name} has no schedule ${name}`,
    known.map((schedule) => schedule.name),
  );
}

/** A short description of a schedule's timing, or of why its definition cannot be read. */
export function describeTiming({ definition, problem }: ScheduleInfo): string {
  if (definition === null) return problem ?? 'unknown';
  const { cron, zone, everyMs } = definition;
  return everyMs === undefined ? `${cron} (${zone})` : `every ${everyMs / 1000} s`;
}

/** The error for a job id that is not in the queue. */
export function missingJob(queue: Queue, id: string): QuorateError {
  return new QuorateError(
    'not-found',
    `the queue ${queue.name} has no job ${id}; it may have finished and been removed`,
  );
}

/** Retries the jobs that are dead now, except cancelled ones, in the order in which they died. Returns their number. */
export async function retryDead(queue: Queue, options?: CallOptions): Promise<number> {
  return queue.retry((await listDead(queue, options)).failed, options);
}

/** Returns the ids of the dead jobs that have failed, in the order in which they died, and counts the cancelled ones. */
export async function listDead(
  queue: Queue,
  options?: CallOptions,
): Promise<{ readonly failed: readonly string[]; readonly cancelled: number }> {
  const failed: string[] = [];
  let total = 0;
  let after: string | null = null;
  do {
    const page: JobPage<JobInfo> = await queue.list('dead', { ...options, after, limit: MAX_BATCH });
    failed.push(...page.jobs.filter((job) => !wasCancelled(job)).map(({ id }) => id));
    total += page.jobs.length;
    after = page.next;
  } while (after !== null);
  return { failed: failed.reverse(), cancelled: total - failed.length };
}

/**
 * Ends the backoff of all jobs that wait for a retry, and returns their number. Jobs that are only delayed stay so.
 *
 * @param onProgress - called between batches, with a short description
 */
export async function runRetriesNow(
  jobs: Jobs,
  queue: Queue,
  { signal, clock, onProgress }: CallOptions & { readonly clock: Clock; readonly onProgress?: (text: string) => void },
): Promise<number> {
  // List them all first. Otherwise a job that fails again would be found again, and use up its attempts.
  const ids: string[] = [];
  let read = 0;
  let after: string | null = null;
  const limit = { clock, signal, what: jobs.engine.name, timeoutMs: PAGE_TIMEOUT_MS, outcome: 'failed' } as const;
  const readPage = (after: string | null): ReturnType<typeof browseJobs> =>
    withTimeout(limit, (signal) =>
      browseJobs(jobs.engine, queue.name, { state: 'delayed', after, limit: MAX_BATCH }, { signal }),
    );
  do {
    const page = await readPage(after);
    const failed = page.jobs.filter(({ attempts }) => attempts > 0);
    const retries = page.isIndexed
      ? failed
      : (await explainJobs(queue, failed.map(infoOf), { signal })).filter(({ waitsFor }) => waitsFor === 'retry');
    ids.push(...retries.map(({ id }) => id));
    read += page.jobs.length;
    after = page.next;
    if (after !== null) onProgress?.(`found ${ids.length} retries among ${read} jobs so far`);
  } while (after !== null);
  return asOneCall(signal, async (write) => {
    let advanced = 0;
    for (const [index, batch] of batchesOf(ids).entries()) {
      if (index > 0) onProgress?.(`advanced ${advanced} of ${ids.length} jobs so far`);
      advanced += await write(queue.runNow(batch, { signal }));
    }
    return advanced;
  });
}

/**
 * Whether the job was cancelled. The message is compared too, because a handler may also fail with the code
 * `cancelled`.
 */
function wasCancelled({ error }: JobInfo): boolean {
  const { code, message } = outcomeOf({ outcome: CANCELLED_OUTCOME }).error!;
  return error?.message === message && error.code === code;
}
