/**
 * Supplies the data for the status page's job views: the list of jobs in a state, one job's details, and search by id.
 */
import { tryOrUndefined } from '../../../base/core/callback-results.js';
import { countInBatches } from '../../../services/engine-client/operate.js';
import { checkLabel } from '../../../services/engine-client/strings.js';
import { MAX_BATCH, type JobPage } from '../../../services/jobs/engine.js';
import type { InternalEngine } from '../../../services/jobs/engine-parts.js';
import { ifSupported } from '../../../services/jobs/health.js';
import type { Jobs } from '../../../services/jobs/jobs.js';
import {
  describeWait,
  explainJobs,
  LISTED_STATES,
  missingJob,
  requireQueue,
  type ExplainedJob,
} from '../../../services/jobs/operate.js';
import { infoOf } from '../../../services/jobs/values.js';
import { truncate } from '../kinds/engine-reader.js';
import type { QueueView } from '../kinds/jobs.js';
import { formatJson, PAGE_SIZE, parameter, type SearchResult, type ViewRequest, type Views } from './view.js';

/** A job in a list. */
export type JobRow = NonNullable<QueueView['jobs']>[number];

/** A job with its whole error. `input` and `result` are JSON, or `null` if the reader may not see them. */
export interface JobDetails extends JobRow, Pick<ExplainedJob, 'priority' | 'addedAt'> {
  readonly stack: string;
  readonly input: string | null;
  readonly result: string | null;
}

export function jobViews(jobs: Jobs): Views {
  return {
    jobs: (request) => listJobs(jobs, request),
    job: (request) => readJob(jobs, request),
    find: (request) => findJobs(jobs, request),
  };
}

async function listJobs(jobs: Jobs, { query, signal }: ViewRequest): Promise<JobPage<JobRow>> {
  const state = parameter(query, 'state', [...LISTED_STATES, 'delayed']);
  const { name } = await requireQueue(jobs, parameter(query, 'queue'), { signal });
  const engine: InternalEngine = jobs.engine;
  const range = { after: query.get('after'), limit: PAGE_SIZE };
  const isFinished = state === 'done' || state === 'dead';
  // Prefer the engine's `browse`, which can list delayed jobs directly. Otherwise filter them from the waiting jobs.
  const indexed = isFinished ? undefined : await ifSupported(engine.browse?.(name, { ...range, state }, { signal }));
  const page =
    indexed ?? (await engine.list(name, { ...range, state: state === 'delayed' ? 'waiting' : state }, { signal }));
  const rows = (await explainJobs(jobs.queue(name), page.jobs.map(infoOf), { signal })).map(toJobRow);
  return { jobs: state === 'delayed' && !indexed ? rows.filter(({ isDelayed }) => isDelayed) : rows, next: page.next };
}

async function readJob(jobs: Jobs, { query, signal, payloads }: ViewRequest): Promise<JobDetails> {
  const id = parameter(query, 'id');
  const queue = await requireQueue(jobs, parameter(query, 'queue'), { signal });
  const job = await queue.get(id, { signal });
  if (job === null) throw missingJob(queue, id);
  const [explained] = await explainJobs(queue, [job], { signal });
  return {
    ...toJobRow(explained!),
    priority: job.priority,
    addedAt: job.addedAt,
    error: job.error?.message ?? '',
    stack: job.error?.stack ?? '',
    progress: formatJson(job.progress),
    input: payloads === 'all' || (payloads === 'dead' && job.state === 'dead') ? formatJson(job.input) : null,
    result: payloads === 'all' || job.result === undefined ? formatJson(job.result) : null,
  };
}

async function findJobs(jobs: Jobs, { query, signal }: ViewRequest): Promise<SearchResult> {
  const id = parameter(query, 'id');
  if (tryOrUndefined(() => checkLabel('id', id)) === undefined) return { matches: [], isComplete: true };
  const queues = await jobs.queues({ signal });
  const matches = await countInBatches(queues, signal, async (queue) => {
    const job = await jobs.engine.get(queue, id, { signal });
    return job === null ? [] : [{ title: `Job in ${queue}, ${job.state}`, query: { view: 'job', queue, id } }];
  });
  return { matches: matches.flat(), isComplete: queues.length < MAX_BATCH };
}

/** Converts a job to a row for the page. Omits its input and result, which may be private. */
export function toJobRow(job: ExplainedJob): JobRow {
  const { id, state, key, attempts, runAt, finishedAt, progress, error } = job;
  const texts = {
    waitsFor: describeWait(job),
    progress: truncate(JSON.stringify(progress)),
    error: truncate(error?.message),
  };
  const isDelayed = job.waitsFor === 'delay' || job.waitsFor === 'retry';
  return { id, state, key, attempts, runAt, finishedAt, isDelayed, ...texts };
}
