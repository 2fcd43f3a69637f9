import type { Clock } from '../../../base/core/clock.js';
import type { Jobs } from '../../../services/jobs/jobs.js';
import {
  changeJobs,
  countQueues,
  knownQueue,
  retryDead,
  whenText,
  type QueueCounts,
} from '../../../services/jobs/operate.js';
import type { Queue } from '../../../services/jobs/queue.js';
import type { ScheduleInfo } from '../../../services/jobs/schedules/record.js';
import type { JobInfo } from '../../../services/jobs/values.js';
import type { Part, PartArgument, PartCommand } from '../part.js';
import { hasMethods } from './kind.js';
import { cut, sentence, Survey, type EngineView } from './survey.js';

/** How many queues are shown, and how many dead letters in all. */
const MAX_SHOWN = 50;

/** How many dead letters, and how many schedules, are shown of one queue. */
const MAX_OF_QUEUE = 10;

/** The status of a `Jobs`. */
export interface JobsView extends EngineView {
  /** The queues. Those with dead letters come first. */
  readonly queues: readonly QueueView[];
  /** How many more queues exist than `queues` lists. */
  readonly moreQueues: number;
}

/** A queue, with its newest dead letters and its first schedules. */
export interface QueueView extends QueueCounts {
  readonly deadLetters: readonly DeadLetter[];
  readonly schedules: readonly (Omit<ScheduleInfo, 'definition' | 'problem'> & { readonly when: string })[];
  /** How many more schedules the queue has than this view lists. */
  readonly moreSchedules: number;
}

/** A job that has failed permanently. Long strings are truncated. */
export interface DeadLetter extends Pick<JobInfo, 'id' | 'key' | 'attempts' | 'finishedAt'> {
  /** The job's input, as JSON. */
  readonly input: string;
  readonly error: string;
  readonly stack: string;
}

type Found = Omit<JobsView, keyof EngineView>;

/** By what it can do: a program may have two copies of the package. */
export function isJobs(part: unknown): part is Jobs {
  return hasMethods<Jobs>(part, 'queue', 'queues') && hasMethods<Jobs['engine']>(part.engine, 'counts');
}

/** The queues of a `Jobs`. The engine is asked only while somebody looks. */
export function jobsPart(jobs: Jobs, clock: Clock): Part {
  const survey = new Survey<Found>(
    {
      what: 'jobs',
      engine: jobs.engine.name,
      nothing: { queues: [], moreQueues: 0 },
      read: (signal) => readQueues(jobs, signal),
      warnings,
      well: 'No job is dead, and no queue is paused.',
    },
    clock,
  );
  return {
    kind: 'jobs',
    status: () => survey.look(),
    verdict: () => survey.verdict(),
    checks: { ready: async (signal) => void (await jobs.queue('quorate').get('ready', { signal })) },
    commands: commandsOf(jobs, () => survey.endRest()),
  };
}

async function readQueues(jobs: Jobs, signal: AbortSignal): Promise<Found> {
  const all = await countQueues(jobs.engine, signal);
  const failing = all.filter(({ dead }) => dead > 0).slice(0, MAX_SHOWN);
  const limit = Math.min(MAX_OF_QUEUE, Math.floor(MAX_SHOWN / failing.length));
  const queues: QueueView[] = [];
  for (const counts of [...failing, ...all.filter(({ dead }) => dead === 0)].slice(0, MAX_SHOWN)) {
    const queue = jobs.queue(counts.name);
    const dead = counts.dead === 0 ? [] : (await queue.list('dead', { limit, signal })).jobs;
    const defined = await queue.schedules({ signal });
    const schedules = defined.slice(0, MAX_OF_QUEUE).map(scheduleOf);
    const moreSchedules = defined.length - schedules.length;
    queues.push({ ...counts, deadLetters: dead.map(deadLetterOf), schedules, moreSchedules });
  }
  return { queues, moreQueues: all.length - queues.length };
}

function scheduleOf(schedule: ScheduleInfo): QueueView['schedules'][number] {
  const { name, last, next, missed, skipped } = schedule;
  return { name, when: whenText(schedule), last, next, missed, skipped };
}

function deadLetterOf({ id, key, attempts, finishedAt, input, error }: JobInfo): DeadLetter {
  const texts = { input: cut(JSON.stringify(input)), error: cut(error?.message), stack: cut(error?.stack) };
  return { id, key, attempts, finishedAt, ...texts };
}

function warnings({ queues }: Found): string[] {
  const failing = queues.filter(({ dead }) => dead > 0).map(({ name }) => name);
  const paused = queues.filter(({ isPaused }) => isPaused).map(({ name }) => name);
  return [
    ...sentence('queue', failing, 'has dead jobs', 'have dead jobs'),
    ...sentence('queue', paused, 'is paused', 'are paused'),
  ];
}

const QUEUE: PartArgument = { type: 'text', description: 'the name of the queue' };
const ID: PartArgument = { type: 'text', description: 'the id of the job' };

function commandsOf(jobs: Jobs, changed: () => void): Readonly<Record<string, PartCommand>> {
  const command = (
    description: string,
    args: PartCommand['args'],
    run: (queue: Queue, options: { readonly signal: AbortSignal }, id: string) => Promise<unknown>,
  ): PartCommand => ({
    description,
    args: { queue: QUEUE, ...args },
    run: async ({ queue, id }, signal) =>
      run(await knownQueue(jobs, queue as string, { signal }), { signal }, id as string).finally(changed),
  });
  return {
    pause: command('Pauses the queue: no new job starts. Running jobs finish.', {}, (queue, options) =>
      queue.pause(options),
    ),
    resume: command('Lets workers start jobs of the queue again.', {}, (queue, options) => queue.resume(options)),
    retry: command('Lets a dead job run again, with all its attempts.', { id: ID }, async (queue, options, id) => ({
      retried: await changeJobs(queue, 'retry', [id], options),
    })),
    'retry-all': command('Lets all dead jobs of the queue run again.', {}, async (queue, options) => ({
      retried: await retryDead(queue, options),
    })),
    remove: command('Deletes a job for good. If it runs, it is aborted.', { id: ID }, async (queue, options, id) => ({
      removed: await changeJobs(queue, 'remove', [id], options),
    })),
  };
}
