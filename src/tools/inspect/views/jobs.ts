/**
 * Supplies the data for the status page's job views: the list of jobs in a state, one job's details, and search by id
 * or key.
 */
import { tryOrUndefined } from '../../../core/callback-results.ts';
import { countInBatches } from '../../../services/engine-client/operate.ts';
import { checkLabel } from '../../../services/engine-client/strings.ts';
import { MAX_BATCH, type JobPage } from '../../../services/jobs/engine.ts';
import type { Jobs } from '../../../services/jobs/jobs.ts';
import {
  browseJobs,
  describeWait,
  explainJobs,
  LISTED_STATES,
  missingJob,
  requireQueue,
  type ExplainedJob,
} from '../../../services/jobs/operate.ts';
import { infoOf } from '../../../services/jobs/values.ts';
import { truncate } from '../kinds/engine-reader.ts';
import type { QueueView } from '../kinds/jobs.ts';
import { JobSearch } from './job-search.ts';
import {
  formatJson,
  PAGE_SIZE,
  parameter,
  toSearchResult,
  type Match,
  type SearchResult,
  type ViewRequest,
  type Views,
} from './view.ts';

/** A job in a list. */
export type JobRow = NonNullable<QueueView['jobs']>[number];

/** A job with its whole error. `input` and `result` are JSON, or `null` if the reader may not see them. */
export interface JobDetails extends JobRow, Pick<ExplainedJob, 'priority' | 'addedAt'> {
  readonly stack: string;
  readonly input: string | null;
  readonly result: string | null;
}

/** A job that a search has found. */
export interface JobMatch extends Match {
  readonly job: JobRow & { readonly stack: string };
}

export function jobViews(jobs: Jobs): Views {
  return {
    jobs: (request) => listJobs(jobs, request),
    job: (request) => readJob(jobs, request),
    find: (request) => findJobs(jobs, request),
    match: async (request) => toJobMatch(await requireJob(jobs, request)),
  };
}

async function listJobs(jobs: Jobs, { query, signal }: ViewRequest): Promise<JobPage<JobRow>> {
  const state = parameter(query, 'state', [...LISTED_STATES, 'delayed']);
  const { name } = await requireQueue(jobs, parameter(query, 'queue'), { signal });
  const range = { state, after: query.get('after'), limit: PAGE_SIZE };
  const page = await browseJobs(jobs.engine, name, range, { signal });
  const rows = (await explainJobs(jobs.queue(name), page.jobs.map(infoOf), { signal })).map(toJobRow);
  return {
    jobs: state === 'delayed' && !page.isIndexed ? rows.filter(({ isDelayed }) => isDelayed) : rows,
    next: page.next,
  };
}

/** @throws QuorateError with code `not-found` */
async function requireJob(jobs: Jobs, { query, signal }: ViewRequest): Promise<ExplainedJob> {
  const id = parameter(query, 'id');
  const queue = await requireQueue(jobs, parameter(query, 'queue'), { signal });
  const job = await queue.get(id, { signal });
  if (job === null) throw missingJob(queue, id);
  const [explained] = await explainJobs(queue, [job], { signal });
  return explained!;
}

async function readJob(jobs: Jobs, request: ViewRequest): Promise<JobDetails> {
  const { payloads } = request;
  const job = await requireJob(jobs, request);
  return {
    ...toJobRow(job),
    priority: job.priority,
    addedAt: job.addedAt,
    error: job.error?.message ?? '',
    stack: job.error?.stack ?? '',
    progress: formatJson(job.progress),
    input: payloads === 'all' || (payloads === 'dead' && job.state === 'dead') ? formatJson(job.input) : null,
    result: payloads === 'all' || job.result === undefined ? formatJson(job.result) : null,
  };
}

async function findJobs(jobs: Jobs, request: ViewRequest): Promise<SearchResult<JobMatch>> {
  const { query, signal } = request;
  const id = parameter(query, 'id');
  if (tryOrUndefined(() => checkLabel('id', id)) === undefined) return toSearchResult([], []);
  const queues = await jobs.queues({ signal });
  const search = new JobSearch(jobs, id, request);
  await search.run(queues);
  if (queues.length >= MAX_BATCH) search.unsearched.add(`the queues after the first ${MAX_BATCH.toLocaleString('en')}`);
  const found = await countInBatches([...search.found], signal, ([queue, byId]) =>
    explainJobs(jobs.queue(queue), Array.from(byId.values(), infoOf), { signal }),
  );
  return toSearchResult(found.flat().map(toJobMatch), [...search.unsearched]);
}

function toJobMatch(job: ExplainedJob): JobMatch {
  const { queue, id, state, error } = job;
  return {
    title: `Job in ${queue}, ${state}`,
    query: { view: 'job', queue, id },
    item: { queue, id },
    job: { ...toJobRow(job), stack: truncate(error?.stack) },
  };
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
