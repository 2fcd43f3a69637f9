/**
 * Status page support for job queues: their counts, problems, jobs and schedules, and the operator commands for them.
 */
import type { Clock } from '../../../core/clock.ts';
import { countInBatches } from '../../../services/engine-client/operate.ts';
import type { JobState } from '../../../services/jobs/engine.ts';
import type { Jobs } from '../../../services/jobs/jobs.ts';
import {
  changeJobs,
  explainJobs,
  listDead,
  requireQueue,
  LISTED_STATES,
  removeSchedule,
  runRetriesNow,
  describeTiming,
  type JobChange,
} from '../../../services/jobs/operate.ts';
import {
  examineQueues,
  problemsOf,
  type QueueCounts,
  type QueueProblem,
  type QueueReport,
} from '../../../services/jobs/problems.ts';
import type { Queue } from '../../../services/jobs/queue.ts';
import type { ScheduleInfo } from '../../../services/jobs/schedules/record.ts';
import type { JobInfo } from '../../../services/jobs/values.ts';
import type { CommandArguments, Part, PartArgument, PartCommand } from '../part.ts';
import { toJobRow } from '../views/jobs.ts';
import { truncate, formatWarning, EngineReader, type EngineView } from './engine-reader.ts';
import { hasMethods } from './kind.ts';

/** The maximum number of queues shown, and of jobs per state across all queues. */
const MAX_SHOWN = 50;

/** The maximum number of jobs per state, and of schedules, shown for one queue. */
const MAX_PER_QUEUE = 10;

/** The status of a `Jobs`. */
export interface JobsView extends EngineView {
  /** The queues. Those with problems come first, and then those with dead letters. */
  readonly queues: readonly QueueView[];
  /** How many more queues exist than `queues` lists. */
  readonly moreQueues: number;
}

/** A queue, with its problems, some jobs of each state, and its first schedules. */
export interface QueueView extends QueueCounts {
  /**
   * Why the queue is not making progress. The reasons are `failing`, `no-worker`, `blocked-key`, `starved`,
   * `overdue-schedule` and `backlog`.
   */
  readonly problems?: readonly { readonly reason: string; readonly message: string }[];
  /** Running, waiting and done jobs. Long strings are truncated. */
  readonly jobs?: readonly (Pick<JobInfo, 'id' | 'state' | 'key' | 'attempts' | 'runAt' | 'finishedAt'> & {
    /** What the job waits for, in words. */
    readonly waitsFor: string;
    /** Whether the job is not due yet. */
    readonly isDelayed: boolean;
    /** The job's progress, as JSON. */
    readonly progress: string;
    readonly error: string;
  })[];
  readonly deadLetters: readonly DeadLetter[];
  readonly schedules: readonly (Omit<ScheduleInfo, 'definition' | 'problem'> & { readonly when: string })[];
  /** How many more schedules the queue has than this view lists. */
  readonly moreSchedules: number;
}

/** A job that has failed permanently. Long strings are truncated. */
export interface DeadLetter extends Pick<JobInfo, 'id' | 'key' | 'attempts' | 'finishedAt'> {
  /** The job's input, as JSON; empty if `payloads` is `'none'`. */
  readonly input: string;
  readonly error: string;
  readonly stack: string;
}

type JobsData = Omit<JobsView, keyof EngineView>;

/**
 * Whether a value is a `Jobs` instance. Uses duck typing, not `instanceof`, because an application may load two copies
 * of the package.
 */
export function isJobs(part: unknown): part is Jobs {
  return hasMethods<Jobs>(part, 'queue', 'queues') && hasMethods<Jobs['engine']>(part.engine, 'counts');
}

/** Shows the queues of a `Jobs`. The engine is queried only when the status is requested. */
export function jobsPart(jobs: Jobs, clock: Clock, hidesPayloads = false): Part {
  const reader = new EngineReader<JobsData>(
    {
      label: 'jobs',
      engine: jobs.engine.name,
      empty: { queues: [], moreQueues: 0 },
      read: (signal) => readQueues(jobs, hidesPayloads, signal),
      warnings,
      healthyVerdict: 'No job is dead, and no queue is paused.',
    },
    clock,
  );
  return {
    kind: 'jobs',
    status: () => reader.status(),
    verdict: () => reader.verdict(),
    checks: { ready: async (signal) => void (await jobs.queue('quorate').get('ready', { signal })) },
    commands: createCommands(jobs, clock, () => reader.endCooldown()),
  };
}

async function readQueues(jobs: Jobs, hidesPayloads: boolean, signal: AbortSignal): Promise<JobsData> {
  const reports = await examineQueues(jobs.engine, signal);
  const shown = reports.sort((a, b) => urgencyOf(b) - urgencyOf(a)).slice(0, MAX_SHOWN);
  const limitOf = (state: JobState): number =>
    Math.min(MAX_PER_QUEUE, Math.floor(MAX_SHOWN / shown.filter((report) => report[state] > 0).length));
  const queues = await countInBatches(shown, signal, async (report): Promise<QueueView> => {
    const queue = jobs.queue(report.name);
    const listed: JobInfo[] = [];
    for (const state of LISTED_STATES)
      if (report[state] > 0) listed.push(...(await queue.list(state, { limit: limitOf(state), signal })).jobs);
    const explained = await explainJobs(queue, listed, { signal });
    return {
      ...report,
      problems: problemsOf(report),
      jobs: explained.filter(({ state }) => state !== 'dead').map(toJobRow),
      deadLetters: listed.filter(({ state }) => state === 'dead').map((job) => toDeadLetter(job, hidesPayloads)),
      ...(await readSchedules(jobs, queue, signal)),
    };
  });
  return { queues, moreQueues: reports.length - queues.length };
}

