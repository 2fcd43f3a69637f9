import type { Clock } from '../../../base/core/clock.js';
import { reasonOf } from '../../../base/core/reason.js';
import { waitAtMost, withLimit } from '../../../base/waiting/index.js';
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
import type { Part, PartArgument, PartCommand, Verdict } from '../part.js';
import { hasMethods } from './kind.js';

/** How many queues are shown, and how many dead letters in all. */
const MAX_SHOWN = 50;

/** How many dead letters, and how many schedules, are shown of one queue. */
const MAX_OF_QUEUE = 10;

/** How many characters of an input or a stack are shown. */
const MAX_TEXT = 2000;

/** A status has 500 ms. An engine that takes longer is read on, for the next look. */
const WAIT_MS = 400;
const READ_WITHIN_MS = 10_000;

/** After a slow read, the engine is left alone for so many times as long. */
const REST = 4;

/** Older counts are from an earlier visit, and not shown. */
const MAX_AGE_MS = (REST + 2) * READ_WITHIN_MS;

const NOT_YET = { problem: 'it has not answered yet', queues: [], moreQueues: 0 };

/** The status of a `Jobs`. */
export interface JobsView {
  readonly engine: string;
  /** Why there are no counts. */
  readonly problem: string | null;
  /** How long ago the counting began. */
  readonly ageMs: number;
  /** Those with dead letters first. */
  readonly queues: readonly QueueView[];
  /** How many queues are left out. */
  readonly moreQueues: number;
}

/** A queue, with its newest dead letters and its first schedules. */
export interface QueueView extends QueueCounts {
  readonly deadLetters: readonly DeadLetter[];
  readonly schedules: readonly (Omit<ScheduleInfo, 'definition' | 'problem'> & { readonly when: string })[];
  /** How many schedules are left out. */
  readonly moreSchedules: number;
}

/** A dead job. Long texts are cut. */
export interface DeadLetter extends Pick<JobInfo, 'id' | 'key' | 'attempts' | 'finishedAt'> {
  /** As JSON. */
  readonly input: string;
  readonly error: string;
  readonly stack: string;
}

/** By what it can do: a program may have two copies of the package. */
export function isJobs(part: unknown): part is Jobs {
  return hasMethods<Jobs>(part, 'queue', 'queues') && hasMethods<Jobs['engine']>(part.engine, 'counts');
}

/** The member of the embedded engine that a part is, if it is one. */
export function memberOfJobs(part: unknown): Part | undefined {
  const { member } = isJobs(part) ? (part as { readonly member?: unknown }) : {};
  return hasMethods<Part>(member, 'status') ? member : undefined;
}

/** The queues of a `Jobs`. The engine is asked only while somebody looks. */
export function jobsPart(jobs: Jobs, clock: Clock): Part {
  const survey = new Survey(jobs, clock);
  return {
    kind: 'jobs',
    status: () => survey.look(),
    verdict: () => verdictOf(survey.view()),
    checks: { ready: async (signal) => void (await jobs.queue('quorate').get('ready', { signal })) },
    commands: commandsOf(jobs, () => survey.endRest()),
  };
}

/** Reads an engine once for all who look at the same time. */
class Survey {
  readonly #jobs: Jobs;
  readonly #clock: Clock;
  #found: Omit<JobsView, 'engine' | 'ageMs'> = NOT_YET;
  #foundAt = -Infinity;
  #reading: Promise<void> | undefined;
  #restUntil = -Infinity;

  constructor(jobs: Jobs, clock: Clock) {
    this.#jobs = jobs;
    this.#clock = clock;
  }

  view(): JobsView {
    const [engine, ageMs] = [this.#jobs.engine.name, Math.round(this.#clock.now() - this.#foundAt)];
    return ageMs > MAX_AGE_MS ? { engine, ageMs: 0, ...NOT_YET } : { engine, ageMs, ...this.#found };
  }

  async look(): Promise<JobsView> {
    if (this.#clock.now() >= this.#restUntil) {
      this.#reading ??= this.#read().finally(() => (this.#reading = undefined));
      await waitAtMost({ clock: this.#clock, timeoutMs: WAIT_MS }, this.#reading);
    }
    return this.view();
  }

  endRest(): void {
    this.#restUntil = -Infinity;
  }

  async #read(): Promise<void> {
    const [jobs, clock] = [this.#jobs, this.#clock];
    const began = clock.now();
    const limit = { clock, what: jobs.engine.name, timeoutMs: READ_WITHIN_MS, letsProcessEnd: true };
    try {
      this.#found = { problem: null, ...(await withLimit(limit, (signal) => readQueues(jobs, signal))) };
      const tookMs = clock.now() - began;
      if (tookMs > WAIT_MS) this.#restUntil = clock.now() + REST * tookMs;
    } catch (error) {
      this.#found = { problem: reasonOf(error), queues: [], moreQueues: 0 };
    }
    this.#foundAt = began;
  }
}

async function readQueues(jobs: Jobs, signal: AbortSignal): Promise<Pick<JobsView, 'queues' | 'moreQueues'>> {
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
  const cut = (text = ''): string => (text.length > MAX_TEXT ? `${text.slice(0, MAX_TEXT)}…` : text);
  const texts = { input: cut(JSON.stringify(input)), error: cut(error?.message), stack: cut(error?.stack) };
  return { id, key, attempts, finishedAt, ...texts };
}

function verdictOf({ engine, problem, queues }: JobsView): Verdict {
  if (problem === NOT_YET.problem) return { level: 'warning', verdict: `The jobs on ${engine} are being counted.` };
  if (problem !== null) return { level: 'down', verdict: `The jobs on ${engine} cannot be read.` };
  const named = (some: readonly QueueView[]): string =>
    some.length === 1 ? `The queue ${some[0]!.name}` : `${some.length} queues`;
  const [failing, paused] = [queues.filter(({ dead }) => dead > 0), queues.filter(({ isPaused }) => isPaused)];
  const sentences = [
    failing.length > 0 ? [`${named(failing)} ${failing.length === 1 ? 'has' : 'have'} dead jobs.`] : [],
    paused.length > 0 ? [`${named(paused)} ${paused.length === 1 ? 'is' : 'are'} paused.`] : [],
  ].flat();
  if (sentences.length > 0) return { level: 'warning', verdict: sentences.join(' ') };
  return { level: 'well', verdict: 'No job is dead, and no queue is paused.' };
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
    pause: command('Lets no worker start a job of the queue. Running jobs finish.', {}, (queue, options) =>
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
