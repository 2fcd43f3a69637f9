import { checkHandler } from '../../core/callback-results.ts';
import type { UnlessMethods } from '../../core/codec/stored-json.ts';
import { InvalidOptionError, isQuorateError, QuorateError } from '../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import { withUnknownOutcome } from '../../core/outcome.ts';
import { checkSignal } from '../../core/waiting/index.ts';
import type { DriverQuery } from '../../engines/sql/query.ts';
import { checkCallOptions, type CallOptions } from '../../host/requests/call-options.ts';
import { checkLabel } from '../engine-client/strings.ts';
import { toAddedJob, type AddedJob } from './added-job.ts';
import type { Adder } from './adder.ts';
import { batchesOf, countChanged } from './batches.ts';
import { clearJobs } from './clear.ts';
import type { QueueDefinitions } from './definitions.ts';
import type { AddResults } from './delivery.ts';
import {
  checkAll,
  createDraft,
  JOB_KEYS,
  splitByWeight,
  type JobDraft,
  type JobOptions,
  type WithIsoTime,
} from './draft.ts';
import { MAX_BATCH, type JobCounts, type JobEngine, type JobPage, type JobState, type NewJob } from './engine.ts';
import { asDebounce, readQueueHealth, readWaitReasons, type QueueHealth, type WaitReason } from './health.ts';
import {
  cancelInTransaction,
  checkQuery,
  completeInTransaction,
  type ChangeJobsOptions,
  type CompleteJobOptions,
} from './in-transaction.ts';
import type { JobsLink } from './link.ts';
import { readPage, readKeyPage } from './listing.ts';
import { removeJobs, retryJobs } from './removal.ts';
import { getResultPoller } from './results.ts';
import { checkDuration, type QueueRules } from './rules.ts';
import type { Job, WorkerJob } from './run.ts';
import type { ScheduleDefinition } from './schedules/definition.ts';
import { QueueSchedules, type RunningSchedule } from './schedules/in-queue.ts';
import type { ScheduleInfo } from './schedules/record.ts';
import { freeIds } from './sweeper.ts';
import { traceAdd } from './traced.ts';
import { infoOf, type JobInfo } from './values.ts';
import type { WorkerOptions } from './worker-options.ts';
import { Worker } from './worker.ts';

/** Options for storing jobs, in `add` and `addMany`. */
export interface SendOptions extends CallOptions {
  /**
   * The `query` of your own transaction, on an SQL engine. The jobs exist if and only if it commits. @defaultValue none
   */
  readonly query?: DriverQuery;
  /**
   * What to do if the last job of the same `key` has not started yet. `replace` gives that job the new input, priority
   * and time: with `delayMs`, this is a debounce. `keep` drops the new job. If all jobs of the key have started, the
   * new job is added behind them. It needs `key`, and cannot be combined with `id` or `children`.
   *
   * The new job also goes behind a job that has its own `id`, has ever run, or has a parent or children. Any other job
   * counts as the same work, so give different kinds of work different keys or their own ids.
   *
   * With `query`, your transaction does not lock the waiting job. The job is added as a new one, and merged after the
   * commit, when a worker next looks for jobs. Its id then no longer exists.
   *
   * @defaultValue none: every job is added
   */
  readonly ifWaiting?: 'replace' | 'keep' | undefined;
  /**
   * With `ifWaiting: 'replace'`: the job is due at most this many milliseconds after it was first added, however often
   * it is replaced. Without it, a key that changes more often than `delayMs` never runs.
   *
   * @defaultValue no limit
   */
  readonly maxDelayMs?: number | undefined;
}

/** Options of {@link Queue.list}. */
export interface ListJobsOptions extends CallOptions {
  /** The `next` cursor of the previous page. @defaultValue none: the first page */
  readonly after?: string | null;
  /** The page size, up to 1,000. Pages of large jobs are shorter. @defaultValue 100 */
  readonly limit?: number;
  /**
   * Lists only the jobs of this key. This scans all jobs in the state, except for the `waiting` jobs of a key that
   * waits for no retry.
   *
   * @defaultValue none: all jobs
   */
  readonly key?: string | undefined;
}

