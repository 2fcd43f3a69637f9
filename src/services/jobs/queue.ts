import { InvalidOptionError, isQuorateError, QuorateError } from '../../base/core/errors.js';
import { checkFunction, checkList, checkNumber, checkOptionKeys, checkOptions } from '../../base/core/options.js';
import { checkSignal } from '../../base/waiting/index.js';
import { checkCallOptions, type CallOptions } from '../../io/requests/call-options.js';
import type { DriverQuery } from '../../io/sql/query.js';
import { weightOfJob, type Adder } from './adder.js';
import { checkAll, draftOf, JOB_KEYS, type JobDraft, type JobOptions } from './draft.js';
import { MAX_BATCH, type JobCounts, type JobEngine, type JobPage, type JobState, type NewJob } from './engine.js';
import type { Link } from './link.js';
import { resultsOf } from './results.js';
import type { QueueRules } from './rules.js';
import type { Job } from './run.js';
import type { ScheduleDefinition } from './schedules/definition.js';
import { QueueSchedules, type Schedule } from './schedules/in-queue.js';
import { scheduleInfoOf, type ScheduleInfo } from './schedules/record.js';
import { traceAdd } from './traced.js';
import { checkLabel } from '../engine-client/texts.js';
import { infoOf, type JobInfo } from './values.js';
import { Worker, type WorkerOptions } from './worker.js';

/** Options for storing jobs, in `add` and `addMany`. */
export interface SendOptions extends CallOptions {
  /** The `query` of your own transaction, on an SQL engine. The jobs exist if and only if it commits. @defaultValue none */
  readonly query?: DriverQuery;
}

/** The result of `add` for one job. */
export interface AddedJob {
  readonly id: string;
  /**
   * `false` if the queue already had a job with the given id; that job is unchanged. Also `false` if this call added
   * the job but had to retry because the answer was lost.
   */
  readonly isNew: boolean;
}

/** Options of {@link Queue.list}. */
export interface ListJobsOptions extends CallOptions {
  /** The `next` cursor of the previous page. @defaultValue none: the first page */
  readonly after?: string | null;
  /** The page size, up to 1,000. Pages of large jobs are shorter. @defaultValue 100 */
  readonly limit?: number;
}

const STATES: readonly unknown[] = ['waiting', 'running', 'done', 'dead'] satisfies JobState[];

/**
 * A named queue of jobs. Made by {@link Jobs.queue}. Each job runs at least once, and its outcome is stored once.
 *
 * Calls are retried while the engine is unavailable, and reject with `timeout` if the outage lasts too long. After
 * `Jobs.close` they reject with `closed`.
 *
 * @typeParam Input - what `add` takes
 * @typeParam Result - what handlers return
 * @typeParam Parsed - what handlers get
 */
export class Queue<Input = unknown, Result = unknown, Parsed = Input> {
  readonly name: string;
  readonly #link: Link;
  readonly #adder: Adder;
  readonly #rules: QueueRules;

  /** @internal */
  constructor(link: Link, adder: Adder, rules: QueueRules) {
    this.name = rules.name;
    this.#link = link;
    this.#adder = adder;
    this.#rules = rules;
  }

  /**
   * Adds a job, and resolves when it is stored. Jobs with the same key that are added through one `Jobs` keep the order
   * of the calls, even if you do not await them. To repeat a call whose outcome is `unknown`, give the job an `id`.
   *
   * @throws QuorateError with code `invalid-input` (the schema refuses the input), `not-encodable`, `too-large` or
   * `queue-full`; InvalidOptionError; OverloadedError if too many jobs in this process are waiting to be sent
   */
  async add(input: Input, options: JobOptions & SendOptions = {}): Promise<AddedJob> {
    checkOptionKeys('add', checkOptions('options', options), `${JOB_KEYS} signal query`);
    // Not awaited: that would keep the input in memory beside its text.
    return this.#send([draftOf(this.#link, this.#rules, input, options)], options).then(([added]) => added!);
  }