function urgencyOf(report: QueueReport): number {
  return problemsOf(report).length > 0 ? 2 : Math.sign(report.dead);
}

async function readSchedules(
  { engine }: Jobs,
  queue: Queue,
  signal: AbortSignal,
): Promise<Pick<QueueView, 'schedules' | 'moreSchedules'>> {
  const schedules = (await queue.schedules({ limit: MAX_PER_QUEUE, signal })).map(toScheduleView);
  if (schedules.length < MAX_PER_QUEUE) return { schedules, moreSchedules: 0 };
  const counted = await engine.listSchedules?.(queue.name, { after: null, limit: 0 }, { signal });
  const count = counted?.count ?? (await queue.schedules({ signal })).length;
  return { schedules, moreSchedules: count - schedules.length };
}

function toScheduleView(schedule: ScheduleInfo): QueueView['schedules'][number] {
  const { name, last, next, missed, skipped, overdueMs } = schedule;
  return {
    name,
    when: describeTiming(schedule),
    last,
    next,
    missed,
    skipped,
    ...(overdueMs !== undefined && { overdueMs }),
  };
}

function toDeadLetter({ id, key, attempts, finishedAt, input, error }: JobInfo, hidesPayloads: boolean): DeadLetter {
  const texts = {
    input: hidesPayloads ? '' : truncate(JSON.stringify(input)),
    error: truncate(error?.message),
    stack: truncate(error?.stack),
  };
  return { id, key, attempts, finishedAt, ...texts };
}

function warnings({ queues }: JobsData): string[] {
  const withDead = queues.filter(({ dead }) => dead > 0).map(({ name }) => name);
  const paused = queues.filter(({ isPaused }) => isPaused).map(({ name }) => name);
  const queuesWith = (wanted: QueueProblem['reason']): string[] =>
    queues.filter(({ problems = [] }) => problems.some(({ reason }) => reason === wanted)).map(({ name }) => name);
  return [
    ...formatWarning('queue', queuesWith('failing'), 'has failing jobs', 'have failing jobs'),
    ...formatWarning('queue', queuesWith('no-worker'), 'has no worker', 'have no worker'),
    ...formatWarning('queue', queuesWith('blocked-key'), 'has a blocked key', 'have blocked keys'),
    ...formatWarning('queue', queuesWith('starved'), 'has a starved job', 'have starved jobs'),
    ...formatWarning('queue', queuesWith('overdue-schedule'), 'has an overdue schedule', 'have overdue schedules'),
    ...formatWarning('queue', queuesWith('backlog'), 'is behind', 'are behind'),
    ...formatWarning('queue', withDead, 'has dead jobs', 'have dead jobs'),
    ...formatWarning('queue', paused, 'is paused', 'are paused'),
  ];
}

const QUEUE: PartArgument = { type: 'text', description: 'the name of the queue' };
const ID: PartArgument = { type: 'text', description: 'the id of the job' };
const SCHEDULE: PartArgument = { type: 'text', description: 'the name of the schedule' };
const STATE: PartArgument = { type: 'text', description: 'which jobs to delete', choices: () => LISTED_STATES };

function createCommands(jobs: Jobs, clock: Clock, onChange: () => void): Readonly<Record<string, PartCommand>> {
  const command = (
    description: string,
    args: PartCommand['args'],
    run: (queue: Queue, options: { readonly signal: AbortSignal }, values: CommandArguments) => Promise<unknown>,
  ): PartCommand => ({
    description,
    args: { queue: QUEUE, ...args },
    run: async (values, signal) =>
      run(await requireQueue(jobs, values['queue'] as string, { signal }), { signal }, values).finally(onChange),
  });
  const change = (name: JobChange, description: string): PartCommand =>
    command(description, { id: ID }, (queue, options, { id }) => changeJobs(queue, name, [id as string], options));
  return {
    pause: command('Pauses the queue: no new job starts. Running jobs finish.', {}, (queue, options) =>
      queue.pause(options),
    ),
    resume: command('Lets workers start jobs of the queue again.', {}, (queue, options) => queue.resume(options)),
    retry: change('retry', 'Lets a dead job run again, with all its attempts.'),
    'retry-all': command('Retries all dead jobs of the queue, except cancelled ones.', {}, async (queue, options) => {
      const { failed, cancelled } = await listDead(queue, options);
      return { retried: await queue.retry(failed, options), ...(cancelled > 0 && { skipped: cancelled }) };
    }),
    remove: change('remove', 'Permanently deletes a job. If it is running, it is aborted.'),
    'run-now': change('run-now', 'Makes a waiting job due now. Its key, its children and the limits still apply.'),
    'run-now-all': command(
      'Makes all jobs that wait for a retry due now. Jobs that were added with a delay keep it.',
      {},
      async (queue, options) => ({ advanced: await runRetriesNow(jobs, queue, { ...options, clock }) }),
    ),
    cancel: change('cancel', 'Stops a waiting or running job. It stays as a dead job, which you can retry.'),
    clear: command(
      'Permanently deletes all jobs of the queue in one state.',
      { state: STATE },
      async (queue, options, { state }) => ({ removed: await queue.clear(state as JobState, options) }),
    ),
    unschedule: command(
      'Deletes a schedule. Its jobs stay, and a process that defines it again brings it back.',
      { name: SCHEDULE },
      (queue, options, { name }) => removeSchedule(queue, name as string, options),
    ),
  };
}