const STATES: readonly unknown[] = ['waiting', 'running', 'done', 'dead'] satisfies JobState[];

/**
 * A named queue of jobs. Made by {@link Jobs.queue}. Each job runs at least once, and its outcome is stored once.
 *
 * Calls are retried while the engine is unavailable, and reject with `timeout` if the outage lasts too long. After
 * `Jobs.close` they reject with `closed`.
 *
 * Each worker may exceed a `maxCount` in `keep` of 10,000 or more by a hundredth for a minute.
 *
 * Up to 10,000 callers may wait in `result`, and each hundred of them can delay an answer by 10 ms.
 *
 * @typeParam Input - what `add` takes
 * @typeParam Result - what handlers return
 * @typeParam Parsed - what handlers get
 */
export class Queue<Input = unknown, Result = unknown, Parsed = Input> {
  readonly name: string;
  readonly #link: JobsLink;
  readonly #adder: Adder;
  readonly #currentRules: () => QueueRules;
  readonly #definitions: QueueDefinitions;

  /** @internal */
  constructor(link: JobsLink, adder: Adder, currentRules: () => QueueRules, definitions: QueueDefinitions) {
    this.name = currentRules().name;
    this.#link = link;
    this.#adder = adder;
    this.#currentRules = currentRules;
    this.#definitions = definitions;
  }

