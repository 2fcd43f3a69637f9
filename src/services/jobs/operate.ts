import { QuorateError } from '../../base/core/errors.js';
import type { CallOptions } from '../../io/requests/call-options.js';
import { inRounds, notListed } from '../engine-client/operate.js';
import { MAX_BATCH, type JobCounts, type JobEngine, type JobPage } from './engine.js';
import type { Jobs } from './jobs.js';
import type { Queue } from './queue.js';
import type { ScheduleInfo } from './schedules/record.js';

/** A queue with its counts. */
export interface QueueCounts extends JobCounts {
  readonly name: string;
}

/** Counts the jobs of all queues that an engine lists. It does not try again. */
export async function countQueues(engine: JobEngine, signal: AbortSignal): Promise<QueueCounts[]> {
  const names = await engine.queues({ signal });
  const count = async (name: string): Promise<QueueCounts> => ({ name, ...(await engine.counts(name, { signal })) });
  return inRounds(names, signal, count);
}

/** The queue that an operator names. A misspelt name must not look like an empty queue. @throws QuorateError with code `not-found` */
export async function knownQueue(
  jobs: Jobs,
  name: string,
  { remedy, ...options }: CallOptions & { readonly remedy?: string } = {},
): Promise<Queue> {
  const queue = jobs.queue(name);
  const names = await jobs.queues(options);
  if (names.includes(name)) return queue;
  // The list may be cut.
  if (names.length === MAX_BATCH && Object.values(await queue.counts(options)).some(Boolean)) return queue;
  throw notListed(`there is no queue ${name}`, names, remedy);
}

/** Retries or removes jobs, unless one is missing, or is to be retried and not dead. Says how many. @throws QuorateError with code `not-found` */
export async function changeJobs(
  queue: Queue,
  change: 'retry' | 'remove',
  ids: readonly string[],
  options?: CallOptions,
): Promise<number> {
  for (const id of ids) {
    const job = await queue.get(id, options);
    if (job === null) throw missingJob(queue, id);
    if (change === 'retry' && job.state !== 'dead')
      throw new QuorateError('not-found', `the queue ${queue.name} has no dead job ${id}: that job is ${job.state}`);
  }
  return queue[change](ids, options);
}

/** When a schedule is due, in a few words; or why that is not known. */
export function whenText({ definition, problem }: ScheduleInfo): string {
  if (definition === null) return problem ?? 'unknown';
  const { cron, zone, everyMs } = definition;
  return everyMs === undefined ? `${cron} (${zone})` : `every ${everyMs / 1000} s`;
}

/** What an operator gets for an id that a queue does not have. */
export function missingJob(queue: Queue, id: string): QuorateError {
  return new QuorateError(
    'not-found',
    `the queue ${queue.name} has no job ${id}; it may have finished and been removed`,
  );
}

/** Retries the jobs that are dead now, in the order in which they died. Says how many. */
export async function retryDead(queue: Queue, options?: CallOptions): Promise<number> {
  const ids: string[] = [];
  let after: string | null = null;
  do {
    const page: JobPage<{ readonly id: string }> = await queue.list('dead', { ...options, after, limit: MAX_BATCH });
    ids.push(...page.jobs.map(({ id }) => id));
    after = page.next;
  } while (after !== null);
  return queue.retry(ids.reverse(), options);
}