  /**
   * Adds jobs in order. If one is invalid, none is added. Up to 1,000 jobs or 4 MiB are stored in one step. If a later
   * step fails, the error says how many were added, and its outcome is `unknown`. If a call needs several steps, await
   * it: otherwise jobs of later calls may be stored before its jobs.
   *
   * @throws the same errors as {@link Queue.add}
   */
  async addMany(
    jobs: Iterable<JobOptions & { readonly input: Input }>,
    options: SendOptions = {},
  ): Promise<AddedJob[]> {
    checkOptionKeys('addMany', checkOptions('options', options), 'signal query');
    const drafts = checkList('jobs', jobs, 'objects with an input').map((job) => {
      checkOptionKeys('addMany', checkOptions('a job', job, 'an object with an input'), `${JOB_KEYS} input`);
      return draftOf(this.#link, this.#rules, job.input, job);
    });
    const steps = inSteps(drafts);
    if (steps.length > 1) await checkAll(drafts);
    const added: AddedJob[] = [];
    try {
      for (const step of steps) added.push(...(await this.#send(step, options)));
      return added;
    } catch (error) {
      if (added.length === 0 || !isQuorateError(error)) throw error;
      const message = `${error.message} (the first ${added.length} of ${drafts.length} jobs were added)`;
      throw new QuorateError(error.code, message, { cause: error, outcome: 'unknown' });
    }
  }

  /**
   * Describes a job of this queue for the option `children` of another job. The child job is not added until its parent
   * is.
   *
   * @throws QuorateError with code `not-encodable` or `too-large`; InvalidOptionError
   */
  child(input: Input, options: Omit<JobOptions, 'id'> = {}): JobDraft {
    checkOptionKeys('child', checkOptions('options', options), 'key priority delayMs runAt children');
    return draftOf(this.#link, this.#rules, input, options);
  }

  /**
   * Starts a worker that runs a handler for each job. If the handler throws, the job is retried after a pause. The job
   * is dead after `maxAttempts` attempts or a `FinalError`.
   *
   * @throws InvalidOptionError, ClosedError
   */
  work(handler: (job: Job<Parsed>) => Result | PromiseLike<Result>, options: WorkerOptions = {}): Worker {
    return new Worker(this.#link, this.#rules, checkFunction('handler', handler) as (job: Job) => unknown, options);
  }

  /**
   * Waits until a job has finished, in any process, and gives its result. By default it waits without a limit.
   *
   * @throws QuorateError with code `job-failed` if the job is dead, with the handler's error as `cause`; `not-found` if
   * the queue does not have the job
   */
  async result(id: string, options: CallOptions & { readonly timeoutMs?: number } = {}): Promise<Result> {
    checkOptionKeys('result', checkOptions('options', options), 'timeoutMs signal');
    const timeoutMs = checkNumber('timeoutMs', options.timeoutMs ?? Infinity, {
      min: 0,
      max: Infinity,
      integer: false,
    });
    const results = resultsOf(this.#link, this.name);
    return (await results.of(checkLabel('id', id), timeoutMs, checkSignal(options.signal))) as Result;
  }

  /** Returns the job with this id, or `null` if the queue has no such job. */
  async get(id: string, options?: CallOptions): Promise<JobInfo<Input, Result> | null> {
    checkLabel('id', id);
    const job = await this.#call('get', options, (engine, signal) => engine.get(this.name, id, { signal }));
    return job && infoOf(job);
  }

  /** A page of the jobs in a state. `list('dead')` gives the dead letters. Finished jobs come newest first. */
  async list(state: JobState, options: ListJobsOptions = {}): Promise<JobPage<JobInfo<Input, Result>>> {
    checkOptionKeys('list', checkOptions('options', options), 'after limit signal');
    const { after = null, limit = 100 } = options;
    if (!STATES.includes(state)) throw new InvalidOptionError('state', state, 'waiting, running, done or dead');
    if (after !== null && typeof after !== 'string')
      throw new InvalidOptionError('after', after, 'the value of `next` from the previous page');
    const page = { state, after, limit: checkNumber('limit', limit, { min: 1, max: MAX_BATCH }) };
    const { engine } = this.#link;
    const { jobs, next } = await this.#link.call(options.signal, (signal) => engine.list(this.name, page, { signal }));
    return { jobs: jobs.map(infoOf<Input, Result>), next };
  }

  /** How many jobs are in each state, and how long the oldest has waited. */
  counts(options?: CallOptions): Promise<JobCounts> {
    return this.#call('counts', options, (engine, signal) => engine.counts(this.name, { signal }));
  }

  /**
   * Stops all workers from starting jobs, until {@link Queue.resume}. Running jobs finish, and jobs can still be added.
   */
  pause(options?: CallOptions): Promise<void> {
    return this.#call('pause', options, (engine, signal) => engine.setPaused(this.name, true, { signal }));
  }

  /** Resumes a paused queue, so that workers start jobs again. */
  resume(options?: CallOptions): Promise<void> {
    return this.#call('resume', options, (engine, signal) => engine.setPaused(this.name, false, { signal }));
  }

  /**
   * Requeues dead jobs with their attempts reset, and returns how many were dead. Each job goes behind the other jobs
   * of its key, in the order of `ids`. {@link Queue.list} returns the newest jobs first, so reverse its ids to retry
   * the oldest first.
   */
  retry(ids: string | Iterable<string>, options?: CallOptions): Promise<number> {
    return this.#change('retry', ids, options);
  }

  /**
   * Removes jobs in any state, and returns their number. A running handler is aborted when its lease is next renewed.
   */
  remove(ids: string | Iterable<string>, options?: CallOptions): Promise<number> {
    return this.#change('remove', ids, options);
  }

  /**
   * Stores a schedule that adds one job for each slot (each time it is due), with the id `name@<ISO time>`. Call it in
   * every replica at every start: an identical definition changes nothing, and an outdated one is ignored with a
   * warning. This process takes part in running the schedule, and stays alive, until you close the returned `Schedule`
   * or `Jobs`.
   *
   * @param name - up to 64 letters, digits and `_.-`
   * @throws InvalidOptionError; QuorateError with code `invalid-input`, `not-encodable` or `too-large`
   */
  schedule(name: string, definition: ScheduleDefinition<Input> & CallOptions): Promise<Schedule> {
    return new QueueSchedules(this.#link, this.#rules).define(name, definition);
  }

  /** Removes a schedule for all replicas, and returns whether it existed. Its jobs stay. */
  async unschedule(name: string, options?: CallOptions): Promise<boolean> {
    checkCallOptions('unschedule', options);
    return new QueueSchedules(this.#link, this.#rules).remove(name, options?.signal);
  }

  /** Lists the queue's stored schedules, sorted by name. */
  async schedules(options?: CallOptions): Promise<ScheduleInfo<Input>[]> {
    const all = await this.#call('schedules', options, (engine, signal) =>
      engine.schedules(this.name, null, { signal }),
    );
    return all.schedules.map(({ name, text }) => scheduleInfoOf(name, text));
  }

  async #change(what: 'retry' | 'remove', given: string | Iterable<string>, options?: CallOptions): Promise<number> {
    const list = typeof given === 'string' ? [given] : checkList('ids', given, 'ids of jobs');
    const ids = [...new Set(list.map((id) => checkLabel('id', id)))];
    let count = 0;
    for (let at = 0; at < ids.length; at += MAX_BATCH) {
      const part = ids.slice(at, at + MAX_BATCH);
      const changed = await this.#call(what, options, (engine, signal) => engine[what](this.name, part, { signal }));
      count += changed.filter(Boolean).length;
    }
    return count;
  }

  async #call<Value>(
    what: string,
    options: CallOptions | undefined,
    request: (engine: JobEngine, signal: AbortSignal) => Promise<Value>,
  ): Promise<Value> {
    checkCallOptions(what, options);
    return this.#link.call(options?.signal, (signal) => request(this.#link.engine, signal));
  }

  #send(drafts: readonly JobDraft[], options: SendOptions): Promise<AddedJob[]> {
    if (options.query === undefined) this.#adder.checkRoom();
    const jobs = drafts.map(({ job }) => job);
    return traceAdd(this.name, jobs, (traced) => this.#store(drafts, traced, options));
  }

  async #store(
    drafts: readonly JobDraft[],
    jobs: readonly NewJob[],
    { signal, query }: SendOptions,
  ): Promise<AddedJob[]> {
    const { engine } = this.#link;
    let added: readonly boolean[];
    if (query === undefined) added = await this.#adder.add(jobs, checkAll(drafts), signal);
    else {
      checkFunction('query', query);
      if (!engine.caps.transactions)
        throw new InvalidOptionError(
          'query',
          query,
          `left out, since ${engine.name} cannot add jobs in your transaction`,
        );
      await checkAll(drafts);
      added = await engine.add(jobs, { signal: checkSignal(signal), query });
    }
    return drafts.map(({ job, hasOwnId }, at) => ({ id: job.id, isNew: added[at]! || !hasOwnId }));
  }
}

function inSteps(drafts: readonly JobDraft[]): JobDraft[][] {
  const steps: JobDraft[][] = [];
  let room = 0;
  for (const draft of drafts) {
    const weight = weightOfJob(draft.job);
    if (weight > room) {
      steps.push([]);
      room = MAX_BATCH;
    }
    room -= weight;
    steps.at(-1)!.push(draft);
  }
  return steps;
}