  get #rules(): QueueRules {
    return this.#currentRules();
  }

  /**
   * Adds a job, and resolves when it is stored. Jobs with the same key that are added through one `Jobs` keep the order
   * of the calls, even if you do not await them. To repeat a call whose outcome is `unknown`, give the job an `id`.
   *
   * @throws QuorateError with code `invalid-input` (the schema refuses the input), `not-encodable`, `too-large` or
   * `queue-full`; InvalidOptionError; OverloadedError if too many jobs in this process are waiting to be sent
   */
  async add(input: Input, options: WithIsoTime<JobOptions> & SendOptions = {}): Promise<AddedJob> {
    checkOptionKeys('add', options, `${JOB_KEYS} signal query ifWaiting maxDelayMs`, this.#link.reporter);
    const drafts = [createDraft(this.#link, this.#rules, input, options)];
    this.#checkIfWaiting(drafts, options);
    // No `await`: a suspended call would keep the input in memory beside its serialized copy.
    return this.#send(drafts, options).then(([added]) => added!);
  }

  /**
   * Adds jobs in order. If one is invalid, none is added. Up to 1,000 jobs or 4 MiB are stored in one step. If a later
   * step fails, the error says how many were added, and its outcome is `unknown`. If a call needs several steps, await
   * it: otherwise jobs of later calls may be stored before its jobs.
   *
   * @throws the same errors as {@link Queue.add}
   */
  async addMany(
    jobs: Iterable<WithIsoTime<JobOptions> & { readonly input: Input }>,
    options: SendOptions = {},
  ): Promise<AddedJob[]> {
    const keys = 'signal query ifWaiting maxDelayMs';
    checkOptionKeys('addMany', options, keys, this.#link.reporter);
    const drafts = Array.from(jobs, (job) => {
      checkOptionKeys('addMany', job, `${JOB_KEYS} input`, this.#link.reporter);
      return createDraft(this.#link, this.#rules, job.input, job);
    });
    this.#checkIfWaiting(drafts, options);
    const batches = splitByWeight(drafts);
    if (batches.length > 1) await checkAll(drafts);
    const added: AddedJob[] = [];
    try {
      for (const batch of batches) added.push(...(await this.#send(batch, options)));
      return added;
    } catch (error) {
      if (added.length === 0 || error === options.signal?.reason) throw error;
      const suffix = ` (the first ${added.length} of ${drafts.length} jobs were added)`;
      if (!isQuorateError(error) || error.outcome === 'failed') throw withUnknownOutcome(error, { suffix });
      throw new QuorateError(error.code, error.message + suffix, { cause: error, outcome: 'unknown' });
    }
  }

  /**
   * Describes a job of this queue for the option `children` of another job. The child job is not added until its parent
   * is.
   *
   * @throws QuorateError with code `not-encodable` or `too-large`; InvalidOptionError
   */
  child(input: Input, options: WithIsoTime<Omit<JobOptions, 'id'>> = {}): JobDraft {
    checkOptionKeys('child', options, 'key priority delayMs runAt children', this.#link.reporter);
    return createDraft(this.#link, this.#rules, input, options);
  }

  /**
   * Starts a worker that runs a handler for each job. If the handler throws, the job is retried with exponential
   * backoff. The job is dead after `maxAttempts` attempts or a `FinalError`.
   *
   * @throws InvalidOptionError, ClosedError
   */
  work(
    handler: ((job: WorkerJob<Parsed>) => Result | PromiseLike<Result>) &
      UnlessMethods<Result, 'a result is stored as JSON: declare it as plain data and dates'>,
    options: WorkerOptions = {},
  ): Worker {
    this.#definitions.recordWorker(this.#rules);
    return new Worker(this.#link, this.#rules, checkHandler('handler', handler) as (job: Job) => unknown, options);
  }

  /**
   * Completes a running job in your own transaction, so that the handler's writes and the job's end commit together.
   * Call it in the handler, on an SQL engine. After the commit the job is done, whatever the handler does next. After a
   * rollback it is still running. Let an error of this call roll the transaction back.
   *
   * @param job - the handler's argument
   * @throws QuorateError with code `lease-lost`, `cancelled`, `timeout` or `closed` if this attempt may no longer
   * complete the job; `not-encodable` or `too-large`; InvalidOptionError; the errors of the database, unchanged
   */
  async complete(job: Pick<Job, 'id' | 'token'>, options: CompleteJobOptions<Result>): Promise<void> {
    checkOptionKeys('complete', options, 'query result signal', this.#link.reporter);
    return completeInTransaction(this.#link, this.name, job, options);
  }

  /**
   * Waits until a job has finished, in any process, and returns its result. By default there is no timeout.
   *
   * @throws QuorateError with code `job-failed` if the job is dead, with the handler's error as `cause`; `not-found` if
   * the queue does not have the job
   */
  async result(id: string, options: CallOptions & { readonly timeoutMs?: number } = {}): Promise<Result> {
    checkOptionKeys('result', options, 'timeoutMs signal', this.#link.reporter);
    const timeoutMs = checkNumber('timeoutMs', options.timeoutMs ?? Infinity, {
      min: 0,
      max: Infinity,
      integer: false,
    });
    const results = getResultPoller(this.#link, this.name);
    return (await results.waitForResult(checkLabel('id', id), timeoutMs, checkSignal(options.signal))) as Result;
  }

  /** Returns the job with this id, or `null` if the queue has no such job. */
  async get(id: string, options?: CallOptions): Promise<JobInfo<Input, Result> | null> {
    checkLabel('id', id);
    const job = await this.#call('get', options, (engine, signal) => engine.get(this.name, id, { signal }));
    return job && infoOf(job);
  }

  /**
   * Returns a page of the jobs in a state. `list('dead')` lists the dead letters. Finished jobs come newest first, and
   * the waiting jobs of a key come in the order in which they will run.
   */
  async list(state: JobState, options: ListJobsOptions = {}): Promise<JobPage<JobInfo<Input, Result>>> {
    checkOptionKeys('list', options, 'after limit key signal', this.#link.reporter);
    const { after = null, limit = 100, key, signal } = options;
    const listing = { link: this.#link, queue: this.name, state: checkState(state), signal };
    if (after !== null && typeof after !== 'string')
      throw new InvalidOptionError('after', after, 'the value of `next` from the previous page');
    checkNumber('limit', limit, { min: 1, max: MAX_BATCH });
    const { jobs, next } = await (key === undefined
      ? readPage(listing, after, limit)
      : readKeyPage(listing, checkLabel('key', key), after, limit));
    return { jobs: jobs.map(infoOf<Input, Result>), next };
  }

  /** Returns how many jobs are in each state, and how long the oldest has waited. */
  counts(options?: CallOptions): Promise<JobCounts> {
    const { keyConcurrency } = this.#rules.limits;
    return this.#call('counts', options, (engine, signal) => engine.counts(this.name, { signal, keyConcurrency }));
  }

  /**
   * Reports whether the queue is making progress: how long due jobs have waited, and whether a worker or a key is the
   * cause.
   */
  health(options?: CallOptions): Promise<QueueHealth> {
    return this.#call('health', options, async (engine, signal) =>
      readQueueHealth(engine, this.name, await engine.counts(this.name, { signal }), signal),
    );
  }

  /**
   * Given jobs from `get` or `list`, returns what each one is waiting for, or `null` for a job that is not waiting. It
   * costs two requests, and one or two more for each key.
   */
  async whyWaiting(jobs: Iterable<JobInfo>, options?: CallOptions): Promise<(WaitReason | null)[]> {
    const list = [...jobs];
    for (const job of list) checkState(job.state);
    return this.#call('whyWaiting', options, (_, signal) => readWaitReasons(this.#link, this.#rules, list, signal));
  }

  /**
   * Stops all workers from starting jobs, until {@link Queue.resume}. Running jobs finish, and jobs can still be added.
   */
  async pause(options?: CallOptions): Promise<void> {
    await this.#call('pause', options, (engine, signal) => engine.setPaused(this.name, true, { signal }));
    await this.#link.returnPrefetched(this.name);
  }

  /** Resumes a paused queue, so that workers start jobs again. */
  resume(options?: CallOptions): Promise<void> {
    return this.#call('resume', options, (engine, signal) => engine.setPaused(this.name, false, { signal }));
  }

  /**
   * Requeues dead jobs with their attempts reset, and returns how many were dead. Each job goes behind the other jobs
   * of its key, in the order of `ids`. {@link Queue.list} returns the newest jobs first, so reverse its ids to retry
   * the oldest first. A job that was cancelled during its delay keeps its due time. If one is still stopping, this
   * call waits up to 15 s for it.
   *
   * A parent waits again for a retried child, unless it runs, is done, or holds a key between attempts. If they share
   * a key, the parent moves behind the child. Retry a tree in one call, or children first: a parent whose children are
   * all dead starts at once. If each of two parents blocks the key of the other's child, cancel and retry both.
   */
  async retry(ids: string | Iterable<string>, options?: CallOptions): Promise<number> {
    checkCallOptions('retry', options, 'signal', this.#link.reporter);
    return countChanged(batchesOf(ids), options?.signal, (batch) =>
      retryJobs(this.#link, this.name, batch, options?.signal),
    );
  }

  /**
   * Skips the remaining delay or retry backoff of waiting jobs, and returns how many of the jobs are waiting. Keys,
   * children and limits still apply.
   *
   * @throws QuorateError with code `not-supported` if the engine does not support it
   */
  async runNow(ids: string | Iterable<string>, options?: CallOptions): Promise<number> {
    this.#requireFeature('runNow');
    return countChanged(batchesOf(ids), options?.signal, (batch) =>
      this.#call('runNow', options, (engine, signal) => engine.runNow!(this.name, batch, { signal })),
    );
  }

  /**
   * Cancels unfinished jobs, and returns their number. They become dead jobs with the error code `cancelled`, which
   * {@link Queue.retry} can bring back. The signal of a running job aborts, and the job keeps its key until its handler
   * has ended. This call does not wait for that; {@link Queue.result} does. Children are not cancelled.
   *
   * If a handler never reads its signal and succeeds, its job counts as done. More than 1,000 ids are processed in
   * batches, so pause the queue first if none of those jobs may start meanwhile.
   *
   * @throws QuorateError with code `not-supported` if the engine does not support it
   */
  async cancel(ids: string | Iterable<string>, options?: ChangeJobsOptions): Promise<number> {
    checkCallOptions('cancel', options, 'query signal', this.#link.reporter);
    if (options?.query !== undefined)
      return cancelInTransaction(this.#link, this.name, batchesOf(ids), 'dead', options);
    this.#requireFeature('cancel');
    // Cancel the batches in order, since dead jobs are retried in the order in which they died.
    return countChanged(batchesOf(ids), options?.signal, async (batch) => {
      const answers = await this.#link.call(options?.signal, (signal) =>
        this.#link.engine.cancel!(this.name, batch, 'dead', { signal }),
      );
      await this.#link.returnPrefetched(this.name, new Set(batch));
      return answers;
    });
  }

  /**
   * Removes jobs in any state, but not their children, and returns their number. The signal of a running job aborts.
   * If that job has a key, the call waits up to 15 s for its handler to end. Then it frees the key anyway, and warns.
   * A handler that removes its own job gives up the key after a second; `cancel` keeps it until the handler ends.
   *
   * More than 1,000 ids are processed in batches, starting from the end. List the ids of each key in queue order, so
   * that removing one batch does not unblock the remaining jobs.
   *
   * @throws QuorateError with code `conflict` if `query` is given and a job with a key is running, since a transaction
   * cannot wait for the handler
   */
  async remove(ids: string | Iterable<string>, options?: ChangeJobsOptions): Promise<number> {
    checkCallOptions('remove', options, 'query signal', this.#link.reporter);
    if (options?.query !== undefined)
      return cancelInTransaction(this.#link, this.name, batchesOf(ids), 'removed', options);
    return countChanged(batchesOf(ids).reverse(), options?.signal, (batch) =>
      removeJobs(this.#link, this.name, batch, options?.signal),
    );
  }

  /**
   * Removes all jobs in a state, as {@link Queue.remove} does, and returns their number. It works in batches, so
   * pause the queue first if no job may start meanwhile. Prefetched jobs count as waiting: while jobs run in other
   * processes, the call waits up to a second for any that return.
   */
  async clear(state: JobState = 'waiting', options?: CallOptions): Promise<number> {
    checkCallOptions('clear', options, 'signal', this.#link.reporter);
    return clearJobs({ link: this.#link, queue: this.name, signal: options?.signal }, checkState(state));
  }

  /**
   * Stores a schedule that adds one job for each slot (each time it is due), with the id `name@<ISO time>`. Call it in
   * every replica at every start: an identical definition changes nothing, and an outdated one waits, with a warning,
   * until no running process has the stored one.
   *
   * This process takes part in running the schedule, and stays alive, until you close the returned `Schedule` or
   * `Jobs`.
   *
   * With `runBy: 'workers'`, call it once: the queue's workers run the schedule until {@link Queue.unschedule}. The
   * last call then wins, unless its `version` is lower than the stored one: such a call rejects with `conflict`.
   *
   * The call refuses an expression that is wrong or never fires, an unknown zone, and an input that fails the schema.
   *
   * @param name - up to 64 letters, digits and `_.:-`
   * @throws InvalidOptionError; QuorateError with code `invalid-input`, `not-encodable` or `too-large`
   */
  schedule(name: string, definition: ScheduleDefinition<Input> & CallOptions): Promise<RunningSchedule> {
    return new QueueSchedules(this.#link, this.#rules).define(name, definition);
  }

  /** Removes a schedule for all replicas, and returns whether it existed. Its jobs stay. */
  async unschedule(name: string, options?: CallOptions): Promise<boolean> {
    checkCallOptions('unschedule', options, 'signal', this.#link.reporter);
    return new QueueSchedules(this.#link, this.#rules).remove(name, options?.signal);
  }

  /**
   * Lists the queue's stored schedules, sorted by name.
   *
   * @param options - for one page: up to `limit` schedules whose names come after the name `after`
   */
  async schedules(
    options?: CallOptions & { readonly after?: string | null; readonly limit?: number },
  ): Promise<ScheduleInfo<Input>[]> {
    checkCallOptions('schedules', options, 'after limit signal', this.#link.reporter);
    return new QueueSchedules(this.#link, this.#rules).list(options ?? {});
  }

  #requireFeature(member: 'cancel' | 'runNow' | 'upsert' | 'caps.maxDelay'): void {
    const { engine } = this.#link;
    if (member === 'caps.maxDelay' ? engine.caps.maxDelay : engine[member] !== undefined) return;
    const remedy = 'implement it, or use an engine of quorate';
    throw new QuorateError(
      'not-supported',
      `this call needs JobEngine.${member}, which ${engine.name} lacks; ${remedy}`,
    );
  }

  #checkIfWaiting(drafts: readonly JobDraft[], { ifWaiting, maxDelayMs, query }: SendOptions): void {
    if (maxDelayMs !== undefined && ifWaiting !== 'replace')
      throw new InvalidOptionError('maxDelayMs', maxDelayMs, "given with ifWaiting: 'replace'");
    if (maxDelayMs !== undefined) this.#requireFeature('caps.maxDelay');
    if (ifWaiting === undefined) return;
    if (!['replace', 'keep'].includes(ifWaiting))
      throw new InvalidOptionError('ifWaiting', ifWaiting, 'replace or keep');
    if (drafts.some(({ job, hasOwnId }) => job.key === null || job.children !== null || hasOwnId))
      throw new InvalidOptionError('ifWaiting', ifWaiting, 'given with a key, and without id and children');
    if (query !== undefined && this.#link.engine.upsertIn === undefined)
      throw new InvalidOptionError('ifWaiting', ifWaiting, `given without query on ${this.#link.engine.name}`);
    this.#requireFeature('upsert');
  }

  async #call<Value>(
    method: string,
    options: CallOptions | undefined,
    request: (engine: JobEngine, signal: AbortSignal) => Promise<Value>,
  ): Promise<Value> {
    checkCallOptions(method, options, 'signal', this.#link.reporter);
    return this.#link.call(options?.signal, (signal) => request(this.#link.engine, signal));
  }

  #send(drafts: readonly JobDraft[], options: SendOptions): Promise<AddedJob[]> {
    if (options.query === undefined) this.#adder.checkCapacity();
    const isCapped = options.maxDelayMs !== undefined;
    const cap = isCapped && { maxDelayMs: checkDuration('maxDelayMs', options.maxDelayMs, 0) };
    const isUncapped = options.ifWaiting === 'replace' && !isCapped;
    const jobs = drafts.map(({ job }) => (cap ? { ...job, ...cap } : isUncapped ? asDebounce(job) : job));
    return traceAdd(this.name, jobs, (traced) => this.#store(drafts, traced, options));
  }

  async #store(
    drafts: readonly JobDraft[],
    jobs: readonly NewJob[],
    { signal, query, ifWaiting }: SendOptions,
  ): Promise<AddedJob[]> {
    const { engine } = this.#link;
    let added: AddResults;
    const ids = drafts.filter(({ hasOwnId }) => hasOwnId).map(({ job }) => job.id);
    if (query === undefined) {
      const checked = checkAll(drafts).then(() => freeIds(this.#link, this.#rules, ids, signal));
      added = await this.#adder.add(jobs, checked, signal, ifWaiting);
    } else {
      checkQuery(this.#link, query, 'add', engine.caps.transactions);
      await checkAll(drafts);
      const call = { signal: checkSignal(signal) };
      await freeIds(this.#link, this.#rules, ids, signal, query);
      const upserts = ifWaiting && jobs.map((job) => ({ ...job, ifWaiting }));
      added = await (upserts ? engine.upsertIn!(query, upserts, call) : engine.add(jobs, { ...call, query }));
    }
    return drafts.map((draft, index) => toAddedJob(draft, added[index]!));
  }
}

function checkState(state: JobState): JobState {
  if (!STATES.includes(state)) throw new InvalidOptionError('state', state, 'waiting, running, done or dead');
  return state;
}
